"""The flow that the camera predicts from the label maps of training clips."""

import functools
from collections.abc import Sequence as Listed

import numpy as np

from vidgen.errors import ConfigError
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.motion import resized_flow
from vidgen.media.label_roles import has_geometry, roles_of
from vidgen.media.labels import LabelTable
from vidgen.models.geometry.egomotion import EgoMotion
from vidgen.training.data.sequences import Sequence
from vidgen.types import Size

_BLOCK_FRAMES = 16
"""Frames are followed in blocks, so that a flow does not depend on which others were asked for."""
_WARM_UP_FRAMES = 4
"""Frames before a block in which the filter settles."""
_MAX_BLOCKS = 128
_WIDTH_PX = 320
"""Flows are kept at this width; they are smooth."""


class CameraFlows:
    """The camera's flow for any frame of some sequences, computed on first use.

    Raises:
        ConfigError: the table does not describe streets.
    """

    def __init__(self, sequences: Listed[Sequence], table: LabelTable | None) -> None:
        if table is None or not has_geometry(table.names):
            raise ConfigError(
                "data.condition.camera_flow: needs a label table that names the road, the sky, and buildings or trees"
            )
        self._sequences = sequences
        self._table = table
        self._block = functools.lru_cache(_MAX_BLOCKS)(self._follow)

    def between(self, sequence: int, later: int, earlier: int, size: Size) -> np.ndarray:
        """The flow of one frame into an earlier one, if the car kept its speed: float32 [H,W,2], pixels at `size`."""
        block, place = divmod(later, _BLOCK_FRAMES)
        return resized_flow((later - earlier) * self._block(sequence, block)[place].astype(np.float32), size)

    def _follow(self, sequence: int, block: int) -> list[np.ndarray]:
        owner, motion = self._sequences[sequence], EgoMotion(roles_of(self._table.names))
        assert owner.labels is not None
        first = block * _BLOCK_FRAMES
        start, stop = max(0, first - _WARM_UP_FRAMES), min(first + _BLOCK_FRAMES, owner.num_frames)
        height, width = owner.labels.size
        size = (height, width) if width <= _WIDTH_PX else (round(height * _WIDTH_PX / width), _WIDTH_PX)
        maps = (
            resize_labels(self._table.read(frame), size) for frame in owner.labels.between(owner.first + start, owner.first + stop)
        )
        return [motion.step(labels).flow.astype(np.float16) for labels in maps][first - start :]
