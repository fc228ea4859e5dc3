"""Takes `street-hd` through a video in steps, so that the choice of its objects can read ahead."""

from __future__ import annotations

import itertools
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import torch
from torch import Tensor

from vidgen.models.networks import noise
from vidgen.models.vid2vid.explanation import flow_colors
from vidgen.models.vid2vid.generators.street_hd import decoder, grids, perception, track_management, tracks
from vidgen.models.vid2vid.generators.street_hd.network import NUM_CHANCES, Picture, StreetNetwork
from vidgen.models.vid2vid.generators.street_hd.perception import Memory, SceneEstimate
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks
from vidgen.models.vid2vid.recurrence import frame_of
from vidgen.types import Condition

_NEAR_DISPARITY = 0.15
"""An explanation shows this disparity as white."""


class Scene(NamedTuple):
    """What one frame shows.

    Attributes:
        brush: see `track_management.painted`; or None.
        confirmed, is_hit: None until they are decided. The second tells which points of the brush lie on a vehicle.
    """

    labels: Tensor
    chances: Tensor
    estimate: SceneEstimate
    brush: Tensor | None
    confirmed: ConfirmedTracks | None = None
    is_hit: Tensor | None = None

    @property
    def report(self) -> dict[str, Tensor]:
        """What a session tells the user of this frame."""
        return {} if self.is_hit is None else {"is_hit": self.is_hit}


def chances_of(seed: int, device: torch.device) -> Tensor:
    """Draw the random numbers of a video."""
    return noise.uniform_of_video([NUM_CHANCES], seed, offset=0).to(device)


def decided(window: Sequence[Scene], before: ConfirmedTracks, look_ahead: int, interval_s: float) -> Scene:
    """Confirm the tracks in the first of some consecutive scenes, and apply its brush. What follows a cut is ignored."""
    scene = window[0]
    later = itertools.takewhile(lambda other: not other.estimate.is_new.any(), window[1:])
    chosen = track_management.choose(
        [each.estimate.tracks for each in (scene, *later)], before, scene.estimate.is_new, look_ahead, interval_s
    )
    if scene.brush is None:
        return scene._replace(confirmed=chosen)
    _, height, width = scene.labels.shape
    chosen, is_hit = track_management.painted(chosen, scene.brush, scene.estimate.camera.horizon, height / width)
    return scene._replace(confirmed=chosen, is_hit=is_hit)


def picture_of(network: StreetNetwork, scene: Scene, surfaces: Tensor | None = None) -> Picture:
    """Draw a scene whose tracks are confirmed, with the surfaces that its labels show or with others."""
    assert scene.confirmed is not None
    surfaces = network.surfaces(scene.labels, scene.estimate) if surfaces is None else surfaces
    picture: Picture = network(surfaces, scene.estimate, scene.confirmed, scene.chances)
    return picture


def explanation_of(network: StreetNetwork, scene: Scene, picture: Picture, mask: Tensor, frame: Tensor) -> dict[str, Tensor]:
    """Return the parts of a frame as pictures in -1..1, given its occlusion mask."""
    assert scene.confirmed is not None
    nearness = grids.resized((picture.disparity / _NEAR_DISPARITY).clamp(0, 1).sqrt(), frame.shape[2:])
    return {
        "depth": (2 * nearness - 1).expand_as(frame),
        "places": network.checkerboards(picture, scene.estimate, scene.confirmed, scene.chances),
        "background": picture.background,
        "foreground": picture.image - (1 - picture.opacity) * picture.background,
        "flow": flow_colors(picture.flow),
        "occlusion mask": (2 * mask - 1).expand_as(frame),
        "frame": frame,
    }


class StreetSteps:
    """One video; see `vidgen.models.translators.base.Steps`.

    Args:
        fixed_mask: a constant in place of the predicted occlusion mask, or None.
    """

    def __init__(self, network: StreetNetwork, look_ahead: int, interval_s: float, fixed_mask: float | None = None) -> None:
        self.look_ahead = look_ahead
        self._network, self._interval_s, self._fixed_mask = network, interval_s, fixed_mask
        self._memory: Memory | None = None
        self._confirmed = ConfirmedTracks.of_table(
            torch.zeros(1, tracks.NUM_TRACKS, track_management.NUM_FIELDS, device=network.classes.device)
        )
        self._before: Tensor | None = None
        self._frame: Tensor | None = None

    def read(self, condition: Condition) -> Scene:
        now = frame_of(condition, 0)
        labels, is_first = now["labels"], self._memory is None
        chances = chances_of(noise.seed_of(now["noise"]) if "noise" in now else 0, labels.device)
        if self._memory is None:
            blank = perception.first_memory((labels.shape[1], labels.shape[2]))
            self._memory = {name: zeros.to(labels.device) for name, zeros in blank.items()}
        begins = torch.tensor([is_first], device=labels.device)
        estimate = self._network.perceive(labels, now.get("instances"), self._memory, begins, chances)
        self._memory = estimate.memory
        return Scene(labels.to(torch.int16), chances, estimate, now.get("brush"))  # it waits for the later frames

    def decide(self, window: Sequence[Scene]) -> Scene:
        scene = decided(window, self._confirmed, self.look_ahead, self._interval_s)
        assert scene.confirmed is not None
        self._confirmed = scene.confirmed
        return scene

    def draw(self, decision: Scene) -> tuple[Scene, Picture]:
        return decision, picture_of(self._network, decision)

    def finish(self, drawn: tuple[Scene, Picture]) -> tuple[Tensor, Mapping[str, Tensor]]:
        scene, picture = drawn
        self._before = picture.image if self._frame is None else self._frame
        blending = self._network.blending(picture, self._before, self._fixed_mask)
        self._frame = decoder.blended(picture.image, self._before, picture.flow, blending.mask)
        return self._frame, scene.report

    def explain(self, drawn: tuple[Scene, Picture]) -> dict[str, Tensor]:
        scene, picture = drawn
        assert self._before is not None
        assert self._frame is not None
        mask = self._network.blending(picture, self._before, self._fixed_mask).mask
        return explanation_of(self._network, scene, picture, grids.resized(mask, self._frame.shape[2:]), self._frame)
