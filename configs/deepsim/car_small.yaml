# vidgen train configs/deepsim/car_small.yaml --set data.root=data/deepsim_car -o out/car
# One photo and its painted labels at 256x128: 480 steps, 2 minutes on one core with AVX512-BF16. On twelve unseen elastic
# deformations of the pair, SSIM is 0.809 and the patch distance 44.4. Without splines (data.augment.thin_plate=0), they are 0.680
# and 49.6: that model memorizes the photo (SSIM 0.912 on it, 0.838 with splines) and blurs moved parts. To compare both: python
# tools/benchmarks/deepsim.py data/deepsim_car. car_small_published.yaml is the published recipe at the same size and time: 0.699 and 50.9.
model:
  kind: pix2pixhd
  generator: {kind: compact}
  discriminators: {patch: false}
  losses: {perceptual_weight: 0, gan_weight: 0, feature_matching_weight: 0, l1_weight: 4}
  features: {likeness_weight: 10, texture_weight: 4, detail_weight: 2, gan_weight: 0.2}
  schedules:
    - epochs: 16
      decay_epochs: 8
      learning_rate: 5.0e-4
      warmup_epochs: 1
      final_rate_share: 0.02
      adversarial_from_epoch: 12
      adversarial_ramp_epochs: 4
data:
  flip: false
  root: data/deepsim_car
  target: image.png
  condition:
    labels: {folder: labels.png, table: main_colors}
  width: 256
  height: 128
  augment: {thin_plate: 0.99}
train:
  steps_per_epoch: 20
  batch_size: 1
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 200
  checkpoint_every_steps: 200
  sample_frames: 1
