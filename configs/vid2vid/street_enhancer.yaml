# vidgen train configs/vid2vid/street_enhancer.yaml --set data.root=data/roads/train -o runs/street
# The generator of the included model `street`, with every part of vid2vid: flow, occlusion mask, foreground and background, and
# image and temporal discriminators. `vidgen train DRIVE --street --time-limit 10m` and `vidgen train FOLDER` fine-tune with it.
model:
  kind: vid2vid
  num_input_frames: 2
  first_frame: zeros
  generator:
    kind: enhancer
    num_levels: 3
    textures: true
    foreground_labels: [2, 6, 8, 9, 10, 13, 14, 15, 16, 17, 18]  # poles, signs, traffic lights, people and vehicles
  discriminators: {patch: false, num_temporal_scales: 0}  # the published ones
  features: {gan_weight: 0.2, likeness_weight: 0, learning_rate_scale: 1, max_shift: 2}
  losses:
    warp_error_gan_weight: 0.1
    perceptual_weight: 0
    l1_weight: 5
    foreground_l1_weight: 5
    flow_warp_weight: 10
    warp_weight: 1
  schedules:
    - epochs: 1500
      decay_epochs: 1500
      frame_only_epochs: 0  # a batch that holds a still is cut to one frame anyway
      warmup_epochs: 20
      final_rate_share: 0.1
      learning_rate: 1.0e-3
      clip_frames: 3
      max_clip_frames: 3
      window_frames: 3
      max_window_frames: 3
      grow_every_epochs: 100000
data:
  root: data/roads/train
  condition:
    labels: {table: labels.table.json}
    canvas: {library: street, num_pairs: 1000, num_drills: 3}
    camera_flow: true
  width: 768
  height: 432
  crop_width: 96
  crop_height: 96
  crop_to_edges: true
train:
  optimizer: muon
  steps_per_epoch: 1
  batch_size: 4
  micro_batch_size: 4
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 1000
  sample_frames: 4
  checkpoint_every_steps: 200
