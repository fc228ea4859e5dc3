# vidgen train mine/clip.mp4
# Your own clip from its label maps: chosen by `vidgen train CLIP` where `vidgen label` has written them. Move or repaint what they
# show, and the clip obeys.
model:
  kind: vid2vid
  generator:
    size: medium
    max_generated: 0.2
    anchor_frames: 8
    anchor_forgets: true
    past_tolerance: 0.2
    past_enlargement: 1.2
    moving_noise: true
    num_references: 24
    num_footage_frames: 48
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    warp_error_gan_weight: 0.3
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 12
  features: {likeness_weight: 10, texture_weight: 8, detail_weight: 9, gan_weight: 0.35, learning_rate_scale: 0.25}
  past: {noise: 0.05, dropout: 0.5, from_nothing: 0.35}
  schedules:
    # frames alone for two thirds of the time, then clips of 8 on their own past; an update of a clip counts 8 times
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
  root: data/clip
  target: clip.mp4
  condition:
    labels: {folder: clip.labels.mkv, table: discover}
  width: 256
  height: 144
  max_kept_frames: 1500
  enlarge: 1.25   # one clip is little: in crops of many sizes it is not learned by heart
  crop_to_edges: true
  crop_on_classes: 0.7
  flip: false
train:
  optimizer: muon
  init: any
  steps_per_epoch: 1
  batch_size: 1
  micro_batch_size: 1
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 150
  checkpoint_every_steps: 150
