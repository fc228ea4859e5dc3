# vidgen train configs/vid2vid/street_2k.yaml --set data.root=datasets/cityscapes --devices 8
# The published 2048x1024 street recipe as one run: 512, then 1024, then 2048 pixels wide; each finer scale is first trained alone.
# Not trained here: needs GPUs with at least 24 GB.
extends: vid2vid/street
model:
  generator:
    num_scales: 3
  discriminators: {num_scales: 4}
  schedules:
    - {epochs: 10, decay_epochs: 10, learning_rate: 2.0e-4, clip_frames: 6, grow_every_epochs: 5, window_frames: 6, max_window_frames: 12}
    - epochs: 10
      decay_epochs: 10
      learning_rate: 1.0e-4
      clip_frames: 4
      grow_every_epochs: 2
      window_frames: 4
      max_window_frames: 4
      finest_only_epochs: 10
    - epochs: 5
      decay_epochs: 5
      learning_rate: 5.0e-5
      clip_frames: 4
      grow_every_epochs: 1
      window_frames: 4
      max_window_frames: 4
      finest_only_epochs: 5
data:
  width: 2048
