"""What is measured of maps, and with what. Does not import torch."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from vidgen.errors import ConfigError
from vidgen.evaluation.catalog import named_metrics

if TYPE_CHECKING:
    from vidgen.media.arrays import ValueRange
    from vidgen.media.layers import MapKind


class MapMetric(NamedTuple):
    """How a score of the catalog is measured for maps.

    Attributes:
        needs: keys of `_NEEDS`.
        follows: the program or paper whose values it gives.
    """

    needs: tuple[str, ...]
    follows: str | None = None
    is_default: bool = True


_KHAN = "eval/metrics.py of Khan et al., Temporally Consistent Online Depth"
_FROZEN = MapMetric(("motion",))
MAP_METRICS: dict[str, dict[str, MapMetric]] = {
    "labels": {
        "tc": MapMetric(("flow",), "TC_cal.py of VSPW"),
        "mvc8": MapMetric(("target",), "VC_perclip.py of VSPW"),
        "mvc16": MapMetric(("target",), "VC_perclip.py of VSPW"),
        "miou": MapMetric(("target",), "VSPW, over the classes of the truth"),
        "frozen_maps": _FROZEN,
    },
    "depth": {
        "opw": MapMetric(("source",), _KHAN),
        "rtc": MapMetric(("source",), _KHAN),
        "tcc": MapMetric(("target",), _KHAN),
        "abs_rel": MapMetric(("target",), "Video Depth Anything, with one scale and shift for a clip"),
        "opw_nvds": MapMetric(("source", "backward flow"), "smooth_loss.py of NVDS", is_default=False),
        "tae": MapMetric(("target", "cameras"), "eval_tae.py of Video Depth Anything", is_default=False),
        "frozen_maps": _FROZEN,
    },
    "matte": {
        "warp_error": MapMetric(("source",), "Lai et al., for alpha, where the footage keeps its color"),
        "dtssd": MapMetric(("target",), "evaluate_lr.py of RobustVideoMatting"),
        "mad": MapMetric(("target",), "evaluate_lr.py of RobustVideoMatting"),
        "frozen_maps": _FROZEN,
    },
}
_NEEDS = {
    "source": "the footage as `source`",
    "target": "the true maps as `target`",
    "flow": "the footage as `source`, or its `flow_files`",
    "motion": "the footage as `source`, or the true maps as `target`",
    "backward flow": "`backward_flow_files` beside the `flow_files`",
    "cameras": "the true `cameras`",
}


@dataclass(frozen=True, kw_only=True)
class MapOptions:
    """The options of `evaluate_maps`. For several clips, each path is a folder with an entry of the same name for each.

    Attributes:
        source: the footage, whose flow is followed. It may be larger than the maps.
        target: the true maps.
        metrics: "default", "all", or names, as a list or separated by commas.
        flow, flow_weights, fast: the engine that estimates the flow.
        flow_files: a folder with a .flo file for each pair of frames, from the earlier into the later, to use instead.
        backward_flow_files: the same from the later into the earlier, for `opw_nvds`.
        labels: the label table of the maps, and of a truth that has none. With "ids", the stored values are compared as they are.
        target_encoding: that of the truth.
        depth_scale: the steps per meter of depth in whole numbers, such as 1000 for millimeters.
        max_depth: true depth from here on is left out of the alignment. By default, all of it counts.
        valid_masks: masks of the pixels that count in `opw`, `rtc`, `tcc` and `tae`, even where a map is 0.
        cameras: an .npz file with `intrinsics` [3,3] or [T,3,3] and `poses` [T,4,4], from camera to world, for `tae`.
        fps, assumed_fps: the frame rate of maps and footage that state none.
        allow_truncated: use the readable frames of a damaged video.
        value_range: the values of black and white of footage in floats.
        fail_if, fail_on_findings: as in `vidgen.evaluate`.
        fail_on_melting: is refused, since a gate whose check cannot run must not pass.
    """

    kind: MapKind
    source: Any = None
    target: Any = None
    metrics: str | Sequence[str] = "default"
    flow: str = "dis"
    flow_weights: Path | None = None
    fast: bool = False
    flow_files: str | Path | None = None
    backward_flow_files: str | Path | None = None
    labels: str | None = None
    target_encoding: str | None = None
    depth_scale: float | None = None
    max_depth: float | None = None
    valid_masks: Any = None
    cameras: str | Path | None = None
    fps: Fraction | float | str | None = None
    assumed_fps: Fraction | float | None = None
    allow_truncated: bool = False
    value_range: ValueRange | None = None
    fail_if: Sequence[str] = ()
    fail_on_findings: bool = False
    fail_on_melting: bool = False

    def __post_init__(self) -> None:
        if self.fail_on_melting:
            raise ConfigError(
                "`fail_on_melting`: checks the objects of pictures, but these are maps", hint="use `fail_on_findings`"
            )
        if self.fail_on_findings and "flow" not in self._at_hand():
            raise ConfigError(f"`fail_on_findings`: flicker is found along the flow, which needs {_NEEDS['flow']}")

    def chosen_metrics(self) -> list[str]:
        """List the scores to measure.

        Raises:
            ConfigError: one is not for this kind, or lacks an input; or there is nothing to measure the maps by.
        """
        if self.kind not in MAP_METRICS:
            raise ConfigError(f"`kind` {self.kind!r}: expected one of {', '.join(MAP_METRICS)}")
        own, at_hand = MAP_METRICS[self.kind], self._at_hand()
        possible = [name for name, metric in own.items() if at_hand >= set(metric.needs)]
        if self.metrics in ("default", "all"):
            if set(possible) <= {"frozen_maps"}:
                raise ConfigError(f"`kind` {self.kind}: its scores need {_NEEDS['motion']}")
            return [name for name in possible if own[name].is_default or self.metrics == "all"]
        named = named_metrics(self.metrics)
        for name in sorted(named - set(possible)):
            if name not in own:
                raise ConfigError(f"`metrics` {name}: is no score of `kind` {self.kind}", hint=f"choose from {', '.join(own)}")
            raise ConfigError(
                f"`metrics` {name}: needs {' and '.join(_NEEDS[need] for need in own[name].needs if need not in at_hand)}"
            )
        return [name for name in possible if name in named]

    def _at_hand(self) -> set[str]:
        has_source, has_files, has_target = (each is not None for each in (self.source, self.flow_files, self.target))
        has = {
            "source": has_source,
            "target": has_target,
            "flow": has_source or has_files,
            "motion": has_source or has_files or has_target,
            "backward flow": not has_files or self.backward_flow_files is not None,
            "cameras": self.cameras is not None,
        }
        return {need for need, is_there in has.items() if is_there}


def asks_for_pictures(metrics: str | Sequence[str], protocol: str | None) -> bool:
    """Tell whether the user names scores that label maps do not have. That outranks a guess from flat pixels, as of a cartoon."""
    return protocol is not None or (metrics not in ("default", "all") and not named_metrics(metrics) & MAP_METRICS["labels"].keys())
