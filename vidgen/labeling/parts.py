"""Cuts: where a clip changes to another scene, so that objects are not tracked across cuts."""

import itertools
import logging
from collections.abc import Iterator

import numpy as np

from vidgen.labeling.painted import frame_label
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.cuts import find_cuts
from vidgen.system import progress

log = logging.getLogger(__name__)


def find_parts(source: FrameSource) -> list[range]:
    """The frames of each scene of a clip, in order."""
    num_frames = 0

    def frames() -> Iterator[np.ndarray]:
        nonlocal num_frames
        for frame in progress.follow(source, f"looking for cuts in {source.name}", source.num_frames):
            num_frames += 1
            yield frame.pixels

    cuts = find_cuts(frames())
    if cuts:
        names = ", ".join(frame_label(source, cut) for cut in cuts)
        log.info("%s: cuts before frame %s; objects are not tracked across cuts", source.name, names)
    return [range(start, stop) for start, stop in itertools.pairwise([0, *cuts, num_frames])]
