# vidgen train configs/clip_singan/clip.yaml --set data.root=data/single -o out/clip
# The model of `vidgen animate CLIP --method singan`, for experiments with its settings. It learns the whole picture at a small size;
# `animate` also steadies the clip, crops it to what moves, and adds detail at full size.
model:
  kind: clip_singan
data:
  root: data/single
  target: clip.mp4
  flip: false
  condition: {}
train:
  optimizer: adam
  max_grad_norm: 1.0
  checkpoint_every_steps: 500
  sample_every_steps: 600
  sample_frames: 24
