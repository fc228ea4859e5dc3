# vidgen train configs/sims/street.yaml --set data.root=data/streets -o runs/streets
# A library of a data set's photos, and a network that retouches each canvas before the included street's generator sees it.
model:
  kind: sims
  l1_weight: 0  # the photo's own curbs and markings lie elsewhere, so it washes out those of the canvas
  canvas_weight: 40
  features: {likeness_weight: 6, texture_weight: 6, detail_weight: 8, gan_weight: 0.35, learning_rate_scale: 0.5, max_shift: 4}
  schedule:
    epochs: 80
    decay_epochs: 120
    warmup_epochs: 2
    adversarial_from_epoch: 20
    adversarial_ramp_epochs: 20
    learning_rate: 1.5e-3
    final_rate_share: 0.05
data:
  root: data/streets
  condition:
    labels: {table: camvid}
    canvas: {num_pairs: 24}
  width: 480
  height: 360
  crop_width: 96
  crop_height: 96
  crop_on_classes: 0.6
  cache_mb: 1024
train:
  optimizer: muon
  batch_size: 4
  micro_batch_size: 4
  steps_per_epoch: 2
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 200
  checkpoint_every_steps: 200
