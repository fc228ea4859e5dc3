"""The scores of `vidgen.evaluate` as torchmetrics, with `update`, `compute` and `reset`. They need the extra `metrics`."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor

from vidgen.errors import ConfigError, InputError, MissingExtraError, install_hint
from vidgen.evaluation.measure import evaluate
from vidgen.evaluation.report import CONSISTENCY, INSPECTED_SCORES, MetricValue
from vidgen.media.arrays import ValueRange
from vidgen.metrics.score import METRICS, base_of

try:
    from torchmetrics import Metric
except ImportError as error:
    raise MissingExtraError(f"vidgen.nn.metrics needs torchmetrics: {install_hint('metrics')}") from error

log = logging.getLogger(__name__)

Clips = Tensor | Sequence[Tensor]
"""A batch [B,T,3,H,W], or a list of clips [T,3,H,W] of any lengths."""


class VideoMetric(Metric):
    """The mean of a score over clips, each measured at its own size. A clip that has no score is left out with a warning.

    Args:
        name: a key of a report, such as "warp_error@3", "tpsnr" or "consistency".
        value_range: the values of black and white in floats.
        options: further keywords of `vidgen.evaluate`, such as `{"flow": "learned"}`.
        kwargs: those of `torchmetrics.Metric`.

    Raises:
        ConfigError: there is no such score.
    """

    is_differentiable = False
    full_state_update = False

    def __init__(
        self, name: str, *, value_range: ValueRange = (-1, 1), options: dict[str, Any] | None = None, **kwargs: Any
    ) -> None:
        super().__init__(**kwargs)
        if base_of(name) not in METRICS and name not in INSPECTED_SCORES:
            raise ConfigError(f"no metric is called {name!r}; 'vidgen evaluate --list-metrics' shows them all")
        self.name = name
        self._options = {**_options_for(name), "value_range": value_range, **(options or {})}
        # A MetricCollection merges metrics whose states have equal names and values after the first batch.
        self._state_name = f"{name} sum and count"
        self.add_state(self._state_name, torch.zeros(2), dist_reduce_fx="sum")

    def update(self, preds: Clips, target: Clips | None = None) -> None:
        """Measure generated clips. `target` is their ground truth or, for the temporal scores, the input that shows their motion.

        Raises:
            InputError: the batch is empty, has NaN, or does not match the target. Nothing of it is counted then.
        """
        if len(preds) == 0 or any(clip.ndim != len("TCHW") for clip in preds):
            raise InputError("preds: expected at least one clip, as [B,T,3,H,W] or as a list of [T,3,H,W]")
        if target is not None and len(target) != len(preds):
            raise InputError(f"target: has {len(target)} clips, but preds has {len(preds)}")
        scores = [self._measure(clip, None if target is None else target[index]) for index, clip in enumerate(preds)]
        for score in scores:
            if score.value is None:
                log.warning("%s cannot be computed for a clip, which is left out: %s", self.name, score.reason)
            else:
                state = getattr(self, self._state_name)
                setattr(self, self._state_name, state + state.new_tensor([score.value, 1]))

    def compute(self) -> Tensor:
        """Return the mean over all clips since `reset`, or NaN if none had a score."""
        total, count = getattr(self, self._state_name)
        return total / count

    def _measure(self, clip: Tensor, target: Tensor | None) -> MetricValue:
        # As a source, the clip gives the same motion, and no network is loaded to compare textures.
        needs = METRICS[base_of(self.name)].needs if base_of(self.name) in METRICS else frozenset()
        role = "target" if needs & {"target", "real"} else "source"
        with torch.autocast("cpu", enabled=False):
            scores = evaluate(clip, **(self._options | {role: target})).all_scores()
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


def _options_for(name: str) -> dict[str, Any]:
    """Return the keywords with which `evaluate` computes little more than this score."""
    options: dict[str, Any] = {"layout": "TCHW", "eval_height": None, "cache": None}
    if name in INSPECTED_SCORES:
        return options | {"metrics": "frame_diff", "findings": True, "consistency": name == CONSISTENCY}
    stride = name.partition("@")[2]
    return options | {"metrics": name, "strides": (int(stride) if stride.isdecimal() else 1,)}
