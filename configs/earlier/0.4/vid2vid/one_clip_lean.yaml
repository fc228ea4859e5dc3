extends: vid2vid/one_clip_labels
model:
  generator:
    size: medium
    max_generated: 0.2
    past_enlargement: 1.2
  features: {detail_weight: 9, learning_rate_scale: 0.25}
  schedules:
    - epochs: 840
      decay_epochs: 360
      frame_only_epochs: 1140
      warmup_epochs: 9
      final_rate_share: 0.1
      adversarial_from_epoch: 640
      adversarial_ramp_epochs: 160
      crops_from_epoch: 200
      crops_ramp_epochs: 200
      learning_rate: 2.0e-3
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 10000
data:
  crop_to_edges: true
train:
  optimizer: muon
  init: any
  batch_size: 1
  micro_batch_size: 1
  sample_every_steps: 150
  checkpoint_every_steps: 150
