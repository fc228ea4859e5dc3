# vidgen train configs/vid2vid/street.yaml --set data.root=datasets/cityscapes --devices 8
# The published 512x256 street recipe. Not trained here: the authors report days on 8 GPUs for the whole series; its generator has
# 1.6 GB of weights. Data: images/, labels/ (Cityscapes ids) and instances/ (16-bit ids), each with a folder of frames per sequence.
# NVIDIA's train_B/, train_A/ and train_inst/ are read as well.
model:
  kind: vid2vid
  generator:
    base_channels: 128
    num_downsamplings: 3
    num_blocks: 9
    foreground_labels: [26]   # car
  discriminators: {num_scales: 2, num_temporal_scales: 2}
  schedules:
    - epochs: 10
      decay_epochs: 10
      learning_rate: 2.0e-4
      clip_frames: 6
      grow_every_epochs: 5
      window_frames: 6
      max_window_frames: 12
data:
  root: datasets/cityscapes
  condition:
    labels: {table: cityscapes}
    instances: instances
  width: 512
train:
  pretrained: {vgg19: weights/vgg19-dcbb9e9d.pth}  # state dict of torchvision's vgg19
