# vidgen train configs/deepsim/car_small_published.yaml --set data.root=data/deepsim_car -o out/car
# One photo and its painted labels at 256x128, by the published recipe: 500 steps, 2 minutes on one core with AVX512-BF16. On twelve
# unseen elastic deformations of the pair, SSIM is 0.699 and the patch distance 50.9. Without splines (data.augment.thin_plate=0),
# they are 0.496 and 64.0: that model memorizes the photo (SSIM 0.965 on it, 0.729 with splines) and smears moved parts. With
# splines, images are still soft after so few steps. To compare both: python tools/benchmarks/deepsim.py data/deepsim_car
model:
  kind: pix2pixhd
  generator: {base_channels: 32, num_downsamplings: 3, num_blocks: 4}
  discriminators: {base_channels: 32, num_scales: 2}
  losses: {perceptual_weight: 0, l1_weight: 10}
  schedules:
    - {epochs: 6, decay_epochs: 4, learning_rate: 4.0e-4}
data:
  root: data/deepsim_car
  target: image.png
  condition:
    labels: {folder: labels.png, table: main_colors}
  width: 256
  height: 128
  augment: {thin_plate: 0.99}
train:
  steps_per_epoch: 50
  sample_every_steps: 200
  checkpoint_every_steps: 200
  sample_frames: 1
