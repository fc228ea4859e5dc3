"""Single objects as `street-hd` draws them: in a crop around their box, with the place on the object that each pixel shows."""

import math
from collections.abc import Mapping
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator

from vidgen.data.rendered.truth.actors import FIGURE_KINDS
from vidgen.data.rendered.truth.clips import box_on_cylinder
from vidgen.models.geometry.coordinates import scaling, transformed
from vidgen.models.geometry.pinhole import Pose
from vidgen.models.vid2vid.generators.street_hd import catalog
from vidgen.models.vid2vid.generators.street_hd.catalog import END_DENSITY, VEHICLE_SHAPES, Family, Kind
from vidgen.streets.drawing import bodywork
from vidgen.streets.drawing.contact_shadows import shadow_of
from vidgen.streets.drawing.figures import shade
from vidgen.streets.drawing.outfits import outfit_of
from vidgen.streets.drawing.rasterizer import FAR_M, rasterize
from vidgen.streets.drawing.views import develop, split_alpha
from vidgen.streets.library import Library, fleet, town
from vidgen.streets.planning.plan import Figure, Vehicle

SIZE = (4 * catalog.CROP_SIZE[0], 4 * catalog.CROP_SIZE[1])
PLACE_STEPS = 4096
"""Places are stored as whole numbers, with so many steps across a texture."""
_PLATES: dict[str, tuple[int | str, ...]] = {
    "round sign": (2, 4, 6, 10, 12, 14),
    "warning sign": (18,),
    "yield sign": (20,),
    "diamond sign": (22,),
    "square sign": (28, 30, 42),
    "board": (36, 38, 44),
    "beacon": ("beacon-0",),
    "traffic light": (66, 82),
}
"""The cutout of the library or the texture of the town for each style."""
_STYLE_ODDS = {Family.VEHICLE: 7.0, Family.FIGURE: 4.0, Family.PLATE: 0.4}
_DISTANCES_M = (2.8, 45.0)
_STRIDE_SHARE = 0.88
"""The usual width of a pedestrian, relative to that of a whole stride."""
_MIN_DEPTH_M = 1.1
_RENDERED_PX = (220, 340)


class ObjectCrop(NamedTuple):
    """The maps have the size `SIZE`.

    Attributes:
        colors: uint8 [H,W,3].
        cover: the opacity of the object and the darkness of its shadow, uint8 [H,W,2].
        places: across and down its texture in `PLACE_STEPS`, int16 [H,W,2]; 0 where it is transparent. Across a round object, they
            count from the side that faces the camera.
        style: its number in the catalog, int64 [].
        pose: the view angle, and the box (middle and sides); float32 [5].
        paint: float32 [3].
        gait: of a figure, the cosine and the sine of the phase of its steps, times their swing; float32 [2].
    """

    colors: np.ndarray
    cover: np.ndarray
    places: np.ndarray
    style: np.ndarray
    pose: np.ndarray
    paint: np.ndarray
    gait: np.ndarray

    @classmethod
    def read(cls, arrays: Mapping[str, np.ndarray]) -> ObjectCrop:
        """Read the arrays of a file, which may lack the gait."""
        complete = {"gait": np.zeros(2, np.float32), **arrays}
        return cls(*(complete[name] for name in cls._fields))


class _Crop:
    """The rays of a crop, and a pinhole camera that sees all of them. The box has a share of the points' width."""

    def __init__(self, points_m: np.ndarray, width_share: float = 1.0) -> None:
        self.box = box_on_cylinder(points_m) * (1, 1, width_share, 1)
        across, down = _shares_of_box()
        angles, heights = self.box[0] + self.box[2] * across, self.box[1] + self.box[3] * down
        self.rays = np.dstack([np.sin(angles), heights, np.cos(angles)]).astype(np.float32)
        seen = points_m[:, :2] / points_m[:, 2:]
        margin = 0.03 * np.ptp(seen, axis=0)
        first, last = seen.min(axis=0) - margin, seen.max(axis=0) + margin
        density = _RENDERED_PX[::-1] / (last - first)
        self.camera_px = scaling(density, -density * first)

    def resample(self, rendered: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
        """Look up a map of the pinhole camera, of any size."""
        places_px = transformed(self.camera_px, self.rays[..., :2] / self.rays[..., 2:].clip(min=1e-3))
        places_px = places_px * np.divide(rendered.shape[:2], _RENDERED_PX)[::-1] - 0.5
        return cv2.remap(rendered, places_px.astype(np.float32), None, interpolation)

    def shadow(self, caster: Vehicle | Figure) -> np.ndarray:
        """Return the darkness of the ground along each ray."""
        darkness, reach_m = shadow_of(caster)
        ground_m = self.rays * caster.pose.position_m[1] / self.rays[..., 1:2].clip(min=1e-4)
        texels = (caster.pose.local(ground_m)[..., ::2] / reach_m + 1) * len(darkness) / 2 - 0.5
        return cv2.remap(darkness, texels.clip(-2, len(darkness) + 1).astype(np.float32), None, cv2.INTER_LINEAR)


class _Picture(NamedTuple):
    """An object in its crop: uint8 [H,W,4] multiplied by alpha, its shadow [H,W], its places [H,W,2], its view and its box."""

    pixels: np.ndarray
    shadow: np.ndarray
    places: np.ndarray
    view: float
    box: np.ndarray
    gait: tuple[float, float] = (0.0, 0.0)


def object_crop(library: Library, random: Generator) -> ObjectCrop:
    """Render an object of a random style from a random direction."""
    odds = np.array([_STYLE_ODDS[catalog.KINDS[kind].family] for kind in catalog.STYLE_KINDS])
    style = int(random.choice(len(odds), p=odds / odds.sum()))
    kind = catalog.KINDS[catalog.STYLE_KINDS[style]]
    number = style - catalog.FIRST_STYLES[catalog.STYLE_KINDS[style]]
    paint = np.array(random.choice(list(catalog.PAINTS.values())))
    if kind.family == Family.VEHICLE:
        picture = _vehicle(kind, number, paint, random)
    elif kind.family == Family.FIGURE:
        picture = _figure(kind, number, random)
    else:
        picture = _plate(_PLATES[kind.name][number], library)

    colors, alpha = split_alpha(picture.pixels)
    places = picture.places.copy()
    if kind.is_round:
        places[..., 0] = (places[..., 0] - picture.view / math.tau) % 1
    places = np.rint(PLACE_STEPS * places.clip(0, 1) * (alpha > 0)[..., None]).astype(np.int16)
    cover = cv2.convertScaleAbs(np.dstack([alpha, picture.shadow]), alpha=255)
    pose, gait = np.array([picture.view, *picture.box], np.float32), np.array(picture.gait, np.float32)
    return ObjectCrop(colors, cover, places, np.array(style), pose, paint.astype(np.float32), gait)


def _vehicle(kind: Kind, number: int, paint: np.ndarray, random: Generator) -> _Picture:
    shape = next(shape for shape in fleet.shapes() if shape.name == VEHICLE_SHAPES[kind.name][number])
    vehicle = Vehicle(number, 0, shape, np.ones(3), _random_pose(shape.hull_m, random))
    crop = _Crop(vehicle.pose.place(fleet.mesh(shape.name).corners_m.reshape(-1, 3)))
    rendered = bodywork.render(vehicle, 0, crop.camera_px, _RENDERED_PX, paint=paint**2)
    depth_m = crop.resample(rendered.depth_m, cv2.INTER_NEAREST)
    points_m = vehicle.pose.local(crop.rays * (depth_m / crop.rays[..., 2].clip(min=1e-3))[..., None])
    places = _places(points_m, shape.hull_m, kind)
    return _Picture(crop.resample(rendered.samples), crop.shadow(vehicle), places, vehicle.pose.heading, crop.box)


def _figure(kind: Kind, number: int, random: Generator) -> _Picture:
    mesh, build = outfit_of(kind.name, number, 2 * _RENDERED_PX[0]), FIGURE_KINDS[kind.name]
    phase, swing = random.random(), min(1, 2 * random.random())
    points = mesh.points_at(phase, swing)
    figure = Figure((1,), (0,), build, build.height_m, _random_pose(build.height_m * points, random), phase, swing)

    # A track's box does not follow each step, so this one is the same in all phases.
    whole_cycle = np.vstack([mesh.points_at(one, swing) for one in np.arange(8) / 8])
    crop = _Crop(figure.pose.place(build.height_m * whole_cycle), _STRIDE_SHARE if kind.is_round else 1.0)
    projection = crop.camera_px @ figure.placement
    surface, depth_m = rasterize(points, mesh.faces, mesh.surface, projection, _RENDERED_PX)
    at_rest, _ = rasterize(points, mesh.faces, mesh.key_frames[0], projection, _RENDERED_PX, background=(0, 0, 0))
    pixels = crop.resample(develop(shade(mesh, surface), depth_m < FAR_M, density=1))
    places = _places(crop.resample(at_rest, cv2.INTER_NEAREST), mesh.key_frames[0], kind)
    gait = swing * math.cos(math.tau * phase), swing * math.sin(math.tau * phase)
    return _Picture(pixels, crop.shadow(figure), places, figure.pose.heading, crop.box, gait)


def _plate(source: int | str, library: Library) -> _Picture:
    """A plate is flat and faces the camera, so its pose does not matter."""
    straight = library.cutout(source) if isinstance(source, int) else cv2.cvtColor(town.pixels(source), cv2.COLOR_RGB2RGBA)
    places = np.dstack(_shares_of_box()).astype(np.float32) + 0.5
    texels = places * np.array(straight.shape[1::-1], np.float32) - 0.5
    pixels = cv2.remap(cv2.cvtColor(straight, cv2.COLOR_RGBA2mRGBA), texels, None, cv2.INTER_LINEAR)
    return _Picture(pixels, np.zeros(SIZE, np.float32), places, 0.0, np.ones(4))


def _shares_of_box() -> list[np.ndarray]:
    """Return how far each pixel of a crop lies right of the middle of the box and below it, in sides of the box."""
    left, top, right, bottom = catalog.CROP
    rows, columns = ((np.arange(count) + 0.5) / count for count in SIZE)
    return list(np.meshgrid(left + (right - left) * columns, top + (bottom - top) * rows))


def _random_pose(points_m: np.ndarray, random: Generator) -> Pose:
    """Put an object straight ahead, wholly in front of the camera. Most traffic is seen nearly from the front or from the rear."""
    while True:
        view = random.uniform(0, math.tau) if random.random() < 0.5 else random.choice([0, math.pi]) + random.normal(0, 0.4)
        distance_m = math.exp(random.uniform(*np.log(_DISTANCES_M)))
        pose = Pose(np.array([0, random.uniform(1.0, 1.9), distance_m]), float(view))
        if pose.place(points_m)[:, 2].min() > _MIN_DEPTH_M:
            return pose


def _places(points: np.ndarray, hull: np.ndarray, kind: Kind) -> np.ndarray:
    """Return where points [H,W,3] of an object lie in its texture, from 0 to 1; [H,W,2]."""
    first, last = hull.min(axis=0), hull.max(axis=0)
    right, down, ahead = np.moveaxis((2 * points - first - last) / (last - first), -1, 0)
    if not kind.is_round:
        return np.dstack([ahead + 1, down + 1]) / 2

    # Project them from the axis onto the object's box, and measure the way there from the middle of its rear.
    width, _, length = last - first
    half_end = END_DENSITY * width / 2
    reach = np.maximum(np.abs(right), np.abs(ahead)).clip(min=1e-6)
    aside, along = half_end * np.abs(right) / reach, length * (1 + ahead / reach) / 2
    way = np.where(ahead < 0, aside + along, 2 * half_end - aside + along)
    return np.dstack([1 + np.sign(right) * way / (2 * half_end + length), down + 1]) / 2
