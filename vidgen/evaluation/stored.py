"""Folders of scores, with a JSON file for each clip, as `vidgen evaluate VIDEOS -o FOLDER` writes them."""

from pathlib import Path

from vidgen.errors import InputError, printable
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.documents import json_files_below
from vidgen.evaluation.report import Report, read_reports
from vidgen.media.frames import list_sources


def holds_scores(place: str | Path) -> bool:
    """Tell whether a place is a folder with JSON files and no clips."""
    try:
        list_sources(place)
    except InputError:
        return Path(place).is_dir() and bool(json_files_below(Path(place)))
    return False


def read_scores(folder: Path) -> dict[Path, Report]:
    """Read the report in each file of a folder, without the results of the gates under which it was measured.

    Raises:
        InputError: a file has no steadiness and findings of one video.
    """
    reports = {}
    for file in json_files_below(folder):
        report = read_reports(file).get(None)
        if report is None or report.inspection is None:
            hint = "write the scores with `out`, and without `metrics`"
            raise InputError(f"{printable(file)}: expected the steadiness and the findings of one video", hint=hint)
        reports[file] = report.model_copy(update={"faults": [], "unchecked": []})

    def show_the_same(*files: Path) -> bool:
        return len({reports[file].provenance.content_sha256.get("output", file) for file in files}) == 1

    return {file: reports[file] for file in without_copies(list(reports), show_the_same)}
