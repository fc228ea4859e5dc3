# vidgen train configs/singan/animation.yaml --set data.root=data/single -o out/lightning
# SinGAN as published, for animation: noise reaches the border, and the coarsest scale is 20 pixels high.
extends: singan/sample
model:
  min_size: 20
  border: noise
data:
  target: lightning1.png
