"""Training clips of true canvases, with the footage of the same label maps as their target."""

from dataclasses import replace

import numpy as np
import torch
from torch import Tensor

from vidgen.data.canvases import synthetic
from vidgen.data.canvases.patch_matching import nearest_patch
from vidgen.data.canvases.shots import Layers, ShotPainter, choose_shots
from vidgen.media.imaging import pixels
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import CanvasSettings
from vidgen.system.progress import follow
from vidgen.training.data.clips import Clips, Cut, join
from vidgen.training.data.sequences import Sequence
from vidgen.training.data.settings import DataSettings
from vidgen.types import Batch, Condition, Size, Stage

_NUM_SHOWN_FRAMES = 4
_SYNTHETIC_EVERY_STEPS = 10
_MAX_TEXTURE_SHIFT_M = 100.0
_NIGHT_SHARE, _FOG_SHARE, _SUN_SHARE = 0.1, 0.1, 0.1
_NIGHT_GAINS, _NIGHT_TINT = (0.15, 0.7), 0.2
_FOG_OPACITIES, _FOG_LEVELS = (0.2, 0.9), (140, 230)
_SUN_GAINS = (1.2, 2.0)


def paint_clips(
    data: DataSettings,
    canvas: CanvasSettings,
    sequences: list[Sequence],
    table: LabelTable | None,
    size: Size,
    *,
    seed: int,
    size_multiple: int,
) -> CanvasClips:
    """Paint the canvases for some of the sequences, at a (height, width)."""
    painter = ShotPainter(canvas, data.root, sequences, table, size)
    return CanvasClips(
        data, sequences, painter, canvas.num_pairs, num_synthetic=canvas.num_drills, seed=seed, size_multiple=size_multiple
    )


class CanvasClips(Clips):
    """`Clips` of shots that are painted once and kept in memory.

    Args:
        num_frames: how many canvases are painted.
        num_synthetic: the number of clips with ground truth; see `synthetic`.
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
        num_synthetic: int = 0,
    ) -> None:
        shots = choose_shots(sequences, num_frames)
        settings = settings.model_copy(update=dict(zip(("height", "width"), painter.size, strict=True)))
        super().__init__(settings, shots, painter.table, seed=seed, size_multiple=size_multiple, flow=None)
        self.library = painter.library
        self._painter = painter
        self._shots = painter.paint(shots)
        seeds = follow(range(num_synthetic), "painting synthetic clips", num_synthetic) if num_synthetic else ()
        self._synthetic = [list(synthetic.paint_clip(painter.library, painter.size, number)) for number in seeds]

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

    def batch(
        self, stage: Stage, step: int, indices: range, *, primer_frames: int, batch_size: int, progress: float = 0.0
    ) -> Batch:
        """Return clips of footage, or in some steps synthetic ones."""
        if not self._synthetic or stage.window_frames < 2 or (step + 1) % _SYNTHETIC_EVERY_STEPS:
            return super().batch(stage, step, indices, primer_frames=primer_frames, batch_size=batch_size, progress=progress)
        num_frames = synthetic.NUM_FRAMES - synthetic.NUM_FRAMES % min(stage.window_frames, synthetic.NUM_FRAMES)
        return join([self._with_truth(self._cut(stage, step * batch_size + index, 1, progress), num_frames) for index in indices])

    def _with_truth(self, cut: Cut, num_frames: int) -> Batch:
        random = np.random.default_rng([self._seed, 10, cut.sample or 0])
        moments = self._synthetic[random.integers(len(self._synthetic))][:num_frames]
        canvases, steady = _as_frames(np.stack([_crop(moments, "frames", cut), _crop(moments, "target", cut)]))
        return Batch(_condition(moments, cut, random).with_tensors(frames=canvases, steady_frames=steady), steady)

    def _clip(self, cut: Cut, primer_frames: int, *, with_flow: bool = True) -> Batch:
        moments, real_cut = [self._shots[cut.sequence][frame] for frame in cut.frames], cut
        random = np.random.default_rng([self._seed, 9, cut.sample or 0])
        if cut.sample is not None:
            top, left = nearest_patch(moments[-1], (cut.top, cut.left), cut.crop_size, random)
            real_cut = replace(cut, top=top, left=left)
        both = np.stack([_crop(moments, "frames", cut), _crop(moments, "target", real_cut)])
        if cut.sample is not None:
            both[1] = np.rint(both[1] * ((both[0].mean() + 1) / (both[1].mean() + 1))).clip(max=255)  # no patch wins by its shade
            both = add_weather(both, random)
        canvases, footage = _as_frames(both)
        softness = moments[0]["softness"][self._painter.library.roles]
        condition = _condition(moments, cut, random).with_tensors(
            frames=canvases,
            judged_labels=torch.from_numpy(_crop(moments, "judged_labels", cut)).long()[None],
            real_labels=torch.from_numpy(_crop(moments, "judged_labels", real_cut)).long()[None],
            softness=torch.from_numpy(softness[_crop(moments, "labels", cut)])[None],
            canvas_flow=_flow(moments, "canvas_flow", cut),
        )
        return Batch(condition, footage, _flow(moments, "flow", real_cut))


def _condition(moments: list[Layers], cut: Cut, random: np.random.Generator) -> Condition:
    """Crop all but the canvases. Each clip meets the textures at another place, or they would learn the footage by heart."""
    rows, columns = ((start + np.arange(side)) // 2 for start, side in zip((cut.top, cut.left), cut.crop_size, strict=True))
    surfaces = np.stack([moment["surfaces"][rows][:, columns[::-1] if cut.mirrored else columns] for moment in moments])
    surfaces[..., :2] += random.uniform(0, _MAX_TEXTURE_SHIFT_M, 2)
    return Condition(
        labels=torch.from_numpy(_crop(moments, "labels", cut)).long()[None],
        camera_flow=_flow(moments, "camera_flow", cut),
        surfaces=torch.from_numpy(surfaces).movedim(-1, 1).contiguous()[None],
    )


def _crop(moments: list[Layers], name: str, cut: Cut) -> np.ndarray:
    window = np.s_[cut.top : cut.top + cut.crop_size[0], cut.left : cut.left + cut.crop_size[1]]
    return np.stack([moment[name][window][:, :: -1 if cut.mirrored else 1] for moment in moments])


def _flow(moments: list[Layers], name: str, cut: Cut) -> Tensor:
    later = [cut.of_flow(torch.from_numpy(moment[name]).permute(2, 0, 1)).float() for moment in moments[1:]]
    return torch.stack([torch.zeros(2, *cut.crop_size), *later])[None]


def _as_frames(clips: np.ndarray) -> tuple[Tensor, ...]:
    """Convert each of some clips uint8 [N,T,H,W,3] to [1,T,3,H,W] in -1..1."""
    return torch.from_numpy(pixels.normalize(np.moveaxis(clips, -1, 2))).contiguous().split(1)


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
