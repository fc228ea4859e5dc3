# vidgen train configs/deepsim/labels_and_edges.yaml --set data.root=data/deepsim_car -o out/car
# The super-primitive: painted labels with the image's edges drawn over them in black. Edit the labels directly, and the edges
# through an edited photo: vidgen translate out/car labels.png --input edges=edited_photo.png -o result.png. Training and
# translation find edges in the same way. Not trained here.
extends: deepsim/labels
data:
  condition:
    edges: {low: 100, high: 200, blur: 0.5, drawn: over}
