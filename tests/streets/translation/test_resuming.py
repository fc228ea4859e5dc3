"""An interrupted street goes on, and ends as if nothing had happened."""

import io
from pathlib import Path

import numpy as np
import pytest

from tests.street_scenes import library, maps
from tests.streets.translation.test_snapshots import restore
from vidgen.errors import InputError, OutputError
from vidgen.media.imaging.weather import Weather
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import fleet

SMALL = {"work_size": "input", "look_ahead": 0.2}


def interrupt(translation, out, **options):
    def stop(num_done):
        if num_done == 8:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt, match="6 frames are saved; run the same command to resume"):
        translation.save(out, report=stop, **options)
    assert not Path(out).exists()


def contents(folder):
    files = [file for file in Path(folder).rglob("*") if file.is_file() and file.name != "a.mp4.json"]
    return {file.relative_to(folder): file.read_bytes() for file in files}


@pytest.mark.long
def test_the_state_of_planning_drawing_and_lighting_is_data():
    canvas = Canvas(library(), weather=Weather("rain"))
    for classes in maps()[:2]:
        canvas.step(classes)
    other = restore(canvas, [library(), *fleet.shapes()])
    assert np.array_equal(other.step(maps()[2]).image, canvas.step(maps()[2]).image)


@pytest.mark.long
@pytest.mark.parametrize("options", [{"weather": "snow", "light": "night"}, {"weather": "sun", "look_ahead": 2}])
def test_video_and_annotations_have_the_bytes_of_an_undisturbed_run(street_model, drive_file, options):
    translation = street_model.translate(drive_file, **SMALL | options)
    translation.save("whole/a.mp4", annotations="whole/truth")
    interrupt(translation, "resumed/a.mp4", annotations="resumed/truth")
    made = []
    result = translation.save("resumed/a.mp4", annotations="resumed/truth", report=made.append)
    assert (made, result["frames"], result["frames_resumed"]) == ([7, 8, 9, 10], 10, 6)
    assert contents("resumed") == contents("whole")


@pytest.mark.long
def test_a_pipe_goes_on_too(street_model, drive_file, monkeypatch):
    def from_pipe():
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(drive_file.read_bytes())))
        return street_model.translate("-", **SMALL)

    interrupt(from_pipe(), "frames", side_by_side=True)
    assert from_pipe().save("frames", side_by_side=True)["frames_resumed"] == 6
    assert len(list(Path("frames").glob("*.png"))) == 10


@pytest.mark.long
@pytest.mark.parametrize("change", ["seed", "input"])
def test_it_starts_again_after_a_change(street_model, drive_file, caplog, change):
    interrupt(street_model.translate(drive_file, **SMALL), "a.mp4")
    if change == "input":
        drive_file.write_bytes(drive_file.read_bytes())
    assert "frames_resumed" not in street_model.translate(drive_file, seed=int(change == "seed"), **SMALL).save("a.mp4")
    assert "starting again" in caplog.text
    assert not list(Path().glob(".a*"))


@pytest.mark.long
def test_saved_frames_outlast_read_errors(street_model, drive_file):
    translation = street_model.translate(drive_file, **SMALL)
    interrupt(translation, "a.mp4")
    saved = contents(".a.mp4.resume")
    for name in saved:
        file = Path(".a.mp4.resume", name)
        file.rename("aside")
        file.mkdir()  # which not even root can read
        with pytest.raises(OutputError, match="saved frames of the interrupted run cannot be read"):
            translation.save("a.mp4")
        file.rmdir()
        Path("aside").rename(file)

    def unplug(_):
        raise InputError("drive.mkv: cannot be read")

    with pytest.raises(InputError):
        translation.save("a.mp4", report=unplug)
    assert contents(".a.mp4.resume") == saved
    assert translation.save("a.mp4")["frames_resumed"] == 6
