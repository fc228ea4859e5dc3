"""A compact generator: wide layers at a quarter of the size and below, modulated by the labels at every scale.

The published generators spend most of their arithmetic on narrow layers at full size, which is slow on CPUs, and their
normalization erases flat labels. Here, the condition modulates every normalized layer, pixels of the past are read by
space-to-depth, and only two convolutions run at full size. Without batch statistics and state, inference and training are the same.

Source: modulation: Park et al., "Semantic Image Synthesis with Spatially-Adaptive Normalization", CVPR 2019; blending with the
warped past: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, section 3; bounded by the agreement of labels here.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import bounded, in_frame, sample, warp
from vidgen.kernels import compiler, sampling
from vidgen.networks.alignment import correction
from vidgen.networks.anchor import Anchor, color_likeness
from vidgen.networks.compact_embedding import Embedding, Unembedded, condition_of
from vidgen.networks.compact_embedding import LabelWindow as LabelWindow
from vidgen.networks.compact_layers import MAX_REPAIR as MAX_REPAIR
from vidgen.networks.compact_layers import (
    SLOPE,
    Decoder,
    FlowBranch,
    Hint,
    LeanTail,
    Pixels,
    Sum,
    Tail,
    averaged,
    coordinates,
    sharpened,
)
from vidgen.networks.compact_layers import space_to_depth as space_to_depth
from vidgen.networks.fast_convolution import convolved
from vidgen.networks.guidance import GUIDED_FLOW_GAIN, reduced_flow, stabilized
from vidgen.networks.layers import beside, is_plain_inference
from vidgen.networks.sequential import Composition, FrameInputs, NoiseShift, SequentialGenerator
from vidgen.networks.warps import warp_bicubic, warp_nearest

ADAM_BETAS = (0.5, 0.99)
"""Adam's betas for this generator; the published networks use 0.999."""

LEAN_FLOW_RATE = 0.2
"""Factor on the learning rate of a lean flow branch, which has no normalization and diverges at the rate of the rest."""

_INITIAL_DEVIATION = 0.02
_NOISE_CHANNELS = 2
_ALL = 0.999
_FORGOTTEN, _KEPT = 0.4, 0.7
"""Plausibility at which an anchor forgets a pixel, and at which it keeps it whole; mixing it with the last frame would blur it."""
NOISE_SIDE = 64
"""Side of the noise tile, in places of each level; it repeats."""
MAX_SHARPENING = 0.5
"""Largest amplification of detail finer than a 3x3 average in the warped past."""


class WarpedPast(NamedTuple):
    """The past, as a frame sees it.

    Attributes:
        frame: [N,3,H,W], where its surfaces are now; without flow, where they were.
        hint: [N,4,H,W], the same for the network that draws, zero where it is not to be relied on, with the share that it is.
        flow, logit: [N,2,H,W] and [N,1,H,W], the flow and the predicted share of newly drawn pixels.
        confidence, crisp: [N,1,H,W], how far the condition agrees with it, and how far it is shown no larger than it was drawn.
        anchor: of the next frame.
    """

    frame: Tensor
    hint: Tensor
    flow: Tensor | None = None
    logit: Tensor | None = None
    confidence: Tensor | None = None
    crisp: Tensor | None = None
    anchor: Anchor | None = None


class _Drawn(NamedTuple):
    """The decoder's output: an image, fine detail to add to the past, and what they were made from."""

    raw: Tensor
    repair: Tensor | None
    features: Sum
    modulations: list[Tensor]
    pixels: Pixels


def default_widths(num_levels: int, width: float = 1.0) -> tuple[int, ...]:
    """Channels at full size, 1/2, ..., 1/2^num_levels: 32, 64, 128, 192, 256 for four levels; finer levels have 24 and 32.

    Args:
        width: factor on all of them; they stay multiples of 8.
    """
    coarse = (64, 128, 192, 256)
    fine = (24, *[32] * (num_levels - 4)) if num_levels > 4 else (32,)
    return tuple(max(8, round(channels * width / 8) * 8) for channels in (*fine, *coarse[-num_levels:]))


def default_blocks(num_levels: int, *, lean: bool = False) -> tuple[int, ...]:
    """Residual blocks at full size, 1/2, ..., 1/2^num_levels."""
    coarse = (0, 1, 2, 1) if lean else (1, 2, 2, 1)
    return (0,) * (num_levels - 3) + coarse if num_levels > 4 else (0, *coarse[-num_levels:])


def per_class_parameters(module: nn.Module) -> frozenset[str]:
    """Names of the parameters in `module` whose second axis begins with one entry per class."""
    generators = {name: part for name, part in module.named_modules() if isinstance(part, SequentialGenerator)}
    return frozenset(f"{name}.{parameter}" for name, part in generators.items() for parameter in part.per_class_parameters)


def draw_noise_shift() -> tuple[int, int]:
    """A shift of the noise for one training frame, from torch's random numbers."""
    down, right = torch.randint(NOISE_SIDE, (2,)).tolist()
    return int(down), int(right)


def tiled_noise(tile: Tensor, like: Tensor, shift: NoiseShift) -> Tensor:
    """Shift a tile [C,NOISE_SIDE,NOISE_SIDE], and repeat it to the size of `like` [N,...,h,w]; [N,C,h,w]."""
    rows, columns = (
        (torch.arange(length, device=tile.device) + (NOISE_SIDE - offset % NOISE_SIDE)) % NOISE_SIDE
        for length, offset in zip(like.shape[-2:], shift, strict=True)
    )
    return tile.index_select(1, rows).index_select(2, columns).to(like.dtype).expand(len(like), -1, -1, -1)


class CompactGenerator(SequentialGenerator):
    """One frame from a window of conditions and, if it has a past, from the previous frame moved along a predicted flow.

    The frame is `mask * raw + (1 - mask) * (warped past + repair)` with `use_flow`, where the repair is fine detail lost by
    resampling; the past comes from an `Anchor` if possible. The motion of the conditions corrects the flow (`alignment`), even for
    motions that did not occur in training. The condition limits the mask: where the previous condition, moved along the flow,
    agrees with the present one, at most `max_generated` of a pixel is newly generated, so that texture moves with its surface.
    Elsewhere, and where the flow leaves the frame, the pixel is generated completely. Without this limit, training prefers to
    generate every frame from scratch, with texture that sticks to the screen. With `past_tolerance`, the limit is also lifted where
    the generated and the warped frame differ in color over about twelve pixels. This repairs errors of the past, which would
    otherwise persist as long as labels agree, and keeps texture, whose mean color is the same. With `past_enlargement`, texture is
    generated again once an approaching camera magnifies it too much: a leaf of one pixel would be a smear when it fills ten.

    On a wide surface with one label, a convolutional network can only derive texture from the grid of its own upsampling, which
    becomes visible. So the finer levels also see noise, which is the same in every frame.

    Args:
        num_labels: classes of the label maps; 0 for none.
        num_extras: further channels per condition frame: images, edges, styles.
        num_condition_frames: condition frames per window, the present one last.
        num_past_frames: past frames seen; 0 for an image model.
        widths, num_blocks: per level, full size first; see `default_widths` and `default_blocks`.
        use_flow: predict flow and mask. Otherwise, the past is only a hint.
        use_foreground: use a separate tail for foreground classes, from a quarter of the size to the pixels.
        max_generated: largest newly generated share of a pixel if past and present agree; 1 does not limit the mask.
        anchor_frames: number of frames with known surfaces from one `Anchor`; 1 warps every frame from the previous one.
        past_tolerance: difference (of -1..1) at which confidence in the past has fallen to 1/e; None to use only the labels.
        past_enlargement: magnification above 1 at which confidence in the past has fallen to 1/e; None for no limit.
        moving_noise: move the noise along the flow since the anchor, so that newly drawn texture travels with its surface.
        anchor_forgets: what `past_tolerance` rejects once is no longer warped from the anchor. Otherwise, the rim of a replaced
            area comes back in the next frame as an outline, which is too thin to be rejected.
        num_drawing_channels: number of the first extras that are a drawing, which an encoder reads instead of a past. Labels
            describe every pixel, but a line describes the surfaces next to it, which takes a wide view.
        lean: run no convolution at full size, and predict the flow from frames of half the size. The past is neither sharpened nor
            repaired, and always gets `max_generated` of new pixels, so that patterns cannot build up where nothing moves.
    """

    noise: Tensor
    adam_betas = ADAM_BETAS
    foreground_narrowing = 2
    """The factor by which the tail of the foreground is narrower than that of the background."""

    def __init__(
        self,
        num_labels: int,
        num_extras: int = 0,
        *,
        num_condition_frames: int = 1,
        num_past_frames: int = 0,
        widths: Sequence[int] = (32, 64, 128, 192, 256),
        num_blocks: Sequence[int] = (0, 1, 2, 2, 1),
        embedding_channels: int = 16,
        modulation_channels: int = 64,
        use_flow: bool = True,
        use_foreground: bool = False,
        max_generated: float = 0.25,
        anchor_frames: int = 1,
        past_tolerance: float | None = None,
        past_enlargement: float | None = None,
        moving_noise: bool = False,
        num_drawing_channels: int = 0,
        lean: bool = False,
        anchor_forgets: bool = False,
    ) -> None:
        super().__init__()
        if num_drawing_channels and (num_past_frames or num_drawing_channels > num_extras):
            raise ValueError("num_drawing_channels: must be at most num_extras, and requires num_past_frames=0")
        if len(widths) != len(num_blocks) or len(widths) < 3:
            raise ValueError(
                f"widths and num_blocks need one entry per level and at least 3, got {len(widths)} and {len(num_blocks)}"
            )
        self.num_labels, self.num_extras = num_labels, num_extras
        self.num_condition_frames, self.num_past_frames = num_condition_frames, num_past_frames
        self.num_levels = len(widths) - 1
        self.max_generated = max_generated
        self.anchor_frames = anchor_frames
        self.past_tolerance = past_tolerance
        self.past_enlargement = past_enlargement
        self.moving_noise = moving_noise
        self.anchor_forgets = anchor_forgets
        self.lean = lean
        self.use_flow = use_flow and num_past_frames > 0
        self.use_foreground = use_foreground
        coarsest, self.branch_level = self.num_levels, max(1, self.num_levels - 2)
        self.embedding = Embedding(num_labels, num_extras, embedding_channels, num_condition_frames)
        self.condition_layers = nn.ModuleList(
            nn.Conv2d(
                embedding_channels + (2 if self._has_positions(level) else _NOISE_CHANNELS), modulation_channels, 3, padding=1
            )
            if not lean or num_blocks[level] or level == coarsest
            else nn.Identity()
            for level in range(1, self.num_levels + 1)
        )
        self.num_drawing_channels = num_drawing_channels
        seen = 3 if num_past_frames else num_drawing_channels
        self.hint = Hint(seen, self.branch_level, self.num_levels, 0 if lean else widths[1]) if seen else None
        self.start = nn.Conv2d(
            modulation_channels + (0 if self.hint is None else self.hint.channels[-1]), widths[coarsest], 3, padding=1
        )
        self.trunk = Decoder(widths, num_blocks, coarsest, self.branch_level, modulation_channels)
        if self.hint is not None:
            self.hint_to_trunk = nn.Conv2d(self.hint.channels[0], widths[self.branch_level], 1)
        pixel_channels = embedding_channels + _NOISE_CHANNELS + (4 if num_past_frames else 0)
        tail = LeanTail if lean else Tail
        self.tail = tail(widths, num_blocks, self.branch_level, modulation_channels, pixel_channels)
        if use_foreground:
            divisor = self.foreground_narrowing
            narrow = [widths[level] if level >= self.branch_level else widths[level] // divisor for level in range(len(widths))]
            self.foreground_tail = tail(narrow, num_blocks, self.branch_level, modulation_channels, pixel_channels)
        if self.use_flow:
            self.flow_branch = FlowBranch(embedding_channels * num_condition_frames, 3 * num_past_frames, self.branch_level, lean)
        _initialize(self)
        tiles = torch.randn(len(widths), _NOISE_CHANNELS, NOISE_SIDE, NOISE_SIDE, generator=torch.Generator().manual_seed(0))
        self.register_buffer("noise", tiles, persistent=False)

    @property
    def has_anchor(self) -> bool:
        return self.use_flow and (self.anchor_frames > 1 or self.past_enlargement is not None)

    @property
    def size_multiple(self) -> int:
        """Heights and widths must be multiples of this."""
        return int(2**self.num_levels)

    @property
    def per_class_parameters(self) -> tuple[str, ...]:
        return ("embedding.weight",) if self.num_labels else ()

    def learning_rates(self) -> dict[nn.Module, float]:
        if not self.lean:
            return {}
        return {part: LEAN_FLOW_RATE if isinstance(part, FlowBranch) else 1.0 for part in self.children()}

    def _has_positions(self, level: int) -> bool:
        """Whether a level sees coordinates (the two coarsest, for the layout) or noise; finer coordinates would nail texture to the
        screen.
        """
        return level >= self.num_levels - 1

    def compose(self, inputs: FrameInputs) -> Composition:
        window = inputs.window
        return self(
            condition_of(window),
            inputs.past,
            raw_only=inputs.raw_only,
            foreground_mask=window.foreground_mask(),
            anchor=inputs.anchor,
            noise_shift=inputs.noise_shift or draw_noise_shift(),
            place=inputs.place,
            still=inputs.still,
            with_features=False,
            camera_flow=inputs.camera_flow,
        )

    def forward(
        self,
        condition: Tensor | LabelWindow,
        past: Tensor | None = None,
        *,
        raw_only: Tensor | None = None,
        foreground_mask: Tensor | None = None,
        coarse: Composition | None = None,
        anchor: Anchor | None = None,
        noise_shift: NoiseShift = (0, 0),
        place: Tensor | None = None,
        still: Tensor | None = None,
        with_features: bool = True,
        camera_flow: Tensor | None = None,
    ) -> Composition:
        """One frame per sample.

        Args:
            condition: [N,T*(num_labels+num_extras),H,W], the window flattened frame by frame, oldest first, one-hot labels before
                the extras; or the same with label ids.
            past: [N,3*num_past_frames,H,W] in -1..1, oldest first; the last three channels are the previous frame.
            raw_only: bool [N,1,1,1]; True where there is no past to use. Flow is predicted from `past` all the same, so that it
                learns from real frames while frames are still drawn without a past.
            foreground_mask: [N,1,H,W], 0..1.
            coarse: not used; there is one generator for all scales.
            anchor: of the previous frame's composition; none where that was known from elsewhere.
            noise_shift: down and right, how far the fixed noise is moved. Training draws it anew for every frame, so that new
                surfaces take their irregularity from the noise and known ones from the past; with `moving_noise`, for every
                clip. In use it stays.
            place: [N,4], left, top, right and bottom of what is drawn, -1..1 being the whole frame; None draws all of it.
            still: [N,2,H,W], 1 where the last two conditions show what only moves with the camera.
            with_features: return the features that the tail reads. Without, they have no channels, and inference is faster.
            camera_flow: [N,2,H,W], pixels; the flow branch then sees only the rest of the motion, and adds that.
        """
        present = self.embedding.present_for_kernels(condition) if self.lean else self.embedding.present(condition)
        prior = None
        if past is not None and self.num_past_frames:
            prior = self._warp_past(condition, past, raw_only, anchor, place, still, camera_flow)
        drawn = self._draw(condition, present, prior, noise_shift, place, with_features)
        frame = drawn.raw
        flow = warped = mask = after = None
        if prior is not None and prior.flow is not None:
            flow, warped = prior.flow, prior.frame
            frame, mask, after = self._blend(drawn, prior, raw_only)
        frame, raw = self._add_foreground(drawn, frame, foreground_mask)
        features = drawn.features.start if with_features else drawn.features.start[:, :0]
        return Composition(frame, raw, flow, mask, features, anchor=after, warped=warped)

    def _add_foreground(self, drawn: _Drawn, frame: Tensor, mask: Tensor | None) -> tuple[Tensor, Tensor]:
        """Lay the foreground branch's pixels over the blended and the raw frame."""
        if not self.use_foreground:
            return frame, drawn.raw
        assert mask is not None
        foreground, _ = self.foreground_tail(drawn.features, drawn.modulations, drawn.pixels, None)
        foreground = self._finished(foreground)
        return foreground * mask + frame * (1 - mask), foreground * mask + drawn.raw * (1 - mask)

    def _warp_past(
        self,
        condition: Tensor | LabelWindow,
        past: Tensor,
        raw_only: Tensor | None,
        anchor: Anchor | None,
        place: Tensor | None,
        still: Tensor | None,
        camera_flow: Tensor | None,
    ) -> WarpedPast:
        """Warp the visible parts of the previous frame to their present positions."""
        known = torch.ones_like(past[:, :1]) if raw_only is None else (~raw_only).to(past).expand(-1, 1, *past.shape[-2:])
        previous = past[:, -3:].float()
        if not self.use_flow:
            return WarpedPast(previous, with_known(previous, known))
        if raw_only is not None and is_plain_inference() and raw_only.all():
            # Nothing of the past would be used, and a single image is a quarter faster without it.
            empty = Anchor.none(previous)
            return WarpedPast(
                previous,
                with_known(previous, known),
                empty.flow,
                empty.known,
                empty.known,
                None,
                empty if self.has_anchor else None,
            )
        window = self.embedding.pooled(condition, self.flow_branch.stride)
        if camera_flow is None:
            flow, logit, boost = self._learned_motion(window, past, place, still)
        else:
            flow, logit, boost = self._guided_motion(window, past, place, camera_flow)
        is_bounded = self.max_generated < 1
        confidence = self.agreement(condition, flow.detach()) if self.has_anchor or is_bounded else torch.zeros_like(flow[:, :1])
        if self.has_anchor:
            anchor = (Anchor.none(previous) if anchor is None else anchor).moved(previous, flow, confidence, self.anchor_frames)
            warped = anchor.fetch(previous, flow)
            if raw_only is not None:
                anchor = anchor._replace(age=anchor.age * ~raw_only, flow=anchor.flow * ~raw_only)
        else:
            anchor, warped = None, warp_bicubic(previous, flow)
        if not self.lean:
            warped = sharpened(warped, MAX_SHARPENING * torch.sigmoid(boost))
        crisp = None
        if anchor is not None and self.past_enlargement is not None:
            crisp = torch.exp(-anchor.enlargement / math.log(self.past_enlargement))
            known = known * crisp
        return WarpedPast(warped, with_known(warped, known), flow, logit, confidence, crisp, anchor)

    def _learned_motion(
        self, window: Tensor, past: Tensor, place: Tensor | None, still: Tensor | None
    ) -> tuple[Tensor, Tensor, Tensor]:
        """The results of the flow branch, with its flow corrected by the motion of the pooled conditions."""
        flow, logit, boost = self.flow_branch(window, past, place)
        if self.num_condition_frames > 1:
            before, now = self.embedding.frames(window)[:, -2:].unbind(1)
            flow = flow + correction(flow, before, now, self.flow_branch.stride)
            if still is not None:
                of_camera = self._camera_motion(before, now, still)
                flow = torch.lerp(flow, of_camera, still[:, 1:])
        return flow, logit, boost

    def _guided_motion(
        self, window: Tensor, past: Tensor, place: Tensor | None, camera_flow: Tensor
    ) -> tuple[Tensor, Tensor, Tensor]:
        """The same with the camera's flow, which is first taken out of the conditions and the past."""
        frames = self.embedding.frames(window).float()
        earlier = stabilized(frames[:, :-1], reduced_flow(camera_flow, self.flow_branch.stride))
        window = torch.cat([earlier, frames[:, -1:]], dim=1).flatten(1, 2)
        past = stabilized(past.unflatten(1, (-1, 3)), camera_flow).flatten(1, 2)
        rest, logit, boost = self.flow_branch(window, past, place)
        return camera_flow + GUIDED_FLOW_GAIN * rest, logit, boost

    def _camera_motion(self, before: Tensor, now: Tensor, still: Tensor) -> Tensor:
        """Flow [N,2,H,W] by the borders between things that stand still, away from what moves in front of them."""
        stride = self.flow_branch.stride
        inside = F.avg_pool2d(still.amin(1, keepdim=True), stride)
        counted = (F.avg_pool2d(F.pad(inside, (1, 1, 1, 1), mode="replicate"), 3, 1) > _ALL).float()
        return correction(torch.zeros_like(still), before, now, stride, counted)

    def _draw(
        self,
        condition: Tensor | LabelWindow,
        present: Tensor | Unembedded,
        prior: WarpedPast | None,
        noise_shift: NoiseShift,
        place: Tensor | None,
        with_features: bool,
    ) -> _Drawn:
        """Draw the frame from its condition, with the warped past as a hint, and the fine detail that the past has lost."""
        modulations = self._modulations(present, noise_shift, place, prior)
        hints, modulations = self._encode(condition, prior, modulations)
        seen = beside(modulations[-1], hints[-1]) if hints else modulations[-1]
        features = self.trunk(Sum(self.start(seen)), modulations)
        if hints:
            features = features.plus(self.hint_to_trunk, hints[1])
        if with_features or self.use_foreground:
            features = Sum(features.total())
        noise = self._frame_noise(present.extras if isinstance(present, Unembedded) else present, 0, noise_shift, prior)
        pixels = (present, noise) if prior is None else (present, noise, prior.hint)
        raw, repair = self.tail(features, modulations, pixels, hints[0] if hints else None)
        return _Drawn(self._finished(raw), repair, features, modulations, pixels)

    def _finished(self, image: Tensor) -> Tensor:
        """Return the image of a tail as it is used."""
        return image

    def _encode(
        self, condition: Tensor | LabelWindow, prior: WarpedPast | None, modulations: list[Tensor]
    ) -> tuple[list[Tensor], list[Tensor]]:
        """Return the levels of the `Hint`, if there is one, and the modulations of the decoder."""
        if self.hint is None:
            return [], modulations
        if self.num_drawing_channels:
            return self.hint(self.embedding.present_extras(condition)[:, : self.num_drawing_channels]), modulations
        if prior is None:
            raise ValueError("this generator needs past frames; if there are none yet, pass zeros and set raw_only")
        return self.hint(prior.hint[:, :3]), modulations

    def _blend(self, drawn: _Drawn, prior: WarpedPast, raw_only: Tensor | None) -> tuple[Tensor, Tensor, Anchor | None]:
        """The frame: the past where it can be trusted, and what is drawn elsewhere. Then the drawn share, and the next anchor."""
        confidence, logit, anchor = prior.confidence, prior.logit, prior.anchor
        assert confidence is not None
        assert logit is not None
        if self.past_tolerance is not None:
            plausible = self.plausibility(prior.frame, drawn.raw)
            confidence = confidence * plausible
            if anchor is not None and self.anchor_forgets:
                anchor = anchor._replace(known=anchor.known * ((plausible - _FORGOTTEN) / (_KEPT - _FORGOTTEN)).clamp(0, 1))
        if prior.crisp is not None:
            confidence = confidence * prior.crisp
        mask = self._mask(logit, confidence)
        if raw_only is not None:
            mask = torch.where(raw_only, torch.ones_like(mask), mask)
        past = prior.frame if drawn.repair is None else (prior.frame + drawn.repair).clamp(-1, 1)
        if anchor is not None:
            anchor = anchor._replace(enlargement=anchor.enlargement * (1 - mask.detach()))
        return drawn.raw * mask + past * (1 - mask), mask, anchor

    def _frame_noise(self, like: Tensor, level: int, shift: NoiseShift, prior: WarpedPast | None) -> Tensor:
        """Return the noise that a level sees in this frame."""
        traveled = prior.anchor.flow.detach() if self.moving_noise and prior and prior.anchor else None
        return self._noise(like, level, shift, traveled)

    def _noise(self, like: Tensor, level: int, shift: NoiseShift, traveled: Tensor | None = None) -> Tensor:
        """The level's noise, repeated to the size of `like` [N,...,h,w], and warped along the flow `traveled`."""
        if traveled is None:
            return tiled_noise(self.noise[level], like, shift)
        tile = self.noise[level].roll([int(part) for part in shift], dims=(1, 2))
        traveled = F.avg_pool2d(traveled, 2**level) / 2**level if level else traveled
        if compiler.suit(traveled, tile):
            return sampling.noise(tile, traveled).to(like.dtype)
        rows, columns = (torch.arange(length, device=tile.device) % NOISE_SIDE for length in like.shape[-2:])
        across, down = traveled.unbind(1)
        return _noise_at(tile, torch.stack([columns + across, rows[:, None] + down], dim=1)).to(like.dtype)

    def _modulations(
        self, present: Tensor | Unembedded, noise_shift: NoiseShift, place: Tensor | None, prior: WarpedPast | None
    ) -> list[Tensor]:
        """Features of the condition at 1/2, 1/4, ..., [N,modulation_channels,h,w] each."""
        result = []
        coarse = present
        for level, layer in enumerate(self.condition_layers, start=1):
            coarse = coarse.halved() if isinstance(coarse, Unembedded) else F.avg_pool2d(coarse, 2)
            if isinstance(layer, nn.Identity):  # a level without blocks
                result.append(coarse)
                continue
            if self._has_positions(level):
                extra = coordinates(coarse, place)
            else:
                extra = self._frame_noise(coarse, level, noise_shift, prior)
            result.append(convolved(layer, beside(coarse, extra), slope=0))
        return result

    def _mask(self, logit: Tensor, confidence: Tensor) -> Tensor:
        if self.lean:
            return 1 - confidence * (1 - self.max_generated)
        free = torch.sigmoid(logit)
        return free if self.max_generated >= 1 else (1 - confidence) + confidence * self.max_generated * free

    @torch.no_grad()
    def plausibility(self, past: Tensor, drawn: Tensor) -> Tensor:
        """Color similarity of the warped past [N,3,H,W] and the newly drawn frame; float [N,1,H,W], 0..1."""
        assert self.past_tolerance is not None
        return color_likeness(past, drawn, self.past_tolerance)

    @torch.no_grad()
    def agreement(self, condition: Tensor | LabelWindow, flow: Tensor) -> Tensor:
        """How well the previous condition, moved along `flow`, explains the present one; float [N,1,H,W], 0..1.

        1 for an equal label, but for a soft margin around what differs: flow misses the borders of things by a pixel or so, and
        pixels that are warped and generated by turns along a border show as a dotted line. Without labels, 1 for equal extras,
        falling to 0 at a mean difference of a quarter. 0 outside the frame.
        """
        inside = in_frame(flow).float()
        if self.num_condition_frames < 2:
            return inside
        if isinstance(condition, LabelWindow):
            if self.num_labels:
                now, before = condition.labels[:, -1:], condition.labels[:, -2:-1]
                moved = warp_nearest((before + 1).float(), flow)
                return _with_margin(inside * (moved.round() == (now + 1).float()))
            assert condition.extras is not None
            window = condition.extras
        else:
            window = condition
        before, now = window.unflatten(1, (self.num_condition_frames, -1))[:, -2:].float().unbind(1)
        if self.num_labels:
            moved = warp_nearest(before[:, : self.num_labels], flow)
            distance = (moved - now[:, : self.num_labels]).abs().sum(1, keepdim=True)
            return _with_margin(inside * (distance < 0.5))
        difference = (warp(before, flow) - now).abs().mean(1, keepdim=True)
        return inside * (1 - 4 * difference).clamp(min=0)


def _noise_at(tile: Tensor, places: Tensor) -> Tensor:
    """A repeating tile [C,S,S] at places [N,2,h,w], (x, y); [N,C,h,w].

    Interpolated noise is weaker, and with the nearest value, rounding would choose the texture. So it blends only near the middle.
    """
    whole = places.floor()
    beyond = (places - whole).mul_(4).sub_(1.5).clamp_(0, 1)
    places = whole.sub_((whole / NOISE_SIDE).floor_(), alpha=NOISE_SIDE).add_(beyond)
    wrapped = tile.repeat(1, 2, 2)[:, : NOISE_SIDE + 1, : NOISE_SIDE + 1].expand(len(places), -1, -1, -1)
    return sample(wrapped, bounded(places.mul_(2 / NOISE_SIDE).sub_(1)).permute(0, 2, 3, 1), "bilinear")


def with_known(frame: Tensor, known: Tensor) -> Tensor:
    """A frame [N,3,H,W] where it is known [N,1,H,W], beside how far it is."""
    both = torch.cat([frame * known, known], dim=1)
    return both if is_plain_inference() else both.to(memory_format=torch.channels_last)


def _with_margin(confidence: Tensor) -> Tensor:
    """A mask [N,1,H,W] of 0 and 1 less one pixel along its border, with a ramp of three pixels."""
    padded = F.pad(confidence, (1, 1, 1, 1), value=1.0)
    across = padded[..., :-2] * padded[..., 1:-1] * padded[..., 2:]
    return averaged(across[..., :-2, :] * across[..., 1:-1, :] * across[..., 2:, :])


def _initialize(network: CompactGenerator) -> None:
    """Variance-preserving weights, but small ones where a layer starts as (nearly) no change: modulation, pixels, flow."""
    for name, module in network.named_modules():
        if not isinstance(module, nn.Conv2d):
            continue
        nn.init.kaiming_normal_(module.weight, a=SLOPE)
        if module.bias is not None:
            nn.init.zeros_(module.bias)
        if name.endswith((".modulation", "tail.head")):
            nn.init.normal_(module.weight, 0.0, _INITIAL_DEVIATION)
        elif name == "flow_branch.head":
            nn.init.normal_(module.weight, 0.0, _INITIAL_DEVIATION / 2)
        elif name == "embedding":
            nn.init.normal_(module.weight, 0.0, 1.0)
        elif name.endswith(".second.conv"):
            nn.init.kaiming_normal_(module.weight, a=SLOPE)
            with torch.no_grad():
                module.weight.mul_(0.5)
    for tail in network.modules():
        if isinstance(tail, LeanTail):  # four pixels that start differently would show as a grid
            tail.head.weight.data = tail.head.weight.data[::4].repeat_interleave(4, dim=0)
