# vidgen train configs/vid2vid/paired.yaml --set data.root=data/pairs --time-limit 3m -o runs/paired
# Paired video: the frames in train_A become those in train_B. `vidgen train FOLDER` chooses it for such data.
model:
  kind: vid2vid
  generator: {kind: paired}
  num_input_frames: 2
  discriminators: {patch: false, num_temporal_scales: 0}
  losses: {perceptual_weight: 0}
  schedules:
    - {warmup_epochs: 8, epochs: 70, decay_epochs: 180, learning_rate: 4.0e-3, clip_frames: 6}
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
  max_grad_norm: 1
  sample_every_steps: 1000
  sample_frames: 2
  checkpoint_every_steps: 500
