# vidgen train configs/sketchygan/release.yaml --set data.root=datasets/sketchy -o out/sketchy
# The networks of the authors' release, which differ from the paper's, on the Sketchy Database as published (256x256/photo,
# 256x256/sketch, info). Not trained here: 300,000 steps need a GPU. The paper's additional photos from Flickr are no longer
# available.
extends: sketchygan/paper
model:
  generator: {encoder_form: image, decoder_form: stretched, num_convs: 2}
  discriminator: {form: image, objective: logistic, class_head_spectral_norm: true}
  losses: {decay_weight: 1.0e-5}
  schedule: {learning_rate: 0.0002, curriculum: {first: 0.2, last: 0.8, span: 0.6}}
train:
  batch_size: 32
  micro_batch_size: 32
