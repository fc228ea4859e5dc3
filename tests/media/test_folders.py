"""Which clips a folder of footage holds."""

import json
import shlex
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames, write_clip
from tests.stored import run
from vidgen.app.commands.deflicker import Deflicker
from vidgen.app.commands.translate import Translate
from vidgen.app.jobs.companions import Companion
from vidgen.app.jobs.several import find_sources
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.animations import encode_animation
from vidgen.media.frames import list_sources, open_source


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(names: str, folder: str = "footage") -> None:
    """WebP files are animated. Nothing looks into the videos."""
    frames = smooth_frames(2, 16, 16)
    for path in (Path(folder, name) for name in names.split()):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(encode_animation(frames, [1, 1], ".webp") if path.suffix == ".webp" else images.encode_png(frames[0]))


def found(where: str = "footage") -> str:
    return " ".join(clip.relative_to("footage").as_posix() for clip in list_sources(where))


@pytest.mark.parametrize(
    ("files", "clips"),
    [
        ("a_1.mp4 a_1.png a_2.mp4 a_2.png", "a_1.mp4 a_2.mp4"),
        ("a1.mp4 a1.mp4.jpg a1-first.png a1_last_frame.png cover.jpg notes.txt a1.srt", "a1.mp4"),
        ("a.mp4 b.mov Thumbnails/a.jpg Thumbnails/b.jpg", "a.mp4 b.mov"),
        ("GX01.MP4 GL01.LRV GX01.THM", "GX01.MP4"),
        ("CLIP/C0001.MP4 THMBNL/C0001T01.JPG", "CLIP/C0001.MP4"),
        ("a.mp4 a.labels.mkv a.labels.mkv.found.png a.red-car.labels.mkv a.instances.mkv a.paint/0.png", "a.mp4"),
        ("a.labels.mkv a.instances.mkv b.labels.mkv", "a.labels.mkv b.labels.mkv"),
        ("a.webp b.webp a.png c.mp4", "a.webp b.webp c.mp4"),
        ("color/a.mp4 scene/day/a.mp4 scene/night/b/1.png chart.png", "color/a.mp4 scene/day/a.mp4 scene/night/b"),
        ("a/1.png b/1.png cover.jpg", "a b"),
        ("day/a.mp4 run/config.yaml run/checkpoints/x run/samples/1.png", "day/a.mp4"),
        ("1.png 2.png preview.webp old/1.png", "."),
        ("photo.jfif results/photo.mp4", "."),
    ],
)
def test_the_clips_are_told_from_their_side_files(files: str, clips: str) -> None:
    write(files)
    assert found() == clips


def test_globs_follow_the_same_rule_but_can_select_side_files() -> None:
    write("a.mp4 a.png a.labels.mkv b.webp c.webp thumbs/a.jpg")
    assert found("footage/*") == "a.mp4 b.webp c.webp"
    assert found("footage/*.webp") == "b.webp c.webp"
    assert found("footage/*.labels.mkv") == "a.labels.mkv"


def test_videos_below_other_videos_are_left_out_with_a_way_to_include_them(caplog: pytest.LogCaptureFixture) -> None:
    write("a.mp4 a.jpg rejected/b.mp4")
    assert found() == "a.mp4"
    assert "footage/rejected are left out; 'footage/**' includes them" in caplog.text
    assert found("footage/**") == "a.mp4 rejected/b.mp4"


def test_a_loop_of_links_is_walked_once() -> None:
    write("x/y/a.mp4")
    Path("footage/x/up").symlink_to("..")
    assert found() == "x/y/a.mp4"


def test_a_cover_is_never_read_in_place_of_the_clip() -> None:
    write("cover.png day/a.mp4 day/b.mp4")
    with pytest.raises(InputError) as refusal:
        open_source("footage")
    assert refusal.value.hint == "give one of its clips, such as footage/day/a.mp4"


def test_both_choices_between_frames_and_videos_work_as_typed() -> None:
    folder = "-Ann's [new] shots"
    write("1.png 2.png a.mp4", folder)
    with pytest.raises(InputError, match="holds 2 images and 1 videos") as refusal:
        list_sources(folder)
    *_, frames, _, videos = shlex.split(refusal.value.hint)
    assert not frames.startswith("-")
    assert (open_source(frames).count(), list_sources(videos)) == (2, [Path(folder, "a.mp4")])


@pytest.mark.long
def test_a_batch_mirrors_nested_clips_and_does_not_take_its_results_for_inputs() -> None:
    write("day/a.webp night/b.png")
    write_clip(Path("footage/night/b.mp4"), smooth_frames(2))
    line = "deflicker footage -o footage/steady --json"
    assert json.loads(run(line))["done"] == json.loads(run(f"{line} -y"))["done"] == 2
    assert found("footage/steady") == "steady/day/a.mp4 steady/night/b.mp4"


@pytest.mark.parametrize(("out", "result"), [("-o steady", "steady/a.mp4"), ("-o b.mp4", "b.mp4"), ("", "footage/a-steady.mp4")])
def test_a_folder_may_hold_a_single_video(out: str, result: str) -> None:
    write("a.png a.labels.mkv")
    write_clip(Path("footage/a.mp4"), smooth_frames(2))
    run(f"deflicker footage {out}")
    assert open_source(result).count() == 2


def test_label_maps_stand_for_their_clips_where_label_maps_are_read() -> None:
    write("a.mp4 a.labels.mkv b.labels.mkv")
    tasks = [
        Translate(model="street-hd", clips="footage"),
        Translate(model="flowers", clips="footage"),
        Deflicker(clips="footage"),
    ]
    assert [Path(find_sources(task)[0].where).name for task in tasks] == ["a.labels.mkv", "a.mp4", "a.mp4"]
    sources = Companion("footage", several=True, option="source")
    assert Path(sources.of(Path("results/a.labels.mp4"))) == Path("footage/a.labels.mkv")


def test_two_copies_of_a_sequence_are_not_interleaved() -> None:
    Path("footage").mkdir()
    for index, frame in enumerate(smooth_frames(3, 16, 16)):
        images.write_png(Path(f"footage/{index:04}.png"), frame)
        Path(f"footage/{index:04}.jpg").write_bytes(images.encode_jpeg(frame, 90))
    with pytest.raises(InputError, match="holds its frames twice") as caught:
        open_source("footage")
    assert open_source(shlex.split(caught.value.hint)[-1]).count() == 3


@pytest.mark.parametrize("endings", [("_left", "_right"), ("", "_denoised")])
def test_two_sequences_that_differ_after_their_numbers_are_not_interleaved(endings: tuple[str, str]) -> None:
    for index, frame in enumerate(smooth_frames(3, 16, 16)):
        for ending in endings:
            images.write_png(Path(f"footage/{index:04}{ending}.png"), frame)
    with pytest.raises(InputError, match="holds its frames twice") as caught:
        open_source("footage")
    assert [open_source(choice).count() for choice in shlex.split(caught.value.hint)[-3::2]] == [3, 3]


def test_numbered_shots_in_one_folder_follow_each_other() -> None:
    names = [f"{shot}_{index:04}.png" for shot in "ab" for index in range(3)]
    for name, frame in zip(names, smooth_frames(6, 16, 16), strict=True):
        images.write_png(Path("footage", name), frame)
    assert [file.name for file in open_source("footage").paths] == names
