# vidgen train configs/vid2vid/street_gan_finish.yaml --set data.root=data/drives --init runs/detail -o runs/finish
# Adapts the fine scale of a model from vid2vid/street_gan_detail to the frames that its coarse scale really draws.
model:
  kind: vid2vid
  num_input_frames: 2
  generator:
    size: medium
    ego_motion: true
    num_scales: 2
    max_generated: 0.2
    foreground_labels: [8, 9, 10, 14, 15, 16, 17, 18]  # vehicles and people
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 4
    gan_weight: 1.5
    crop: [128, 256]
    balance_classes: true
    learning_rate_scale: 0.75
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 4
    unseen_share: 0.25
    flow_weight: 0
    flow_warp_weight: 0
    occlusion_weight: 0
    warp_weight: 20
    warp_error_gan_weight: 0.1
  past: {from_nothing: 0.75, teacher_forcing: true}
  schedules:
    - epochs: 36
      decay_epochs: 24
      finest_only_epochs: 60
      final_rate_share: 0.05
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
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
  steps_per_epoch: 1
  batch_size: 4
  micro_batch_size: 2
  accumulate: false
  ema_decay: 0.999
  max_grad_norm: 50
  sample_every_steps: 10
  checkpoint_every_steps: 5
