"""The work of `street-hd` that needs no earlier frame, in steps that can read ahead, and draw several frames at once.

The recurrence then finishes each frame, as it does for any generator.
"""

import itertools
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor

from vidgen.models.networks import noise
from vidgen.models.vid2vid.explanation import flow_colors
from vidgen.models.vid2vid.generators.street_hd import grids, paints, perception, track_management
from vidgen.models.vid2vid.generators.street_hd.foreground import TrackState
from vidgen.models.vid2vid.generators.street_hd.layers import Sprites
from vidgen.models.vid2vid.generators.street_hd.network import LATENT_SIZE, Picture, StreetNetwork
from vidgen.models.vid2vid.generators.street_hd.perception import Memory, SceneEstimate
from vidgen.models.vid2vid.recurrence import Carry, Recurrence, frame_of
from vidgen.types import Condition, Output

_NEAR_DISPARITY = 0.15
"""An explanation shows this disparity as white."""


class Scene(NamedTuple):
    """What one frame shows.

    Attributes:
        brush: see `paints`; or None.
        track_state, sprites: None until they are decided, like `painted`.
        painted: the identity that each stroke of the brush has met, or -1.
    """

    labels: Tensor
    latent: Tensor
    estimate: SceneEstimate
    brush: Tensor | None
    track_state: TrackState | None = None
    sprites: Sprites | None = None
    painted: Tensor | None = None

    @property
    def report(self) -> dict[str, Tensor]:
        """What a session tells the user of this frame."""
        return {} if self.painted is None else {"is_hit": self.painted >= 0}


class Shown(NamedTuple):
    """All that is known of a finished frame, for its light and its ground truth. The mask is the occlusion mask."""

    scene: Scene
    picture: Picture
    mask: Tensor


def latent_of(seed: int, device: torch.device) -> Tensor:
    """Draw the latent vector of a video, uniform in 0..1."""
    return noise.uniform_of_video([LATENT_SIZE], seed, offset=0).to(device)


def decided(network: StreetNetwork, window: Sequence[Scene], before: TrackState, look_ahead: int, interval_s: float) -> Scene:
    """Confirm and shape the objects in the first of some consecutive scenes, and apply its brush. What follows a cut is ignored."""
    scene, estimate, identities = window[0], window[0].estimate, None
    later = itertools.takewhile(lambda other: not other.estimate.is_new.any(), window[1:])
    chosen = track_management.choose(
        [each.estimate.tracks for each in (scene, *later)], before.confirmed, estimate.is_new, look_ahead, interval_s
    )
    sprites, track_state = network.objects(scene.labels, estimate, chosen, before, scene.latent)
    if scene.brush is not None:  # the outlines tell which vehicle is meant, and its paint then changes its light
        identities = paints.meant(scene.brush, chosen, sprites, scene.labels.shape[1] / scene.labels.shape[2])
        sprites, track_state = network.objects(
            scene.labels, estimate, paints.painted(chosen, scene.brush, identities), before, scene.latent
        )
    return scene._replace(track_state=track_state, sprites=sprites, painted=identities)


def picture_of(network: StreetNetwork, scene: Scene, surfaces: Tensor | None = None, *, keeps_background: bool = True) -> Picture:
    """Draw a scene that is decided, with the surfaces that its labels show or with others."""
    assert scene.sprites is not None
    surfaces = network.surfaces(scene.labels, scene.estimate) if surfaces is None else surfaces
    picture: Picture = network(surfaces, scene.estimate, scene.sprites, scene.latent, keeps_background=keeps_background)
    return picture


def explanation_of(network: StreetNetwork, scene: Scene, output: Output) -> dict[str, Tensor]:
    """Return the parts of the last frame of an output as pictures in -1..1."""
    assert scene.sprites is not None
    assert output.mask is not None
    picture, mask, frame = picture_of(network, scene), output.mask[:, -1], output.frames[:, -1]
    nearness = grids.resized((picture.disparity / _NEAR_DISPARITY).clamp(0, 1).sqrt(), frame.shape[2:])
    return {
        "depth": (2 * nearness - 1).expand_as(frame),
        "places": network.checkerboards(picture, scene.estimate, scene.sprites, scene.latent),
        "background": picture.background,
        "foreground": picture.image - (1 - picture.opacity) * picture.background,
        "flow": flow_colors(picture.flow),
        "occlusion mask": (2 * mask - 1).expand_as(frame),
        "frame": frame,
    }


class StreetSteps:
    """One video; see `vidgen.models.translators.base.Steps`."""

    def __init__(self, model: Recurrence, network: StreetNetwork, look_ahead: int, interval_s: float) -> None:
        self.look_ahead, self.interval_s = look_ahead, interval_s
        self._model, self._network = model, network
        self._memory: Memory | None = None
        self._track_state = TrackState.empty(network.classes.device)
        self._carry: Carry | None = None
        self._output: Output | None = None

    def read(self, condition: Condition) -> Scene:
        now = frame_of(condition, 0)
        labels, is_first = now["labels"], self._memory is None
        latent = latent_of(noise.seed_of(now["noise"]) if "noise" in now else 0, labels.device)
        if self._memory is None:
            blank = perception.first_memory((labels.shape[1], labels.shape[2]))
            self._memory = {name: zeros.to(labels.device) for name, zeros in blank.items()}
        begins = torch.tensor([is_first], device=labels.device)
        estimate = self._network.perceive(labels, now.get("instances"), self._memory, begins, latent)
        self._memory = estimate.memory
        return Scene(labels.to(torch.int16), latent, estimate, now.get("brush"))  # it waits for the later frames

    def decide(self, window: Sequence[Scene]) -> Scene:
        scene = decided(self._network, window, self._track_state, self.look_ahead, self.interval_s)
        assert scene.track_state is not None
        self._track_state = scene.track_state
        return scene

    def draw(self, decision: Scene) -> tuple[Scene, Picture]:
        return decision, picture_of(self._network, decision, keeps_background=False)

    def finish(self, drawn: tuple[Scene, Picture]) -> tuple[Tensor, Mapping[str, Any]]:
        scene, picture = drawn
        self._output, self._carry = self._model.finish(Condition(labels=scene.labels[:, None]), self._carry, drawn)
        assert self._output.mask is not None
        return self._output.frames[:, 0], {**scene.report, "shown": Shown(scene, picture, self._output.mask[:, 0])}

    def explain(self, drawn: tuple[Scene, Picture]) -> dict[str, Tensor]:
        assert self._output is not None
        return explanation_of(self._network, drawn[0], self._output)
