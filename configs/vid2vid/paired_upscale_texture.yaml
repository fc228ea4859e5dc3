# vidgen train configs/vid2vid/paired_upscale_texture.yaml --set data.root=data/pairs --time-limit 3m -o runs/upscale
# paired_upscale.yaml, followed by fine texture from two discriminators. `vidgen train --texture` chooses it for such data.
extends: vid2vid/paired_upscale
model:
  generator: {kind: textured}
