# vidgen train configs/vid2vid/street_photos_1024.yaml --set data.root=data/street-photos --init runs/street_photos_gpu
# Adds the local enhancer to the weights of street_photos_gpu.yaml, which stay as they are. It needs a GPU.
extends: vid2vid/street_photos_gpu
model:
  generator: {enhancer_rows: 448, flow_epochs: 0}
  schedules:
    - epochs: 60
      decay_epochs: 60
      finest_only_epochs: 120
      final_rate_share: 0.1
      learning_rate: 1.0e-3
      clip_frames: 16
      max_clip_frames: 16
      grow_every_epochs: 100000
data: {width: 1024, height: 512, enlarge: 1.1}
train: {batch_size: 4, micro_batch_size: 4, ema_decay: 0.995}
