"""Turns the frames of one shot into what lighting needs.

Label maps tremble, and miss the true outlines by some pixels. So each map is averaged along the footage's own flow, and then
enlarged along the edges of the frame.
"""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.guided_filter import GuidedFilter
from vidgen.media.imaging.masks import blurred, grown, nearest_filled
from vidgen.media.imaging.motion import fine_flow, resized_flow, stays_inside, warp
from vidgen.media.label_roles import OBJECTS, Role, is_kind_of, where_class, where_role
from vidgen.models.geometry.clock import retention
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.drawing.drawing import Surfaces
from vidgen.streets.drawing.geometry import SceneryGeometry
from vidgen.streets.filmed import objects
from vidgen.streets.filmed.drawing import FilmedDrawing
from vidgen.streets.filmed.emitters import Windows, find_lamps, find_signals, tint_lenses
from vidgen.streets.filmed.sky import false_patches, separate_sky
from vidgen.streets.library.materials import UP
from vidgen.streets.lighting.scene import ramp
from vidgen.streets.lighting.steadying import SteadyDepth, continued_log_depth
from vidgen.streets.planning.hood import Hood
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.legend import Legend

_MAP_WIDTH_PX = 512
_MASK_MEMORY_S = 0.12
_EXPOSURE_MEMORY_S = 2.0
_OCCLUSION_LEVELS = (6, 20)
"""A pixel that differs so much from where the flow says that it was forgets its past."""
_OUTLINE_RADIUS_PX = 2
_SURE_GROUND = (0.2, 0.9)
"""Shares beyond these come from the blur of the filter, which would lay snow on tires."""
_HOOD_M = 1.5
_BRIGHT_PERCENT = 90
_MAX_BRIGHT = 2.0
"""That percentile of a street under clouds, relative to its asphalt. With more, the road lies in the shade or is freshly laid."""
_WHITE = 3.0
"""Relative to asphalt. What is brighter lies in the sun."""
_LEAF_SPAN = 0.01
"""Frame widths over which the brightness of leaves is averaged."""
_LEAF_TILT = 0.45
"""How far a leaf of that brightness faces up. The brighter it is, the more of the sky it sees."""


class Filmed(NamedTuple):
    """A frame of any size, uint8 [H,W,3], and its labels as they were given, uint8 at the size of the plan."""

    frame: np.ndarray
    labels: np.ndarray


class _History:
    """Running means of named maps, which move along with the footage."""

    def __init__(self) -> None:
        self.means: dict[str, np.ndarray] = {}
        self._gray: np.ndarray | None = None

    def advance(self, gray: np.ndarray, interval_s: float) -> None:
        before, self._gray = gray if self._gray is None else self._gray, gray
        self.flow = fine_flow(gray, before)
        change = blurred(cv2.absdiff(gray, warp(before, self.flow)), 1)
        self._was_seen = (1 - ramp(change, *_OCCLUSION_LEVELS)) * stays_inside(self.flow)
        self._interval_s = interval_s

    def mean(self, name: str, values: np.ndarray, memory_s: float = _MASK_MEMORY_S) -> np.ndarray:
        mean: np.ndarray = values.astype(np.float32)
        if name in self.means:
            kept = self._was_seen * retention(self._interval_s, memory_s)
            mean = cv2.blendLinear(warp(self.means[name], self.flow), mean, kept, 1 - kept)
        self.means[name] = mean
        return mean


class Footage:
    """Takes the place of the painter for one shot."""

    def __init__(self, class_names: Sequence[str], seed: int, *, has_lit_windows: bool) -> None:
        self._legend = Legend(class_names)
        self._is_vehicle = is_kind_of(class_names, "car")
        self._is_figure = is_kind_of(class_names, "person")
        self._is_signal = is_kind_of(class_names, "traffic light")
        self._is_house = is_kind_of(class_names, "building") & ~is_kind_of(class_names, "wall", "fence")
        self._history = _History()
        self._steady_depth = SteadyDepth()
        self._hood = Hood()
        self._windows = Windows(seed) if has_lit_windows else None
        self._asphalt: np.ndarray | None = None

    def draw(self, plan: Plan, filmed: Filmed) -> FilmedDrawing:
        """Describe the next frame."""
        frame, history = filmed.frame, self._history
        height, width = frame.shape[:2]
        small = resize_image(frame, (max(1, height * _MAP_WIDTH_PX // width), _MAP_WIDTH_PX)) if width > _MAP_WIDTH_PX else frame
        size = small.shape[0], small.shape[1]
        history.advance(cv2.cvtColor(small, cv2.COLOR_RGB2GRAY), plan.interval_s)

        scenery, all_roles = SceneryGeometry(plan, self._legend), plan.geometry.roles.copy()
        given = (where_class(filmed.labels, kind) for kind in (self._is_vehicle, self._legend.is_road))
        all_roles[self._hood.step_whole(cv2.LUT(filmed.labels, self._legend.roles), *given)] = Role.HOOD
        depth_m, ids = self._depth(plan, scenery, all_roles)
        is_sky = where_role(all_roles, Role.SKY)
        if (holes := false_patches(resize_image(small, is_sky.shape), is_sky)).any():
            known = ~where_role(all_roles, Role.SKY, Role.HOOD)
            all_roles, depth_m, ids = (nearest_filled(values, known, holes) for values in (all_roles, depth_m, ids))
        labels, roles, small_depth_m = (resize_labels(values, size) for values in (plan.geometry.labels, all_roles, depth_m))

        foliage = history.mean("foliage", where_role(roles, Role.FOLIAGE))
        crowns = foliage * (grid(*size)[:, :1, 1] < plan.pinhole.horizon)
        signals = history.mean("signals", find_signals(small, where_class(labels, self._is_signal)))
        lenses = grown(cv2.transform(signals, np.ones((1, 3))) > 0.5, 1)
        sky = separate_sky(frame, small, history.mean("sky", where_role(roles, Role.SKY)), crowns, lenses)
        outlines = GuidedFilter(frame, size, _OUTLINE_RADIUS_PX)
        off_hood = ~where_role(roles, Role.HOOD)  # the flow follows its reflections, and would drag the road over it
        ground = ramp(outlines.enlarge(off_hood * history.mean("ground", where_role(roles, Role.GROUND))), *_SURE_GROUND)
        things = outlines.enlarge(history.mean("things", where_role(roles, Role.TRAFFIC, Role.HOOD))).clip(0, 1)
        road = where_class(labels, self._legend.is_road) & where_role(roles, Role.GROUND)
        is_road = cv2.resize(history.mean("road", road), (width, height)) > 0.5

        asphalt = self._follow_exposure(small[::4, ::4], road[::4, ::4], roles[::4, ::4], plan.interval_s)
        balanced = cv2.transform(small, np.diag(asphalt.mean() / asphalt))
        lamps = find_lamps(balanced, plan, resize_labels(ids, size))
        image = _without_highlights(sky.foreground, asphalt)
        tint_lenses(image, signals)
        return FilmedDrawing(
            plan,
            image,
            filmed.labels,
            resized_flow(history.flow, ids.shape),
            ids,
            scenery,
            depth_m,
            original=frame,
            soft_depth_m=np.exp(outlines.enlarge(self._steady_log_depth(plan, scenery, small_depth_m, roles))),
            scenery_alpha=np.maximum(1 - things, np.maximum(ground, sky.alpha)),
            ground_alpha=ground,
            surfaces=Surfaces(_material(sky.foreground, foliage, ground), sky.alpha, sky.clouds, asphalt, is_road),
            windows=self._lit_windows(small, labels, small_depth_m / (plan.pinhole.focal_length * size[1])),
            lamps=history.mean("lamps", lamps) + signals,
        )

    def _depth(self, plan: Plan, scenery: SceneryGeometry, roles: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the depth with the outlines of the labels, and the identities of the traffic."""
        depth_m, labels = scenery.depth_m.copy(), plan.geometry.labels
        objects.stand_on_ground(depth_m, where_role(roles, Role.TRAFFIC))
        for fixture in plan.world.fixtures:
            depth_m[fixture.area.window][fixture.area.mask] = fixture.depth_m
        ids = objects.place_traffic(depth_m, plan, where_class(labels, self._is_vehicle), where_class(labels, self._is_figure))
        depth_m[where_role(roles, Role.HOOD)] = _HOOD_M
        if plan.depth_m is not None:
            np.copyto(depth_m, plan.depth_m, where=np.isfinite(plan.depth_m))
        depth_m[where_role(roles, Role.SKY)] = np.inf
        return depth_m.clip(min=NEAR_M), ids

    def _steady_log_depth(self, plan: Plan, scenery: SceneryGeometry, depth_m: np.ndarray, roles: np.ndarray) -> np.ndarray:
        """Steady the scenery as that of a drawn street, and along the footage's flow how far objects stand before it."""
        if plan.depth_m is not None:
            return continued_log_depth(depth_m, np.isfinite(depth_m))
        behind = np.log(cv2.resize(self._steady_depth.of_scenery(plan, scenery), roles.shape[::-1]))
        relief = where_role(roles, *OBJECTS, Role.HOOD) * np.minimum(np.log(depth_m) - behind, 0)
        return behind + self._history.mean("relief", relief)

    def _follow_exposure(self, image: np.ndarray, road: np.ndarray, roles: np.ndarray, interval_s: float) -> np.ndarray:
        """Return the color that asphalt has in this footage. The road and the brighter houses are taken to be gray."""
        gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
        built = where_role(roles, Role.GROUND, Role.WALL)
        built = built if built.any() else ~built
        road = road if road.any() else built
        level = max(np.median(gray[road]), np.percentile(gray[built], _BRIGHT_PERCENT) / _MAX_BRIGHT, 1)
        bright = built & (gray >= np.median(gray[built]))
        tint = np.sqrt((1 + image[road].mean(axis=0)) * (1 + image[bright].mean(axis=0)))
        color = level * tint / tint.mean()
        before = color if self._asphalt is None else self._asphalt
        self._asphalt = asphalt = color + retention(interval_s, _EXPOSURE_MEMORY_S) * (before - color)
        return asphalt

    def _lit_windows(self, image: np.ndarray, labels: np.ndarray, pixel_m: np.ndarray) -> np.ndarray:
        if self._windows is None:
            return np.zeros(labels.shape, np.float32)
        gray, houses = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), where_class(labels, self._is_house)
        return self._history.mean("windows", self._windows.step(gray, houses, pixel_m, self._history.flow))


def _without_highlights(image: np.ndarray, asphalt: np.ndarray) -> np.ndarray:
    """Bend the colors toward that of white paint, or a sunlit wall would glow through fog and night."""
    white = _WHITE * asphalt
    return cv2.LUT(image, np.rint(white * np.tanh(np.arange(256)[:, None, None] / white)).astype(np.uint8))


def _material(image: np.ndarray, foliage: np.ndarray, ground: np.ndarray) -> np.ndarray:
    """Return a material map that says only what faces up: the ground, and bright leaves."""
    gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
    around = blurred(cv2.resize(gray, foliage.shape[::-1], interpolation=cv2.INTER_AREA), _LEAF_SPAN * foliage.shape[1])
    leaves = gray * cv2.resize(foliage * _LEAF_TILT / (around + 1), gray.shape[::-1])
    material = np.zeros_like(image)
    material[..., UP] = cv2.convertScaleAbs(np.maximum(leaves, ground), alpha=255)
    return material
