"""Joins the network of `street-hd` to the recurrence, and says what trains each of its parts.

geometry     glimpses: depth, motion, lanes and boxes against the renderer's truth
textures     swatches: the background's textures against flat views of the renderer's surfaces
objects      portraits: places, outlines, shadows and textures of single objects
frames       the shading, against real frames
clips        the shading and the occlusion mask, also against the image and temporal discriminators
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks import noise
from vidgen.networks.encoding import fold_time
from vidgen.networks.warps import warp_bicubic
from vidgen.translators.base import Networks
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step
from vidgen.vid2vid.explanation import flow_colors
from vidgen.vid2vid.generators.street_hd import grids, losses
from vidgen.vid2vid.generators.street_hd.catalog import GLIMPSES, PORTRAITS, SWATCH_VIEWS
from vidgen.vid2vid.generators.street_hd.layers import BLOCK_PX
from vidgen.vid2vid.generators.street_hd.network import NUM_CHANCES, StreetNetwork, first_memory, glimpse
from vidgen.vid2vid.generators.street_hd.textures import TEXELS, Textures, as_bytes
from vidgen.vid2vid.model import Vid2Vid
from vidgen.vid2vid.recurrence import Carry, Drawing, FrameInputs
from vidgen.vid2vid.settings import Config
from vidgen.vid2vid.settings.street_hd import StreetHdSettings

_LEARNING_RATES = {GLIMPSES: 3e-3, SWATCH_VIEWS: 4e-2, PORTRAITS: 3e-3}
_STAGE_NAMES = {GLIMPSES: "geometry", SWATCH_VIEWS: "textures", PORTRAITS: "objects"}
_WARMUP_SHARE, _DECAY_SHARE = 0.01, 0.6
_BETAS = (0.9, 0.99)
_TEXTURE_RATE = 8.0
"""Few pixels meet each texel in a step, so textures learn this much faster than networks."""
_BLENDING_WEIGHT = 300.0
"""Both terms of the blend are squares of small differences."""
_NEAR_DISPARITY = 0.15
"""An explanation shows this disparity as white."""
_MEMORY = "memory "
"""How the extras that hold the memory begin."""


class StreetHdModel(Vid2Vid):
    """See the module."""

    max_size = (1024, 2048)
    reads_areas = False
    takes_paints = True

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.settings = config.generator_as(StreetHdSettings)
        self.generator.append(StreetNetwork(self.settings.classes, carries_places=self.settings.carries_places))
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
        return {**first_memory(size), "town": torch.zeros(1, 1)}

    def draw(self, inputs: FrameInputs) -> Drawing:
        labels, memory = inputs.now["labels"], inputs.memory
        is_first = memory["town"][:, 0] == 0
        if inputs.raw_only is not None:
            is_first = is_first | inputs.raw_only.flatten()

        town = torch.ones_like(memory["town"])
        if inputs.training is None:
            seed = noise.seed_of(inputs.now["noise"]) if "noise" in inputs.now else 0
        else:  # each clip draws its own seed
            town = memory["town"] if inputs.frame_number else town + torch.randint(2**20, ())
            seed = int(town[0])
        chances = noise.uniform_of_video([NUM_CHANCES], seed, offset=0).to(labels.device)

        parts = self.network(
            labels, inputs.now.get("instances"), inputs.previous, memory, is_first, chances, inputs.now.get("brush")
        )
        extras = {"surfaces": parts.surfaces, "disparity": parts.disparity, "mask_logits": parts.mask_logits}
        extras |= {"background": parts.background, "foreground": parts.foreground.image, "opacity": parts.foreground.mask}
        extras |= {_MEMORY + name: value for name, value in parts.memory.items()}
        mask = parts.mask if self.settings.blends else torch.ones_like(parts.mask)
        memory = {**parts.memory, "town": town}
        return Drawing(
            parts.background, parts.flow, mask, parts.warped, parts.foreground, memory, extras | {"chances": chances[None]}
        )

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        assert output.flow is not None
        assert output.mask is not None
        extras, frame = {name: value[:, -1] for name, value in output.extras.items()}, output.frames[:, -1]
        memory = {name.removeprefix(_MEMORY): value for name, value in extras.items() if name.startswith(_MEMORY)}
        nearness = grids.resized((extras["disparity"] / _NEAR_DISPARITY).clamp(0, 1).sqrt(), (frame.shape[2], frame.shape[3]))
        return {
            "depth": (2 * nearness - 1).expand_as(frame),
            "places": self.network.places(condition.main[:, -1], extras["surfaces"], memory, extras["chances"][0]),
            "background": extras["background"],
            "foreground": extras["foreground"] * extras["opacity"],
            "flow": flow_colors(output.flow[:, -1]),
            "occlusion mask": (2 * output.mask[:, -1] - 1).expand_as(frame),
            "frame": frame,
        }

    # -- training -----------------------------------------------------------------------------------------------------

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        settings = config.generator_as(StreetHdSettings)
        lengths = {GLIMPSES: settings.geometry_steps, SWATCH_VIEWS: settings.texture_steps, PORTRAITS: settings.object_steps}
        on_truth = [stage for source, num_steps in lengths.items() for stage in _stages_on(source, num_steps)]
        return (*on_truth, *super().stages(config, steps_per_epoch))

    def generator_phase(self, stage: Stage) -> Phase:
        network = self.network
        rates: dict[nn.Module, float] = {network.shader: 1.0, network.mask: 1.0}
        if GLIMPSES in stage.mixture:
            rates = {network.geometry: 1.0}
        elif SWATCH_VIEWS in stage.mixture:
            rates = {network.textures: 1.0}
        elif PORTRAITS in stage.mixture:
            rates = {network.foreground.places: 1.0, network.foreground.textures: _TEXTURE_RATE}
        elif self.settings.tunes_textures:
            rates[network.textures] = 1.0
        return Phase("generator", tuple(rates), OptimizerSettings(betas=_BETAS, module_scales=tuple(rates.values())))

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        truth, network = batch.condition.tensors, self.network
        if GLIMPSES in step.stage.mixture:
            found = losses.geometry_losses(*glimpse(network.geometry, truth["labels"], truth["object_ids"]), truth)
        elif SWATCH_VIEWS in step.stage.mixture:
            found = {"swatches": F.mse_loss(network.textures.texels(), truth["swatches"][0] / 127.5 - 1)}
        elif PORTRAITS in step.stage.mixture:
            crops = network.foreground.places(losses.objects_of(truth), truth["outline"])
            found = losses.portrait_losses(crops, network.foreground.textures, truth)
        else:
            return super().rollout(batch, step, carry)
        return Output(batch.window_target, extras={"losses": found}), Carry()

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
        return {
            "shading": self.settings.shading_weight * losses.shading_error(drawn, real, surfaces, is_visible & is_labeled),
            "colors": self.settings.color_weight * losses.color_error(drawn, real, surfaces, is_visible),
        }

    def _blending_losses(self, batch: Batch, output: Output) -> Losses:
        """Ask for a background that stays near the new one, and follows the reference flow where that is trusted."""
        if batch.start == 0 or batch.flow is None or batch.confidence is None or output.previous is None or output.mask is None:
            return {}
        assert output.warped is not None
        flow, is_visible = (fold_time(maps[:, batch.start : batch.stop]) for maps in (batch.flow, batch.confidence))
        drawn, opacity = (fold_time(output.extras[name]).detach() for name in ("background", "opacity"))
        blended = torch.lerp(fold_time(output.warped).detach(), drawn, fold_time(output.mask))
        change = is_visible * (blended - warp_bicubic(fold_time(output.previous), flow)).square()
        errors = (blended - drawn).square() + self.settings.steadiness_weight * change

        logits = fold_time(output.extras["mask_logits"])
        is_hidden = 1 - grids.resized(is_visible, (logits.shape[2], logits.shape[3]))
        return {
            "blending": _BLENDING_WEIGHT * (errors * (opacity == 0)).mean(),
            "occlusion": self.config.losses.occlusion_weight * (is_hidden * F.softplus(-logits)).mean(),
        }


def _stages_on(source: str, num_steps: int) -> Iterator[Stage]:
    """Yield the stages that learn from one kind of truth: the learning rate rises, stays, and falls to zero."""
    rate, num_frames = _LEARNING_RATES[source], 2 if source == GLIMPSES else 1
    whole = Stage(_STAGE_NAMES[source], num_steps, rate, rate, num_frames, num_frames, adversarial=(0, 0), mixture={source: (1, 1)})
    warmup, decay = int(_WARMUP_SHARE * num_steps), int(_DECAY_SHARE * num_steps)
    stages = (
        replace(whole, num_steps=warmup, learning_rate=rate / 10),
        replace(whole, num_steps=num_steps - warmup - decay),
        replace(whole, num_steps=decay, final_learning_rate=0.0),
    )
    return (stage for stage in stages if stage.num_steps)
