"""Short shots of labeled footage, each beside the canvases that a street model paints for its label maps."""

import itertools
from collections.abc import Iterator
from collections.abc import Sequence as Listed
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from vidgen.data.canvases.own_photos import OwnPhotos
from vidgen.errors import ConfigError
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import grown
from vidgen.media.imaging.motion import fine_flow
from vidgen.media.imaging.sharpness import fine_contrast, sharpness_of
from vidgen.media.label_roles import Role
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.sampling import spread_over
from vidgen.models.conditions.settings import CanvasSettings
from vidgen.models.weights.checkpoints import shipped
from vidgen.models.weights.model_file import read_card
from vidgen.streets.canvas import Canvas, PaintedCanvas, StreetMaps
from vidgen.streets.library import Library
from vidgen.system import progress
from vidgen.training.data.sequences import Sequence
from vidgen.types import Size

Layers = dict[str, np.ndarray]
"""One moment of a shot, [H,W,...] each.

- target, frames: the footage and the canvas, uint8 RGB.
- labels: the classes that the canvas shows.
- judged_labels: the same where the footage shows them too, and `IGNORED` elsewhere.
- camera_flow: the flow that the canvas was painted with.
- surfaces: see `PaintedCanvas`; at half the size.
- softness: the share of fine detail that the footage lacks, by `Role`; [256].
- flow, canvas_flow: the motion of the footage and of the canvases, both by DIS, so that their errors are alike.

The first moment has no flows by DIS.
"""

_MAX_SHOT_FRAMES = 13
_HALO_PX = 4
"""How far the sky bleeds over the skyline in footage."""
_SHARP_GROUND = 0.012
"""The `fine_contrast` of a road that neither motion nor compression has smoothed."""


class ShotPainter:
    """Paints canvases as a translation does.

    Attributes:
        library: the one that the trained model keeps.

    Raises:
        ConfigError: the data have other classes than the library, or do not describe streets.
    """

    def __init__(
        self, settings: CanvasSettings, root: Path, sequences: Listed[Sequence], table: LabelTable | None, size: Size
    ) -> None:
        assert settings.library is not None
        self._own = OwnPhotos(settings, sequences, table, size) if settings.has_own_photos else None
        in_data = root / settings.library
        library = self._own.library if self._own else _library_of(in_data if in_data.is_file() else Path(settings.library))
        if table is None or table.names != library.class_names:
            raise ConfigError(
                f"data.condition.canvas.library: {settings.library} and the label maps have different classes",
                hint="set it to data, to make a library of the training photos",
            )
        self.library = library.backed_by(_library_of(shipped()["street"]), is_trusted=settings.has_own_photos)
        self.table, self.size = table, size

    def paint(self, shots: Listed[Sequence]) -> list[list[Layers]]:
        """Return the layers of every frame of some shots."""
        moments = (moment for seed, shot in enumerate(shots) for moment in self._paint_shot(shot, seed))
        painted = iter(list(progress.follow(moments, "painting canvases", sum(shot.num_frames for shot in shots))))
        by_shot = [list(itertools.islice(painted, shot.num_frames)) for shot in shots]
        self._match_light(by_shot)
        return by_shot

    def _paint_shot(self, shot: Sequence, seed: int) -> Iterator[Layers]:
        own = None if self._own is None else self._own.photo_of(shot)
        canvas = Canvas(self.library, seed, own, look_ahead=shot.num_frames, fps=float(shot.target.frame_rate))
        footage, maps = [], []
        for frames in shot.frames():
            footage.append(resize_image(frames["target"].pixels, self.size))
            maps.append(resize_labels(self.table.read(frames["labels"]), self.size).astype(np.uint8))
        paintings = canvas.stream(map(StreetMaps, maps))
        before = None
        for real, labels, painting in zip(footage, maps, paintings, strict=True):
            is_judged = (painting.labels == labels) & (self.library.roles[labels] < Role.HOOD)
            is_judged &= ~grown(self.library.roles[labels] == Role.SKY, _HALO_PX)
            moment = layers_of(painting, self.table.num_classes) | {
                "target": real,
                "judged_labels": np.where(is_judged, labels.astype(np.int16), IGNORED),
                "softness": softness_of(real, self.library.roles[labels]) if before is None else before["softness"],
            }
            if before is not None:
                moment["flow"] = fine_flow(moment["target"], before["target"]).astype(np.float16)
                moment["canvas_flow"] = fine_flow(moment["frames"], before["frames"]).astype(np.float16)
            before = moment
            yield moment

    def _match_light(self, shots: list[list[Layers]]) -> None:
        """Give each shot's canvases the light by which its footage differs from the other shots.

        The generator cannot know the hour of a shot. If the discriminator could win by that, the generator would answer with
        blotches. What all shots have in common is left for it to learn.
        """
        log_gains = np.array([self._log_gain(shot[0]) for shot in shots])
        for shot, log_gain in zip(shots, log_gains - np.median(log_gains, axis=0), strict=True):
            for moment in shot:
                moment["frames"] = cv2.transform(moment["frames"], np.diag(np.exp(log_gain)))

    def _log_gain(self, moment: Layers) -> np.ndarray:
        """Compare the mean colors of footage and canvas below the sky; [3]."""
        is_lit = (self.library.roles[moment["judged_labels"]] < Role.SKY).view(np.uint8)
        real, painted = (np.log1p(cv2.mean(moment[name], is_lit)[:3]) for name in ("target", "frames"))
        return real - painted


def layers_of(painting: PaintedCanvas, num_classes: int) -> Layers:
    """Return what a generator reads of a canvas."""
    return {
        "frames": painting.image,
        "labels": np.where(painting.labels < num_classes, painting.labels.astype(np.int16), IGNORED),
        "camera_flow": painting.flow.astype(np.float16),
        "surfaces": painting.surfaces(),
    }


def softness_of(footage: np.ndarray, roles: np.ndarray) -> np.ndarray:
    """Estimate the share of fine detail that a frame lacks, for each role. A lens blurs all, and compression the ground most."""
    softness = np.full(256, 1 - sharpness_of(footage, roles != Role.GROUND), np.float32)
    softness[Role.GROUND] = max(0, 1 - fine_contrast(footage, roles == Role.GROUND) / _SHARP_GROUND)
    return softness


def choose_shots(sequences: Listed[Sequence], num_frames: int) -> list[Sequence]:
    """Choose shots from all over some sequences, with about this many frames in all. A still is a shot of one frame."""
    shots = []
    for sequence in sequences:
        length = min(_MAX_SHOT_FRAMES, sequence.num_frames)
        starts = range(0, sequence.num_frames - length + 1, length)
        shots += [replace(sequence, first=sequence.first + start, num_frames=length) for start in starts]
    total = sum(shot.num_frames for shot in shots)
    return list(spread_over(shots, max(1, len(shots) * num_frames // total)))


def _library_of(model: Path) -> Library:
    card, weights, file = read_card(model)
    if card.table is None or "library.content" not in weights.tensors:
        raise ConfigError(f"data.condition.canvas.library: {model} is not a street model")
    return Library(weights.tensors["library.content"].numpy().tobytes(), card.table.names, str(file))
