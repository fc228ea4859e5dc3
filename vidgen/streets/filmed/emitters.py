"""Finds what glows at night in a frame that was filmed by day: the lamps of traffic, and some windows.

All maps have one reduced size.
"""

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, components, depth_inside
from vidgen.media.imaging.motion import warp
from vidgen.streets.lighting.scene import ramp
from vidgen.streets.planning.plan import Plan, Vehicle

_TAIL_LIGHT = np.array([1.0, 0.1, 0.06], np.float32)
_HEADLIGHT = np.array([1.0, 0.97, 0.88], np.float32)
_REDNESS = (0.05, 0.2)
"""By how much more than in the paint around it red outweighs the other colors, at the rim of a tail light and in its middle."""
_MAX_LAMP_SHARE = 0.15
"""Of a vehicle. What more of it has is paint."""
_BLEEDING = 0.08
"""The share of a vehicle's length over which yellow parts tint their surroundings."""
_DARK_LEVELS = 40
"""Colors that are darker than this are mostly noise."""
_HEADLIGHT_PLACE = (0.75, 0.7)
"""A share of half the vehicle's width, and meters above the ground."""
_HEADLIGHT_M = 0.14
_SIGNAL_COLORS = np.array([[1.0, 0.08, 0.05], [1.0, 0.4, 0.03], [0.04, 0.8, 0.3]], np.float32)
_SIGNAL_HUES = (22, 75, 190, 320)
"""Degrees at which red ends, then amber, green, and the blue of the sky. A camera records green lights as turquoise."""
_SIGNAL_CHROMA = (35, 70)
_SIGNAL_LEVELS = (90, 160)
"""Of the brightest channel, at the rim of a lit lens and within it."""
_BURNED_CORE_PX = 5
_LENS_SPAN, _LENS_SPANS_PX = 0.6, (9, 31)
"""A lens is smaller than this share of the length of its traffic light, which has three of them. The length has these limits."""
_LENS_CONTRAST = (50, 100)
"""Levels by which the rim of a lit lens and its middle are brighter than the housing, the darkest thing near them."""
_PAINT_WEIGHT = 2
"""A lens has at least this many times the chroma of the glare or the paint around it."""
_WINDOW_SIDES_M = (0.2, 3.0)
_MAX_PANE = 0.03
"""Frame widths."""
_PANE_BRIGHTNESS = 0.7
"""By day, glass has less than this share of the brightness of the wall on all four sides."""
_MIN_PANE_PX = 6
_MIN_PANE_FILL = 0.6
"""Of its box."""
_LIT_SHARE = 0.4


def find_lamps(image: np.ndarray, plan: Plan, ids: np.ndarray) -> np.ndarray:
    """Return the color, float32 [h,w,3] in 0..1, of the lamps of vehicles that are not parked, in a white-balanced frame."""
    lamps = np.zeros(image.shape, np.float32)
    for vehicle in plan.vehicles:
        if vehicle.is_parked or not (area := Component.of(ids == vehicle.identity)).num_pixels:
            continue
        pixels = image[area.window].astype(np.float32)
        rear = (depth_inside(area.mask) > 1) * _tail_lights(pixels, area.mask)
        front = area.mask * _headlights(pixels, area, vehicle, plan, image.shape[1])
        front *= 1 - rear.max()  # the picture knows better than the plan which end it shows
        lamps[area.window] += rear[..., None] * _TAIL_LIGHT + front[..., None] * _HEADLIGHT
    return lamps


def find_signals(image: np.ndarray, traffic_lights: np.ndarray) -> np.ndarray:
    """Return the same of the lit lenses in a mask. They overexpose the camera, so each gets the pure color of its signal.

    Segmenters take green signs for traffic lights, and many housings are yellow. Unlike such paint, a lens is a spot: its color
    ends within a short way in every direction, and it is far brighter than the housing.
    """
    signals = np.zeros(image.shape, np.float32)
    core = np.ones((_BURNED_CORE_PX, _BURNED_CORE_PX), np.uint8)
    for area in components(traffic_lights):
        span_px = 1 | int(np.clip(_LENS_SPAN * max(area.mask.shape), *_LENS_SPANS_PX))
        window = area.window_with_margin(span_px)
        hue, saturation, level = cv2.split(cv2.cvtColor(image[window].astype(np.float32), cv2.COLOR_RGB2HSV))
        contrast = level - cv2.erode(cv2.blur(level, (2, 2)), np.ones((span_px, span_px), np.uint8))
        brightness = area.in_frame(image.shape[:2])[window] * ramp(level, *_SIGNAL_LEVELS) * ramp(contrast, *_LENS_CONTRAST)
        kinds = np.digitize(hue, _SIGNAL_HUES) % len(_SIGNAL_HUES)  # red lies at both ends
        for kind, color in enumerate(_SIGNAL_COLORS):
            chroma = cv2.morphologyEx(saturation * level * (kinds == kind), cv2.MORPH_CLOSE, core)
            signals[window] += (brightness * ramp(_spots(chroma, span_px), *_SIGNAL_CHROMA))[..., None] * color
    return np.minimum(signals, 1)


def _spots(values: np.ndarray, span_px: int) -> np.ndarray:
    """Return by how much each value exceeds what goes on along some straight line of that length."""
    diagonal = np.eye(span_px, dtype=np.uint8)
    lines = (np.ones((1, span_px), np.uint8), np.ones((span_px, 1), np.uint8), diagonal, np.fliplr(diagonal).copy())
    lasting = np.max([cv2.morphologyEx(values, cv2.MORPH_OPEN, line) for line in lines], axis=0)
    return values - _PAINT_WEIGHT * lasting


def tint_lenses(frame: np.ndarray, signals: np.ndarray) -> None:
    """Give the lenses in a frame of any size the colors of their signals, or they would reflect white by day."""
    if signals.any():
        red, green, blue = cv2.split(signals)
        absorbed = cv2.merge([np.maximum(red, green) - plane for plane in (red, green, blue)])
        passed = cv2.resize(255 - cv2.convertScaleAbs(absorbed, alpha=255), frame.shape[1::-1])
        cv2.multiply(frame, passed, frame, scale=1 / 255)


def _tail_lights(pixels: np.ndarray, mask: np.ndarray) -> np.ndarray:
    red, green, blue = cv2.split(pixels)
    yellowness = (green - blue).clip(min=0)  # of a license plate or an orange sticker
    # Video stores color coarsely, so yellow bleeds into dark parts nearby. With their own blue tint, that looks red.
    yellowness = np.maximum(yellowness, cv2.GaussianBlur(yellowness, (0, 0), _BLEEDING * max(mask.shape)))
    redness = (red - np.maximum(green, blue) - yellowness) / (red + _DARK_LEVELS)
    return ramp(redness - max(0, np.quantile(redness[mask], 1 - _MAX_LAMP_SHARE)), *_REDNESS)


def _headlights(pixels: np.ndarray, area: Component, vehicle: Vehicle, plan: Plan, width: int) -> np.ndarray:
    """They have no color of their own, so each is the brightest spot near the place where the body has it."""
    half_width_m, _, half_length_m = vehicle.shape.hull_m.max(axis=0) * vehicle.scale
    aside, height_m = _HEADLIGHT_PLACE
    places_m = vehicle.pose.place(np.array([[side * aside * half_width_m, -height_m, half_length_m] for side in (-1, 1)]))
    x_m, _, z_m = places_m.mean(axis=0)
    facing = -np.cos(vehicle.pose.heading - np.arctan2(x_m, z_m))
    glow = np.zeros(area.mask.shape, np.float32)
    if facing <= 0 or z_m < 1:
        return glow
    radius_px = max(1, _HEADLIGHT_M * plan.pinhole.focal_length * width / z_m)
    rows, columns = np.ogrid[area.window]
    for x, y in width * plan.pinhole.project(places_m):
        nearby = np.exp(-((columns - x) ** 2 + (rows - y) ** 2) / (2 * radius_px) ** 2)
        weights = area.mask * nearby * pixels.mean(axis=2) ** 3
        if weights.any():
            column, row = ((weights * axis).sum() / weights.sum() for axis in (columns, rows))
            glow += facing * nearby[area.mask].max() * np.exp(-((columns - column) ** 2 + (rows - row) ** 2) / radius_px**2)
    return glow


class Windows:
    """The windows of one shot. Each draws its lot when it is first seen, and the lot then moves along with the wall."""

    def __init__(self, seed: int) -> None:
        self._random = np.random.default_rng(seed % 2**64)
        self._lots: np.ndarray | None = None

    def step(self, gray: np.ndarray, houses: np.ndarray, pixel_m: np.ndarray, flow: np.ndarray) -> np.ndarray:
        """Return how brightly each pixel of the next frame is lit, 0..1. `pixel_m` is the size of each pixel in the world."""
        line = np.ones((1, 3 | int(_MAX_PANE * gray.shape[1])), np.uint8)
        beside, above_and_below = (cv2.morphologyEx(gray, cv2.MORPH_CLOSE, kernel) for kernel in (line, line.T.repeat(3, axis=0)))
        is_dark = gray < _PANE_BRIGHTNESS * np.minimum(beside, above_and_below)
        panes = cv2.morphologyEx((houses & is_dark).view(np.uint8), cv2.MORPH_OPEN, np.ones((3, 1), np.uint8)).view(bool)
        lots = np.zeros(gray.shape, np.float32) if self._lots is None else houses * warp(self._lots, flow, cv2.INTER_NEAREST)
        for pane in components(panes, _MIN_PANE_PX):
            sides_m = np.array(pane.mask.shape) * pixel_m[pane.window][pane.mask].mean()
            if pane.mask.mean() > _MIN_PANE_FILL and _WINDOW_SIDES_M[0] < sides_m.min() <= sides_m.max() < _WINDOW_SIDES_M[1]:
                own = lots[pane.window]
                own[:] = np.median(own[own > 0]) if own.any() else self._random.random()
        self._lots = lots
        return panes * lots * (lots > 1 - _LIT_SHARE)
