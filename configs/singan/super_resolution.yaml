# vidgen train configs/singan/super_resolution.yaml --set data.root=data/single -o out/sr
# SinGAN as published, for super-resolution by a factor of 4: the finest scale is applied six times, enlarging by the cube root of 2
# each time.
extends: singan/sample
model:
  min_size: 18
  scale_factor: 0.7937005
  count_scales: floor
  reconstruction_weight: 100
data:
  target: 33039_LR.png
