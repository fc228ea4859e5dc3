"""Still lifes for `depth_head.py`: a cup, a bowl or a pot on a table, with true depth, rendered by sphere tracing.

Lengths are in radii of the vessel, y points up, and the table is the plane y = 0. The numbers only set how varied the scenes are.

Source: Hart, "Sphere Tracing", The Visual Computer 1996.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.head import VESSEL_PARTS
from vidgen.media.imaging.masks import blurred

SIDE = 280
OTHER, WALL, OPENING = (VESSEL_PARTS.index(name) for name in ("other", "wall", "opening"))
_NUM_STEPS, _NUM_SHADOW_STEPS = 44, 10
_THICKNESS = 0.04
_DRINKS = np.array([(60, 32, 16), (185, 130, 70), (200, 70, 30), (225, 190, 110), (130, 150, 60), (230, 220, 200)])

Distance = Callable[[np.ndarray, np.ndarray, np.ndarray], np.ndarray]


class Solid(NamedTuple):
    """A signed distance, the color and the gloss of its surface, and its class in `VESSEL_PARTS`."""

    distance: Distance
    color: np.ndarray
    gloss: float
    part: int


class StillLife(NamedTuple):
    """An image uint8 [SIDE,SIDE,3], its disparity in 0..1, and the class of each pixel in `VESSEL_PARTS`."""

    pixels: np.ndarray
    disparity: np.ndarray
    parts: np.ndarray


def _ball(center: Sequence[float], radius: float, squash: float = 1.0) -> Distance:
    return lambda x, y, z: (
        (np.sqrt((x - center[0]) ** 2 + (squash * (y - center[1])) ** 2 + (z - center[2]) ** 2) - radius) / squash
    )


def _handle(x_middle: float, y_middle: float, radius: float) -> Distance:
    """Return the half of a ring that lies outside the vessel."""
    side = np.float32(np.sign(x_middle))

    def distance(x: np.ndarray, y: np.ndarray, z: np.ndarray) -> np.ndarray:
        ring = np.hypot(np.hypot(x - x_middle, y - y_middle) - radius, z) - 0.08
        return np.maximum(ring, side * (x_middle - x) - 0.05)

    return distance


def _spout(height: float) -> Distance:
    def distance(x: np.ndarray, y: np.ndarray, z: np.ndarray) -> np.ndarray:
        along = ((-x - 0.95 + y - 0.4 * height) / 1.4).clip(0, 1)
        return np.sqrt((x + 0.95 + 0.7 * along) ** 2 + (y - 0.4 * height - 0.7 * along) ** 2 + z**2) - 0.2 + 0.11 * along

    return distance


def _saucer(radius: float) -> Distance:
    return lambda x, y, z: 0.9 * np.maximum(abs(y - 0.03 - 0.07 * (x**2 + z**2)) - 0.03, np.hypot(x, z) - radius)


def _vessel(random: np.random.Generator) -> tuple[list[Solid], float, float]:
    """Return the solids of a vessel, the height of its rim, and the radius of its opening, which is 0 under a lid."""
    kind = random.choice(["cup", "cup", "mug", "bowl", "pot", "teapot"])
    height = random.uniform(*{"mug": (1.9, 2.6), "bowl": (0.6, 1), "pot": (0.9, 1.4)}.get(kind, (1.2, 1.7)))
    foot = random.uniform(*((0.85, 1) if kind in ("mug", "pot") else (0.35, 0.65)))
    neck = 0.55 if kind == "teapot" else 1.0
    belly = 0.5 if kind == "teapot" else random.uniform(0, 0.12)

    def radius_at(y: np.ndarray) -> np.ndarray:
        rise = (y / height).clip(0, 1)
        return foot + (neck - foot) * rise * (2 - rise) + 4 * belly * rise * (1 - rise)

    def wall(x: np.ndarray, y: np.ndarray, z: np.ndarray) -> np.ndarray:
        return np.maximum(0.65 * abs(np.hypot(x, z) - radius_at(y)) - _THICKNESS, y - height)

    level = height * random.uniform(0.65, 0.92)
    color = random.uniform(225, 255, 3) if random.random() < 0.55 else random.uniform(20, 230, 3)
    gloss = random.uniform(0.3, 1)
    drink = random.choice(_DRINKS) * random.uniform(0.8, 1.1, 3)
    solids = [
        Solid(wall, color, gloss, WALL),
        Solid(lambda x, y, z: np.maximum(y - level, 0.65 * (np.hypot(x, z) - radius_at(y))), drink, 0.2, OPENING),
    ]
    extras: list[Distance] = []
    if kind != "bowl":
        extras.append(_handle(1.0 if kind != "cup" else 0.93, 0.58 * height, 0.27 * height))
    if kind == "pot":
        extras.append(_handle(-1.0, 0.58 * height, 0.27 * height))
    if kind == "teapot":
        extras.append(_spout(height))
    if kind in ("cup", "bowl") and random.random() < 0.6:
        extras.append(_saucer(random.uniform(1.4, 1.9)))
    has_lid = kind == "teapot" or (kind == "pot" and random.random() < 0.6)
    if has_lid:
        extras += [_ball((0, height, 0), neck + 0.08, squash=4), _ball((0, height + 0.3 * neck + 0.08, 0), 0.14)]
    return solids + [Solid(extra, color, gloss, WALL) for extra in extras], height, 0 if has_lid else neck + _THICKNESS


def _fruit(random: np.random.Generator) -> Solid:
    """Return a ball beside the vessel, so that a head does not take all that is rendered for a vessel."""
    radius, angle = random.uniform(0.4, 0.9), random.uniform(0, 2 * np.pi)
    center = (2 + radius) * np.cos(angle), radius, (2 + radius) * np.sin(angle)
    return Solid(_ball([float(value) for value in center], radius), random.uniform(20, 250, 3), random.uniform(0, 0.6), OTHER)


def _rays(random: np.random.Generator, height: float) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the camera [3,1], its axis [3], and the direction of each pixel [3,N]."""
    pitch, yaw = np.radians(random.uniform(8, 62)), random.uniform(0, 2 * np.pi)
    axis = -np.array([np.cos(pitch) * np.sin(yaw), np.sin(pitch), np.cos(pitch) * np.cos(yaw)])
    right = np.array([np.cos(yaw), 0, -np.sin(yaw)])
    camera = np.array([0, height / 2, 0]) - axis * random.uniform(4, 9) + right * random.normal(0, 0.4)
    across, down = np.meshgrid(*[np.linspace(-0.38, 0.38, SIDE)] * 2)
    directions = axis[:, None] + right[:, None] * across.ravel() + np.cross(axis, right)[:, None] * down.ravel()
    return camera[:, None].astype(np.float32), axis, (directions / np.linalg.norm(directions, axis=0)).astype(np.float32)


def _looked_up(texture: np.ndarray, across: np.ndarray, down: np.ndarray) -> np.ndarray:
    """Return the colors [N,3] at shares of a texture's sides, beyond which it is mirrored."""
    columns, rows = (
        (share * side).astype(np.float32).reshape(SIDE, SIDE) for share, side in ((across, texture.shape[1]), (down, len(texture)))
    )
    return cv2.remap(texture, columns, rows, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT).reshape(-1, 3)


def _printed(colors: np.ndarray, points: np.ndarray, picture: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Print round cuttings of a picture around the y axis."""
    count = random.integers(3, 7)
    across = np.arctan2(points[0], points[2]) * count / (2 * np.pi) % 1
    down = (1.3 - points[1]) * count / (2 * np.pi) % 1
    opacity = (12 * (random.uniform(0.35, 0.7) - np.hypot(across - 0.5, down - 0.5))).clip(0, 1)[:, None]
    return colors + opacity * (_looked_up(picture, across, down) - colors)


def _lighting(
    scene: Distance, points: np.ndarray, directions: np.ndarray, random: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """Return the diffuse light, with soft shadows and ambient occlusion, and the highlights; [N] each."""
    normals = np.stack([scene(*(points + 0.01 * step[:, None])) for step in np.eye(3, dtype=np.float32)]) - scene(*points)
    normals /= np.linalg.norm(normals, axis=0) + 1e-9
    sun = random.uniform((-1, 0.6, -1), (1, 1.5, 1)).astype(np.float32)[:, None]
    sun /= np.linalg.norm(sun)
    ways = np.geomspace(0.1, 3, _NUM_SHADOW_STEPS).tolist()
    unshaded = np.min([4 * scene(*(points + 0.03 * normals + way * sun)) / way for way in ways], 0).clip(0, 1)
    openness = (0.5 + scene(*(points + 0.3 * normals)) / 0.4).clip(0, 1)
    halfway = (sun - directions) / np.linalg.norm(sun - directions, axis=0)
    ambient = random.uniform(0.45, 0.75)
    diffuse = ambient * openness + (1.1 - ambient) * unshaded * (normals * sun).sum(0).clip(0)
    return diffuse, unshaded * (normals * halfway).sum(0).clip(0) ** 80


def still_life(random: np.random.Generator, table: np.ndarray, backdrop: np.ndarray, picture: np.ndarray) -> StillLife:
    """Render a scene, given the images of its table, of what lies behind that, and of what may be printed on the vessel."""
    solids, height, opening = _vessel(random)
    solids += [_fruit(random) for _ in range(random.integers(3))]
    solids.append(Solid(lambda x, y, z: y, np.zeros(3), 0.1, OTHER))

    def scene(x: np.ndarray, y: np.ndarray, z: np.ndarray) -> np.ndarray:
        return np.minimum.reduce([solid.distance(x, y, z) for solid in solids])

    camera, axis, directions = _rays(random, height)
    farthest = float(np.linalg.norm(camera)) + random.uniform(3, 9)
    ways = np.zeros(SIDE * SIDE, np.float32)
    for _ in range(_NUM_STEPS):
        ways = np.minimum(ways + scene(*(camera + ways * directions)), 2 * farthest)
    points = camera + ways * directions
    depth = ways * (axis @ directions)
    hit = np.argmin([solid.distance(*points) for solid in solids], 0)
    is_backdrop = depth > farthest

    to_rim = (height - camera[1]) / np.minimum(directions[1], -1e-6)
    is_opening = (np.hypot(*(camera + to_rim * directions)[::2]) < opening) & (ways > to_rim - _THICKNESS)
    parts = np.where(is_opening, OPENING, np.array([solid.part for solid in solids])[hit]) * ~is_backdrop

    colors = np.array([solid.color for solid in solids])[hit]
    if random.random() < 0.5:
        colors = np.where(((hit == 0) & ~is_opening)[:, None], _printed(colors, points, picture, random), colors)
    colors = np.where(hit[:, None] == len(solids) - 1, _looked_up(table, points[0] / 9, points[2] / 9), colors)
    diffuse, highlights = _lighting(scene, points, directions, random)
    colors = colors * diffuse[:, None] + 255 * (highlights * np.array([solid.gloss for solid in solids])[hit])[:, None]
    behind = blurred(cv2.resize(backdrop, (SIDE, SIDE), interpolation=cv2.INTER_AREA), random.uniform(0.5, 6))
    pixels = np.where(is_backdrop[:, None], behind.reshape(-1, 3), colors).reshape(SIDE, SIDE, 3)
    pixels = blurred(pixels, 0.6) + random.normal(0, 2, pixels.shape)

    disparity = 1 / np.where(is_backdrop, 2 * farthest, depth)
    disparity = (disparity - disparity.min()) / np.ptp(disparity)
    return StillLife(pixels.clip(0, 255).astype(np.uint8), disparity.reshape(SIDE, SIDE), parts.reshape(SIDE, SIDE))
