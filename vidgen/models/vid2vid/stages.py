"""The published schedule: clips double in length, finer scales join, the finest learns alone at first, and rates decay.

Source: the supplement of Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, and the training scripts of its release.
"""

import math
from collections.abc import Iterator

from vidgen.models.vid2vid.settings.base import BaseConfig, Schedule
from vidgen.types import Stage


def scheduled_stages(
    config: BaseConfig, steps_per_epoch: int, *, num_scales: int = 1, warms_up_on_stills: bool = True, whole_windows: bool = False
) -> tuple[Stage, ...]:
    """Turn `config.schedules` into one stage for each stretch in which nothing changes.

    Args:
        num_scales: those of the generator. The last schedule trains them all, and each earlier one a scale less.
        warms_up_on_stills: clips have a single frame while frames are drawn without their past.
        whole_windows: gradients flow back through all frames of a window, whatever `max_backpropagate_frames` says.
    """
    stages = []
    for num_active, schedule in enumerate(config.schedules, start=num_scales - len(config.schedules) + 1):
        for start, stop in _stretches(schedule):
            is_finest_only = num_active > 1 and start < schedule.finest_only_epochs
            uses_past = start >= schedule.frame_only_epochs

            growth = 2 ** (start // schedule.grow_every_epochs)
            clip = min(schedule.max_clip_frames, schedule.clip_frames * growth) if uses_past or not warms_up_on_stills else 1
            window = min(schedule.max_window_frames, schedule.window_frames * growth, clip)
            reach = window if whole_windows else min(schedule.max_backpropagate_frames, growth)

            notes = ", finest scale only" * is_finest_only + ", without past" * (not uses_past)
            stage = schedule.stage(
                f"{num_active} scale{'s' * (num_active > 1)}, clips of {clip}{notes}",
                start,
                stop,
                steps_per_epoch,
                clip_frames=clip,
                window_frames=window,
                backpropagate_frames=window // math.ceil(window / reach),
                num_active_scales=num_active,
                size_divisor=2 ** (num_scales - num_active),
                learning="finest" if is_finest_only else "all",
                uses_past=uses_past,
                zoom=_zoom(schedule, start, stop),
            )
            stages.append(stage)
    return tuple(stages)


def _stretches(schedule: Schedule) -> Iterator[tuple[int, int]]:
    doublings = range(0, schedule.total_epochs, schedule.grow_every_epochs)
    crops = (schedule.crops_from_epoch, schedule.crops_from_epoch + schedule.crops_ramp_epochs)
    return schedule.stretches(*doublings, schedule.frame_only_epochs, schedule.finest_only_epochs, *crops)


def _zoom(schedule: Schedule, start: int, stop: int) -> tuple[float, float] | None:
    """Return how far the crops have grown at both ends of a stretch; None if they never grow."""
    if not schedule.crops_from_epoch and not schedule.crops_ramp_epochs:
        return None
    return schedule.zoom(start), schedule.zoom(stop) if stop > schedule.crops_from_epoch else 0.0
