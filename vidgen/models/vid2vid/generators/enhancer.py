"""The street's vid2vid generator: it gives a canvas the look of a camera, and steadies it.

    raw   = canvas + color grade + local light + local gains * (its grain, its finest detail, learned textures)
    flow  = the canvas's flow + learned flow
    frame = mask * raw + (1 - mask) * warp(previous frame, flow)

A foreground and a background branch compute light and gains at a reduced size. They are enlarged smoothly, so no layer prints its
grid on the frame. Hues change only by the grade, which is the same everywhere: given the chance, a generator stains gray asphalt.
Whatever else it draws comes from textures on the surfaces, so it stays in place. Without them, it has a gain for saturation
in place of that for grain.
Flow and mask have layers of their own, which keep what they learned from video when the rest is fine-tuned on stills.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equation 9; Richter et al., "Enhancing Photorealism Enhancement",
TPAMI 2022; Gharbi et al., "Deep Bilateral Learning for Real-Time Image Enhancement", SIGGRAPH 2017.
"""

import itertools
import math
from collections.abc import Iterable
from dataclasses import replace

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.compact import ADAM_BETAS
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside
from vidgen.models.networks.light import SLOPE, convolution
from vidgen.models.networks.planes import blend, clamp_to_neighbors, enlarge, halve
from vidgen.models.networks.references import KeptLibrary
from vidgen.models.networks.warps import warp_bicubic, warp_bilinear, warp_nearest
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.flow_head import FlowHead
from vidgen.models.vid2vid.blocks.guidance import same_class
from vidgen.models.vid2vid.blocks.neural_textures import NUM_CHANNELS, NeuralTextures
from vidgen.models.vid2vid.discriminators.classes import ClassDiscriminator
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.losses import unpaired
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.enhancer import EnhancerSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.models.vid2vid.windows import ConditionWindow
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step, SurfaceKind

_WIDTHS = (16, 32, 48, 64, 64, 64)
"""Channels at 1/2, 1/4, ... of the size."""
_NUM_COEFFICIENTS = 4
"""Light, and gains for saturation (with textures, for grain), for detail across, and for detail down."""
_MAX_SATURATION_GAIN, _MAX_DETAIL_GAIN = 0.3, 2.0
_MAX_SHIFT = 0.4
"""Light changes by at most a fifth of its range, which is too little to hide an object, or to make day of night."""
_MAX_SHADING = 0.1
"""With textures, local light changes a pixel by this share. With more, it evens out the canvas's shading instead of drawing."""
_MAX_GRAIN_GAIN = 0.4
"""With more, it hides leaves and paving from the discriminator by wiping them out."""
_MAX_DETAIL = 0.02
"""Enough for grain. With more, sharpening draws a bright line around trees."""
_EDGE_CONTRAST = 0.14
"""A deviation of brightness above which a place shows an edge rather than grain."""
_MIN_GATE = 0.25
"""Behind a closed gate, a texture would never learn to be worth showing."""
_TEXTURE_CONTRAST = 0.03
"""The share of its brightness by which one channel of a texture changes a pixel, at a deviation of 1."""
_DIFFERENCE_GAIN = 8.0
"""Brings differences between frames to the range of colors."""
_NUM_MASK_CUES, _MASK_CHANNELS = 5, 16
_MIN_MASK, _MIN_OBJECT_MASK = 0.3, 0.8
"""Least new share of a pixel, so that no fault stays. With less, poles and people would fade, or leave trails."""
_FLOW_STRIDE = 16
_DISCRIMINATOR_BETAS = (0.0, 0.99)


class Enhancer(nn.Module):
    """Makes a frame from the labels and canvases of two frames, the flow between those canvases, and the previous frame.

    Args:
        width: factor on the channels of all levels.
        num_levels: number of halvings; each one doubles how far the network sees.
        use_foreground: draw the foreground classes with a branch of their own.
        use_textures: draw with `NeuralTextures`.
        is_plain: skip the learned textures and the learned flow. It keeps their weights, from which fine-tuning can start.
    """

    def __init__(
        self,
        num_labels: int,
        *,
        width: float,
        num_levels: int,
        use_foreground: bool,
        use_textures: bool = False,
        is_plain: bool = False,
    ) -> None:
        super().__init__()
        self.is_plain = is_plain
        self.size_multiple = max(2 ** (num_levels + use_textures), _FLOW_STRIDE)
        widths = [max(8, round(channels * width / 8) * 8) for channels in _WIDTHS[:num_levels]]
        self.stem = nn.Conv2d(3, widths[0], 4, 2, 1, padding_mode="reflect")
        self.classes = nn.Parameter(torch.zeros(widths[0], num_labels + 1))  # the last is for pixels without a class
        levels = [_Level(fine, coarse) for fine, coarse in itertools.pairwise(widths)]
        self.levels = nn.ModuleList(levels)
        self.background = _branch(widths[0])
        self.foreground = _branch(widths[0]) if use_foreground else None
        self.grade = nn.Parameter(torch.zeros(3, 3))
        self.flow_head = FlowHead()
        self.mask_head = nn.Sequential(
            convolution(_NUM_MASK_CUES, _MASK_CHANNELS, stride=2), nn.LeakyReLU(SLOPE), convolution(_MASK_CHANNELS, 1, gain=0.1)
        )
        nn.init.kaiming_normal_(self.stem.weight)
        self.textures = NeuralTextures() if use_textures else None
        if use_textures:
            levels[-1].coarse.padding_mode = "replicate"  # a small frame is one cell here, which cannot be reflected
            self.read_textures = convolution(NUM_CHANNELS, widths[0], 1, gain=0.1)
            self.gates = convolution(widths[0], NUM_CHANNELS, 1, gain=0.1)

    def forward(self, inputs: FrameInputs, half: ConditionWindow) -> Drawing:
        """Draw a frame from its canvas, given the label maps of two frames at half the size."""
        past, raw_only, canvas_flow = inputs.previous, inputs.raw_only, inputs.now["camera_flow"]
        previous_canvas, canvas = (frame["frames"].float() for frame in (inputs.before[-1], inputs.now))
        is_foreground = half.foreground_mask()
        surfaces = inputs.now["surfaces"][..., ::2, ::2].float().contiguous() if "surfaces" in inputs.now else None
        colors = halve(canvas)
        raw = self._draw(canvas, colors, half.labels[:, -1].long(), is_foreground, surfaces)
        if raw_only is not None and not torch.compiler.is_compiling() and not raw_only.is_meta and raw_only.all():
            return Drawing(raw, canvas_flow, torch.ones_like(raw[:, :1]), past)

        # What the canvas's flow leaves unexplained tells the rest of the motion.
        brightness = _brightness(colors)
        brightness_before = halve(warp_bilinear(_brightness(previous_canvas), canvas_flow))
        half_flow = halve(canvas_flow) / 2
        new_class = 1 - same_class(half.labels, half_flow)
        flow = canvas_flow
        if not self.is_plain:
            flow = flow + enlarge(2 * self.flow_head(torch.cat([brightness, new_class], dim=1), brightness_before), 2)
        warped = warp_bicubic(past, flow)

        # Where the past disagrees with the new drawing, either a label has trembled or something has come into view.
        is_object = torch.zeros_like(new_class) if is_foreground is None else is_foreground
        cues = beside(
            _DIFFERENCE_GAIN * _brightness(halve((warped - raw).detach().abs_())),
            _DIFFERENCE_GAIN * (brightness_before - brightness).abs(),
            new_class,
            is_object,
            half_flow.abs().sum(1, keepdim=True).log1p(),
        )
        cells = occlusion_mask(self.mask_head(cues).float(), is_object, new_class)
        if self.textures is not None:
            was_object = half.foreground_mask(time=0)
            passing = is_object if was_object is None else torch.maximum(is_object, warp_nearest(was_object, half_flow))
            cells = torch.maximum(cells, _uncovered(passing, new_class))
            warped = clamp_to_neighbors(warped.detach(), raw.detach())
        mask = torch.where(in_frame(flow), enlarge(cells, 4), 1.0)
        return Drawing(raw, flow, mask, warped, blend=blend if self.textures is None else _blend_without_teaching)

    def _draw(
        self, canvas: Tensor, colors: Tensor, labels: Tensor, is_foreground: Tensor | None, surfaces: Tensor | None
    ) -> Tensor:
        """Enhance a canvas [N,3,H,W], given its colors and surfaces [N,3,h,w], labels and foreground at half the size."""
        if self.textures is None:
            shift, detail_gains = self._relight(canvas, colors, labels, is_foreground)
        else:
            shift, detail_gains = self._retexture(colors, labels, is_foreground, surfaces)
        grade = torch.einsum("oc,nchw->nohw", self.grade, colors + 1).float()  # black stays black
        shift = shift.add(grade, alpha=_MAX_SHIFT)
        max_detail = math.inf if self.textures is None else _MAX_DETAIL
        return _sharpen(canvas, enlarge(shift, 2), enlarge(detail_gains, 2), max_detail)

    def _relight(self, canvas: Tensor, colors: Tensor, labels: Tensor, is_foreground: Tensor | None) -> tuple[Tensor, Tensor]:
        """Return the shift of the colors and the gains for detail, both at half the size."""
        light, saturation, detail_gains = self._coefficients(self._features(canvas, labels), is_foreground).split([1, 1, 2], dim=1)
        return _MAX_SHIFT * light + _MAX_SATURATION_GAIN * saturation * (colors - _brightness(colors)), detail_gains

    def _retexture(
        self, colors: Tensor, labels: Tensor, is_foreground: Tensor | None, surfaces: Tensor | None
    ) -> tuple[Tensor, Tensor]:
        """Do the same with textures, which may replace some grain. They bring the detail, so the U-Net gets half the size."""
        assert self.textures is not None
        surfaces = torch.zeros_like(colors) if surfaces is None else surfaces
        textures = None if self.is_plain else self.textures(surfaces)
        shown = colors.new_zeros(1, NUM_CHANNELS, 1, 1) if textures is None else beside(halve(textures))
        features = self._features(colors, labels[:, ::2, ::2], shown)
        coefficients = enlarge(self._coefficients(features, None if is_foreground is None else halve(is_foreground)), 2)
        is_below_sky = surfaces[:, 2:] != SurfaceKind.SKY.value  # or it would copy the halo that cameras add to the skyline
        light, grain_gain, detail_gains = (coefficients * is_below_sky).split([1, 1, 2], dim=1)

        shading = _MAX_SHADING * light
        if textures is not None:
            gates = enlarge(_MIN_GATE + torch.sigmoid(self.gates(features).float()), 2)
            shading = shading + _TEXTURE_CONTRAST * (gates * textures).sum(1, keepdim=True)
        return torch.addcmul(_MAX_GRAIN_GAIN * grain_gain * grain_of(colors), colors + 1, shading), detail_gains

    def _coefficients(self, features: Tensor, is_foreground: Tensor | None) -> Tensor:
        """Return those of the branch that draws each cell, in -1..1."""
        logits = self.background(features).float()
        if self.foreground is not None and is_foreground is not None:
            logits = torch.lerp(logits, self.foreground(features).float(), is_foreground)
        return F.softsign(logits).contiguous()

    def _features(self, canvas: Tensor, labels: Tensor, textures: Tensor | None = None) -> Tensor:
        """Run the U-Net; [N,C,H/2,W/2]."""
        classes = F.embedding(labels % self.classes.shape[1], self.classes.t().contiguous()).movedim(-1, 1)
        known = classes if textures is None else classes + self.read_textures(textures)
        skips = [convolved(self.stem, beside(canvas), plus=known, slope=SLOPE)]
        levels = [level for level in self.levels if isinstance(level, _Level)]
        for level in levels:
            skips.append(level.encode(skips[-1]))
        features = skips.pop()
        for level in reversed(levels):
            features = level.decode(features, skips.pop())
        return features


def _blend_without_teaching(raw: Tensor, warped: Tensor, mask: Tensor) -> Tensor:
    """Blend without gradients for the mask. A discriminator would teach it to keep the past for its blur, and wash textures out."""
    return blend(raw, warped, mask.detach())


class _Level(nn.Module):
    """The way down from one size of a U-Net to half of it, and the way back."""

    def __init__(self, fine_channels: int, coarse_channels: int) -> None:
        super().__init__()
        self.down = convolution(fine_channels, coarse_channels, stride=2)
        self.coarse = convolution(coarse_channels, coarse_channels)
        self.up = convolution(coarse_channels, fine_channels, 1, gain=0.5)
        self.fine = convolution(fine_channels, fine_channels)
        for layer in (self.down, self.coarse, self.fine):
            layer.padding_mode = "reflect"  # from zeros, it would draw bands along the border of the frame

    def encode(self, fine: Tensor) -> Tensor:
        return convolved(self.coarse, convolved(self.down, fine, slope=SLOPE), slope=SLOPE)

    def decode(self, coarse: Tensor, skip: Tensor) -> Tensor:
        doubled = F.interpolate(self.up(coarse), scale_factor=2.0, mode="bilinear", align_corners=False)
        return convolved(self.fine, skip + doubled, slope=SLOPE)


def occlusion_mask(logit: Tensor, is_object: Tensor, new_class: Tensor) -> Tensor:
    """Return the share of each cell [N,1,h,w] that is drawn anew; the two masks are twice as fine.

    An outline that trembles changes the class of a part of a cell, and is smoothed. What an object uncovers fills the cell.
    """
    must_draw = torch.maximum(halve(is_object).ceil(), halve(new_class))
    min_mask = _MIN_MASK + (_MIN_OBJECT_MASK - _MIN_MASK) * must_draw
    return min_mask + (1 - min_mask) * torch.sigmoid(logit)


def _uncovered(passing: Tensor, new_class: Tensor) -> Tensor:
    """Find the cells in which any past would be a ghost: around objects, and where more than an outline has changed its class."""
    is_wide = F.avg_pool2d(halve(new_class), 3, 1, 1) > 0.5
    return F.max_pool2d(torch.maximum(halve(passing).ceil(), is_wide.float()), 3, 1, 1)


def grain_of(colors: Tensor) -> Tensor:
    """Return how colors [N,3,H,W] differ from their surroundings, but not beside edges, where a gain on that would draw a halo.

    Source: He and Sun, "Fast Guided Filter", 2015.
    """

    def surroundings(planes: Tensor) -> Tensor:
        return enlarge(F.avg_pool2d(halve(halve(planes)), 3, 1, 1, count_include_pad=False), 4)

    deviations = colors - surroundings(colors)
    return deviations / (1 + surroundings(_brightness(deviations).square()) / _EDGE_CONTRAST**2).square()


def _branch(channels: int) -> nn.Module:
    """Build the layer from features to coefficients, which starts by changing almost nothing."""
    return convolution(channels, _NUM_COEFFICIENTS, 1, gain=0.02)


def _brightness(image: Tensor) -> Tensor:
    red, green, blue = image.split(1, dim=1)
    return (red + green).add_(blue).div_(3)


def _sharpen(canvas: Tensor, shift: Tensor, gains: Tensor, max_detail: float) -> Tensor:
    """Shift the colors of a canvas, and amplify how each pixel differs from its neighbors, with gains [N,2,H,W] across and down."""
    plane = _brightness(canvas)
    padded = F.pad(plane, (1, 1, 1, 1), mode="replicate")
    across = plane.sub(padded[..., 1:-1, :-2] + padded[..., 1:-1, 2:], alpha=0.5)
    down = plane.sub(padded[..., :-2, 1:-1] + padded[..., 2:, 1:-1], alpha=0.5)
    detail = torch.addcmul(gains[:, :1] * across, gains[:, 1:], down).clamp(-max_detail, max_detail)
    return (canvas + shift).add_(detail, alpha=_MAX_DETAIL_GAIN).clamp_(-1, 1)


class EnhancerModel(Vid2Vid):
    """vid2vid with an `Enhancer`, which learns without pairs.

    Attributes:
        library: the textures and objects from which its canvases are drawn.
    """

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.settings = settings = config.generator_as(EnhancerSettings)
        network = Enhancer(
            config.num_labels,
            width=settings.width,
            num_levels=settings.num_levels,
            use_foreground=bool(settings.foreground_labels),
            use_textures=settings.textures,
            is_plain=settings.plain,
        )
        self.generator.append(network)
        self.size_multiple = network.size_multiple
        self.library = KeptLibrary()
        self.class_discriminator = ClassDiscriminator(config.num_labels, config.features.network) if config.features else None
        self.add_warp_error_discriminator()

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return frozenset({"generator.0.classes"})

    def draw(self, inputs: FrameInputs) -> Drawing:
        labels = torch.stack([frame["labels"][..., ::2, ::2] for frame in (inputs.before[-1], inputs.now)], dim=1)
        drawing: Drawing = self.generator[0](inputs, self._window(labels))
        return drawing

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        labels, canvases = condition.tensors["labels"], condition.tensors["frames"]
        return explain_frame(output, canvases[:, -1], self._window(labels).foreground_mask())

    def _window(self, labels: Tensor) -> ConditionWindow:
        return ConditionWindow(labels.unsqueeze(2), self.config.num_labels, True, self.settings.foreground_labels)

    # -- training -----------------------------------------------------------------------------------------------------

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        # Cut off from its past, it would take any change of color for one from frame to frame, and drift.
        return scheduled_stages(config, steps_per_epoch, whole_windows=True)

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.class_discriminator is not None:
            frames = (fold_time(batch.target) for batch in batches)
            self.class_discriminator.calibrate(frames, networks[self.class_discriminator.network])

    def generator_phase(self, stage: Stage) -> Phase:
        return Phase("generator", tuple(self.generator), replace(self.generator_optimizer, betas=ADAM_BETAS))

    def discriminator_phases(self, stage: Stage) -> list[Phase]:
        phases, features = super().discriminator_phases(stage), self.config.features
        if self.class_discriminator is None or features is None or not features.gan_weight:
            return phases
        optimizer = OptimizerSettings(features.learning_rate_scale, _DISCRIMINATOR_BETAS)
        return [Phase(unpaired.PHASE, (self.class_discriminator,), optimizer), *phases]

    def applies(self, phase: Phase, batch: Batch) -> bool:
        return phase.name == "generator" if unpaired.is_synthetic(batch) else super().applies(phase, batch)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if phase.name == unpaired.PHASE:
            return self._unpaired.discriminator(phase, step, batch, output, networks)
        return super().losses(phase, step, batch, output, networks)

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if self.class_discriminator is None:
            return super().generator_losses(step, batch, output, networks)
        losses = self._unpaired.generator(step, batch, output, networks)
        return losses if unpaired.is_synthetic(batch) else losses | self.temporal_losses(step, batch, output, networks)

    @property
    def _unpaired(self) -> unpaired.EnhancerLosses:
        config = self.config
        assert config.features is not None
        assert self.class_discriminator is not None
        return unpaired.EnhancerLosses(config.losses, config.features, self.class_discriminator, self.settings.foreground_labels)
