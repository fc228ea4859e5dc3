model:
  kind: vid2vid
  num_input_frames: 2
  generator:
    size: medium
    ego_motion: true
    num_scales: 2
    max_generated: 0.25
    foreground_labels: [8, 9, 10, 14, 15, 16, 17, 18]
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 8
    texture_weight: 1.5
    detail_weight: 2
    gan_weight: 1.5
    head_strides: [4, 8, 16]
    balance_classes: true
    crop: [128, 256]
    learning_rate_scale: 0.5
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 4
    unseen_share: 0.25
    flow_weight: 1
    flow_warp_weight: 0
    warp_weight: 10
    warp_error_gan_weight: 0.1
  past: {from_nothing: 0.6, dropout: 0.05, teacher_forcing: true}
  schedules:
    - epochs: 345
      decay_epochs: 3
      frame_only_epochs: 341
      warmup_epochs: 1
      final_rate_share: 0.5
      adversarial_from_epoch: 3
      adversarial_ramp_epochs: 3
      learning_rate: 1.5e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 10000
    - epochs: 1
      decay_epochs: 1
      finest_only_epochs: 2
      final_rate_share: 0.05
      learning_rate: 1.0e-3
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 10000
data:
  root: data/drives
  target: train/images
  flow: train/flow
  occlusion: train/occlusion
  condition:
    labels: {folder: train/labels, table: labels.table.json}
    instances: train/instances
  validation: {target: val/images, labels: val/labels, instances: val/instances}
  augment: {label_errors: 0.75}
train:
  optimizer: muon
  muon_momentum: 0.85
  steps_per_epoch: 5
  batch_size: 16
  micro_batch_size: 4
  accumulate: false
  ema_decay: 0.998
  max_grad_norm: 50
  sample_every_steps: 100
  checkpoint_every_steps: 25
