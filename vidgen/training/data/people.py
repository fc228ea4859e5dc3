"""Augmentation of images of people in training: random parts are left out and points are moved in every frame.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, and the authors' release: each limb, hand, face or body part
is left out with a probability of 0.05; if faces are removed, heads and faces are moved.
"""

from collections.abc import Sequence as Listed
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.imaging import drawings
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.drawings import PoseAugmentation
from vidgen.media.keypoints import PointFrame, read_points
from vidgen.models.conditions.settings import PeopleSettings
from vidgen.training.data.sequences import Sequence
from vidgen.training.data.settings import DataSettings
from vidgen.types import Size

_PART_SCALE = 255 / 24
_NUM_PARTS = 24
_MOST_UNLIKE = 0.2
_CLEARLY = 64


class PeopleVariation:
    """The augmentation of `data.people` for the sequences of a data set.

    Raises:
        ConfigError: it names an unknown input.
        InputError: points are missing or do not match the images.
    """

    def __init__(self, settings: DataSettings, sequences: Listed[Sequence]) -> None:
        self._images = settings.condition.pictures
        self._chosen = settings.people
        self._points: dict[tuple[str, str], list[PointFrame]] = {}
        for name, chosen in self._chosen.items():
            if name not in self._images:
                known = ", ".join(self._images) or "none"
                raise ConfigError(f"data.people: there are no images named {name}; data.condition.pictures has {known}")
            if chosen.points is not None:
                for sequence in sequences:
                    found = _points_of(settings.root / chosen.points, sequence, name)
                    self._points[name, sequence.name] = found
                    _check_drawn(sequence, name, chosen, found[sequence.first])

    def __call__(
        self, images: np.ndarray, sequence: Sequence, frame: int, whole: Size, generator: np.random.Generator
    ) -> np.ndarray:
        """The images of a frame, uint8 [3N,H,W], with augmentation.

        Args:
            frame: index in the selected part of the sequence.
            whole: (height, width) of its frames in files.
        """
        if not self._chosen:
            return images
        varied = images.copy()
        size = (images.shape[1], images.shape[2])
        for name, chosen in self._chosen.items():
            place = 3 * self._images.index(name)
            planes = varied[place : place + 3]
            if chosen.points is None:
                planes[:, _dropped_parts(planes[2], chosen, generator)] = 0
            else:
                found = self._points[name, sequence.name][sequence.first + frame]
                augmentation = PoseAugmentation(generator, chosen.drop, chosen.remove_face)
                drawing = drawings.draw_pose(found.people, whole, only=chosen.drawn, augmentation=augmentation)
                planes[:] = resize_image(drawing, size).transpose(2, 0, 1)
        return varied


def _points_of(folder: Path, sequence: Sequence, name: str) -> list[PointFrame]:
    source = sequence.inputs[name]
    where = next((path for path in (folder / sequence.name, folder / f"{sequence.name}.json") if path.exists()), None)
    if where is None:
        raise InputError(f"{paths.display(folder)}: contains no keypoints for {sequence.name}; expected a folder or a .json file")
    found = read_points(where, source.frame_names, size=source.size, files=source.paths, num_frames=source.count())
    if len(found) != source.count():
        raise InputError(f"{paths.display(where)}: has keypoints of {len(found)} frames, but {source.name} has {source.count()}")
    return found


def _check_drawn(sequence: Sequence, name: str, chosen: PeopleSettings, found: PointFrame) -> None:
    """Check that the first image was drawn from these points and not cropped."""
    image = sequence.read(0)[name].pixels
    drawing = drawings.draw_pose(found.people, (image.shape[0], image.shape[1]), only=chosen.drawn)
    differs = (cv2.absdiff(image, drawing).max(2) > _CLEARLY).sum()
    if differs > _MOST_UNLIKE * max(1, int((drawing.max(2) > 0).sum()), int((image.max(2) > 0).sum())):
        raise InputError(
            f"{sequence.inputs[name].name}: its first image does not match the keypoints of {found.name}",
            hint="draw the images from these points, with the same people and parts, and do not crop them",
        )


def _dropped_parts(channel: np.ndarray, chosen: PeopleSettings, generator: np.random.Generator) -> np.ndarray:
    """Mask of the parts to leave out in a DensePose image, bool [H,W]."""
    drops = generator.random(_NUM_PARTS + 1) < chosen.drop
    drops[0] = False
    if chosen.remove_face:
        drops[[23, 24]] = True
    parts = np.rint(channel / _PART_SCALE).astype(int)
    dropped: np.ndarray = drops[parts]
    return dropped
