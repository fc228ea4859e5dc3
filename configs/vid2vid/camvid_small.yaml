# vidgen train configs/vid2vid/camvid_small.yaml --set data.root=data/camvid --time-limit 12m -o out/camvid
# 70 real street frames at 256x192, starting from the included any-large. Texture and objects come from losses on pretrained
# features, motion from a past that must be used where the labels agree. camvid_small_published.yaml is the published recipe at the
# same size.
model:
  kind: vid2vid
  generator: {size: large, max_generated: 0.1, anchor_frames: 8, past_tolerance: 0.2, past_enlargement: 1.12}
  discriminators: {patch: false, num_temporal_scales: 0}
  losses:
    perceptual_weight: 0
    gan_weight: 0
    feature_matching_weight: 0
    l1_weight: 2
    flow_weight: 1
    flow_warp_weight: 5
    warp_weight: 20
  features: {likeness_weight: 10, texture_weight: 8, detail_weight: 7, gan_weight: 0.35}
  past: {noise: 0.05, dropout: 0.5, from_nothing: 0.35}
  schedules:
    # single frames for half of the time, then clips of 8 on their own past; an update on a clip counts 8 times
    - epochs: 504
      decay_epochs: 72
      frame_only_epochs: 524
      warmup_epochs: 9
      final_rate_share: 0.02
      adversarial_from_epoch: 400
      adversarial_ramp_epochs: 80
      learning_rate: 5.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  flip: false
  enlarge: 1.35   # crops of many sizes, so that 70 frames are not memorized
  root: data/camvid
  condition:
    labels: {table: camvid}
  frames: "0:70"
  width: 256
  height: 192
train:
  init: any-large
  steps_per_epoch: 1
  batch_size: 2
  micro_batch_size: 2
  ema_decay: 0.995
  max_grad_norm: 50
  sample_every_steps: 100
  checkpoint_every_steps: 100
