"""Images of findings: a timeline, heat maps on the worst frames, strips of changes, the drift, and a slice through time."""

import math
from collections.abc import Iterable
from fractions import Fraction
from itertools import islice
from typing import Any

import cv2
import numpy as np

from vidgen.app.pages.players import even_size, fit
from vidgen.app.pages.templates import data_uri, image_uri
from vidgen.evaluation.kinds import DRIFT
from vidgen.evaluation.report import Crop, Finding, Report
from vidgen.evaluation.sentences import sentence
from vidgen.media.frames import FrameSource
from vidgen.system import progress

NUM_HEAT_MAPS = 4
NUM_STRIPS = 12
CROP_SIZE = (192, 144)
CROP_ROOM = 1.4
"""Times its box, which a crop shows of an object."""
HEIGHT, SLICE_WIDTH = 360, 1200
"""Pixels, at most."""


def draw(report: Report, video: FrameSource) -> dict[str, Any]:
    """Values for the template, from one pass over the video.

    Raises:
        InputError: a frame cannot be read.
    """
    provenance, groups = report.provenance, report.grouped_findings()
    rate = report.inspection.frame_rate if report.inspection else (report.maps and provenance.frame_rate) or 1.0
    step = float(video.frame_rate) / rate if provenance.fps and report.inspection else 1.0  # of the file, per measured frame
    num_frames = max(1, round(min(provenance.num_frames * step, 1e9)))
    duration = (report.inspection and report.inspection.duration) or num_frames / step / rate
    across = _middle_column(groups[0][0]) if groups else 0.5
    changes = [finding for finding in report.findings if finding.crops and finding.kind != DRIFT]
    decays = [finding for finding in report.findings if finding.kind == DRIFT]
    pictured = (group[0] for group in groups if not any(_is_part_of(group[0], decay) for decay in decays))
    shown = [(int(alike[0].worst_frame * step), alike) for alike in _by_picture(pictured)[:NUM_HEAT_MAPS]]
    strips: list[tuple[Finding, list[dict[str, Any]]]] = [(each, []) for each in changes[:NUM_STRIPS] + decays[:NUM_STRIPS]]
    frames, columns = {}, []
    for index, frame in enumerate(progress.follow(islice(video, num_frames), "drawing findings", num_frames)):
        if index % math.ceil(num_frames / SLICE_WIDTH) == 0:
            columns.append(frame.pixels[:, int(across * video.size[1])].copy())
        pixels = frame.pixels if video.pixel_aspect == 1 else cv2.resize(frame.pixels, video.displayed_size[::-1])
        if any(index == worst for worst, _ in shown):
            frames[index] = fit(pixels, even_size(video.displayed_size, HEIGHT))
        for finding, strip in strips:
            for crop in finding.crops or ():
                if int(crop.frame * step) == index:
                    is_new = crop.time > finding.start if finding.kind == DRIFT else crop.frame >= finding.worst_frame
                    uri = image_uri(whole_view(pixels) if finding.kind == DRIFT else cut_out(pixels, crop, video.pixel_aspect))
                    strip.append({"frame": index, "time": crop.time, "is_new": is_new, "uri": uri})
    return {
        "strips": [{"sentence": sentence(finding), "crops": strip} for finding, strip in strips if finding.kind != DRIFT],
        "num_more_changes": len(changes[NUM_STRIPS:]),
        "decays": [{"sentence": sentence(finding), "crops": strip} for finding, strip in strips if finding.kind == DRIFT],
        "num_frames": num_frames,
        "lanes": {
            group[0].title: [
                {
                    "left": 100 * each.start / duration,
                    "width": 100 * (each.end - each.start) / duration,
                    "frame": int(each.worst_frame * step),
                    "severity": each.severity,
                    "sentence": sentence(each),
                }
                for each in group
            ]
            for group in groups
        },
        "worst": [
            {
                "frame": index,
                "title": " and ".join(each.title for each in alike),
                "uri": image_uri(with_heat(frames[index], alike[0])),
            }
            for index, alike in shown
            if index in frames
        ],
        "across": across,
        "slice": image_uri(cv2.resize(np.stack(columns, axis=1), (SLICE_WIDTH, HEIGHT), interpolation=cv2.INTER_NEAREST)),
    }


def _is_part_of(finding: Finding, decay: Finding) -> bool:
    """Tell whether a finding is a drift of any kind that the frames of a decay already show."""
    return DRIFT in finding.kind and finding.start < decay.end and decay.start < finding.end


def _by_picture(findings: Iterable[Finding]) -> list[list[Finding]]:
    """Group the findings that have the same worst frame and heat."""
    pictures: dict[tuple[int | str, ...], list[Finding]] = {}
    for finding in findings:
        pictures.setdefault((finding.worst_frame, *finding.heat), []).append(finding)
    return list(pictures.values())


def with_heat(pixels: np.ndarray, finding: Finding) -> np.ndarray:
    """A frame, uint8 [H,W,3], that is yellow to red where the fault is; unchanged if that has no place."""
    cells = finding.heat_map()
    if cells.size == 1:
        return pixels
    heat = cv2.resize(cells, pixels.shape[1::-1], interpolation=cv2.INTER_CUBIC).clip(0, 1)[..., None]
    alpha = np.minimum(2 * heat, 0.55)
    return ((1 - alpha) * pixels + alpha * ([255, 220, 0] - heat * [0, 220, 0])).astype(np.uint8)


def whole_view(pixels: np.ndarray) -> np.ndarray:
    """A frame, uint8 [H,W,3], at the size at which it stands beside others."""
    return fit(pixels, even_size((pixels.shape[0], pixels.shape[1]), HEIGHT))


def drift_plot(report: Report, size_inches: tuple[float, float]) -> str | None:
    """The data URI of the curve of the drift; None if there is none."""
    if not report.drift_curves:
        return None
    from vidgen.app.pages.plots import drift_of_video  # importing Matplotlib takes a while

    return data_uri(drift_of_video(report.drift_curves, size_inches), "image/png")


def cut_out(pixels: np.ndarray, crop: Crop, stretch: Fraction = Fraction(1)) -> np.ndarray:
    """An object with some room around it, at `CROP_SIZE`; black beyond the frame. That has been widened by `stretch`."""
    corners = np.reshape([min(side, max(pixels.shape)) for side in crop.box], (2, 2)) * (float(stretch), 1)
    scale = min(CROP_SIZE / (CROP_ROOM * np.ptp(corners, axis=0).clip(1)))
    left, top = np.divide(CROP_SIZE, 2) - scale * corners.mean(axis=0)
    smooth = pixels if scale >= 1 else cv2.blur(pixels, (round(1 / scale),) * 2)
    return cv2.warpAffine(smooth, np.array([[scale, 0, left], [0, scale, top]]), CROP_SIZE, flags=cv2.INTER_CUBIC)


def _middle_column(finding: Finding) -> float:
    """The column that halves its heat, as a share of the width."""
    sums = finding.heat_map().sum(axis=0).cumsum()
    return float(sums.searchsorted(sums[-1] / 2) + 0.5) / len(sums)
