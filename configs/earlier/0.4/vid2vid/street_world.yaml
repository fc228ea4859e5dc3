model:
  kind: vid2vid
  generator: {size: large, max_generated: 0.35}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 8
  features: {likeness_weight: 10, texture_weight: 4, detail_weight: 3, gan_weight: 0.2}
  past: {noise: 0.05, dropout: 0.2, from_nothing: 0.35}
  schedules:
    - epochs: 330
      decay_epochs: 70
      frame_only_epochs: 324
      warmup_epochs: 18
      final_rate_share: 0.02
      adversarial_from_epoch: 280
      adversarial_ramp_epochs: 50
      learning_rate: 5.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  root: data/street
  condition:
    labels: {table: street}
    instances: instances
train:
  steps_per_epoch: 4
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.998
  max_grad_norm: 50
  sample_every_steps: 400
  checkpoint_every_steps: 100
