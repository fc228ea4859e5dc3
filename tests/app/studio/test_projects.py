"""Projects of the studio that move between machines, and whether their model is up to date."""

import json
import os
import shutil
import zipfile
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames
from vidgen.app.studio.archives import packed
from vidgen.app.studio.projects import Project, Projects
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.system import config, durable


@pytest.fixture
def project(tmp_path: Path) -> Project:
    images.write_png(tmp_path / "clip.png", smooth_frames(1)[0])
    found = Projects(tmp_path / "here").add(tmp_path / "clip.png")
    found.labels.write_bytes(b"labels" * 100)
    return found


def write_run(project: Project, weights: str) -> None:
    (project.run / "checkpoints" / "step-1").mkdir(parents=True, exist_ok=True)
    (project.run / "checkpoints" / "step-1" / "manifest.json").write_text(weights)
    (project.run / "config.yaml").write_text("{}")


def imported(content: bytes, folder: Path) -> Project:
    (folder / "project.zip").write_bytes(content)
    return Projects(folder / "there").add(folder / "project.zip")


def zipped(project: Project, prefix: str, method: int = zipfile.ZIP_DEFLATED) -> bytes:
    """The project as a file manager packs it."""
    path = project.folder.with_suffix(".zip")
    with zipfile.ZipFile(path, "w", method) as archive:
        for file in sorted(project.folder.iterdir()):
            archive.writestr(prefix + file.name, file.read_bytes())
        for name in (f"__MACOSX/{prefix}._project.json", f"{prefix}.DS_Store"):
            archive.writestr(name, "")
    return path.read_bytes()


def test_the_content_of_the_labels_decides_whether_a_run_is_current(project: Project, tmp_path: Path) -> None:
    project.update(trained=project.training())
    write_run(project, "first")
    os.utime(project.run / "config.yaml", (0, 0))  # also before 1980, where the dates of archives begin
    assert project.has_current_run
    assert imported(b"".join(packed(project.folder)), tmp_path).has_current_run
    project.labels.write_bytes(b"corrected")
    os.utime(project.labels, (0, 0))
    assert not project.has_current_run
    assert not imported(b"".join(packed(project.folder)), tmp_path).has_current_run
    project.update(trained=project.training())
    assert not project.has_current_run  # this training failed to start
    write_run(project, "second")
    assert project.has_current_run


def test_a_checkpoint_counts_only_once_it_is_written(project: Project) -> None:
    before = project.content()
    with durable.replacing(project.run / "checkpoints" / "step-0000001") as unfinished:
        unfinished.mkdir()
        (unfinished / "manifest.json").write_text("first")
        assert (project.manifests, project.content()) == ([], before)
    assert len(project.manifests) == 1
    assert project.content() != before


def test_a_checkpoint_may_be_pruned_while_the_project_is_read(project: Project, monkeypatch: pytest.MonkeyPatch) -> None:
    def pruned_first(path: Path) -> durable.Fingerprint:
        if path.name == "manifest.json":
            path.unlink()
        return durable.fingerprint(path)

    untrained = project.content(), project.training()
    monkeypatch.setattr("vidgen.app.studio.projects.fingerprint", pruned_first)
    for read, expected in zip((project.content, project.training), untrained, strict=True):
        write_run(project, "first")
        assert read() == expected


@pytest.mark.parametrize(("seconds", "is_current"), [(-60, False), (0, True), (60, True)])
def test_a_run_without_a_fingerprint_keeps_its_age(project: Project, tmp_path: Path, seconds: int, is_current: bool) -> None:
    write_run(project, "first")
    os.utime(project.labels, (10**9,) * 2)
    os.utime(project.run / "config.yaml", (10**9 + seconds,) * 2)
    assert project.has_current_run == imported(b"".join(packed(project.folder)), tmp_path).has_current_run == is_current


@pytest.mark.parametrize("prefix", ["", "clip (1)/", "Downloads\\clip\\"])
def test_a_project_that_was_zipped_again_opens(project: Project, tmp_path: Path, prefix: str) -> None:
    assert sorted(os.listdir(imported(zipped(project, prefix), tmp_path).folder)) == sorted(os.listdir(project.folder))


@pytest.mark.parametrize("method", [zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
@pytest.mark.parametrize("replacement", [b"\xff" * 8, b""])
def test_a_damaged_archive_is_refused_and_leaves_nothing(project: Project, tmp_path: Path, method: int, replacement: bytes) -> None:
    content = zipped(project, "", method)
    with pytest.raises(InputError, match="damaged"):
        imported(content[:49] + replacement + content[57:], tmp_path)
    assert not os.listdir(tmp_path / "there")


def test_a_project_is_listed_once_it_is_complete_and_a_killed_one_is_removed(tmp_path: Path) -> None:
    projects = Projects(tmp_path)
    with projects.creating("growing") as growing:
        shutil.copytree(growing.folder, tmp_path / "killed")  # the same files, but nobody holds their lock
        assert list(projects) == []
        projects.remove_leftovers()
    assert (list(projects), os.listdir(tmp_path)) == ([growing], ["growing"])


def test_a_video_that_another_process_still_writes_keeps_its_number(project: Project) -> None:
    with durable.claim([project.films / "001.mov"]):
        assert project.new_video().name == "002.mp4"


@pytest.mark.parametrize("folder", ["/home/zoë/clip/studio/clip/", "C:\\Users\\Zoë\\clip\\", "/" + "long name " * 30 + "/clip/"])
def test_a_backup_does_not_tell_where_the_project_lay(project: Project, tmp_path: Path, folder: str) -> None:
    durable.write_json(project.films / "001.mp4.json", {"input": f"{folder}clip.png", "classes": ["/", "a/clip/b"]})
    durable.write_text(project.run / "config.yaml", config.to_yaml({"data": {"root": folder[:-1], "target": "clip.png"}}))
    there = imported(b"".join(packed(project.folder)), tmp_path)
    assert json.loads((there.films / "001.mp4.json").read_text()) == {"input": "clip.png", "classes": ["/", "a/clip/b"]}
    assert (there.run / "config.yaml").read_text() == config.to_yaml({"data": {"root": ".", "target": "clip.png"}})
