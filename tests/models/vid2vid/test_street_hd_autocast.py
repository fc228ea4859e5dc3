"""The geometry of street-hd can be trained in bf16."""

import torch

from vidgen.models.vid2vid.generators.street_hd import perception
from vidgen.nn import SequentialGenerator


def test_the_motion_of_clips_is_fitted_in_float32():
    network = SequentialGenerator.from_pretrained("street-hd").translator.network.geometry
    labels = torch.zeros(1, 64, 128, dtype=torch.int64)
    labels[:, 32:] = 1
    maps, memory = {"labels": labels, "labels_before": labels, "object_ids": torch.zeros_like(labels)}, {}
    for _ in range(2):
        with torch.autocast("cpu", torch.bfloat16):
            _, motion, memory = perception.perceive_clip(network, maps, memory)
        assert motion.dtype == torch.float32
        assert motion.isfinite().all()
