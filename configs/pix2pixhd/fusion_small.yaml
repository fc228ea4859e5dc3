# vidgen train configs/pix2pixhd/fusion_small.yaml --set data.root=datasets/focus/train -o out/focus
# Two images of a scene become one, at 256x192: 1100 steps, 2.5 CPU minutes on one core with AVX512-BF16.
# has the data, the commands and the scores.
model:
  kind: pix2pixhd
  generator: {kind: compact, num_levels: 3, width: 0.5}
  discriminators: {patch: false}
  losses: {perceptual_weight: 0, gan_weight: 0, feature_matching_weight: 0, l1_weight: 10, gradient_weight: 10}
  schedules:
    - epochs: 25
      decay_epochs: 30
      learning_rate: 1.0e-3
      warmup_epochs: 1
      final_rate_share: 0.02
data:
  root: datasets/focus/train
  pairs: stills
  target: target
  condition:
    pictures: [source, source2]
  width: 256
  height: 192
  crop_width: 160
  crop_height: 128
train:
  steps_per_epoch: 20
  ema_decay: 0.99
  max_grad_norm: 50
  sample_every_steps: 300
  checkpoint_every_steps: 300
  sample_frames: 1
