# vidgen train configs/sketchygan/photos.yaml --set data.root=data/flowers --time-limit 30m -o out/flowers
# Photos of 160x160 from sketches, learned from photos alone. data/flowers/photos has one folder per class; close-ups of one thing
# work best. The included model flowers was trained with it.
model:
  kind: sketchygan
  generator: {network: light, noise_channels: 16}
  discriminator: null
  losses:
    l1_weight: 8
    perceptual_weight: 6
    texture_weight: 1
    feature_gan_weight: 0.8
    feature_head_strides: [8, 16]
    diversity_weight: 0
  schedule: {epochs: 420, learning_rate: 1.2e-3, l1_only_share: 0.4, decay_slope: 0.95, final_rate_share: 0.05}
data:
  root: data/flowers
  target: photos
  pairs: stills
  condition: {classes: {}, sketch: {freehand: true}}
  width: 160
  height: 160
  crop_width: 160
  crop_height: 160
  enlarge: 1.25
  cache_mb: 256
train:
  optimizer: muon
  batch_size: 4
  micro_batch_size: 4
  steps_per_epoch: 10
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 250
  checkpoint_every_steps: 250
