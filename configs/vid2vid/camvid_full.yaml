# vidgen train configs/vid2vid/camvid_full.yaml --set data.root=data/camvid --time-limit 20m -o out/camvid
# The street of camvid_small at the size of its frames, 480x352. A run first learns whole frames at reduced size, then crops at full
# size, so the time and memory of an update do not depend on the size of the frames: set data.width and data.height to those of your
# clip. The model keeps the real frames: a video begins from the most similar one, and takes real texture from them.
extends: vid2vid/camvid_small
model:
  generator:
    anchor_forgets: true
    moving_noise: true
    num_references: 24
    num_footage_frames: 24
  schedules:
    # whole frames for a fifth of the updates, crops at full size after two fifths; at the end, clips of 8 on their own past
    - epochs: 504
      decay_epochs: 72
      frame_only_epochs: 540
      warmup_epochs: 9
      final_rate_share: 0.02
      adversarial_from_epoch: 400
      adversarial_ramp_epochs: 80
      crops_from_epoch: 120
      crops_ramp_epochs: 120
      learning_rate: 5.0e-4
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 1000
data:
  width: 480
  height: 352
  crop_width: 240
  crop_height: 176
