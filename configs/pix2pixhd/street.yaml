# vidgen train configs/pix2pixhd/street.yaml --set data.root=datasets/cityscapes -o out/street
# The published 1024x512 recipe with instance maps and a style for every object (--set model.encoder=null: without styles). Not
# trained here: 200 epochs of 2975 stills need a GPU with at least 12 GB.
model:
  kind: pix2pixhd
  encoder: {}
  schedules:
    - {epochs: 100, decay_epochs: 100}
data:
  root: datasets/cityscapes
  pairs: stills
  condition:
    labels: {table: cityscapes}
    instances: instances
  width: 1024
  height: 512
train:
  pretrained: {vgg19: weights/vgg19-dcbb9e9d.pth}  # state dict of torchvision's vgg19
  checkpoint_every_steps: 1000
  sample_every_steps: 1000
