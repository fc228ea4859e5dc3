extends: vid2vid/street_gan_clips
model:
  real_coarse_frames: true
  features:
    detail_weight: 4
    gan_weight: 0.5
    learning_rate_scale: 0.3
    head_strides: [4, 8]
    crop: null
  losses:
    l1_weight: 10
    flow_weight: 0
    occlusion_weight: 0
    warp_weight: 5
    unseen_share: 1.0
    warp_error_gan_weight: 0.0
  past: {from_nothing: 1, dropout: 0.0, teacher_forcing: false}
  schedules:
    - epochs: 90
      decay_epochs: 40
      finest_only_epochs: 130
      adversarial_from_epoch: 15
      adversarial_ramp_epochs: 10
      final_rate_share: 0.7
      learning_rate: 3.0e-3
      clip_frames: 6
      max_clip_frames: 6
      grow_every_epochs: 10000
data:
  crop_width: 128
  crop_height: 96
  crop_to_edges: true
  crop_on_classes: 0.5
  validation: null
train:
  batch_size: 16
  micro_batch_size: 4
  ema_decay: 0.99
  sample_every_steps: 100
  checkpoint_every_steps: 10
