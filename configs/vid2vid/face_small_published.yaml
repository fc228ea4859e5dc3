# vidgen train configs/vid2vid/face_small_published.yaml --set data.root=data/face -o out/face
# 70 real frames of a talking head at 192x192, by the published recipe: 13 minutes on one core with AVX512-BF16. On the next ten
# frames: PSNR 24.1, SSIM 0.744, warping error 0.00073; the same generator trained on single frames: 24.3, 0.744 and 0.00113 (ground
# truth 0.00025). The first 8 of 20 epochs generate frames without their past, which keeps the result sharp.
extends: vid2vid/camvid_small_published
model:
  schedules:
    - epochs: 10
      decay_epochs: 10
      frame_only_epochs: 8
      learning_rate: 3.0e-4
      clip_frames: 12
      max_clip_frames: 12
      window_frames: 2
      max_window_frames: 2
data:
  root: data/face
  condition:
    labels: {table: discover}
  width: 192
