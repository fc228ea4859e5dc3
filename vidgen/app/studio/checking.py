"""Routes that tell whether videos are steady, and fix their flicker: `vidgen evaluate` and `vidgen deflicker`."""

import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from fastapi import FastAPI, Response
from pydantic import Field, NonNegativeInt

from vidgen.app.pages.findings import cut_out, drift_plot, whole_view
from vidgen.app.pages.report import ScoredVideo, write_report
from vidgen.app.pages.templates import JPEG_QUALITY
from vidgen.app.studio.edits import Document
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Clip, as_displayed
from vidgen.app.studio.rankings import Checks, main_score, report_path
from vidgen.app.studio.recognition import VideoKind
from vidgen.app.studio.reels import add_clip, find_reel
from vidgen.app.studio.results import run_command, suffix_for
from vidgen.app.studio.state import Studio
from vidgen.errors import InputError
from vidgen.evaluation import answer, evaluate
from vidgen.evaluation.kinds import DRIFT
from vidgen.evaluation.ranking import points
from vidgen.evaluation.report import Crop, Finding, Report, scores_csv
from vidgen.evaluation.sentences import caveats, sentence
from vidgen.media.images import encode_jpeg

_PLOT_INCHES = (3.2, 1.6)


class Videos(Document):
    """Names of reels."""

    videos: list[str] = Field(min_length=1, max_length=200)


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    def clip(name: str, video: str) -> Clip:
        reel = find_reel(studio.projects.get(name), video)
        return studio.clip(reel.path, reel.kind, reader="thumbnails")

    def ranked(name: str, kind: VideoKind) -> tuple[Checks, dict[str, Report]]:
        checks = Checks.of(studio.projects.get(name))
        if not (reports := checks.ranked(kind)):
            raise InputError("check a video first")
        return checks, reports

    @app.get("/api/projects/{name}/checks")
    def list_checks(name: str) -> dict[str, Any]:
        """The `videos` that were checked, the best of each kind first, and the `rankings` by kind; what all `subjects` hold."""
        checks = Checks.of(studio.projects.get(name))
        videos, rankings = [], {}
        for kind in dict.fromkeys(checks.subjects[reel].kind for reel in checks.reports):
            reports = checks.ranked(kind)
            videos += [{"id": reel, "command": checks.command([reel]), **_described(report)} for reel, report in reports.items()]
            if len(reports) > 1:
                rankings[kind] = {"conclusion": checks.conclusion(reports), "command": checks.command(reports)}
        subjects = {reel: {"kind": subject.kind, "lacks": subject.lacks} for reel, subject in checks.subjects.items()}
        return {"videos": videos, "rankings": rankings, "subjects": subjects, "outdated": checks.outdated()}

    @app.get("/api/projects/{name}/scores.csv")
    def read_table(name: str, kind: VideoKind) -> Response:
        """The ranking, as `vidgen evaluate --csv` writes it."""
        checks, reports = ranked(name, kind)
        return Response(
            scores_csv(dict(zip(checks.titles(reports).values(), reports.values(), strict=True))), media_type="text/csv"
        )

    @app.get("/api/projects/{name}/report.html")
    def read_report(name: str, kind: VideoKind) -> Response:
        """The ranking with its videos and findings, as `vidgen report` writes it."""
        checks, reports = ranked(name, kind)
        scored = [
            ScoredVideo(title, report_path(checks.project, reel), reports[reel]) for reel, title in checks.titles(reports).items()
        ]
        with studio.waiting(), tempfile.TemporaryDirectory() as folder:
            write_report(scored, [], page := Path(folder, "report.html"), rank_by=main_score(scored[0].report))
            return Response(page.read_bytes(), media_type="text/html", headers={"Content-Disposition": "attachment"})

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
        opened = clip(name, video)
        pixels = as_displayed(opened.frame(frame), opened.pixel_aspect, side=None)
        crop = cut_out(pixels, Crop(frame=frame, time=0.0, box=[left, top, right, bottom]), opened.pixel_aspect)
        return Response(encode_jpeg(crop, JPEG_QUALITY), media_type="image/jpeg")

    @app.get("/api/projects/{name}/checks/{video}/frame")
    def read_frame(name: str, video: str, frame: NonNegativeInt) -> Response:
        """A whole frame, as the `crops` of a drift name it."""
        opened = clip(name, video)
        pixels = as_displayed(opened.frame(frame), opened.pixel_aspect)
        return Response(encode_jpeg(whole_view(pixels), JPEG_QUALITY), media_type="image/jpeg")

    @app.post("/api/projects/{name}/checks/{video}/kind")
    def set_kind(name: str, video: str, kind: VideoKind) -> dict[str, Any]:
        """Say what a video holds. The answer to an open question counts for all videos of which it is asked."""
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        find_reel(project, video)
        open_ones = [reel for reel, subject in Checks.of(project).subjects.items() if subject.kind is None]
        project.update(kinds=project.details().kinds | dict.fromkeys(open_ones if video in open_ones else [video], kind))
        return {}

    @app.post("/api/projects/{name}/footage")
    def set_footage(name: str, file: str) -> dict[str, Any]:
        """Take one of the project's files as the footage of its maps, whose scores are then due again. Wrong footage keeps them."""
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        checks = Checks.of(project)
        scored = {reel: checks.subjects[reel] for reel, report in checks.reports.items() if report.maps is not None}
        with project.trying(file), studio.waiting():
            footage = add_clip(project, file)
            if (first := next(iter(scored.values()), None)) is not None and first.kind is not None:
                evaluate(first.reel.path, kind=first.kind, source=project.file(file))
        for reel in scored:
            report_path(project, reel).unlink()
        project.update(footage=footage, kinds=project.details().kinds | {footage: "pictures"})
        return {}

    @app.post("/api/projects/{name}/checks")
    def check(name: str, body: Videos) -> dict[str, Any]:
        checks = Checks.of(studio.projects.get(name))
        for reel in body.videos:
            checks.subject(reel)
        return studio.jobs.start(checks.project.id, "check", lambda _: checks.measure(body.videos))

    @app.post("/api/projects/{name}/deflicker")
    def fix_flicker(name: str, video: str) -> dict[str, Any]:
        """Make a result of a video, and check both."""
        project = studio.projects.get(name)
        subject = Checks.of(project).subject(video)
        path, are_pictures = subject.reel.path, subject.kind == "pictures"
        options = replace(subject, source=None).options if are_pictures else subject.options

        def work(job: Job) -> None:
            suffix = suffix_for(path) if are_pictures else ".mkv"  # which holds maps exactly
            result = run_command(project, job, "steadied", ["deflicker", path, *options, "-o"], suffix, before=video)
            Checks.of(project).measure([video, result.id])

        return studio.jobs.start(project.id, "deflicker", work)


def _described(report: Report) -> dict[str, Any]:
    conclusion, *details = answer(report) or ["Cannot tell."]
    key = main_score(report)
    value = report.get(key)
    return {
        "steadiness": report.steadiness,
        "score": None if value is None else points(value) if report.maps is None else f"{value:#.3g}",
        "unit": "of 100" if report.maps is None else key.upper(),
        "conclusion": conclusion,
        "drift_plot": drift_plot(report, _PLOT_INCHES) if any(finding.kind == DRIFT for finding in report.findings) else None,
        "notes": caveats(report) if report.findings else details,
        "findings": [_finding(finding) for finding in sorted(report.findings, key=lambda finding: finding.start)],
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
