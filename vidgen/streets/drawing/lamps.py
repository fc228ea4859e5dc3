"""What shines in the dark: the headlights and tail lights of vehicles, and the lit lens of a traffic light."""

import cv2
import numpy as np

from vidgen.streets.planning.plan import Vehicle

LENS_PURITY = 50
"""Levels by which red and green differ in a lens that is lit."""
_LIT, _PARKED = ((255, 244, 220), (255, 24, 12)), ((0, 0, 0), (110, 8, 4))
"""The colors of headlights and tail lights. Those of a parked car are off, but its rear reflectors return the camera's light."""
_LAMPS_M = {
    "hatchback": ((0.68, 0.81, 0.15, 0.08), (0.72, 1.02, 0.09, 0.13)),
    "compact": ((0.56, 0.66, 0.18, 0.06), (0.56, 0.89, 0.17, 0.06)),
    "minivan": ((0.6, 0.77, 0.15, 0.08), (0.71, 0.97, 0.09, 0.15)),
    "suv": ((0.68, 0.78, 0.15, 0.07), (0.65, 0.98, 0.19, 0.07)),
    "wagon": ((0.66, 0.7, 0.15, 0.06), (0.62, 0.87, 0.19, 0.06)),
    "van": ((0.77, 0.92, 0.14, 0.1), (0.9, 1.03, 0.07, 0.28)),
    "city car": ((0.52, 0.79, 0.11, 0.09), (0.61, 0.91, 0.07, 0.16)),
    "box truck": ((0.81, 1.29, 0.12, 0.12), (0.94, 0.87, 0.18, 0.07)),
    "semi-trailer": ((0.96, 0.92, 0.15, 0.08), (0.95, 0.82, 0.19, 0.08)),
    "city bus": ((0.97, 0.78, 0.14, 0.07), (0.83, 0.83, 0.2, 0.07)),
    "coach": ((0.93, 0.95, 0.22, 0.07), (1.11, 1.19, 0.1, 0.23)),
    "tram": ((0.66, 0.8, 0.09, 0.07), (0.66, 0.8, 0.09, 0.07)),
}
"""A headlight and a tail light of each shape: the distance from its middle, the height, half the width and half the height."""
_LAMP_DEPTH_M = 0.8
"""Lamps lie within this distance from an end."""


def vehicle_glow(vehicle: Vehicle, points_m: np.ndarray) -> np.ndarray:
    """Return the light that a vehicle emits at points [h,w,3] in its own coordinates, uint8 [h,w,3]."""
    shape, colors = vehicle.shape, _PARKED if vehicle.is_parked else _LIT
    x, y, z = cv2.split(points_m)
    glow = np.zeros(points_m.shape, np.uint8)
    for end, color, lamp_m in zip((1, -1), colors, _LAMPS_M[shape.name], strict=True):
        aside_m, height_m, half_width_m, half_height_m = lamp_m
        across, down = np.square((np.abs(x) - aside_m) / half_width_m), np.square((y + height_m) / half_height_m)
        is_at_end = end * z > (end * shape.hull_m[:, 2]).max() - _LAMP_DEPTH_M
        glow[is_at_end & (np.square(across) + np.square(down) < 1)] = color
    return glow


def lens_glow(colors: np.ndarray) -> np.ndarray:
    """Keep the red or green lens in the picture of a traffic light, uint8 [h,w,3], and make the rest black."""
    red, green, _ = cv2.split(colors)
    return colors * (cv2.absdiff(red, green) > LENS_PURITY)[..., None]
