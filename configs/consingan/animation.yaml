# vidgen train configs/consingan/animation.yaml --set data.root=data/single -o out/consingan_lightning
# ConSinGAN as published, for animation: it starts from noise, and noise reaches the border.
extends: consingan/sample
model:
  min_size: 20
  border: noise
  coarsest: noise
data:
  target: lightning1.png
