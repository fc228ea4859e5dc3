extends: vid2vid/street_gan_clips
model:
  features:
    likeness_weight: 4
    gan_weight: 1.5
    learning_rate_scale: 0.75
    texture_weight: 0.0
    detail_weight: 0.0
    head_strides: [4, 8]
  losses:
    unseen_share: 0.25
    flow_weight: 0
    occlusion_weight: 0
    warp_weight: 20
  past: {from_nothing: 0.75, dropout: 0.0}
  schedules:
    - epochs: 36
      decay_epochs: 24
      finest_only_epochs: 60
      final_rate_share: 0.05
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 10000
train:
  batch_size: 4
  micro_batch_size: 2
