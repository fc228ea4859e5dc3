"""Describes an object in one frame by a few numbers. Colors are CIELAB, in which 2 is about the least difference that shows."""

from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.metrics.cells import length
from vidgen.evaluation.objects.regions import Region
from vidgen.media.imaging.masks import Component
from vidgen.media.imaging.motion import stays_inside, warp

NUM_TONES = 4
NUM_STRIPS = 16
MAX_LONE_ASPECT = 2.0
"""Width over height, above which a region of a label map may be a row of objects."""
SURROUNDINGS = 0.25
"""Of an object's height: how far around it the light is taken to be its own."""
MIN_SHARED = 0.5
"""Of its pixels, which the previous frame must show too for a step to be measured."""
_SQUARE = np.ones((3, 3), np.uint8)


class View(NamedTuple):
    """An object in one frame. `stack` adds an axis of time.

    Attributes:
        box: [4], left, top, right and bottom, in shares of the picture.
        area: its share of the picture.
        tones: [NUM_TONES,3], the mean colors of equal parts of it, from the darkest to the lightest.
        light: [3], the mean color around it.
        step_around: the mean change of the scenery since the previous frame that motion does not explain.
        strips: [NUM_STRIPS,4], the boxes of overlapping parts of it, since a label map makes one region of a row of cars. Each
            strip of an instance is all of it.
        steps: [NUM_STRIPS], the same change in each; NaN if the previous frame hardly shows it.
        shifts: [NUM_STRIPS], how much its mean color has changed.
        changed_colors: [NUM_STRIPS,2,3], the colors that its changed pixels had, and have.
    """

    frame: np.ndarray
    box: np.ndarray
    area: np.ndarray
    tones: np.ndarray
    light: np.ndarray
    step_around: np.ndarray
    strips: np.ndarray
    steps: np.ndarray
    shifts: np.ndarray
    changed_colors: np.ndarray

    @property
    def paint(self) -> np.ndarray:
        """Its color without the darkest tone, which is that of windows, tires and shadows."""
        return self.tones[..., 1:, :].mean(axis=-2)

    @staticmethod
    def stack(views: list[View]) -> View:
        """Join the views of one object."""
        return View(*map(np.stack, zip(*views, strict=True)))


class Viewer:
    """Describes the objects of one frame after another."""

    def __init__(self) -> None:
        self._previous: tuple[np.ndarray, np.ndarray] | None = None

    def step(self, frame: int, pixels: np.ndarray, flow: np.ndarray, regions: dict[int, Region]) -> dict[int, View]:
        """View some objects, by their numbers, in a frame uint8 [H,W,3] that has a flow [H,W,2] into the one before it."""
        colors = cv2.cvtColor(pixels.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
        numbers = np.zeros(pixels.shape[:2], np.float32)
        for number, region in regions.items():
            numbers[region.area.window][region.area.mask] = number
        colors_before, numbers_before = self._previous or (colors, np.zeros_like(numbers))
        self._previous = colors, numbers
        warped = warp(colors_before, flow)
        comparison = _Comparison(
            colors,
            warped,
            steps=np.minimum(
                _unexplained(colors, warped), _unexplained(colors, colors_before)
            ),  # what passes by drags the flow along
            is_shared=(numbers == warp(numbers_before, flow, cv2.INTER_NEAREST)) & stays_inside(flow),
            is_scenery=(numbers == 0).view(np.uint8),
        )
        step_around = cv2.mean(comparison.steps, comparison.is_scenery & comparison.is_shared)[0]
        return {number: comparison.view(frame, region, step_around) for number, region in regions.items()}


class _Comparison(NamedTuple):
    """A frame against the previous one, which is moved along the flow; [H,W,...]. A shared pixel shows the same object in both."""

    colors: np.ndarray
    colors_before: np.ndarray
    steps: np.ndarray
    is_shared: np.ndarray
    is_scenery: np.ndarray

    def view(self, frame: int, region: Region, step_around: float) -> View:
        area = region.area
        core, around, strips = _core(area.mask), _around(area), _strips(region)
        colors, before, steps, is_shared, _ = (values[area.window] for values in self)
        is_shared = is_shared & core
        is_known = _strip_means(is_shared, core, strips) >= MIN_SHARED
        frame_sides = np.tile(self.steps.shape[::-1], 2)
        return View(
            frame=np.array(frame),
            box=area.box / frame_sides,
            area=np.array(area.num_pixels / self.steps.size),
            tones=_tones(colors[core]),
            light=np.array(cv2.mean(self.colors[around], self.is_scenery[around])[:3]),
            step_around=np.array(step_around),
            strips=(strips + np.tile(area.box[:2], 2)) / frame_sides,
            steps=np.where(is_known, _strip_means(steps, is_shared, strips), np.nan)[:, 0],
            shifts=length(_strip_means(colors - before, is_shared, strips)),
            changed_colors=np.stack([_strip_means(each, steps * is_shared, strips) for each in (before, colors)], axis=1),
        )


def _strips(region: Region) -> np.ndarray:
    """Lay boxes [NUM_STRIPS,4] over a region, each about as wide as one car of a row; in pixels of its own box."""
    mask = region.area.mask
    height, width = mask.shape
    if region.instance is not None or width <= MAX_LONE_ASPECT * height:
        return np.tile([0, 0, width, height], (NUM_STRIPS, 1))
    side = max(int(np.median(mask.sum(axis=0))), 2 * width // NUM_STRIPS)
    lefts = np.linspace(0, width - side, NUM_STRIPS).round().astype(int)
    return np.array([np.add(Component.of(mask[:, left : left + side].copy()).box, (left, 0, left, 0)) for left in lefts])


def _strip_means(values: np.ndarray, weights: np.ndarray, strips: np.ndarray) -> np.ndarray:
    """Average values [h,w] or [h,w,C] with weights [h,w] over the columns of each strip; [NUM_STRIPS,C]."""
    columns = np.arange(weights.shape[1])
    is_within = (strips[:, :1] <= columns) & (columns < strips[:, 2:3])
    sums = (np.atleast_3d(values) * weights[..., None]).sum(axis=0)
    return is_within @ sums / (is_within @ weights.sum(axis=0)).clip(1)[:, None]


def _unexplained(now: np.ndarray, before: np.ndarray) -> np.ndarray:
    """Measure how far each color lies outside the range of those that were within a pixel of its place; [H,W]."""
    nearest = cv2.min(cv2.max(now, cv2.erode(before, _SQUARE)), cv2.dilate(before, _SQUARE))
    return length(now - nearest)


def _core(mask: np.ndarray) -> np.ndarray:
    """Leave out the rim, which maps get wrong, unless that is most of it."""
    core = cv2.erode(mask.view(np.uint8), _SQUARE, borderType=cv2.BORDER_CONSTANT, borderValue=[0]).view(bool)
    return core if 2 * core.sum() > mask.sum() else mask


def _around(area: Component) -> tuple[slice, slice]:
    left, top, right, bottom = (area.box + round(SURROUNDINGS * len(area.mask)) * np.array([-1, -1, 1, 1])).clip(0)
    return np.s_[top:bottom, left:right]


def _tones(colors: np.ndarray) -> np.ndarray:
    by_lightness = colors[colors[:, 0].argsort()]
    count = len(colors) // NUM_TONES
    return np.mean(by_lightness[: count * NUM_TONES].reshape(NUM_TONES, count, 3), axis=1)
