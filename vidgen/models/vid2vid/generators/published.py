"""The generator of the paper: residual networks that draw a frame, its flow and its mask, at one scale or from coarse to fine.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, section 3 and its supplement; layers as in the authors' release.
"""

import itertools
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

import torch
from torch import Tensor, nn

from flow.warp import warp
from vidgen.models.networks.choices import NormKind, Upsampling
from vidgen.models.networks.encoding import one_hot
from vidgen.models.networks.layers import ResidualBlock, UpBlock, down, head, pyramid, stem
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.guidance import FLOW_SCALE, GUIDED_FLOW_GAIN, Guide
from vidgen.models.vid2vid.losses.flow import flow_losses
from vidgen.models.vid2vid.losses.paired import VideoLosses
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs, Layer
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.published import PublishedSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.models.vid2vid.windows import ConditionWindow, WindowModel
from vidgen.types import Batch, Losses, Output, Stage, Step


class PublishedModel(WindowModel):
    """vid2vid as it was published. Its discriminators judge a frame both before and after blending."""

    settings: PublishedSettings

    def __init__(self, config: Config) -> None:
        settings = config.generator_as(PublishedSettings)
        super().__init__(config, has_ids=not settings.num_references)  # its references are stored with one-hot planes
        self.generator.extend(_scales(config, settings))
        self.size_multiple = 2 ** (settings.num_downsamplings + settings.num_scales - 1)
        self.add_patch_discriminators(initializes_generator=True)
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()

    def draw(self, inputs: FrameInputs) -> Drawing:
        window, past = self.window(inputs), inputs.past_frames
        if past is not None and inputs.raw_only is not None:
            past = torch.where(inputs.raw_only, torch.zeros_like(past), past)
        foreground_mask, guide = window.foreground_mask(), None
        if foreground_mask is not None:
            foreground_mask = _halve(foreground_mask, inputs.num_halvings)
        if "camera_flow" in inputs.now:
            guide = Guide.of(inputs.now["camera_flow"], window.labels[:, -2:], self.settings.max_generated)
            guide = guide.reduced(2**inputs.num_halvings)
        coarse = None if inputs.coarse is None else inputs.coarse.features
        network = self.generator[inputs.scale]
        drawing: Drawing = network(_condition_of(window, inputs), past, foreground_mask=foreground_mask, coarse=coarse, guide=guide)
        return drawing

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        num_scales = config.generator_as(PublishedSettings).num_scales
        stages = scheduled_stages(config, steps_per_epoch, num_scales=num_scales, warms_up_on_stills=False)
        # Regions and the crops of features are chosen on the CPU, and so is whether a rising adversarial loss counts yet.
        is_plain = config.discriminators.region is None and config.features is None
        return tuple(replace(stage, is_capturable=is_plain and len({*stage.adversarial}) == 1) for stage in stages)

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        return (
            self.objective.frame_losses(step, batch, output, networks)
            | flow_losses(self.config.losses, step, batch, output, always_warps=True)
            | self.temporal_losses(step, batch, output, networks)
        )

    @property
    def objective(self) -> VideoLosses:
        return replace(super().objective, judges_raw=True)


def _scales(config: Config, settings: PublishedSettings) -> list[nn.Module]:
    """Build the networks of all scales, coarsest first."""
    channels = (config.channels_per_frame * config.num_input_frames, 3 * (config.num_input_frames - 1))
    shared: dict[str, Any] = {
        "norm": settings.norm,
        "upsampling": settings.upsampling,
        "use_flow": settings.flow == "learned",
        "use_foreground": bool(settings.foreground_labels),
    }
    coarsest = CompositeGenerator(*channels, settings.base_channels, settings.num_downsamplings, settings.num_blocks, **shared)
    shared["narrow_foreground"] = settings.num_downsamplings > 2
    finer = [
        LocalCompositeGenerator(*channels, settings.base_channels // 2**scale, settings.num_local_blocks, scale=scale, **shared)
        for scale in range(1, settings.num_scales)
    ]
    return [coarsest, *finer]


class _Scale(nn.Module):
    """Shared by the coarse and the local generator: from condition and past to image, flow, mask and foreground.

    In the local generator, the residual blocks are part of the decoders.
    """

    condition_down: nn.Module
    past_down: nn.Module | None
    image_blocks: nn.Module
    image_up: nn.Module
    flow_blocks: nn.Module
    flow_up: nn.Module
    foreground_down: nn.Module
    foreground_blocks: nn.Module
    foreground_up: nn.Module
    use_flow: bool
    use_foreground: bool
    image_head: nn.Module
    flow_head: nn.Module
    mask_head: nn.Module
    foreground_head: nn.Module
    flow_scale: float

    def forward(
        self,
        condition: Tensor,
        past: Tensor | None,
        *,
        foreground_mask: Tensor | None = None,
        coarse: Mapping[str, Tensor] | None = None,
        guide: Guide | None = None,
    ) -> Drawing:
        """Draw one frame per sample.

        Args:
            condition: [N,condition_channels,H,W], the window flattened frame by frame, oldest first.
            past: [N,past_channels,H,W] in -1..1, oldest first; the last three channels are the previous frame.
            foreground_mask: [N,1,H,W], 0..1.
            coarse: the features of the next coarser scale, at half the size; None at the coarsest.
            guide: the flow of the camera; the flow head then adds the rest.
        """
        features = self._features(condition, past, coarse or {})
        image = torch.tanh(self.image_head(features["image"]).float())

        flow = mask = warped = None
        if self.use_flow:
            assert past is not None
            flow = self.flow_head(features["flow"]).float() * self.flow_scale
            mask = torch.sigmoid(self.mask_head(features["flow"]).float())
            if guide is not None:
                flow = guide.flow + flow * GUIDED_FLOW_GAIN
                mask = guide.max_mask * mask
            warped = warp(past[:, -3:].float(), flow)

        foreground = None
        if self.use_foreground:
            assert foreground_mask is not None
            foreground = Layer(torch.tanh(self.foreground_head(features["foreground"]).float()), foreground_mask)
        return Drawing(image, flow, mask, warped, foreground, features=features)

    def _features(self, condition: Tensor, past: Tensor | None, coarse: Mapping[str, Tensor]) -> dict[str, Tensor]:
        """Run each branch up to its head. The foreground's does not see the past."""
        encoded = self.condition_down(condition)
        if self.past_down is not None:
            assert past is not None
            encoded = encoded + _encoded_past(self.past_down, past)
        features = {"image": self.image_up(self.image_blocks(_plus(encoded, coarse.get("image"))))}
        if self.use_flow:
            features["flow"] = self.flow_up(self.flow_blocks(_plus(encoded, coarse.get("flow"))))
        if self.use_foreground:
            encoded = _plus(self.foreground_down(condition), coarse.get("foreground"))
            features["foreground"] = self.foreground_up(self.foreground_blocks(encoded))
        return features


class CompositeGenerator(_Scale):
    """Generator for the coarsest scale.

    Args:
        condition_channels: channels of the whole condition window.
        past_channels: channels of the past frames; 0 for a generator without past frames (and thus without flow).
        base_channels: width after the stem; it doubles with each down-sampling.
        num_blocks: residual blocks from encoder to head; the first half (rounded up) is shared by images and flow.
        use_flow: whether there is a branch for flow and mask.
        use_foreground: whether there is a separate branch for the foreground classes.
    """

    def __init__(
        self,
        condition_channels: int,
        past_channels: int,
        base_channels: int = 128,
        num_downsamplings: int = 3,
        num_blocks: int = 9,
        *,
        norm: NormKind = "batch",
        upsampling: Upsampling = "transposed",
        use_flow: bool = True,
        use_foreground: bool = False,
    ) -> None:
        super().__init__()
        self.flow_scale = FLOW_SCALE
        widths = [base_channels * 2**level for level in range(num_downsamplings + 1)]

        def encoder(in_channels: int, widths: list[int], num_residual: int) -> nn.Sequential:
            downs = [down(a, b, norm) for a, b in itertools.pairwise(widths)]
            return nn.Sequential(stem(in_channels, widths[0], norm), *downs, *blocks(widths[-1], num_residual))

        def blocks(channels: int, count: int) -> list[nn.Module]:
            return [ResidualBlock(channels, norm=norm) for _ in range(count)]

        def decoder(widths: list[int]) -> nn.Sequential:
            pairs = list(zip(widths[::-1], widths[-2::-1], strict=False))
            return nn.Sequential(*(UpBlock(a, b, norm=norm, upsampling=upsampling) for a, b in pairs))

        late = num_blocks // 2
        self.condition_down = encoder(condition_channels, widths, num_blocks - late)
        self.past_down = encoder(past_channels, widths, num_blocks - late) if past_channels else None
        self.image_blocks = nn.Sequential(*blocks(widths[-1], late))
        self.image_up = decoder(widths)
        self.image_head = head(base_channels, 3)
        self.use_flow = use_flow
        if use_flow:
            self.flow_blocks = nn.Sequential(*blocks(widths[-1], late))
            self.flow_up = decoder(widths)
            self.flow_head = head(base_channels, 2)
            self.mask_head = head(base_channels, 1)
        self.use_foreground = use_foreground
        if use_foreground:
            narrow = base_channels // 2 if num_downsamplings > 2 else base_channels
            foreground_widths = [narrow * 2**level for level in range(num_downsamplings + 1)]
            self.foreground_down = encoder(condition_channels, foreground_widths, 0)
            self.foreground_blocks = nn.Sequential(*blocks(foreground_widths[-1], num_blocks))
            self.foreground_up = decoder(foreground_widths)
            self.foreground_head = head(narrow, 3)


class LocalCompositeGenerator(_Scale):
    """A finer scale: adds its own detail to the features of the next coarser scale and predicts its flow anew.

    Args:
        base_channels: this scale's width, half of the coarser scale's.
        scale: 1 for the first finer scale; the flow head's unit is 2^scale times larger.
        narrow_foreground: the foreground branch is half as wide (true for more than two down-samplings at scale 0).
    """

    def __init__(
        self,
        condition_channels: int,
        past_channels: int,
        base_channels: int = 64,
        num_blocks: int = 3,
        *,
        scale: int = 1,
        norm: NormKind = "batch",
        upsampling: Upsampling = "transposed",
        use_flow: bool = True,
        use_foreground: bool = False,
        narrow_foreground: bool = True,
    ) -> None:
        super().__init__()
        self.flow_scale = FLOW_SCALE * 2**scale

        def encoder(in_channels: int, width: int) -> nn.Sequential:
            return nn.Sequential(stem(in_channels, width, norm), down(width, 2 * width, norm))

        def decoder(width: int) -> nn.Sequential:
            blocks = [ResidualBlock(2 * width, norm=norm) for _ in range(num_blocks)]
            return nn.Sequential(*blocks, UpBlock(2 * width, width, norm=norm, upsampling=upsampling))

        self.condition_down = encoder(condition_channels, base_channels)
        self.past_down = encoder(past_channels, base_channels) if past_channels else None
        self.image_blocks = self.flow_blocks = self.foreground_blocks = nn.Identity()
        self.image_up = decoder(base_channels)
        self.image_head = head(base_channels, 3)
        self.use_flow = use_flow
        if use_flow:
            self.flow_up = decoder(base_channels)
            self.flow_head = head(base_channels, 2)
            self.mask_head = head(base_channels, 1)
        self.use_foreground = use_foreground
        if use_foreground:
            narrow = base_channels // 2 if narrow_foreground else base_channels
            self.foreground_down = encoder(condition_channels, narrow)
            self.foreground_up = decoder(narrow)
            self.foreground_head = head(narrow, 3)


def _condition_of(window: ConditionWindow, inputs: FrameInputs) -> Tensor:
    """Return the condition window at the size of one scale."""
    planes = window.planes
    if window.has_ids:
        planes = torch.cat([one_hot(window.labels, window.num_labels), window.extras], dim=2)
    return _halve(planes.flatten(1, 2), inputs.num_halvings)


def _halve(planes: Tensor, num_halvings: int) -> Tensor:
    return pyramid(planes, num_halvings + 1)[0]


def _encoded_past(network: Callable[[Tensor], Tensor], past: Tensor) -> Tensor:
    """Features of the past, independent of the number of threads.

    Before the first frame, the input is all zeros. Normalization amplifies the last bits of such flat channels, layer by layer,
    until they are visible, and the last bits of a mean depend on the number of threads.
    """
    if torch.is_grad_enabled() or torch.compiler.is_compiling() or past.device.type != "cpu" or bool(past.any()):
        return network(past)
    num_threads = torch.get_num_threads()
    torch.set_num_threads(1)
    try:
        with torch.inference_mode(False), torch.no_grad():  # which also keeps to the ordinary convolutions
            return network(past)
    finally:
        torch.set_num_threads(num_threads)


def _plus(features: Tensor, coarse: Tensor | None) -> Tensor:
    return features if coarse is None else features + coarse


_BRANCHES = {
    "model_down_seg": "condition_down",
    "model_down_img": "past_down",
    "model_res_img": "image_blocks",
    "model_res_flow": "flow_blocks",
    "model_up_img": "image_up",
    "model_up_flow": "flow_up",
    "model_final_img": "image_head",
    "model_final_flow": "flow_head",
    "model_final_w": "mask_head",
    "indv_down": "foreground_down",
    "indv_res": "foreground_blocks",
    "indv_up": "foreground_up",
    "indv_final": "foreground_head",
}


def rename_original(keys: Iterable[str]) -> dict[str, str]:
    """Keys of the authors' CompositeGenerator or CompositeLocalGenerator -> keys of the classes here.

    The originals number layers (padding, convolution, norm, activation) inside sequences; here a block is one entry.

    Raises:
        KeyError: a key is unknown.
    """
    keys = list(keys)
    renamed = {}
    for key in keys:
        branch, rest = key.split(".", 1)
        ours = _BRANCHES[branch]
        if ours.endswith("_head"):
            renamed[key] = f"{ours}.{rest.removeprefix('1.')}"
            continue
        residuals = sorted({int(k.split(".")[1]) for k in keys if k.startswith(f"{branch}.") and ".conv_block." in k})
        index, rest = rest.split(".", 1)
        number = int(index)
        if rest.startswith("conv_block."):
            first_place = (residuals[0] - 1) // 3 if ours.endswith("_down") else 0
            _, layer, parameter = rest.split(".")
            half, part = {"1": ("first", "conv"), "2": ("first", "norm"), "5": ("second", "conv"), "6": ("second", "norm")}[layer]
            renamed[key] = f"{ours}.{first_place + residuals.index(number)}.{half}.{part}.{parameter}"
        elif ours.endswith("_down"):
            renamed[key] = f"{ours}.{(number - 1) // 3}.{'conv' if number % 3 == 1 else 'norm'}.{rest}"
        else:
            place = number - len(residuals)
            renamed[key] = f"{ours}.{len(residuals) + place // 3}.{'conv' if place % 3 == 0 else 'norm'}.{rest}"
    return renamed
