model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator:
    kind: canvas
    num_levels: 4
    width: 0.75
    foreground_labels: [17, 19, 20, 24, 25, 26, 27, 28, 31, 32, 33]
  discriminators:
    patch: false
    base_channels: 12
    num_scales: 1
    num_temporal_scales: 1
    norm: instance
    use_spectral_norm: true
  losses:
    perceptual_weight: 0
    feature_matching_weight: 1
    temporal_gan_weight: 0.1
    l1_weight: 15
    flow_weight: 0.5
    flow_warp_weight: 5
    warp_weight: 20
  features: {likeness_weight: 6, texture_weight: 6, detail_weight: 6, gan_weight: 0.2, learning_rate_scale: 0.5, max_shift: 4}
  schedules:
    - epochs: 1200
      decay_epochs: 1800
      warmup_epochs: 20
      final_rate_share: 0.05
      adversarial_from_epoch: 1000
      adversarial_ramp_epochs: 300
      learning_rate: 1.2e-3
      clip_frames: 3
      max_clip_frames: 3
      window_frames: 3
      max_window_frames: 3
      grow_every_epochs: 10000
data:
  root: data/town
  condition:
    labels: {table: labels.table.json}
    canvas: {num_photos: 48}
    camera_flow: true
  width: 768
  height: 432
  crop_width: 96
  crop_height: 96
  crop_on_classes: 0.8
  max_frame_step: 2
  cache_mb: 3072
train:
  optimizer: muon
  steps_per_epoch: 1
  batch_size: 3
  micro_batch_size: 3
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 1000
  sample_frames: 4
  checkpoint_every_steps: 200
