"""Flow engines compared with known flow."""

import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from torch import Tensor

from flow.engines import Engine
from flow.files import read_flow
from flow.losses import angular_error, endpoint_error, outlier_share, share_beyond
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.imaging.pixels import to_tensor
from vidgen.media.paths import display, list_folder

KnownFlow = tuple[Tensor, Tensor, Tensor, Tensor]
"""Two images [1,3,H,W] in -1..1, the flow [1,2,H,W] from the first into the second, and bool [1,1,H,W], where it counts."""


_FLOW_SUFFIXES = (".flo", ".pfm")


def read_pairs(folder: Path) -> dict[str, KnownFlow]:
    """The pairs in a folder, by name.

    The folder, or each folder in it, has two images, first and second by name, and the flow from the first into the second as
    .flo or .pfm, like the Middlebury set.

    Raises:
        InputError, flow.errors.FlowError: there is no such pair, or a file cannot be read.
    """
    found = {}
    for place in (folder, *(entry for entry in list_folder(folder) if entry.is_dir())):
        files = list_folder(place)
        frames = [file for file in files if images.is_image(file)]
        truths = [file for file in files if file.suffix.lower() in _FLOW_SUFFIXES]
        if len(frames) == 2 and len(truths) == 1:
            found[place.name] = _read_pair(*frames, *truths)
    if not found:
        raise InputError(
            f"{display(folder)}: no ground-truth flow found; "
            f"expected two images and one {' or '.join(_FLOW_SUFFIXES)} file in this folder or a subfolder"
        )
    return found


def measure(compute: Engine, first: Tensor, second: Tensor, truth: Tensor, known: Tensor) -> dict[str, float]:
    """The scores of one pair."""
    began = time.process_time()
    flow = compute(first, second)
    seconds = time.process_time() - began
    return {
        "endpoint_error": float(endpoint_error(flow, truth, known)),
        "angular_error": float(angular_error(flow, truth, known)),
        "outlier_share": float(outlier_share(flow, truth, known)),
        "beyond_1px_share": float(share_beyond(flow, truth, known, pixels=1)),
        "known_share": float(known.float().mean()),
        "milliseconds": 1000 * seconds,
    }


def mean_scores(scores: Sequence[dict[str, float]]) -> dict[str, float]:
    """Each score averaged over the pairs."""
    return {key: float(np.mean([pair[key] for pair in scores])) for key in scores[0]}


def _read_pair(first: Path, second: Path, truth: Path) -> KnownFlow:
    one, other = (to_tensor(images.read_image(path))[None] for path in (first, second))
    flow, known = (value[None] for value in read_flow(truth))
    for path, image in ((first, one), (second, other)):
        if image.shape[-2:] != flow.shape[-2:]:
            size = f"{image.shape[3]}x{image.shape[2]}"
            raise InputError(f"{display(truth)}: is {flow.shape[3]}x{flow.shape[2]}, but {display(path)} is {size}")
    return one, other, flow, known
