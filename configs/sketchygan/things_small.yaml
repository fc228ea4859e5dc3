# vidgen train configs/sketchygan/things_small.yaml --set data.root=data/things -o out/things
# The paper's masked residual units at 64x64, small enough for a CPU. python tools/building/street_classes.py data/things creates five classes
# with sketches. With diversity_weight 30, noise changes more but leaves visible blocks; with 2, it changes almost nothing.
model:
  kind: sketchygan
  generator: {base_channels: 16, noise_channels: 16}
  discriminator: {base_channels: 8, objective: logistic}
  losses:
    l1_weight: 4
    perceptual_weight: 5
    feature_gan_weight: 0.4
    texture_weight: 1
    diversity_weight: 10
    diversity_cap: 0.2
    likeness_of: nearest
  schedule: {epochs: 100, learning_rate: 1.0e-3, curriculum: {}}
data:
  root: data/things
  target: photos
  pairs: stills
  condition: {classes: {}, sketch: {}}
  sources: {sketches: {sketches: sketches}}
  width: 64
  height: 64
train:
  batch_size: 6
  micro_batch_size: 6
  steps_per_epoch: 10
  precision: fp32
  sample_every_steps: 250
  checkpoint_every_steps: 250
