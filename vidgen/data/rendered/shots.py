"""Chooses the drives of a rendered data set, and renders them. Each depends only on the seed and on its own number."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from vidgen.data.drives import Drive
from vidgen.data.drives.planner import paint
from vidgen.data.drives.roads import LAYOUTS
from vidgen.data.rendered.pairs import Hood, Pair, pairs_of
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import middle_of_aspect, resize_labels
from vidgen.media.label_recognition import LabelReader
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import Library

NUM_FRAMES = 33
"""The default length of a drive. Many short drives teach more than a few long ones."""
_ROADS = {"town": 3, "residential": 4, "bends": 3, "turns": 3, "avenue": 3, "junctions": 2, "country": 1.5, "highway": 0.5}
_TRAFFIC = {"light": 3, "normal": 6, "jam": 1}
_SIDES = {"right": 1, "left": 1}
_FRAME_RATES = {10.0: 3, 12.0: 2, 15.0: 3, 20.0: 1, 30.0: 1}
_SPEED_FACTORS = {None: 12, 0.0: 1, 0.4: 2, 0.7: 2, 1.3: 3}
"""These tables give the odds of each choice. A speed is relative to that of the road, and None goes with the traffic."""
_CAMERA_HEIGHTS_M = (1.1, 1.8)
_FOCAL_LENGTHS = (0.55, 1.3)
"""In frame widths, from a wide dash camera to a little more than that of Cityscapes."""
_HORIZONS = (0.35, 0.6)
"""In frame heights below the top."""
_LATEST_START_S = 30.0
_HOOD_SHARE = 0.15
_LOOK_AHEAD_S = 2.0
_LIGHT = 0
"""The photo of the library that lights all drives. Labels do not tell the light, so a network could not learn a random one."""


@dataclass(frozen=True)
class GeneratedShot:
    """Some frames of a generated drive."""

    drive: Drive
    start: int
    num_frames: int
    has_hood: bool

    @classmethod
    def choose(
        cls, seed: int, number: int, size: tuple[int, int], seconds: float | None, fixed: Mapping[str, Any]
    ) -> GeneratedShot:
        """Choose a road, its traffic and a camera at random, except for the fields of `Drive` that are `fixed`."""
        random = np.random.default_rng([seed, number])
        roads = {name: odds for name, odds in _ROADS.items() if not (fixed.get("speed") and LAYOUTS[name].has_cross_traffic)}
        road = fixed.get("road", _draw(roads, random))
        factor = None if LAYOUTS[road].has_cross_traffic else _draw(_SPEED_FACTORS, random)
        drive = Drive(
            seed=int(random.integers(2**32)),
            road=road,
            traffic=_draw(_TRAFFIC, random),
            side=_draw(_SIDES, random),
            size=size,
            fps=_draw(_FRAME_RATES, random),
            speed=None if factor is None else factor * LAYOUTS[road].speed,
            height_m=random.uniform(*_CAMERA_HEIGHTS_M),
            focal_length=random.uniform(*_FOCAL_LENGTHS),
        )
        drive = replace(drive, **fixed)
        above_center = (0.5 - random.uniform(*_HORIZONS)) * size[0] / size[1]
        drive = replace(drive, pitch=math.atan(above_center / drive.focal_length))

        start = round(random.uniform(0, _LATEST_START_S) * drive.fps)
        num_frames = NUM_FRAMES if seconds is None else max(2, round(seconds * drive.fps))
        return cls(drive, start, num_frames, has_hood=random.random() < _HOOD_SHARE)

    def render(self, library: Library) -> Iterator[Pair]:
        """Draw it from its true camera, traffic and depth."""
        drive = self.drive
        pairs = pairs_of(paint(drive, Canvas(library, drive.seed, _LIGHT, fps=drive.fps), self.num_frames, self.start))
        if not self.has_hood:
            return pairs
        hood = Hood(library.class_names.index("ego vehicle"), drive.size, np.random.default_rng(drive.seed))
        return map(hood.lay_over, pairs)


@dataclass(frozen=True)
class LabeledShot:
    """The label maps of a real drive, whose outlines vary more than generated ones. They are cropped to the aspect of `size`."""

    maps: FrameSource
    reader: LabelReader
    size: tuple[int, int]
    seed: int

    @property
    def num_frames(self) -> int:
        """The length of the drive."""
        return self.maps.count()

    def render(self, library: Library) -> Iterator[Pair]:
        """Plan a street for the maps, and draw it. The flow is that of the drawn street."""
        fps, middle = float(self.maps.frame_rate), middle_of_aspect(self.maps.size, self.size)
        classes = (self.reader.read(frame)[middle] for frame in self.maps.between(0, self.num_frames))
        canvas = Canvas(library, self.seed, _LIGHT, look_ahead=round(_LOOK_AHEAD_S * fps), fps=fps)
        return pairs_of(canvas.stream((resize_labels(labels, self.size),) for labels in classes))


def _draw[Choice](odds: Mapping[Choice, float], random: np.random.Generator) -> Choice:
    weights = np.array(list(odds.values()), float)
    return list(odds)[random.choice(len(odds), p=weights / weights.sum())]
