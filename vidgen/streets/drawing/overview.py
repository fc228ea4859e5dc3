"""Pictures that explain a street: its map from above, its depth, and the meters on its surfaces. All are uint8 [H,W,3]."""

import itertools

import cv2
import numpy as np

from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.view import FAR_M, direction_of, right_of
from vidgen.types import SurfaceKind

_RANGE_M = 100
_COLORS = {
    "ground": (36, 38, 42),
    "ring": (60, 62, 68),
    "curb": (170, 110, 170),
    "paint": (235, 235, 235),
    "wall": (235, 150, 90),
    "plant": (100, 180, 70),
    "fixture": (240, 220, 60),
    "vehicle": (90, 140, 255),
    "figure": (240, 70, 80),
}


def map_from_above(plan: Plan, is_plant: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Draw what a frame shows of the map, with the camera at the bottom and a ring every 20 m. `is_plant` is bool [256]."""
    world, (height, width) = plan.world, size
    image = np.full((height, width, 3), _COLORS["ground"], np.uint8)
    ahead = direction_of(world.view.pose.heading)

    def draw_local(kind: str, local_m: np.ndarray, thickness: int = 1, *, is_closed: bool = True) -> None:
        points_px = np.rint(16 * (local_m * (1, -1) * height / _RANGE_M + (width / 2, height))).astype(np.int32)
        cv2.polylines(image, [points_px], is_closed, _COLORS[kind], thickness, cv2.LINE_AA, shift=4)

    def draw(kind: str, places_m: np.ndarray, thickness: int = 1) -> None:
        local_m = (places_m - world.view.place_m) @ np.column_stack([right_of(ahead), ahead])
        draw_local(kind, local_m, thickness, is_closed=kind != "curb")

    for radius_m in range(20, _RANGE_M + 1, 20):
        draw_local("ring", radius_m * direction_of(np.linspace(0, 2 * np.pi, 90)))
    for curb in world.curbs:
        draw("curb", curb.line_m)
    for marking in world.markings:
        draw("paint", marking.outline_m)
    for panel in itertools.chain(*world.panels.values()):
        draw("plant" if is_plant[panel.wall.label] else "wall", panel.wall.ends_m, thickness=2)
    for fixture in world.fixtures:
        draw("fixture", fixture.point_m[None, ::2], thickness=4)
    for vehicle in plan.vehicles:
        draw_local("vehicle", cv2.convexHull(vehicle.hull_m[:, ::2].astype(np.float32))[:, 0])
    for figure in plan.figures:
        draw_local("figure", figure.pose.position_m[None, ::2], thickness=4)
    return image


def depth_picture(depth_m: np.ndarray) -> np.ndarray:
    """Color near things red, and far ones blue."""
    nearness = 1 - np.log(depth_m.clip(1, FAR_M)) / np.log(FAR_M)
    return cv2.cvtColor(cv2.applyColorMap(cv2.convertScaleAbs(nearness, alpha=255), cv2.COLORMAP_TURBO), cv2.COLOR_BGR2RGB)


def surface_picture(surfaces: np.ndarray) -> np.ndarray:
    """Lay a checkerboard where the generator's textures lie, in a hue for each kind of surface."""
    across, along, kinds = (np.floor(plane).astype(int) for plane in cv2.split(surfaces))
    brightness = np.where((across + along) % 2, 220, 130) * (kinds > SurfaceKind.OBJECT)
    return cv2.cvtColor(np.dstack([30 * kinds, np.full_like(kinds, 110), brightness]).astype(np.uint8), cv2.COLOR_HSV2RGB)
