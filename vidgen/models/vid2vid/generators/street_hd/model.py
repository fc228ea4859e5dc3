"""Joins the network of `street-hd` to the recurrence, and says what trains each of its parts.

geometry     short clips: depth, motion, lanes and boxes against the renderer's truth
sequences    the same along eight frames with a segmenter's errors, while it reads its own last prediction
textures     texture samples: the background's textures against flat views of the renderer's surfaces
objects      object crops: coordinates, outlines, shadows and textures of single objects
frames       the shading, against real frames
clips        the shading and the occlusion mask, also against the image and temporal discriminators
mask         sequences: the occlusion mask, against what it would have drawn from label maps without errors
"""

from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks import noise
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.generators.street_hd import (
    catalog,
    decoder,
    fast,
    grids,
    losses,
    perception,
    steps,
    track_management,
    tracks,
)
from vidgen.models.vid2vid.generators.street_hd.catalog import CLIPS, MISTAKES, OBJECT_CROPS, SEQUENCES, TEXTURE_VIEWS
from vidgen.models.vid2vid.generators.street_hd.foreground import TrackState
from vidgen.models.vid2vid.generators.street_hd.layers import BLOCK_PX
from vidgen.models.vid2vid.generators.street_hd.network import Picture, StreetNetwork
from vidgen.models.vid2vid.generators.street_hd.perception import Memory
from vidgen.models.vid2vid.generators.street_hd.steps import Scene, StreetSteps
from vidgen.models.vid2vid.generators.street_hd.textures import TEXELS, Textures, as_bytes
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Carry, Drawing, FrameInputs
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.street_hd import StreetHdSettings
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_LEARNING_RATES = {CLIPS: 3e-3, SEQUENCES: 2e-3, TEXTURE_VIEWS: 4e-2, OBJECT_CROPS: 3e-3, MISTAKES: 1e-2}
_STAGE_NAMES = {CLIPS: "geometry", SEQUENCES: "sequences", TEXTURE_VIEWS: "textures", OBJECT_CROPS: "objects", MISTAKES: "mask"}
_WARMUP_SHARE, _DECAY_SHARE = 0.01, 0.6
_BETAS = (0.9, 0.99)
_TEXTURE_RATE = 8.0
"""Few pixels meet each texel in a step, so textures learn this much faster than networks."""
_BLENDING_WEIGHT = 300.0
"""The errors of the blend are small differences."""
_FIXED_GAINS = {catalog.Surface.SKY: 1.0, catalog.Surface.POLE: 1.4}
"""Rendered frames have no hills in the distance, and their poles are flat and as gray as the road. So this light is not learned."""
_MEMORY = "memory "
"""How the names of the extras begin that hold the memory before a frame."""
_USUAL_INTERVAL_S = 1 / 20
"""The time between two frames, where the frame rate is unknown. It only sets the pace of people's steps."""


class StreetHdModel(Vid2Vid):
    """See the module.

    Attributes:
        fixed_mask: a constant in place of the predicted occlusion mask, to compare it with; or None.
    """

    max_size = (1024, 2048)
    reads_areas = False
    takes_paints = True
    is_sensitive_to_rounding = True
    look_ahead_seconds = 0.5

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.settings = settings = config.generator_as(StreetHdSettings)
        network = StreetNetwork(
            settings.classes, carries_places=settings.carries_places, follows_outlines=settings.follows_outlines
        )
        self.generator.append(network)
        self.fixed_mask = None if settings.blends else 1.0
        self.size_multiple = BLOCK_PX
        self.remembered_inputs = ()
        self.add_patch_discriminators()
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()

    @property
    def network(self) -> StreetNetwork:
        """The generator's only scale."""
        network = self.generator[0]
        assert isinstance(network, StreetNetwork)
        return network

    def compact(self, name: str, value: Tensor) -> Tensor:
        owner, _, parameter = name.rpartition(".")
        is_texels = parameter in TEXELS and isinstance(self.get_submodule(owner), Textures)
        return as_bytes(value) if is_texels else super().compact(name, value)

    # -- drawing ------------------------------------------------------------------------------------------------------

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        # The tracks lie beside the confirmed ones.
        both = torch.zeros(1, tracks.NUM_TRACKS, tracks.NUM_FIELDS + track_management.NUM_FIELDS)
        return {**perception.first_memory(size), "tracks": both, "fits": TrackState.empty().fits, "town": torch.zeros(1, 1)}

    def steps(self, look_ahead: int, fps: float) -> StreetSteps:
        return StreetSteps(self, self.network, look_ahead, 1 / fps)

    def draw(self, inputs: FrameInputs) -> Drawing:
        if inputs.ahead is None:
            scene, picture, town, extras = self._picture(inputs)
        else:
            (scene, picture), town, extras = inputs.ahead, torch.ones_like(inputs.memory["town"]), {}

        blending = self.network.blending(picture, inputs.previous, self.fixed_mask)
        mask = grids.resized(blending.mask, picture.image.shape[2:])
        past = fast.past_of(picture.image, inputs.previous, picture.flow)

        assert scene.track_state is not None
        both = torch.cat([scene.estimate.tracks.table, scene.track_state.confirmed.table], dim=2)
        fits = F.pad(scene.track_state.fits, (0, 0, 0, tracks.NUM_TRACKS - scene.track_state.fits.shape[1]))
        memory = {**scene.estimate.memory, "tracks": both, "fits": fits, "town": town, **scene.report}
        return Drawing(
            picture.image, picture.flow, mask, past, memory=memory, extras=extras | {"mask_logits": blending.mask_logits}
        )

    def _picture(self, inputs: FrameInputs) -> tuple[Scene, Picture, Tensor, dict[str, Tensor]]:
        """Take the steps of a frame at once. Also return the number of its town, and what losses and explanations need."""
        town = torch.ones_like(inputs.memory["town"])
        if inputs.training is None:
            seed = noise.seed_of(inputs.now["noise"]) if "noise" in inputs.now else 0
        else:  # each clip draws its own seed
            town = inputs.memory["town"] if inputs.frame_number else town + torch.randint(2**20, ())
            seed = int(town[0])

        # While only the mask learns, all that precedes it may use the kernels.
        trains_mask = inputs.training is not None and MISTAKES in inputs.training.stage.mixture
        with torch.inference_mode() if trains_mask else nullcontext():
            scene = self._scene(inputs, steps.latent_of(seed, town.device))
            picture = steps.picture_of(self.network, scene)
            clean = steps.picture_of(self.network, scene, inputs.now["surfaces_behind"].long()).image if trains_mask else None
        extras: dict[str, Tensor] = {}
        if clean is not None:
            picture, extras = Picture(*(part.clone() for part in picture)), {"clean": clean.clone()}

        foreground = (picture.image - (1 - picture.opacity) * picture.background) / picture.opacity.clamp(min=1e-4)
        extras |= {"background": picture.background, "foreground": foreground, "opacity": picture.opacity}
        extras |= {"surfaces": picture.surfaces, "disparity": picture.disparity}
        extras |= {"image": picture.image, "gains": picture.gains, "latent": scene.latent[None]}
        extras |= {_MEMORY + name: value for name, value in inputs.memory.items() if name != "is_hit"}
        return scene, picture, town, extras

    def _scene(self, inputs: FrameInputs, latent: Tensor) -> Scene:
        """Read a frame, and confirm its tracks without any later frames."""
        labels, is_first = inputs.now["labels"], inputs.memory["town"][:, 0] == 0
        if inputs.raw_only is not None:
            is_first = is_first | inputs.raw_only.flatten()
        followed, before = inputs.memory["tracks"].split([tracks.NUM_FIELDS, track_management.NUM_FIELDS], dim=2)
        estimate = self.network.perceive(
            labels, inputs.now.get("instances"), {**inputs.memory, "tracks": followed}, is_first, latent
        )
        scene = Scene(labels, latent, estimate, inputs.now.get("brush"))
        track_state = TrackState(ConfirmedTracks.of_table(before), inputs.memory["fits"])
        return steps.decided(self.network, [scene], track_state, look_ahead=0, interval_s=_USUAL_INTERVAL_S)

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        """Draw the last frame again, from the memory that it began with."""
        memory = {name.removeprefix(_MEMORY): value[:, -1] for name, value in output.extras.items() if name.startswith(_MEMORY)}
        now = {name: value[:, -1] for name, value in condition.tensors.items() if name not in condition.whole_video}
        scene = self._scene(FrameInputs(now, memory=memory), output.extras["latent"][0, -1])
        return steps.explanation_of(self.network, scene, output)

    # -- training -----------------------------------------------------------------------------------------------------

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        settings = config.generator_as(StreetHdSettings)
        return (
            *_stages_on(CLIPS, settings.geometry_steps, decay_share=0 if settings.sequence_steps else _DECAY_SHARE),
            *_stages_on(SEQUENCES, settings.sequence_steps, decay_share=1 - _WARMUP_SHARE),
            *_stages_on(TEXTURE_VIEWS, settings.texture_steps),
            *_stages_on(OBJECT_CROPS, settings.object_steps),
            *super().stages(config, steps_per_epoch),
            *_stages_on(MISTAKES, settings.mask_steps),
        )

    def generator_phase(self, stage: Stage) -> Phase:
        network = self.network
        rates: dict[nn.Module, float] = {network.shader: 1.0, network.mask: 1.0}
        if _learns_geometry(stage):
            rates = {network.geometry: 1.0}
        elif TEXTURE_VIEWS in stage.mixture:
            rates = {network.textures: 1.0}
        elif OBJECT_CROPS in stage.mixture:
            rates = {network.foreground.places: 1.0, network.foreground.textures: _TEXTURE_RATE}
        elif MISTAKES in stage.mixture:
            rates = {network.mask: 1.0}
        elif self.settings.tunes_textures:  # filmed drives have no label maps without errors, so the mask keeps what it knows
            rates |= {network.mask: 0.0, network.textures: 1.0}
        return Phase("generator", tuple(rates), OptimizerSettings(betas=_BETAS, module_scales=tuple(rates.values())))

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        truth, network = batch.condition.tensors, self.network
        memory: Memory = {}
        if _learns_geometry(step.stage):
            truth = {name: value[:, batch.start] for name, value in truth.items()}
            geometry, motion, memory = perception.perceive_clip(network.geometry, truth, carry.memory if carry else {})
            found = losses.geometry_losses(geometry, motion, truth)
        elif TEXTURE_VIEWS in step.stage.mixture:
            found = {"swatches": F.mse_loss(network.textures.texels(), truth["swatches"][0] / 127.5 - 1)}
        elif OBJECT_CROPS in step.stage.mixture:
            crops = network.foreground.places(losses.objects_of(truth), truth["outline"] * self.settings.follows_outlines)
            found = losses.object_crop_losses(crops, network.foreground.textures, truth)
        elif MISTAKES in step.stage.mixture:
            return self._rollout_on_mistakes(batch, step, carry)
        else:
            return super().rollout(batch, step, carry)
        return Output(batch.window_target, extras={"losses": found}), Carry(memory=memory)

    def _rollout_on_mistakes(self, batch: Batch, step: Step, carry: Carry | None) -> tuple[Output, Carry]:
        """Draw a frame of some clips, whose classes first become labels of this model."""
        classes, truth = self.settings.classes, batch.condition.tensors
        labels = truth["labels"].new_tensor([classes.index(one) if one in classes else -1 for one in range(1 + catalog.RIDER)])
        condition = Condition(labels=labels[truth["labels"]], surfaces_behind=truth["surfaces_behind"])
        output, carry = super().rollout(replace(batch, condition=condition), step, carry)
        assert output.flow is not None
        assert output.previous is not None
        frame, previous, flow, clean = (
            maps[:, 0] for maps in (output.frames, output.previous, output.flow, output.extras["clean"])
        )
        surfaces = truth["surfaces_behind"][:, [max(0, batch.start - 1), batch.start]]
        past_share = self.settings.steadiness_weight / (1 + self.settings.steadiness_weight) if batch.start else 0.0
        errors = losses.blending_errors(frame, clean, previous, flow, surfaces, past_share)
        # A segmenter widens poles, so a mask that learned from their pixels would fade them into the past.
        error = (errors * (output.extras["surfaces"] != catalog.Surface.POLE)).mean()
        return replace(output, extras={"losses": {"blending": _BLENDING_WEIGHT * error}}), carry

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if step.stage.mixture:
            return dict(output.extras["losses"])
        if not step.stage.uses_past and not any(step.stage.adversarial):
            return self._shading_losses(batch, output)
        return (
            self.objective.frame_losses(step, batch, output, networks)
            | self.temporal_losses(step, batch, output, networks)
            | self._shading_losses(batch, output)
            | self._blending_losses(batch, output)
        )

    def _shading_losses(self, batch: Batch, output: Output) -> Losses:
        """Compare the background with the real frames wherever no object is in the way."""
        surfaces, opacity, drawn = (output.extras[name].flatten(0, 1) for name in ("surfaces", "opacity", "background"))
        real, is_visible = fold_time(batch.window_target), opacity[:, 0] == 0
        is_labeled = self.network.classes[batch.window_condition.main.flatten(0, 1)] == surfaces
        found: Losses = {}
        if not self.settings.tunes_textures:
            for surface, wanted in _FIXED_GAINS.items():
                gain = output.extras["gains"][:, :, 1 + decoder.OWN_GAINS.index(surface)]
                found[surface.name.lower()] = self.settings.shading_weight * (gain - wanted).abs().mean()
                is_visible = is_visible & (surfaces != surface)
        return found | {
            "shading": self.settings.shading_weight * losses.shading_error(drawn, real, surfaces, is_visible & is_labeled),
            "colors": self.settings.color_weight * losses.color_error(drawn, real, surfaces, is_visible),
        }

    def _blending_losses(self, batch: Batch, output: Output) -> Losses:
        """Ask for a frame that stays near the new one, and follows the reference flow where that is trusted."""
        if batch.start == 0 or batch.flow is None or batch.confidence is None or output.previous is None or output.mask is None:
            return {}
        assert output.warped is not None
        flow, is_visible = (fold_time(maps[:, batch.start : batch.stop]) for maps in (batch.flow, batch.confidence))
        drawn, opacity = (fold_time(output.extras[name]).detach() for name in ("image", "opacity"))
        blended = torch.lerp(fold_time(output.warped).detach(), drawn, fold_time(output.mask))
        change = is_visible * (blended - warp_bicubic(fold_time(output.previous), flow)).square()
        errors = (blended - drawn).square() + self.settings.steadiness_weight * change

        logits = fold_time(output.extras["mask_logits"])
        is_hidden = 1 - grids.resized(is_visible, (logits.shape[2], logits.shape[3]))
        return {
            "blending": _BLENDING_WEIGHT * (errors * (opacity == 0)).mean(),
            "occlusion": self.config.losses.occlusion_weight * (is_hidden * F.softplus(-logits)).mean(),
        }


def _learns_geometry(stage: Stage) -> bool:
    return CLIPS in stage.mixture or SEQUENCES in stage.mixture


def _stages_on(source: str, num_steps: int, decay_share: float = _DECAY_SHARE) -> Iterator[Stage]:
    """Yield the stages that learn from one kind of truth: the learning rate rises, stays, and falls to zero."""
    rate, num_frames = _LEARNING_RATES[source], catalog.SEQUENCE_FRAMES if source in (SEQUENCES, MISTAKES) else 1
    whole = Stage(_STAGE_NAMES[source], num_steps, rate, rate, num_frames, adversarial=(0, 0), mixture={source: (1, 1)})
    warmup, decay = int(_WARMUP_SHARE * num_steps), int(decay_share * num_steps)
    stages = (
        replace(whole, num_steps=warmup, learning_rate=rate / 10),
        replace(whole, num_steps=num_steps - warmup - decay),
        replace(whole, num_steps=decay, final_learning_rate=0.0),
    )
    return (stage for stage in stages if stage.num_steps)
