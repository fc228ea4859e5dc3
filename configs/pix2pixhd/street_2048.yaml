# vidgen train configs/pix2pixhd/street_2048.yaml --set data.root=datasets/cityscapes -o out/street_2048
# The published 2048x1024 recipe as one run: the global network at 1024x512, its enhancer alone for 10 epochs, then both. Not
# trained here: needs a GPU with at least 24 GB.
extends: pix2pixhd/street
model:
  generator: {num_enhancers: 1}
  discriminators: {num_scales: 3}
  schedules:
    - {epochs: 100, decay_epochs: 100}
    - {epochs: 50, decay_epochs: 50, finest_only_epochs: 10}
  encoder: null
data:
  width: 2048
  height: 1024
