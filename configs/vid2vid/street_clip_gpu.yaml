# vidgen train configs/vid2vid/street_clip_gpu.yaml --set data.root=data/drive
# Your own labeled streets on a GPU, from the included street-photos. `--init` chooses it, with a batch for the GPU's memory.
extends: vid2vid/street_photos_gpu
model:
  generator: {looks: data, flow_epochs: 30}
  schedules:
    - epochs: 100
      decay_epochs: 150
      warmup_epochs: 2
      final_rate_share: 0.1
      adversarial_from_epoch: 2
      adversarial_ramp_epochs: 15
      learning_rate: 7.0e-4
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 100000
data:
  root: data/drive
  condition:
    labels: {table: cityscapes}
  is_checked: true
  enlarge: 1.25
  num_held_out: 8
train:
  init: street-photos
  sample_every_steps: 25
  checkpoint_every_steps: 25
