# vidgen train configs/vid2vid/street_photos.yaml --set data.root=data/street-photos
# The starting weights for labeled streets, from the data set that tools/building/street_photos.py makes. It needs a GPU.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator: {kind: unet, looks: frame, flow_epochs: 60, feature_networks: [vgg16, resnet18]}
  discriminators: {patch: false, num_temporal_scales: 0, base_channels: 96}
  losses: {perceptual_weight: 6, l1_weight: 1, gan_weight: 0.3, temporal_gan_weight: 0.6, warp_weight: 10, flow_weight: 1}
  schedules:
    # A step makes an update for each frame of its clips.
    - epochs: 450
      decay_epochs: 450
      warmup_epochs: 6
      final_rate_share: 0.1
      adversarial_from_epoch: 6
      adversarial_ramp_epochs: 30
      learning_rate: 1.0e-3
      clip_frames: 32
      max_clip_frames: 32
      grow_every_epochs: 100000
data:
  root: data/street-photos
  condition:
    labels: {table: table.json}
  streams: {}
  is_checked: false
  width: 512
  height: 256
  enlarge: 1.5
train:
  batch_size: 16
  micro_batch_size: 16
  optimizer: muon
  muon_momentum: 0.8
  steps_per_epoch: 1
  ema_decay: 0.998
  sample_every_steps: 100
  checkpoint_every_steps: 50
