# vidgen train configs/vid2vid/face_small.yaml --set data.root=data/face --time-limit 12m -o out/face
# 70 real frames of a talking head at 192x192, starting from the included any-large: 11 minutes on one core with AVX512-BF16.
# A face changes shape, so nearly all of a frame may be newly generated (max_generated), and it is not mirrored.
# face_small_published.yaml is the published recipe at the same size.
extends: vid2vid/camvid_small
model:
  generator: {max_generated: 0.95, anchor_frames: 1, past_tolerance: null, past_enlargement: null}
  losses:
    l1_weight: 4
    warp_weight: 3
  features: {texture_weight: 4, detail_weight: 3, gan_weight: 0.2}
  past: {dropout: 0.2}
  schedules:
    - epochs: 330
      decay_epochs: 70
      frame_only_epochs: 324
      warmup_epochs: 9
      final_rate_share: 0.02
      adversarial_from_epoch: 250
      adversarial_ramp_epochs: 50
      learning_rate: 5.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  root: data/face
  condition:
    labels: {table: discover}
  width: 192
  enlarge: 1.0
