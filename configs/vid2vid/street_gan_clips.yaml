# vidgen train configs/vid2vid/street_gan_clips.yaml --set data.root=data/drives --init runs/street_gan -o runs/clips
# Trains the coarse scale of a model from vid2vid/street_gan on long clips, so that its windows do not fade as a video goes on.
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
    likeness_weight: 8
    texture_weight: 2
    detail_weight: 2
    gan_weight: 3
    head_strides: [4, 8, 16]
    balance_classes: true
    crop: [128, 256]
    learning_rate_scale: 1
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 4
    unseen_share: 0.05
    flow_weight: 1
    flow_warp_weight: 0
    warp_weight: 10
    warp_error_gan_weight: 0.1
  past: {from_nothing: 0.6, dropout: 0.02, teacher_forcing: true}
  schedules:
    - epochs: 60
      decay_epochs: 40
      final_rate_share: 0.1
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 10000
    # One step turns the fine scale on. vid2vid/street_gan_detail trains it.
    - {epochs: 1, decay_epochs: 0, finest_only_epochs: 1, clip_frames: 4}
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
  batch_size: 8
  micro_batch_size: 8
  accumulate: false
  ema_decay: 0.999
  max_grad_norm: 50
  sample_every_steps: 10
  checkpoint_every_steps: 5
