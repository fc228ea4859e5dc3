# vidgen train configs/vid2vid/paired_upscale.yaml --set data.root=data/pairs --time-limit 3m -o runs/upscale
# paired.yaml for targets that are larger than their inputs. `vidgen train` chooses it for such data, and for --upscale.
extends: vid2vid/paired
model:
  generator: {channels: [32, 48]}
  schedules:
    - {warmup_epochs: 20, epochs: 200, decay_epochs: 500, learning_rate: 4.0e-3, clip_frames: 6}
data:
  upscale: 4
  crop_width: 32
  crop_height: 32
train:
  sample_every_steps: 5000
  checkpoint_every_steps: 2000
