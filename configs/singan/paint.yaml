# vidgen train configs/singan/paint.yaml --set data.root=data/single --init out/singan -o out/paint
# One scale of a trained model, trained further on images of five colors, for paint-to-image with clip art (as published).
extends: singan/sample
model:
  paint_scale: 1
