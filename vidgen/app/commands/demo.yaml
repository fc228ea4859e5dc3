# The model that `vidgen demo` trains: from the included street-world, it learns the looks of four streets within the demo's time limit.
model:
  kind: vid2vid
  generator: {kind: compact, width: 0.8, max_generated: 0.35}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 8
  features: {likeness_weight: 10, texture_weight: 6, detail_weight: 5, gan_weight: 0.35}
  past: {noise: 0.05, dropout: 0.2, from_nothing: 0.35}
  schedules:
    # frames alone for a third of the time, then clips of 8 on their own past; an update of a clip counts 8 times
    - epochs: 330
      decay_epochs: 70
      frame_only_epochs: 324
      warmup_epochs: 18
      final_rate_share: 0.02
      adversarial_from_epoch: 60
      adversarial_ramp_epochs: 60
      learning_rate: 3.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  root: .
  flip: false
  condition:
    labels: {table: street}
    instances: instances
train:
  init: street-world
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 100
  checkpoint_every_steps: 100
