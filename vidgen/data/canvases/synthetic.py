"""Clips with a known answer, for the occlusion mask and the flow head of the street's generator.

A procedural drive is drawn twice from one plan: with its clean labels, and with trembling ones. The first is the answer for the
second, so the past should hide the trembling, and be dropped where the canvas is steady already. Some drives have sun or rain,
whose shadows and reflections do not follow the flow that comes with the canvas.
"""

from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np

from vidgen.data.canvases.shots import Layers, layers_of
from vidgen.data.drives import TABLE, Drive
from vidgen.media.imaging.weather import Weather
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_roles import NO_CLASS
from vidgen.streets.canvas import Canvas, StreetMaps
from vidgen.streets.library import Library
from vidgen.types import Size

NUM_FRAMES = 12
"""Enough for a past that is kept too long to wash out."""
_FPS = 20.0
_ROADS = ("town", "bends", "junctions", "country")
_WEATHERS = (None, "rain", "sun")
_TREMBLE_PX = (0.8, 2.5)


def paint_clip(library: Library, size: Size, seed: int) -> Iterator[Layers]:
    """Yield the moments of one drive. Their "frames" tremble, and their "target" does not."""
    random = np.random.default_rng(seed)
    nearest = nearest_classes(TABLE.names, library.class_names)
    relabeling = np.array([nearest.get(label, NO_CLASS) for label in range(256)], np.uint8)
    frames = Drive(seed, _ROADS[seed % len(_ROADS)], size=size, fps=_FPS, speed=random.uniform(2, 12)).frames(NUM_FRAMES)
    upcoming = ((frame, StreetMaps(relabeling[frame.labels], frame.instances)) for frame in frames)
    weather = Weather.parse(name) if (name := _WEATHERS[seed % len(_WEATHERS)]) else None
    steady, trembling = (Canvas(library, seed, weather=weather, look_ahead=NUM_FRAMES, fps=_FPS) for _ in range(2))
    tremble_px = random.uniform(*_TREMBLE_PX)
    while planned := steady.planning.next_plan(upcoming):
        frame, plan = planned
        labels = replace(frame, labels=plan.geometry.labels).trembling(tremble_px, random).labels
        shaken = replace(plan, geometry=replace(plan.geometry, labels=labels, roles=cv2.LUT(labels, library.roles)))
        yield layers_of(trembling.draw(shaken), len(library.class_names)) | {"target": steady.draw(plan).image}
