"""Draws poles, trunks, signs and traffic lights where the plan has them, and nothing far outside their labels."""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import distance_to
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.clock import SLIP_S
from vidgen.models.geometry.coordinates import grid, scaling, warped
from vidgen.streets.drawing.casting import Casting, Face
from vidgen.streets.drawing.geometry import motion_of
from vidgen.streets.drawing.lamps import lens_glow
from vidgen.streets.drawing.layers import ObjectLayer, Tier, Window
from vidgen.streets.drawing.solids import FURROWED, ROUND, solid, with_margin
from vidgen.streets.drawing.trees import BARK
from vidgen.streets.drawing.views import split_alpha
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.fixtures import Fixture
from vidgen.streets.textures import Texture

_OVERHANG = 0.15
"""Of its shorter side: how far a sign may reach beyond its labels, which round its corners."""
_FADE_S = 0.25

_Faces = list[tuple[np.ndarray, Face]]
"""Pictures with the boxes of their plates."""


@dataclass
class _Look:
    """The faces of a fixture, what they were chosen for, and those that they replace."""

    chosen_for: tuple[float, bool]
    faces: _Faces
    fading: _Faces
    age_s: float = 0.0
    unseen_s: float = 0.0


class FixturePainter:
    """Draws those of one shot."""

    def __init__(self, retrieval: Retrieval, *, for_lighting: bool) -> None:
        self._retrieval = retrieval
        self._for_lighting = for_lighting
        self._castings: dict[int, Casting] = {}
        self._looks: dict[int, _Look] = {}

    def step(self, plan: Plan) -> list[ObjectLayer]:
        """Return the layers of the next frame, from back to front."""
        self._looks = {identity: look for identity, look in self._looks.items() if look.unseen_s <= SLIP_S}
        for look in self._looks.values():
            look.age_s += plan.interval_s
            look.unseen_s += plan.interval_s
        pictured = self._retrieval.library.candidates
        layers = [(self._sign if one.plates and one.label in pictured else self._post)(one, plan) for one in plan.world.fixtures]
        return sorted(layers, key=lambda layer: layer.order)

    def _post(self, fixture: Fixture, plan: Plan) -> ObjectLayer:
        color, profile = self._retrieval.light.color(fixture.label), ROUND
        if self._retrieval.library.roles[fixture.label] == Role.FOLIAGE:
            color, profile = BARK * color.mean(), FURROWED
        window, colors, alpha = solid(fixture.area, plan.geometry.labels.shape, color, profile)
        alpha *= fixture.opacity
        order = Tier.POLES, fixture.area.box[3]
        return ObjectLayer(fixture.label, window, colors, alpha, _flow_of(fixture, window, plan), order, depth_m=fixture.depth_m)

    def _sign(self, fixture: Fixture, plan: Plan) -> ObjectLayer:
        size, look = plan.geometry.labels.shape, self._look_of(fixture, plan)
        overhang_px = 2 + _OVERHANG * min(fixture.area.mask.shape)
        window, mask = with_margin(fixture.area, int(overhang_px), size)
        box_px = size[1] * fixture.box.reshape(2, 2) - (window[1].start, window[0].start)
        pixels = _render(look.faces, box_px, mask.shape)
        if look.fading and (share := (look.age_s + plan.interval_s) / _FADE_S) < 1:
            pixels = cv2.addWeighted(pixels, share, _render(look.fading, box_px, mask.shape), 1 - share, 0)
        colors, alpha = split_alpha(pixels)
        alpha *= fixture.opacity * (overhang_px - distance_to(mask, rough=True)).clip(0, 1)
        if self._retrieval.library.roles[fixture.label] == Role.SIGN:  # it may be missing because traffic hides it
            alpha[where_role(plan.geometry.roles[window], Role.TRAFFIC)] = 0
        glow = lens_glow(colors) if self._for_lighting and self._castings[fixture.label].is_signal else None
        flow, order = _flow_of(fixture, window, plan), (Tier.SIGNS, window[0].stop)
        return ObjectLayer(fixture.label, window, colors, alpha, flow, order, depth_m=fixture.depth_m, glow=glow)

    def _look_of(self, fixture: Fixture, plan: Plan) -> _Look:
        """Choose faces when a fixture is new, has new plates, or is to show another signal."""
        if fixture.label not in self._castings:
            self._castings[fixture.label] = Casting(fixture.label, self._retrieval)
        casting, look = self._castings[fixture.label], self._looks.get(fixture.identity)
        is_green = casting.is_signal and bool(plan.drives_on)
        wanted = float(fixture.plates[0].size_m.sum()), is_green
        if look is None or look.chosen_for != wanted:
            in_view = [face for other in self._looks.values() if other is not look for _, face in other.faces]
            faces = [
                (plate.box, casting.choose(plate, -fixture.point_m[1], (fixture.identity, number), in_view, is_green=is_green))
                for number, plate in enumerate(fixture.plates)
            ]
            look = self._looks[fixture.identity] = _Look(wanted, faces, look.faces if look else [])
        look.unseen_s = 0.0
        return look


def _render(faces: _Faces, box_px: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Draw faces into the box [2,2] of their fixture, from twice as many samples; uint8 [h,w,4], multiplied by alpha."""
    samples = np.zeros((2 * size[0], 2 * size[1], 4), np.uint8)
    for box, face in faces:
        corner, far_corner = 2 * (box_px[0] + box.reshape(2, 2) * (box_px[1] - box_px[0]))
        density = (face.box_px[2:] - face.box_px[:2]) / (far_corner - corner).clip(min=1)
        texture = Texture(face.pixels)
        reduced = texture.reduced(*density)
        into_reduced_px = scaling(reduced.shape[1::-1] / texture.size_px) @ scaling(density, face.box_px[:2] - density * corner)
        own = warped(reduced, into_reduced_px, samples.shape, cv2.INTER_LINEAR, cv2.BORDER_CONSTANT)
        cv2.copyTo(own, (own[..., 3] > samples[..., 3]).view(np.uint8), samples)
    return cv2.resize(cv2.GaussianBlur(samples, (3, 3), 0), size[::-1])


def _flow_of(fixture: Fixture, window: Window, plan: Plan) -> np.ndarray:
    size = plan.geometry.labels.shape
    positions, box, before = grid(*size)[window], fixture.box, fixture.previous_box
    if before is None:
        return size[1] * motion_of(positions, np.full(positions.shape[:2], 1 / fixture.depth_m, np.float32), plan.world)
    factors = (before[2:] - before[:2]) / (box[2:] - box[:2])
    return size[1] * cv2.transform(positions, scaling(factors - 1, before[:2] - factors * box[:2])[:2])
