# vidgen train configs/vid2vid/paired_texture.yaml --set data.root=data/pairs --time-limit 10m -o runs/paired
# paired.yaml for targets with texture that the input lacks, which a pixel loss would blur. `vidgen train --texture` chooses it.
model:
  kind: vid2vid
  generator: {kind: paired, pixel_weight: 10, flicker_weight: 10}
  num_input_frames: 2
  discriminators: {patch: false, num_temporal_scales: 0}
  losses: {perceptual_weight: 0, warp_error_gan_weight: 0.1}
  features: {likeness_weight: 4, texture_weight: 3, detail_weight: 3, gan_weight: 0.2, max_shift: 4, learning_rate_scale: 0.125}
  schedules:
    - warmup_epochs: 8
      epochs: 70
      decay_epochs: 180
      adversarial_from_epoch: 150
      adversarial_ramp_epochs: 30
      learning_rate: 4.0e-3
      clip_frames: 6
data:
  root: data/pairs
  target: train_B
  condition: {pictures: [train_A]}
  paired_video: {}
  crop_width: 96
  crop_height: 96
  crop_to_edges: true
  workers: 0
train:
  optimizer: muon
  muon_momentum: 0.9
  batch_size: 4
  micro_batch_size: 4
  steps_per_epoch: 10
  max_grad_norm: 50
  sample_every_steps: 500
  sample_frames: 2
  checkpoint_every_steps: 500
