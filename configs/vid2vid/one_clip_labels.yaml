# vidgen train configs/vid2vid/one_clip_labels.yaml --set data.root=data/clip
# Your own clip from its label maps, with the full compact generator and Adam. `vidgen train CLIP` prefers one_clip_lean.yaml, and
# chooses this one for runs and `--init` weights that have this generator.
model:
  kind: vid2vid
  generator:
    size: large
    max_generated: 0.35
    anchor_frames: 8
    anchor_forgets: true
    past_tolerance: 0.2
    past_enlargement: 1.12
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
  features: {likeness_weight: 10, texture_weight: 8, detail_weight: 7, gan_weight: 0.35}
  past: {noise: 0.05, dropout: 0.5, from_nothing: 0.35}
  schedules:
    # frames alone for half of the time, then clips of 8 on their own past; an update of a clip counts 8 times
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
    labels: {folder: clip.labels.mkv, table: discover}
  width: 256
  height: 144
  max_kept_frames: 1500
  enlarge: 1.25   # one clip is little: in crops of many sizes it is not learned by heart
  crop_on_classes: 0.7
  flip: false
train:
  init: street-world
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 50
  checkpoint_every_steps: 50
