# vidgen train configs/vid2vid/face_small.yaml --set data.root=data/face --time-limit 12m -o out/face
# 70 real frames of a talking head at 192x192, starting from the included street-world: 11 minutes on one core with AVX512-BF16. On
# the next ten frames, for two seeds, with --eval-height 192: PSNR 25.3 and 25.5, SSIM 0.787 and 0.786, sharpness 0.91 and motion
# 0.72 and 0.71 of the ground truth, warping error 0.0008 (ground truth 0.00025); the verdict ranks both. A face changes shape, so
# nearly all of a frame may be newly generated (max_generated), and it is not mirrored. With warp_weight 6 and max_generated 0.7,
# the head moves less: 0.70 and 0.67. face_small_published.yaml is the published recipe at the same size: 24.1, 0.744, sharpness
# 0.62.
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
