# vidgen train configs/vid2vid/one_clip_labels.yaml --set data.root=data/clip
# Your own clip from its label maps, with the full compact generator and Adam. `vidgen train CLIP` prefers one_clip_lean.yaml, and
# chooses this one for runs, settings and `--init` weights that belong to this generator.
extends: vid2vid/one_clip
model:
  generator:
    max_generated: 0.35
    anchor_forgets: true
    moving_noise: true
    num_footage_frames: 48
  losses:
    l1_weight: 2
    warp_weight: 12
  features: {texture_weight: 8, detail_weight: 7, gan_weight: 0.35}
data:
  condition:
    labels: {folder: clip.labels.mkv, table: discover}
    edges: null
  crop_on_classes: 0.7
