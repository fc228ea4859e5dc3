# vidgen train configs/vid2vid/any.yaml --set data.root=data/collages --time-limit 18m -o runs/any
# Goes on training the included model `any`, the start for clips of any subject. tools/building/collages.py writes its data.
extends: vid2vid/camvid_small
model:
  generator: {size: medium, max_generated: 0.35, past_tolerance: 0.3, past_enlargement: 1.3, moving_noise: true}
  losses:
    warp_weight: 12
  features: {learning_rate_scale: 0.25}
  schedules:
    - epochs: 840
      decay_epochs: 360
      frame_only_epochs: 1150
      warmup_epochs: 9
      final_rate_share: 0.1
      adversarial_from_epoch: 640
      adversarial_ramp_epochs: 160
      learning_rate: 2.0e-3
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 10000
data:
  root: data/collages
  condition:
    labels: {table: table.json}
  height: 144
  flip: true
  enlarge: 1.0
  frames: null
train:
  optimizer: muon
  init: any
  batch_size: 1
  micro_batch_size: 1
  sample_every_steps: 200
  checkpoint_every_steps: 200
