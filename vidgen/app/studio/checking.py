"""Routes that tell whether videos are steady, and fix their flicker: `vidgen evaluate` and `vidgen deflicker`."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np
from fastapi import FastAPI, Response
from pydantic import Field, NonNegativeInt

from vidgen.app.pages.findings import cut_out, drift_plot, whole_view
from vidgen.app.pages.templates import JPEG_QUALITY
from vidgen.app.studio.edits import Document
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Project
from vidgen.app.studio.reels import Reel, find_reel, reels_of
from vidgen.app.studio.results import option, run_command, shell_line, suffix_for
from vidgen.app.studio.state import Studio
from vidgen.errors import InputError
from vidgen.evaluation import answer, evaluate
from vidgen.evaluation.kinds import DRIFT
from vidgen.evaluation.ranking import VideoRanking
from vidgen.evaluation.report import FORMULAS, Crop, Finding, Report, read_reports
from vidgen.evaluation.sentences import caveats, sentence
from vidgen.media.images import encode_jpeg
from vidgen.system import progress

_STRIDES = (1,)
"""Steadiness and findings need no longer ones."""


class Videos(Document):
    """Names of reels."""

    videos: list[str] = Field(min_length=1, max_length=200)


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.get("/api/projects/{name}/checks")
    def list_checks(name: str) -> dict[str, Any]:
        """The videos that were checked, the steadiest first; with several, a sentence that compares them, and its command."""
        project = studio.projects.get(name)
        reels = reels_of(project)
        reports = VideoRanking.of({reel: report for reel in reels if (report := _stored(project, reel)) is not None}).reports
        videos = [{"id": reel, **_described(report, reels[reel], _label_maps(reels, reel))} for reel, report in reports.items()]
        if len(reports) < 2:
            return {"videos": videos, "ranking": None}
        titles = [reels[reel].title for reel in reports]
        titles = [title if titles.count(title) == 1 else reels[reel].path.name for title, reel in zip(titles, reports, strict=True)]
        conclusion = VideoRanking(dict(zip(titles, reports.values(), strict=True))).conclusion()
        command = shell_line(["evaluate", *(reels[reel].path for reel in reports)])
        return {"videos": videos, "ranking": {"conclusion": conclusion, "command": command}}

    @app.get("/api/projects/{name}/checks/{video}/crop")
    def read_crop(
        name: str,
        video: str,
        frame: NonNegativeInt,
        left: NonNegativeInt,
        top: NonNegativeInt,
        right: NonNegativeInt,
        bottom: NonNegativeInt,
    ) -> Response:
        """A box of a frame with some room around it, as the `crops` of a finding name it."""
        reel = _footage(studio.projects.get(name), video)
        pixels = studio.clip(reel.path, reel.kind, reader="thumbnails").frame(frame)
        crop = cut_out(pixels, Crop(frame=frame, time=0.0, box=[left, top, right, bottom]))
        return Response(encode_jpeg(crop, JPEG_QUALITY), media_type="image/jpeg")

    @app.get("/api/projects/{name}/checks/{video}/frame")
    def read_frame(name: str, video: str, frame: NonNegativeInt) -> Response:
        """A whole frame, as the `crops` of a drift name it."""
        reel = _footage(studio.projects.get(name), video)
        pixels = studio.clip(reel.path, reel.kind, reader="thumbnails").frame(frame)
        return Response(encode_jpeg(whole_view(pixels), JPEG_QUALITY), media_type="image/jpeg")

    @app.post("/api/projects/{name}/checks")
    def check(name: str, body: Videos) -> dict[str, Any]:
        project = studio.projects.get(name)
        reels = {reel: _footage(project, reel) for reel in body.videos}

        def work(_: Job) -> None:
            _check(project, {reel: found.path for reel, found in reels.items()})

        return studio.jobs.start(project.id, "check", work)

    @app.post("/api/projects/{name}/deflicker")
    def fix_flicker(name: str, video: str) -> dict[str, Any]:
        """Make a result of a video, and check both."""
        project = studio.projects.get(name)
        path = _footage(project, video).path

        def work(job: Job) -> None:
            result = run_command(project, job, "steadied", ["deflicker", path, "-o"], suffix_for(path), before=video)
            _check(project, {video: path, result.id: result.path})

        return studio.jobs.start(project.id, "deflicker", work)


def _footage(project: Project, name: str) -> Reel:
    reel = find_reel(project, name)
    if reel.kind != "pictures":
        raise InputError(f"{reel.title}: holds label maps, not footage; render a street from them and check that")
    return reel


def _report_path(project: Project, reel: str) -> Path:
    """Above its video, so that the report names that by a relative path."""
    return project.folder / f"{reel}.scores.json"


def _stored(project: Project, reel: str) -> Report | None:
    with suppress(InputError, KeyError):  # it is checked again
        return read_reports(_report_path(project, reel))[None]
    return None


def _check(project: Project, videos: dict[str, Path]) -> None:
    """Evaluate those videos that have no scores, and all whose stored scores would not compare with the new ones."""
    due = {reel: path for reel, path in videos.items() if _stored(project, reel) is None}
    reels = reels_of(project)
    for reel, found in reels.items():
        report = _stored(project, reel)
        if report is not None and report.inspection is not None and report.inspection.formulas != FORMULAS:
            due[reel] = found.path
    for reel, path in progress.follow(due.items(), "checking", len(due)):
        evaluate(path, source=_label_maps(reels, reel), strides=_STRIDES, findings=True).save(_report_path(project, reel))


def _label_maps(reels: dict[str, Reel], name: str) -> Path | None:
    """Return the label maps that a street was made from, cut to its length; None for any other video."""
    maps = reels.get(name)
    for kind in ("steadied", "street"):  # a street may have been deflickered
        if maps is not None and maps.result is not None and maps.result.record.kind == kind:
            maps = reels.get(maps.result.record.before or "")
    if maps is None or maps.kind == "pictures":
        return None
    num_frames = reels[name].num_frames
    return maps.path if maps.num_frames == num_frames else Path(f"{maps.path}[0:{num_frames}]")


def _described(report: Report, reel: Reel, label_maps: Path | None) -> dict[str, Any]:
    conclusion, *details = answer(report) or ["Cannot tell."]
    return {
        "steadiness": report.steadiness,
        "conclusion": conclusion,
        "drift_plot": drift_plot(report, (3.2, 1.6)) if any(finding.kind == DRIFT for finding in report.findings) else None,
        "notes": caveats(report) if report.findings else details,
        "findings": [_finding(finding) for finding in sorted(report.findings, key=lambda finding: finding.start)],
        "command": shell_line(["evaluate", reel.path, *(option("source", label_maps) if label_maps else ())]),
    }


def _finding(finding: Finding) -> dict[str, Any]:
    """With its `place` in shares of the frame: left, top, right and bottom."""
    heat = finding.heat_map()
    rows, columns = np.nonzero(heat)
    height, width = heat.shape
    place = [columns.min() / width, rows.min() / height, (columns.max() + 1) / width, (rows.max() + 1) / height]
    fields = finding.model_dump(include={"kind", "severity", "start", "end", "worst_frame", "remedy"})
    fields["crops"] = [crop.model_dump() for crop in finding.crops or ()]
    return {**fields, "title": finding.title, "sentence": sentence(finding), "place": [float(side) for side in place]}
