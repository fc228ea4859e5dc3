"""Training clips of true canvases, with the footage of the same label maps as their target.

Canvas and footage are cropped at the same place, so both show the same classes at the same distance. A discriminator that saw more
trees on one side would have the generator paint trees into the sky (Richter et al., "Enhancing Photorealism Enhancement", 2022).
"""

from __future__ import annotations

import numpy as np
import torch
from torch import Tensor

from vidgen.data.canvas_shots import Layers, ShotPainter, choose_shots
from vidgen.data.clips import Clips, Cut
from vidgen.data.sequences import Sequence
from vidgen.data.settings import DataSettings, Size
from vidgen.imaging import pixels
from vidgen.types import Batch, Condition

_NUM_SHOWN_FRAMES = 4
_NIGHT_SHARE, _FOG_SHARE, _SUN_SHARE = 0.1, 0.1, 0.1
_NIGHT_GAINS, _NIGHT_TINT = (0.15, 0.7), 0.2
_FOG_OPACITIES, _FOG_LEVELS = (0.2, 0.9), (140, 230)
_SUN_GAINS = (1.2, 2.0)


class CanvasClips(Clips):
    """`Clips` of shots that are painted once and kept in memory.

    Args:
        num_frames: how many canvases are painted.
    """

    def __init__(
        self,
        settings: DataSettings,
        sequences: list[Sequence],
        painter: ShotPainter,
        num_frames: int,
        *,
        seed: int,
        size_multiple: int,
    ) -> None:
        shots = choose_shots(sequences, num_frames)
        settings = settings.model_copy(update=dict(zip(("height", "width"), painter.size, strict=True)))
        super().__init__(settings, shots, painter.table, seed=seed, size_multiple=size_multiple, flow=None)
        self.library = painter.library
        self._painter = painter
        self._shots = painter.paint(shots)

    def for_validation(self, settings: DataSettings, sequences: list[Sequence]) -> Clips:
        return CanvasClips(settings, sequences, self._painter, _NUM_SHOWN_FRAMES, seed=0, size_multiple=self._multiple)

    def excerpt(self, sequence: int, first: int, num_frames: int, primer_frames: int, *, with_flow: bool = True) -> Batch:
        """Return consecutive frames. None primes the generator, since the footage shows another street."""
        return super().excerpt(sequence, first, num_frames - primer_frames, 0)

    def _whole_size(self, size: Size) -> Size:
        """Round down, since canvases are cropped and never resized."""
        return size[0] - size[0] % self._multiple, size[1] - size[1] % self._multiple

    def _loaded(self, sequence: int, frame: int, size: Size) -> Layers:
        return self._shots[sequence][frame]

    def _clip(self, cut: Cut, primer_frames: int, *, with_flow: bool = True) -> Batch:
        moments = [self._shots[cut.sequence][frame] for frame in cut.frames]
        window = np.s_[cut.top : cut.top + cut.crop_size[0], cut.left : cut.left + cut.crop_size[1]]

        def crop(name: str) -> np.ndarray:
            return np.stack([moment[name][window][:, :: -1 if cut.mirrored else 1] for moment in moments])

        def flow(name: str) -> Tensor:
            later = [cut.of_flow(torch.from_numpy(moment[name]).permute(2, 0, 1)).float() for moment in moments[1:]]
            return torch.stack([torch.zeros(2, *cut.crop_size), *later])[None]

        both = np.stack([crop("frames"), crop("target")])
        if cut.sample is not None:
            both = add_weather(both, np.random.default_rng([self._seed, 9, cut.sample]))
        canvases, footage = torch.from_numpy(pixels.normalize(np.moveaxis(both, -1, 2))).contiguous().split(1)
        condition = Condition(
            labels=torch.from_numpy(crop("labels")).long()[None],
            judged_labels=torch.from_numpy(crop("judged_labels")).long()[None],
            frames=canvases,
            camera_flow=flow("camera_flow"),
            canvas_flow=flow("canvas_flow"),
        )
        return Batch(condition, footage, flow("flow"))


def add_weather(clips: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Sometimes lay the same sun, fog or night over clips uint8 [N,T,H,W,3], so that a generator learns to leave them alone."""
    changed = clips.astype(np.float32)
    if random.random() < _SUN_SHARE:
        changed = 255 * np.tanh(changed * (random.uniform(*_SUN_GAINS) / 255))
    if random.random() < _FOG_SHARE:
        changed += random.uniform(*_FOG_OPACITIES) * (random.uniform(*_FOG_LEVELS) - changed)
    if random.random() < _NIGHT_SHARE:
        warmth = random.uniform(-_NIGHT_TINT, _NIGHT_TINT)
        changed *= random.uniform(*_NIGHT_GAINS) * np.array([1 + warmth, 1, 1 - warmth])
    return np.rint(changed).astype(np.uint8)
