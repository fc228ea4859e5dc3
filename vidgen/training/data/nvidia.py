"""Reads data sets in the folders that NVIDIA's vid2vid and pix2pixHD use. Does not import torch."""

import logging
import os

from vidgen.media import paths
from vidgen.training.data.settings import DataSettings

log = logging.getLogger(__name__)

_NVIDIA_FOLDERS = {"images": ("train_B", "train_img"), "labels": ("train_A", "train_label"), "instances": ("train_inst",)}
"""Their names for each of our usual folders: first vid2vid's, then pix2pixHD's."""


def with_nvidia_folders(data: DataSettings) -> DataSettings:
    """Return the settings with NVIDIA's name for each usual folder that is absent. Instance maps are optional in that layout."""

    def find(folder: str) -> str | None:
        return next((name for name in (folder, *_NVIDIA_FOLDERS.get(folder, ())) if os.path.exists(data.root / name)), None)

    target = find(data.target)
    if data.layout is not None or target not in _NVIDIA_FOLDERS["images"]:
        return data
    labels, instances = data.condition.labels, data.condition.instances
    if labels is not None:
        labels = labels.model_copy(update={"folder": find(labels.folder) or labels.folder})
    if instances == "instances" and (instances := find(instances)) is None:
        log.warning("%s: has no train_inst, so the model gets no instance maps", paths.display(data.root))
    condition = data.condition.model_copy(update={"labels": labels, "instances": instances})
    if (target, condition) != (data.target, data.condition):
        folders = filter(None, (labels.folder if labels else None, target, instances))
        log.info("%s: has NVIDIA's vid2vid or pix2pixHD folder layout; reading %s", paths.display(data.root), ", ".join(folders))
    return data.model_copy(update={"target": target, "condition": condition})
