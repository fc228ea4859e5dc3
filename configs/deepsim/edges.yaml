# vidgen train configs/deepsim/edges.yaml --set data.root=data/portrait -o out/portrait
# One image from its own edges, with image.png as the only data. Translation finds the edges of its input in the same way, so the
# input is an edited photo or a video: vidgen translate out/portrait edited.png -o result.png. Not trained here.
extends: deepsim/labels
data:
  root: data/portrait
  condition:
    edges: {low: 100, high: 200, blur: 0.5}
    pictures: []
