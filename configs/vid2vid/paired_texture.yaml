# vidgen train configs/vid2vid/paired_texture.yaml --set data.root=data/pairs --time-limit 10m -o runs/paired
# paired.yaml for targets with texture that the input lacks, which a pixel loss would blur. `vidgen train --texture` chooses it.
extends: vid2vid/paired
model:
  generator: {pixel_weight: 10, flicker_weight: 10}
  losses: {warp_error_gan_weight: 0.1}
  features: {likeness_weight: 4, texture_weight: 3, detail_weight: 3, gan_weight: 0.2, max_shift: 4, learning_rate_scale: 0.125}
  schedules:
    - warmup_epochs: 8
      epochs: 70
      decay_epochs: 180
      adversarial_from_epoch: 150
      adversarial_ramp_epochs: 30
      learning_rate: 4.0e-3
      clip_frames: 6
train:
  max_grad_norm: 50
  sample_every_steps: 500
