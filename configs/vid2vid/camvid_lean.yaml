# vidgen train configs/vid2vid/camvid_lean.yaml --set data.root=data/camvid --time-limit 20m -o out/camvid
# The street of camvid_full with the lean generator and Muon: three times as many updates in the same time, and faster frames.
extends: vid2vid/camvid_full
model:
  generator:
    size: medium
    max_generated: 0.06
    past_tolerance: 0.3
    past_enlargement: 1.3
  features: {learning_rate_scale: 0.25}
  schedules:
    # whole frames for a sixth of the updates, crops at full size after a third; at the end, clips of 8 on their own past
    - epochs: 1050
      decay_epochs: 450
      frame_only_epochs: 1430
      warmup_epochs: 9
      final_rate_share: 0.1
      adversarial_from_epoch: 800
      adversarial_ramp_epochs: 200
      crops_from_epoch: 250
      crops_ramp_epochs: 250
      learning_rate: 2.0e-3
      clip_frames: 8
      max_clip_frames: 8
      grow_every_epochs: 10000
data:
  crop_to_edges: true
train:
  optimizer: muon
  batch_size: 1
  micro_batch_size: 1
  sample_every_steps: 400
  checkpoint_every_steps: 400
