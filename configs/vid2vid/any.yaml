# vidgen train configs/vid2vid/any.yaml --set data.root=data/collages --time-limit 18m -o runs/any
# The model that comes with vidgen as `any`: a start for clips of any subject. tools/building/collages.py writes its data.
model:
  kind: vid2vid
  generator: {size: medium, max_generated: 0.35, anchor_frames: 8, past_tolerance: 0.3, past_enlargement: 1.3, moving_noise: true}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 12
  features: {likeness_weight: 10, texture_weight: 8, detail_weight: 7, gan_weight: 0.35, learning_rate_scale: 0.25}
  past: {noise: 0.05, dropout: 0.5, from_nothing: 0.35}
  schedules:
    - epochs: 840
      decay_epochs: 360
      frame_only_epochs: 1150
      warmup_epochs: 9
      final_rate_share: 0.1
      adversarial_from_epoch: 640
      adversarial_ramp_epochs: 160
      learning_rate: 2.0e-3
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 10000
data:
  root: data/collages
  condition:
    labels: {table: table.json}
  width: 256
  height: 144
train:
  optimizer: muon
  init: street-world
  steps_per_epoch: 1
  batch_size: 1
  micro_batch_size: 1
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 200
  checkpoint_every_steps: 200
