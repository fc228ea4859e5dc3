# vidgen train mine/clip.mp4
# Your own clip from its label maps: chosen by `vidgen train CLIP` where `vidgen label` has written them. Move or repaint what they
# show, and the clip obeys.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator: {kind: layered, size: medium, min_generated: 0.15, motion_epochs: 60, num_references: 24, num_footage_frames: 48}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    warp_error_gan_weight: 0.1
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    warp_weight: 10
  features: {likeness_weight: 10, texture_weight: 8, detail_weight: 9, gan_weight: 0.35, learning_rate_scale: 0.25}
  schedules:
    # whole frames, then flow and mask on clips of 8, then crops that grow to full size
    - epochs: 1400
      decay_epochs: 700
      frame_only_epochs: 300
      warmup_epochs: 9
      final_rate_share: 0.1
      adversarial_from_epoch: 800
      adversarial_ramp_epochs: 250
      crops_from_epoch: 300
      crops_ramp_epochs: 300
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
  num_held_out: 8
  enlarge: 1.25
  flip: false
  crop_on_classes: 0.7
  crop_to_edges: true
train:
  optimizer: muon
  init: any
  steps_per_epoch: 1
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 150
  checkpoint_every_steps: 150
