"""A repeated batch replaces only what it wrote, does again what an input has changed, and vouches only for what it has checked."""

import json
from pathlib import Path
from typing import Annotated

import pytest

from tests.media_clips import smooth_frames, write_clip
from vidgen.app.jobs import driver, ledger
from vidgen.errors import ConfigError, InputError, OutputExistsError, PartialFailure
from vidgen.media.frames import files_read
from vidgen.system import durable
from vidgen.system.tasks import ClipTask, Option


class Note(ClipTask):
    """Write the name of a clip, and the text of a table."""

    table: Annotated[str | None, Option("FILE")] = None
    extra: Annotated[Path | None, Option(several=".txt")] = None
    fail_if: str | None = None

    def suffix(self, *, picture):
        return ".txt"

    def places(self):
        return [durable.Output(Path(path)) for path in (self.out, self.extra) if path]

    def run(self, claim):
        if not files_read(self.clip)[0].stat().st_size:
            raise InputError("is empty")
        for place in self.places():
            durable.write_text(place.path, self.clip + (Path(self.table).read_text() if self.table else ""))
        if self.fail_if and self.fail_if in self.clip:
            raise InputError("fails the gate")
        return {"output": self.out}


@pytest.fixture(autouse=True)
def _clips(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "ab":
        export(f"clips/{name}.mp4", 2)


def export(name, count):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    write_clip(Path(name), smooth_frames(count))


def run(clips="clips", **options):
    return driver.run(Note(clips=clips, out="out", **options))


@pytest.mark.parametrize("retouched", ["out/a.txt", "extra/a.txt"])
def test_a_retouched_output_is_kept_and_the_other_clips_are_done(retouched):
    run(extra="extra")
    Path(retouched).write_text("mine")
    assert run(extra="extra")["done_before"] == 2
    for name in "ab":
        export(f"clips/{name}.mp4", 3)
    for _ in range(2):
        with pytest.raises(PartialFailure, match=r"1 of 2 inputs failed.*a\.txt: is not what this batch wrote"):
            run(extra="extra")
    assert run(extra="extra", skip_existing=True)["skipped"] == 1
    assert Path(retouched).read_text() == "mine"
    Path(retouched).unlink()
    assert run(extra="extra")["done"] == 1


def test_a_file_that_the_user_made_for_a_failed_clip_is_kept():
    Path("clips/a.mp4").write_bytes(b"")
    with pytest.raises(PartialFailure):
        run()
    Path("out/a.txt").write_text("mine")
    export("clips/a.mp4", 2)
    with pytest.raises(OutputExistsError):
        run()
    assert Path("out/a.txt").read_text() == "mine"


def test_the_journal_of_a_killed_batch_frees_no_retouched_result():
    run()
    Path("out/.jobs.jsonl.begun").write_text("+" + json.dumps([ledger.read(Path("out")).jobs[0]["job"], "a.txt"]) + "\n")
    Path("out/a.txt").write_text("mine")
    export("clips/a.mp4", 3)
    with pytest.raises(PartialFailure):
        run()
    assert Path("out/a.txt").read_text() == "mine"


def test_a_result_survives_a_failure_and_is_replaced_later():
    run()
    Path("clips/a.mp4").write_bytes(b"")
    with pytest.raises(PartialFailure):
        run()
    export("clips/a.mp4", 3)
    assert run()["done"] == 1


def test_a_changed_table_does_every_clip_again():
    Path("table.csv").write_text("old")
    run(table="table.csv")
    assert run(table="table.csv")["done"] == 0
    Path("table.csv").write_text("newer")
    assert run(table="table.csv")["done"] == 2
    assert Path("out/a.txt").read_text().endswith("newer")


def test_a_new_table_beside_a_clip_another_cut_and_a_deleted_output_each_count():
    run(extra="extra")
    Path("clips/a.mp4.table.json").write_text("{}")
    assert run(extra="extra")["done"] == 1
    Path("extra/b.txt").unlink()
    assert run(extra="extra")["done"] == 1
    assert run("clips[0:1]", extra="extra")["done"] == 2


def test_clips_of_one_name_and_parts_of_one_clip_are_all_done():
    export("clips/a.mov", 2)
    run()
    assert sorted(file.name for file in Path("out").glob("*.txt")) == ["a-mov.txt", "a-mp4.txt", "b.txt"]
    assert run(("clips/b.mp4[0:1]", "clips/b.mp4[1:2]"))["done"] == 2


@pytest.mark.parametrize("place", ["retakes/bad.mp4", "old/day 1/bad.mp4"])
def test_a_gate_checks_the_videos_of_subfolders_each_time(place):
    export(f"clips/{place}", 2)
    assert run(fail_if="nothing")["done"] == 3
    for overwrite in (True, False):
        with pytest.raises(PartialFailure, match="1 of 3 inputs failed; first error: fails the gate"):
            run(fail_if="bad", overwrite=overwrite)


def test_a_gate_skips_no_clip_whose_output_exists():
    run()
    with pytest.raises(ConfigError, match="would pass unchecked"):
        run(fail_if="a.mp4", skip_existing=True)
