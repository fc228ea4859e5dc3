# vidgen train configs/vid2vid/street_hd_tuning.yaml --set data.root=data/my_drive --init street-hd -o runs/mine
# Fine-tunes the background's textures and the shading of street-hd on your own labeled drive. `vidgen train DATA --init street-hd`
# chooses it. The drive has no true geometry, so the rest of the model stays as it is.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator: {kind: street-hd, tunes_textures: true, shading_weight: 2}
  discriminators: {patch: false, num_temporal_scales: 0}
  features:
    likeness_weight: 0
    texture_weight: 1
    detail_weight: 1
    gan_weight: 0.5
    crop: [192, 256]
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
  schedules:
    - epochs: 100
      decay_epochs: 100
      learning_rate: 2.0e-3
      clip_frames: 2
      max_clip_frames: 2
      grow_every_epochs: 10000
data:
  root: data/my_drive
  condition:
    labels: {table: discover}
    instances: labels  # without instance maps, the label maps take their place
  width: 512
  height: 256
train:
  optimizer: muon
  muon_momentum: 0.9
  precision: fp32
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  max_grad_norm: 20
  sample_every_steps: 50
  checkpoint_every_steps: 50
