"""The scores of `vidgen.evaluate` as torchmetrics, with `update`, `compute` and `reset`. They need the extra `metrics`."""

import math
import uuid
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import torch
from torch import Tensor

from vidgen.errors import ConfigError, InputError, MissingExtraError, install_hint
from vidgen.evaluation.look import look_distance_of_moments, look_tokens
from vidgen.evaluation.map_scores.measuring import measure_clip
from vidgen.evaluation.map_scores.options import MAP_METRICS, MapOptions
from vidgen.evaluation.map_scores.tallies import MeanIou, Tally
from vidgen.evaluation.measure import evaluate
from vidgen.evaluation.metrics.score import METRICS, base_of
from vidgen.evaluation.report import DINO_SCORES, INSPECTED_SCORES, MetricValue
from vidgen.media.arrays import ArrayFormat, ValueRange

try:
    from torchmetrics import Metric
except ImportError as error:
    raise MissingExtraError(f"vidgen.nn.metrics needs torchmetrics: {install_hint('metrics')}") from error

Clips = Tensor | Sequence[Tensor]
"""A batch [B,T,3,H,W], or a list of clips [T,3,H,W] of any lengths."""

_NUM_LOOK_CHANNELS = 384
"""The width of DINOv2-small."""


class _Sums(Metric):
    """A metric whose states are sums, which keep their precision when a model around them is cast to another dtype."""

    is_differentiable = False
    full_state_update = False

    def __init__(self, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        # A MetricCollection updates only one of the metrics whose states are equal after the first batch. This state never is.
        self.add_state("instance", torch.tensor(list(uuid.uuid4().bytes), dtype=torch.int32), dist_reduce_fx="max")

    def _add_sum(self, name: str, *shape: int) -> None:
        self.add_state(name, torch.zeros(shape, dtype=torch.float32), dist_reduce_fx="sum")

    def _increase(self, name: str, values: Tensor) -> None:
        state = getattr(self, name)
        dtype = torch.promote_types(state.dtype, torch.float32)  # a checkpoint may have been saved in half precision
        setattr(self, name, state.to(dtype) + values.to(dtype).to(state.device))

    def _apply(self, fn: Callable[[Tensor], Tensor], exclude_state: Sequence[str] = "") -> torch.nn.Module:
        """Follow `Module.to` to another device, but not to another dtype; only `set_dtype` changes that."""

        def moved(state: Tensor) -> Tensor:
            converted = fn(state)
            return converted if converted.dtype == state.dtype else state.to(converted.device)

        return super()._apply(fn if self._dtype_convert else moved, exclude_state)


class VideoMetric(_Sums):
    """The mean of a score over clips, each measured at its own size.

    Args:
        name: a key of a report, such as "warp_error@3", "tpsnr" or "consistency".
        value_range: the values of black and white in floats.
        options: further keywords of `vidgen.evaluate`, such as `{"flow": "learned"}`.
        kwargs: those of `torchmetrics.Metric`.

    Raises:
        ConfigError: there is no such score.
    """

    def __init__(
        self, name: str, *, value_range: ValueRange = (-1, 1), options: dict[str, Any] | None = None, **kwargs: Any
    ) -> None:
        super().__init__(**kwargs)
        if base_of(name) not in METRICS and name not in INSPECTED_SCORES:
            raise ConfigError(f"no metric is called {name!r}; 'vidgen evaluate --list-metrics' shows them all")
        self.name = name
        self._options = {**_options_for(name), "value_range": value_range, **(options or {})}
        self._state_name = f"{name} sum and count"
        self._add_sum(self._state_name, 2)

    def update(self, preds: Clips, target: Clips | None = None) -> None:
        """Measure generated clips. `target` is their ground truth or, for the temporal scores, the input that shows their motion.

        Raises:
            InputError: the batch is empty, has NaN, does not match the target, or has a clip without a score, such as a frozen
                one. Nothing of it is counted then.
        """
        _check_clips(preds, "preds")
        if target is not None and len(target) != len(preds):
            raise InputError(f"target: has {len(target)} clips, but preds has {len(preds)}")
        scores = [self._measure(clip, None if target is None else target[index]) for index, clip in enumerate(preds)]
        if missing := [f"clip {index} ({score.reason})" for index, score in enumerate(scores) if score.value is None]:
            hint = "a mean of the other clips would flatter the model; to get that mean anyway, pass only those clips"
            raise InputError(f"preds: there is no {self.name} for {', '.join(missing)}", hint=hint)
        for score in scores:
            self._increase(self._state_name, torch.tensor([score.value, 1], dtype=torch.float64))

    def compute(self) -> Tensor:
        """Return the mean over all clips since `reset`, or NaN if there were none."""
        total, count = getattr(self, self._state_name)
        return total / count

    def _measure(self, clip: Tensor, target: Tensor | None) -> MetricValue:
        # As a source, the clip gives the same motion, and no network is loaded to compare textures.
        needs = METRICS[base_of(self.name)].needs if base_of(self.name) in METRICS else frozenset()
        role = "target" if needs & {"target", "real"} else "source"
        options: dict[str, Any] = {**self._options, role: target}
        with torch.autocast("cpu", enabled=False):
            scores = evaluate(clip, **options).all_scores()
        score = scores.get(self.name) or scores.get(f"{self.name}@1")
        if score is None:
            raise ConfigError(f"no score is called {self.name!r}; choose one of {', '.join(scores)}")
        return score


class WarpingError(VideoMetric):
    """The mean squared change, in 0..1, along the motion of the target, between frames that are `stride` apart."""

    higher_is_better = False

    def __init__(self, stride: int = 1, **kwargs: Any) -> None:
        super().__init__(f"warp_error@{stride}", **kwargs)


class Flicker(VideoMetric):
    """The change in brightness of 16x16 blocks along the motion of the target, in gray levels of 255."""

    higher_is_better = False

    def __init__(self, **kwargs: Any) -> None:
        super().__init__("flicker_local", **kwargs)


class MotionError(VideoMetric):
    """The difference in pixels between the flow of the clips and that of the target (`tof`). Freezing a video makes it worse."""

    higher_is_better = False

    def __init__(self, **kwargs: Any) -> None:
        super().__init__("tof", **kwargs)


class Steadiness(VideoMetric):
    """A score from 0 to 100 for flicker, boiling and stutter, which needs no target."""

    higher_is_better = True

    def __init__(self, **kwargs: Any) -> None:
        super().__init__("steadiness", **kwargs)


class LookDistance(_Sums):
    """The look distance between all generated and all real frames since `reset`; see `vidgen.evaluation.look`.

    Like FID, it compares two sets, and is no mean over clips. It downloads DINOv2 once.

    Args:
        value_range: the values of black and white in floats.
        kwargs: those of `torchmetrics.Metric`.
    """

    higher_is_better = False

    def __init__(self, *, value_range: ValueRange = (-1, 1), **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self._format = ArrayFormat("TCHW", value_range)
        for role in ("preds", "target"):
            self._add_sum(f"{role}_moments", _NUM_LOOK_CHANNELS + 1, _NUM_LOOK_CHANNELS + 1)

    def update(self, preds: Clips, target: Clips | None = None) -> None:
        """Add generated clips, and real ones, which need not match them in number, length or size.

        Raises:
            InputError: a batch is empty or has NaN. Nothing of it is counted then.
        """
        batches = {"preds": preds} if target is None else {"preds": preds, "target": target}
        moments = {role: self._moments_of(clips, role) for role, clips in batches.items()}
        for role, values in moments.items():
            self._increase(f"{role}_moments", values)

    def compute(self) -> Tensor:
        """Return the distance, or NaN if one of the sets is empty."""
        ours, real = (getattr(self, f"{role}_moments") for role in ("preds", "target"))
        if not (ours.any() and real.any()):
            return ours.new_tensor(math.nan)
        return ours.new_tensor(look_distance_of_moments(*_mean_and_covariance(ours), *_mean_and_covariance(real)))

    def _moments_of(self, clips: Clips, role: str) -> Tensor:
        """Sum the outer products of (1, token). The first row is the count and the sum of the tokens."""
        _check_clips(clips, role)
        frames = [frame for clip in clips for frame in self._format.pictures(clip, role)]
        moments = torch.zeros(_NUM_LOOK_CHANNELS + 1, _NUM_LOOK_CHANNELS + 1, dtype=torch.float64)
        with torch.autocast("cpu", enabled=False):
            for frame in frames:
                rows = torch.nn.functional.pad(look_tokens([frame]).double(), (1, 0), value=1)
                moments += rows.T @ rows
        return moments


class MapScore(_Sums):
    """A score of label maps, depth or mattes, pooled over all clips since `reset` as its authors pool a data set.

    Args:
        name: "tc", "mvc8", "mvc16" or "miou" for class ids; "opw", "rtc", "tcc" or "abs_rel" for depth; "warp_error", "dtssd" or
            "mad" for alpha from 0 to 1.
        num_classes: ids are below this. The id 255 belongs to no class.
        value_range: the values of black and white in footage of floats.
        options: further keywords of `vidgen.evaluation.evaluate_maps`, such as `{"flow": "learned"}`.
        kwargs: those of `torchmetrics.Metric`.

    Raises:
        ConfigError: there is no such score.
    """

    def __init__(
        self,
        name: str,
        *,
        num_classes: int = 255,
        value_range: ValueRange = (-1, 1),
        options: dict[str, Any] | None = None,
        **kwargs: Any,
    ) -> None:
        super().__init__(**kwargs)
        kinds = {key: kind for kind, scores in MAP_METRICS.items() for key in scores if key != "frozen_maps"}
        if name not in kinds:
            raise ConfigError(f"no score of maps is called {name!r}; choose one of {', '.join(kinds)}")
        self.name, self._num_classes = name, num_classes
        self._options = {"kind": kinds[name], "metrics": name, "value_range": value_range, **(options or {})}
        self._is_iou, self._state_name = name in ("tc", "miou"), f"{name} sums"
        self._add_sum(self._state_name, *((3, num_classes) if self._is_iou else (2,)))

    def update(self, preds: Clips, target: Clips | None = None, footage: Clips | None = None) -> None:
        """Measure maps, [B,T,H,W] or a list of [T,H,W], with their truth in that form, or their footage [B,T,3,H,W], or both.

        Raises:
            InputError: the batches do not match, or an id is too high. Nothing of them is counted then.
            ConfigError: the score lacks its footage or truth.
        """
        if len(preds) == 0 or any(other is not None and len(other) != len(preds) for other in (target, footage)):
            raise InputError("preds, target and footage: expected the same number of clips in each, and at least one")
        pooled: Tally | None = None
        for index, clip in enumerate(preds):
            truth, source = (None if other is None else list(other[index]) for other in (target, footage))
            options = MapOptions(target=truth, source=source, **self._options)
            with torch.autocast("cpu", enabled=False):
                tally = measure_clip(list(clip), options).tallies[self.name]
            pooled = pooled or type(tally)()
            pooled.pool(tally)
        assert pooled is not None
        self._increase(self._state_name, self._sums_of(pooled))

    def compute(self) -> Tensor:
        """Return the score, or NaN if no clip had one."""
        state = getattr(self, self._state_name)
        if not self._is_iou:
            return state[0] / state[1]
        shared, in_reference, in_other = (
            Counter({class_: count for class_, count in enumerate(row) if count}) for row in state.tolist()
        )
        return state.new_tensor(MeanIou(shared, in_reference, in_other).value)

    def _sums_of(self, tally: Tally) -> Tensor:
        if not isinstance(tally, MeanIou):
            return torch.tensor([tally.total, tally.count], dtype=torch.float64)
        if (highest := max([*tally.in_reference, *tally.in_other], default=0)) >= self._num_classes:
            raise InputError(f"the maps have the id {highest}, but the metric has {self._num_classes} classes")
        counters = tally.shared, tally.in_reference, tally.in_other
        return torch.tensor([[counter[class_] for class_ in range(self._num_classes)] for counter in counters], dtype=torch.float64)


def _mean_and_covariance(moments: Tensor) -> tuple[np.ndarray, np.ndarray]:
    sums = moments.cpu().double().numpy()
    count = sums[0, 0]
    mean = sums[0, 1:] / count
    return mean, (sums[1:, 1:] - count * np.outer(mean, mean)) / (count - 1)


def _check_clips(clips: Clips, role: str) -> None:
    if len(clips) == 0 or any(clip.ndim != len("TCHW") for clip in clips):
        raise InputError(f"{role}: expected at least one clip, as [B,T,3,H,W] or as a list of [T,3,H,W]")


def _options_for(name: str) -> dict[str, Any]:
    """Return the keywords with which `evaluate` computes little more than this score."""
    options: dict[str, Any] = {"layout": "TCHW", "eval_height": None, "cache": None}
    if name in INSPECTED_SCORES:
        return options | {"metrics": "frame_diff", "findings": True, "consistency": name in DINO_SCORES}
    stride = name.partition("@")[2]
    return options | {"metrics": name, "strides": (int(stride) if stride.isdecimal() else 1,)}
