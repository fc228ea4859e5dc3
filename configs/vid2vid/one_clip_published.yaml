# vidgen train configs/vid2vid/one_clip_published.yaml --set data.root=FOLDER --set data.target=clip.mp4 -o runs/one_clip --time-limit 30m
# vidgen translate runs/one_clip clip.mp4 -o again.mp4
# One short clip is all it learns from: its own edges are the condition. Afterwards any video becomes one in the clip's look:
# `vidgen translate` finds the edges itself. New clips without a condition, in seconds and without training: `vidgen animate`.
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
  root: data/clip
  target: clip.mp4
  condition:
    edges: {blur: 1.5}
    labels: null
  height: 144
  frames: null
