"""Describes each frame of the network as a `Drawing`, and lights it. Outlines, depth and flow are those that it was drawn with."""

from dataclasses import dataclass

import cv2
import numpy as np
import torch

from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.imaging.weather import Weather
from vidgen.media.label_roles import roles_of
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.models.vid2vid.generators.street_hd import background, grids, outlines, perception, walls
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, Surface
from vidgen.models.vid2vid.generators.street_hd.network import StreetNetwork, shares_of
from vidgen.models.vid2vid.generators.street_hd.steps import Shown
from vidgen.streets.annotations.formats import CLASS_NAMES
from vidgen.streets.canvas import PaintedCanvas
from vidgen.streets.drawing.drawing import Drawing, Surfaces
from vidgen.streets.drawing.geometry import HOOD_M, SceneryGeometry
from vidgen.streets.lighting.daylight import Daylight
from vidgen.streets.lighting.stage import Lighting
from vidgen.streets.network.flow import Background, texture_flow
from vidgen.streets.network.objects import Objects, depth_of, poles_of
from vidgen.streets.network.surfaces import Sky, mask_of, material_of, without_sky
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.survey import World
from vidgen.streets.planning.world.view import View

_NAMES = {
    Surface.SKY: "sky",
    Surface.HOUSE: "building",
    Surface.FOLIAGE: "vegetation",
    Surface.FENCE: "fence",
    Surface.WALL: "wall",
    Surface.ROAD: "road",
    Surface.PAVEMENT: "sidewalk",
    Surface.TERRAIN: "terrain",
    Surface.HOOD: "ego vehicle",
    Surface.POLE: "pole",
    Surface.PAINT: "road",
}
_LABELS = np.array([CLASS_NAMES.index(_NAMES.get(number, "unlabeled")) for number in range(256)], np.uint8)  # type: ignore[call-overload]
_ROLES = roles_of(CLASS_NAMES)


class _KnownScenery(SceneryGeometry):
    """A scenery whose depth comes from the network instead of from the walls of a map."""

    def __init__(self, frame: Geometry, depth_m: np.ndarray) -> None:
        self.frame, self.depth_m = frame, depth_m


@dataclass(frozen=True)
class _Drawing(Drawing):
    """It keeps the frame whole, since its sky is only taken out for lighting."""

    frame: np.ndarray

    @property
    def original(self) -> np.ndarray:
        return self.frame


class NetworkCanvas:
    """The canvases of one video. `describe` and `light` each get its frames in their order, and may run in different threads.

    Their labels are those of Cityscapes.
    """

    def __init__(
        self, network: StreetNetwork, seed: int, daylight: Daylight | None, weather: Weather | None, *, for_annotations: bool
    ) -> None:
        self._network, self._seed, self._daylight, self._weather = network, seed, daylight, weather
        self._is_lit = daylight is not None or weather is not None
        self._objects = Objects(for_lighting=self._is_lit)
        self._for_annotations = for_annotations
        self._background: Background | None = None
        self._sky = Sky()
        self._view: View | None = None
        self._lighting: Lighting | None = None

    def describe(self, shown: Shown, frame: np.ndarray, interval_s: float) -> Drawing:
        """Describe the next frame, uint8 [H,W,3] without the padding that the network's maps have."""
        (height, width), picture, estimate = frame.shape[:2], shown.picture, shown.scene.estimate
        padded_size, size, is_cut = picture.surfaces.shape[1:], np.s_[:height, :width], bool(estimate.is_new)
        pinhole, step = _camera_of(shown, (height, width))
        before = View.at_origin(pinhole) if self._view is None or is_cut else self._view
        self._view = before if is_cut else before.advance(step, pinhole)

        # Poles are objects to the renderer, so the scenery goes on behind them.
        is_pole = picture.surfaces == Surface.POLE
        behind = torch.where(is_pole, grids.nearest(estimate.likeliest.to(picture.surfaces.dtype), padded_size), picture.surfaces)
        scenery = perception.scenery_of(estimate.memory, shown.scene.latent, padded_size[1])
        of_poles = grids.resized(estimate.log_nearest.exp(), padded_size)[:, 0]
        disparity = background.disparity_of(behind, scenery, of_poles, padded_size[0] / padded_size[1])
        unpaved = self._network.surfaces(shown.scene.labels, estimate)
        surfaces, chosen = (_as_bytes(maps)[size] for maps in (behind, unpaved))
        depth_m = depth_of(disparity[0].cpu().numpy()[size])
        trees_m = depth_of(scenery.lots.disparity[0, walls.LAYERS.index((Surface.FOLIAGE,)), :width].cpu().numpy())
        np.minimum(depth_m, trees_m, out=depth_m, where=mask_of(surfaces, Surface.TERRAIN) > 0)  # a bank ends at its trees
        depth_m[mask_of(surfaces, Surface.HOOD) > 0] = HOOD_M
        is_curb = mask_of(surfaces, Surface.ROAD) & mask_of(chosen, Surface.PAVEMENT, Surface.TERRAIN)  # of the road's stone
        labels = cv2.LUT(cv2.copyTo(chosen, is_curb, surfaces.copy()), _LABELS)
        geometry = Geometry(step, labels, cv2.LUT(labels, _ROLES), stixels={}, is_cut=is_cut)

        classes = _as_bytes(grids.looked_up(self._network.classes.byte(), shown.scene.labels))[size]
        objects = self._objects.step(shown, frame, classes, pinhole, interval_s)
        cover = picture.cover[0, 0].cpu().numpy()[size]
        layers = poles_of(frame, is_pole[0].cpu().numpy()[size], cover, of_poles[0].cpu().numpy()) + objects.layers
        shown_labels, ids = labels.copy(), np.zeros(labels.shape, np.int32)
        for layer in layers:
            is_shown = layer.alpha > 0.5
            shown_labels[layer.window][is_shown], ids[layer.window][is_shown] = layer.label, layer.identity or 0

        world = World(self._view, before, RunLengths(labels[:1, :1]), stretches=(), curbs=[], markings=[], panels={}, fixtures=[])
        plan = Plan(geometry, pinhole, world, tuple(objects.vehicles), tuple(objects.figures), False, False, interval_s=interval_s)
        image, lit = self._surfaces(shown, frame, labels, _as_bytes(behind)) if self._is_lit else (frame, None)
        motion = self._exact_flow(shown, scenery, unpaved) if self._for_annotations else picture.flow
        flow = cv2.merge([plane[size] for plane in motion[0].cpu().numpy()])
        return _Drawing(plan, image, shown_labels, flow, ids, _KnownScenery(geometry, depth_m), layers, lit, frame)

    def light(self, drawing: Drawing) -> PaintedCanvas:
        """Give the next drawing its light and its weather."""
        is_cut = drawing.plan.geometry.is_cut
        if self._is_lit and is_cut:
            self._lighting = Lighting(drawing.plan, self._daylight, self._weather, self._seed)
        image, falling = (drawing.image, None) if self._lighting is None else self._lighting.step(drawing)
        return PaintedCanvas(image, drawing.labels, drawing.flow, is_cut, drawing.ids, drawing, falling)

    def _exact_flow(self, shown: Shown, scenery: background.Scenery, unpaved: torch.Tensor) -> torch.Tensor:
        """Return the flow of the next frame's textures, given its surfaces without their curbs."""
        picture, (_, height, width) = shown.picture, unpaved.shape
        last = self._background
        self._background = Background(scenery, outlines.road_edge(shares_of(unpaved), scenery.camera.horizon, height / width))
        if last is None or picture.is_new:
            return picture.flow
        return torch.where(picture.cover > 0.5, picture.flow, texture_flow(last, self._background, picture.surfaces, picture.flow))

    def _surfaces(self, shown: Shown, frame: np.ndarray, labels: np.ndarray, surfaces: np.ndarray) -> tuple[np.ndarray, Surfaces]:
        """Return the frame with a black sky, and the rest that lighting needs, given the padded surfaces."""
        (height, width), (padded_height, padded_width), picture = labels.shape, surfaces.shape, shown.picture
        size = np.s_[:height, :width]
        sky_alpha = self._sky.step(shown)[size].clip(0, 1)
        is_open = (picture.surfaces[0] != Surface.POLE).cpu().numpy()[size]
        image, clouds = without_sky(frame, sky_alpha * (1 - picture.cover[0, 0].cpu().numpy()[size]) * is_open)
        scenery = perception.scenery_of(shown.scene.estimate.memory, shown.scene.latent, padded_width // 2)
        padded = cv2.copyMakeBorder(frame, 0, padded_height - height, 0, padded_width - width, cv2.BORDER_REPLICATE)
        material = np.ascontiguousarray(material_of(padded, surfaces, scenery, padded_height / padded_width)[size])
        asphalt = 127.5 * (1 + background.mean_color(self._network.textures, Surface.ROAD).cpu().numpy())
        return image, Surfaces(material, sky_alpha, clouds, asphalt, labels == _LABELS[Surface.ROAD])


def _camera_of(shown: Shown, size: tuple[int, int]) -> tuple[Pinhole, CameraStep]:
    """Convert the network's camera, whose positions count from the middle of the padded frame."""
    (height, width), (_, padded_height, padded_width) = size, shown.picture.surfaces.shape
    aside, horizon, speed, yaw, pitch = map(float, shown.scene.estimate.camera)
    scale = padded_width / width
    vanishing_point = np.array([scale * (aside + 0.5), scale * horizon + padded_height / (2 * width)])
    pinhole = Pinhole(height / width, float(vanishing_point[1]), scale * FOCAL_LENGTH, CAMERA_HEIGHT_M)
    return pinhole, CameraStep(vanishing_point, speed / scale, Rotation(scale * yaw, scale * pitch))


def _as_bytes(maps: torch.Tensor) -> np.ndarray:
    return maps[0].to(torch.uint8).cpu().numpy()
