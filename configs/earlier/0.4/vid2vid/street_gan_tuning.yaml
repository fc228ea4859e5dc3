model:
  kind: vid2vid
  num_input_frames: 2
  generator: {kind: compact, lean: true, width: 0.8, ego_motion: true, num_scales: 2, max_generated: 0.2}
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 10
    texture_weight: 2
    detail_weight: 3
    gan_weight: 0.5
    head_strides: [4, 8, 16]
    balance_classes: true
    crop: [128, 256]
    learning_rate_scale: 0.5
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 4
    flow_weight: 1
    flow_warp_weight: 0
    warp_weight: 5
    warp_error_gan_weight: 0.1
  past: {from_nothing: 0.75, dropout: 0.2, teacher_forcing: true}
  schedules:
    - epochs: 80
      decay_epochs: 120
      warmup_epochs: 5
      final_rate_share: 0.1
      learning_rate: 1.5e-3
      clip_frames: 4
      max_clip_frames: 4
      grow_every_epochs: 10000
    - epochs: 10
      decay_epochs: 30
      finest_only_epochs: 40
      final_rate_share: 0.1
      learning_rate: 1.0e-3
      clip_frames: 4
      max_clip_frames: 4
      grow_every_epochs: 10000
data:
  root: data/my_drive
  condition:
    labels: {table: discover}
    instances: labels
  width: 512
  height: 256
train:
  optimizer: muon
  muon_momentum: 0.8
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 50
  checkpoint_every_steps: 25
