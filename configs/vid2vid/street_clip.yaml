# vidgen train configs/vid2vid/street_clip.yaml --set data.root=data/drive
# Your own labeled streets in ten CPU minutes, from the included street-photos. `--init` chooses it, with sizes for the data.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator: {kind: unet, flow_epochs: 8}
  discriminators: {patch: false, num_temporal_scales: 0, base_channels: 32}
  losses:
    perceptual_weight: 8
    feature_matching_weight: 8
    l1_weight: 2
    gan_weight: 0.2
    temporal_gan_weight: 0.3
    warp_weight: 5
    flow_weight: 1
  schedules:
    # A step makes an update for each frame of its clips.
    - epochs: 120
      decay_epochs: 160
      warmup_epochs: 3
      final_rate_share: 0.1
      adversarial_from_epoch: 60
      adversarial_ramp_epochs: 40
      learning_rate: 1.0e-3
      clip_frames: 4
      max_clip_frames: 4
      grow_every_epochs: 100000
data:
  root: data/drive
  condition:
    labels: {table: cityscapes}
  streams: {still_share: 0.7, clip_share: 1, label_jitter: 0.3}
  width: 512
  height: 256
  crop_width: 224
  crop_height: 160
  flip: false
  num_held_out: 8
train:
  init: street-photos
  optimizer: muon
  muon_momentum: 0.8
  steps_per_epoch: 1
  ema_decay: 0.99
  sample_every_steps: 50
  checkpoint_every_steps: 25
