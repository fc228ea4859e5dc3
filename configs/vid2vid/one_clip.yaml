# vidgen train mine/clip.mp4
# One short clip without label maps: its own edges are the condition. Afterwards any video becomes one in the clip's look:
# `vidgen translate` finds the edges itself. one_clip_published.yaml has the published networks.
model:
  kind: vid2vid
  generator: {size: large, max_generated: 0.6, anchor_frames: 8, past_tolerance: 0.2, past_enlargement: 1.12, num_references: 24}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    warp_error_gan_weight: 0.3
    feature_matching_weight: 0
    l1_weight: 4
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 6
  features: {likeness_weight: 10, texture_weight: 6, detail_weight: 5, gan_weight: 0.3}
  past: {noise: 0.05, dropout: 0.5, from_nothing: 0.35}
  schedules:
    - epochs: 350
      decay_epochs: 50
      frame_only_epochs: 364
      warmup_epochs: 9
      final_rate_share: 0.02
      adversarial_from_epoch: 270
      adversarial_ramp_epochs: 60
      crops_from_epoch: 80
      crops_ramp_epochs: 80
      learning_rate: 5.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  root: data/clip
  target: clip.mp4
  condition:
    edges: {blur: 1.5}
  width: 256
  height: 144
  max_kept_frames: 1500
  num_held_out: 8
  enlarge: 1.25
  flip: false
train:
  init: any-large
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 50
  checkpoint_every_steps: 50
