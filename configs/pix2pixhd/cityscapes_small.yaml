# vidgen train configs/pix2pixhd/cityscapes_small.yaml --set data.root=data/cityscapes -o out/cityscapes
# Five stills at 256x128 with instance maps and a style for every object: 1200 steps, 6 CPU minutes on one core with AVX512-BF16.
# PSNR is 29.9 on these images (27.6 with mirroring) and 20.6 on a sixth. Windows, arches, cars and markings match the images,
# and styles differ (black, gray and silver cars). On the sixth image, cars are only outlines, and a facade in the style of
# another one is blurred: five images are not enough for more. cityscapes_small_published.yaml is the published recipe at the same
# size: 23.3 and 20.1 after 4 minutes, with color fringes.
extends: pix2pixhd/stills
model:
  encoder: {base_channels: 8, num_downsamplings: 3}
  schedules:
    - epochs: 40
      decay_epochs: 20
      learning_rate: 5.0e-4
      warmup_epochs: 1
      final_rate_share: 0.02
      adversarial_from_epoch: 30
      adversarial_ramp_epochs: 8
data:
  flip: false
  root: data/cityscapes
  condition:
    labels: {table: cityscapes}
    instances: instances
  frames: "0:5"
  height: 128
train:
  steps_per_epoch: 20
  checkpoint_every_steps: 100
  sample_frames: 1
