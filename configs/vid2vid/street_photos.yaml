# vidgen train configs/vid2vid/street_photos.yaml --set data.root=data/street-photos
# Trains the included model street-photos, on the data set that tools/building/street_photos.py makes. It learns from 200,000
# crops of 256x128, which takes 10 to 30 CPU hours. --devices 2 shares them between two cores. The same command resumes,
# also on a GPU.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator: {kind: unet, looks: frame, flow_epochs: 80}
  discriminators: {patch: false, num_temporal_scales: 0, base_channels: 32}
  losses:
    perceptual_weight: 4
    feature_matching_weight: 8
    l1_weight: 0.5
    gan_weight: 0.3
    temporal_gan_weight: 0.3
    warp_weight: 5
    flow_weight: 1
  schedules:
    # A step makes an update for each frame of its clips.
    - epochs: 800
      decay_epochs: 800
      warmup_epochs: 2
      final_rate_share: 0.05
      adversarial_from_epoch: 4
      adversarial_ramp_epochs: 12
      learning_rate: 1.2e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 100000
data:
  root: data/street-photos
  condition:
    labels: {table: table.json}
  streams: {still_share: 0.5}
  is_checked: false
  width: 384
  height: 192
  crop_width: 256
  crop_height: 128
  enlarge: 1.75
train:
  batch_size: 8
  micro_batch_size: 4
  optimizer: muon
  muon_momentum: 0.8
  steps_per_epoch: 1
  ema_decay: 0.997
  sample_every_steps: 200
  checkpoint_every_steps: 10
