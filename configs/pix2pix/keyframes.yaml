# vidgen train configs/pix2pix/keyframes.yaml --set data.root=data/keys -o out/look
# A look from a few frames that were painted over, as `vidgen keyframes` learns it. data/keys/frames has the frames, and styled has
# their paintings under the same names. Small crops keep the network from learning them by heart.
model:
  kind: pix2pix
  generator: {network: light, num_downsamplings: 3}
  discriminator: null
  losses: {gan_weight: 0, l1_weight: 10}
  features: {likeness_weight: 4, texture_weight: 3, detail_weight: 3, max_shift: 4}
  schedule: {epochs: 30, decay_epochs: 50, warmup_epochs: 1, learning_rate: 4.0e-3, final_rate_share: 0.02}
data:
  root: data/keys
  target: styled
  condition: {pictures: [frames]}
  pairs: stills
  crop_width: 64
  crop_height: 64
  flip: false
  cache_mb: 512
train:
  optimizer: muon
  batch_size: 4
  micro_batch_size: 4
  steps_per_epoch: 10
  ema_decay: 0.98
  max_grad_norm: 50
  sample_every_steps: 200
  checkpoint_every_steps: 200
