extends: vid2vid/street_gan
model:
  generator:
    max_generated: 0.2
  features:
    texture_weight: 2
    gan_weight: 3
    learning_rate_scale: 1
  losses:
    unseen_share: 0.05
  past: {dropout: 0.02}
  schedules:
    - epochs: 60
      decay_epochs: 40
      final_rate_share: 0.1
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 10000
    - {epochs: 1, decay_epochs: 0, finest_only_epochs: 1, clip_frames: 4}
train:
  steps_per_epoch: 1
  batch_size: 8
  micro_batch_size: 8
  ema_decay: 0.999
  sample_every_steps: 10
  checkpoint_every_steps: 5
