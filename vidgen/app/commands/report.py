"""`vidgen report`: build a page from videos, runs and files of scores."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

from pydantic import Field

from vidgen.app.commands.functions import call
from vidgen.errors import InputError, printable
from vidgen.system import durable, file_types
from vidgen.system.tasks import Argument, FolderRate, Open, Option, Overwrite, PageMegabytes, Source, Task, Threads

if TYPE_CHECKING:
    from vidgen.app.pages.report import ScoredVideo


class Report(Task):
    """Put scores, findings and training curves on one page."""

    examples = "vidgen report scores.json runs/street -o report.html"

    inputs: Annotated[tuple[Source, ...], Argument("VIDEO|SCORES|RUN..."), Field(min_length=1)]
    out: Annotated[Path, Option(also="-o")] = Path("report.html")
    """HTML file to write."""
    max_megabytes: PageMegabytes = 30.0
    max_height: Annotated[int, Field(ge=96)] = 480
    """Maximum height of embedded videos."""
    fps: FolderRate = None
    rank_by: Annotated[str, Option("SCORE")] = "warp_error_norm"
    """Score that ranks several outputs."""
    allow_path: Annotated[tuple[Path, ...], Option("FOLDER", reads=False)] = ()
    """Also embed videos from this folder; repeatable."""
    overwrite: Overwrite = False
    threads: Threads = None
    open_: Open = False

    def to_text(self, result: Mapping[str, Any]) -> str:
        """Name the page, the conclusion on each video, and anything that it could not show."""
        shown = ", ".join(map(printable, [*result["outputs"], *result["runs"]]))
        summary = f"Open it in a browser to see the report on {shown} ({result['megabytes']} MB)."
        conclusions = [f"{name}: {conclusion}" for name, conclusion in result["conclusions"].items()]
        return "\n".join([printable(result["page"]), summary, *map(printable, [*conclusions, *result["notes"]])])

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the page and list anything that could not be shown.

        Raises:
            InputError: an input is not a video, scores or a run.
        """
        from vidgen.app.commands.inputs import named_input
        from vidgen.app.pages.report import distinct, write_report
        from vidgen.evaluation.ranking import left_out_of
        from vidgen.evaluation.sentences import answer

        runs: list[Path] = []
        left_out: list[str] = []
        scored: list[ScoredVideo] = []
        for text in self.inputs:
            name, path = named_input(text)
            if _is_video(path):
                scored.append(self._measure(path, name))
            elif path.is_dir():
                if not (path / "metrics.jsonl").is_file():
                    hint = "give a video, a run folder or a file of scores"
                    raise InputError(f"{printable(path)}: not a run, since it has no metrics.jsonl", hint=hint)
                runs.append(path)
            else:
                scored += _read(path, name)
                left_out += left_out_of(json.loads(path.read_bytes()))
        scored = distinct(scored)
        notes = write_report(
            scored,
            runs,
            self.out,
            max_megabytes=self.max_megabytes,
            max_height=self.max_height,
            fps=self.fps,
            rank_by=self.rank_by,
            allow_paths=self.allow_path,
            overwrite=self.overwrite,
            left_out=left_out,
        )
        return {
            "page": str(self.out),
            **({"output": str(self.out)} if self.open_ else {}),
            "megabytes": round(self.out.stat().st_size / 1e6, 2),
            "outputs": [item.name for item in scored],
            "conclusions": {item.name: lines[0] for item in scored if (lines := answer(item.report))},
            "runs": [str(run) for run in runs],
            "notes": notes,
        }

    def _measure(self, path: Path, name: str | None) -> ScoredVideo:
        from vidgen.app.pages.report import ScoredVideo
        from vidgen.evaluation.measure import evaluate
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)
        with durable.claim([self.out], overwrite=self.overwrite):  # refuses before the work
            return ScoredVideo(name or printable(path.stem), None, evaluate(path))


def report(inputs: Sequence[str], out: Path, **options: Any) -> dict[str, Any]:
    """Write a page on runs and scores; `options` are those of `Report`."""
    return call(Report, inputs=inputs, out=out, **options)


def _is_video(path: Path) -> bool:
    from vidgen.media.paths import split_cut

    is_run = os.path.exists(path / "metrics.jsonl")
    return not is_run and file_types.kind_of(split_cut(str(path))[0]) in ("a video", "an image", "a folder of images")


def _read(path: Path, name: str | None) -> list[ScoredVideo]:
    from vidgen.app.pages.report import ScoredVideo
    from vidgen.evaluation.report import read_reports

    scored = []
    for key, item in read_reports(path).items():
        output = item.provenance.output
        scored.append(ScoredVideo(key or name or printable(Path(output).stem or output), path, item))
    return scored
