# vidgen train configs/vid2vid/street_hd.yaml --set data.root=data/drives -o runs/street_hd
# The recipe of the included model street-hd. It learns from `vidgen data drive -o data/drives --pairs 32 --seconds 0.5 --truth`.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator:
    kind: street-hd
    follows_outlines: false
    geometry_steps: 4800
    sequence_steps: 700
    texture_steps: 150
    object_steps: 3000
    mask_steps: 120
  # The image discriminator works on pretrained features, and the temporal one on warp errors. They replace the published ones.
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 0
    gan_weight: 0.05
    crop: [128, 256]
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    warp_error_gan_weight: 0.05
  schedules:
    - epochs: 26
      decay_epochs: 4
      frame_only_epochs: 25  # the shading learns from single frames first, which is several times cheaper
      adversarial_from_epoch: 25
      learning_rate: 4.0e-3
      clip_frames: 4
      max_clip_frames: 4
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
  augment: {label_errors: 0.3}
train:
  optimizer: muon
  muon_momentum: 0.9
  precision: fp32
  steps_per_epoch: 10
  batch_size: 4
  micro_batch_size: 4
  max_grad_norm: 20
  sample_every_steps: 1000
  checkpoint_every_steps: 250
