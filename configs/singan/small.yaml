# vidgen train configs/singan/small.yaml --set data.root=data/single -o out/singan64
# The published steps on an image of 64 pixels, 300 for each scale: minutes on one core, for comparison with faster methods.
extends: singan/sample
model:
  max_size: 64
  steps_per_scale: 300
train:
  checkpoint_every_steps: 100
  sample_every_steps: 300
