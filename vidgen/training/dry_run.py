"""What a planned training would need, without running it."""

import logging
from dataclasses import replace
from typing import Any

from vidgen.system.progress import duration
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.estimate import available_megabytes, estimate
from vidgen.training.plan import Plan
from vidgen.training.preparation import Prepared, build
from vidgen.training.survey.layout import describe_pair
from vidgen.training.timing import Forecast

log = logging.getLogger(__name__)


def requirements(planned: Plan, prepared: Prepared) -> dict[str, Any]:
    """Return the sizes, memory and time of a training, with the reasons for its plan, and all warnings about its data."""
    settings = prepared.settings
    needs = estimate(settings, prepared.translator, prepared.stages, prepared.clips, prepared.runtime)
    if isinstance(prepared.clips, PairedClips):
        needs["translates"] = describe_pair(settings.data)
        needs["held_out_frames"] = sum(clip.num_frames for clip in prepared.clips.held_out)
    remarks = {"reasons": list(planned.reasons), "warnings": [*planned.warnings, *prepared.doubts]}
    return needs | _time_of(prepared, needs["memory_mb"]) | remarks


def _time_of(prepared: Prepared, megabytes: int) -> dict[str, Any]:
    """How long a run would take; empty if its steps need more memory than is available."""
    free = available_megabytes()  # also for a GPU, since the network is built here
    if free < (2 if prepared.runtime.device.type == "cpu" else 1) * megabytes:
        log.warning("the training needs about %d MB, but only %d are free, so its duration was not measured", megabytes, free)
        return {}
    with_values = replace(prepared, translator=build(prepared.settings, prepared.loaded, prepared.runtime))
    forecast = Forecast.of(with_values.measure(), prepared.stages)
    return {"steps": forecast.num_steps, "seconds": round(forecast.seconds), "time": duration(forecast.seconds)}
