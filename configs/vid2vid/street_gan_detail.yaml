# vidgen train configs/vid2vid/street_gan_detail.yaml --set data.root=data/drives --init runs/clips -o runs/detail
# Trains only the fine scale of a model from vid2vid/street_gan_clips, as video super-resolution on crops of the same data.
model:
  kind: vid2vid
  num_input_frames: 2
  real_coarse_frames: true
  generator:
    size: medium
    ego_motion: true
    num_scales: 2
    max_generated: 0.2
    foreground_labels: [8, 9, 10, 14, 15, 16, 17, 18]  # vehicles and people
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 8
    texture_weight: 2
    detail_weight: 4
    gan_weight: 0.5
    balance_classes: true
    learning_rate_scale: 0.3
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 10
    flow_weight: 0
    flow_warp_weight: 0
    occlusion_weight: 0
    warp_weight: 5
  past: {from_nothing: 1}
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
  root: data/drives
  target: train/images
  flow: train/flow
  occlusion: train/occlusion
  condition:
    labels: {folder: train/labels, table: labels.table.json}
    instances: train/instances
  crop_width: 128
  crop_height: 96
  crop_to_edges: true
  crop_on_classes: 0.5
  augment: {label_errors: 0.75}
train:
  optimizer: muon
  muon_momentum: 0.85
  steps_per_epoch: 1
  batch_size: 16
  micro_batch_size: 4
  accumulate: false
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 100
  checkpoint_every_steps: 10
