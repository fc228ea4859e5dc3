# vidgen train configs/vid2vid/street_photos_gpu.yaml --set data.root=data/street-photos --init street-photos
# Goes on from the weights of street_photos.yaml, with whole frames and larger discriminators. It needs a GPU.
extends: vid2vid/street_photos
model:
  generator: {feature_networks: [vgg16, resnet18]}
  discriminators: {base_channels: 96}
  schedules:
    - epochs: 450
      decay_epochs: 450
      warmup_epochs: 6
      final_rate_share: 0.1
      adversarial_from_epoch: 2
      adversarial_ramp_epochs: 20
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 100000
data: {width: 512, height: 256, crop_width: null, crop_height: null, enlarge: 1.5}
train: {batch_size: 16, micro_batch_size: 16, checkpoint_every_steps: 50}
