"""A drive keeps its frames, times and sound, and gets another weather."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.app.studio.test_jobs import small_drive
from tests.footage import LAMP, lit, read_exr, write_exr
from tests.media_clips import write_clip
from tests.street_scenes import SIZE, drive
from tests.streets.translation.test_resuming import SMALL, contents, interrupt
from tests.streets.translation.test_steps import frames_of, translate
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.frames import open_source

pytestmark = pytest.mark.long


@pytest.fixture
def filmed():
    return np.stack([frame.image for frame in drive()])


def test_size_times_and_sound_are_those_of_the_drive(drive_file, filmed, capsys):
    write_clip(Path("own.mkv"), filmed, pts=[0, 1, 2, 5, 6, 9, 10, 11, 12, 14], with_sound=True)
    assert translate("drive.mkv --frames own.mkv --weather none,rain -o a.mkv --quality lossless --sheet sheet.png") == 0
    own, rain = open_source("own.mkv"), open_source("a-rain.mkv")
    assert np.allclose(*([float(frame.pts * source.time_base) for frame in source] for source in (own, rain)), atol=0.002)
    assert rain.audio is not None
    assert np.array_equal(frames_of("a-none.mkv"), frames_of("own.mkv"))
    assert 0.6 < np.corrcoef(np.ravel(frames_of("a-rain.mkv")), filmed.ravel())[0, 1] < 0.99
    assert "warning" not in capsys.readouterr().err


def test_a_session_gives_the_same_frames_also_at_another_work_size(street_model, drive_file, filmed):
    options, maps = {"weather": "sun", "light": "night"}, frames_of(drive_file, kind="labels")[:2]
    session = street_model.session(SIZE, **options)
    stepped = [session.step(labels, frames=frame) for labels, frame in zip(maps, filmed, strict=False)]
    assert session.work_size != SIZE == stepped[0].shape[:2]
    assert np.array_equal(stepped, list(street_model.translate(maps, frames=filmed[:2], look_ahead=0, **options)))


def test_only_a_fine_tuned_generator_changes_the_frames(street_model, drive_file, filmed):
    shutil.copy(street_model.path, "copy.safetensors")
    copy, tuned = (vidgen.load("copy.safetensors") for _ in range(2))
    (grade,) = (weight for name, weight in tuned.translator.named_parameters() if name.endswith("grade"))
    grade.data[0, 0] += 0.5
    (same,), (redder,) = (model.translate(drive_file, end="1f", frames=filmed[:1]) for model in (copy, tuned))
    assert np.array_equal(same, filmed[0])
    red, green, _ = (redder - same.astype(float)).mean(axis=(0, 1))
    assert red > green + 8


def test_frames_without_a_rate_take_that_of_their_maps(street_model, drive_file, filmed):
    assert street_model.open(drive_file, frames=filmed).template.frame_rate == 10


def test_it_resumes(street_model, drive_file, filmed):
    translation = street_model.translate(drive_file, frames=filmed, weather="snow", light="night", **SMALL)
    translation.save("whole/a.mp4", annotations="whole/truth", annotation_format="mot")
    interrupt(translation, "resumed/a.mp4", annotations="resumed/truth", annotation_format="mot")
    assert translation.save("resumed/a.mp4", annotations="resumed/truth", annotation_format="mot")["frames_resumed"] == 6
    assert contents("resumed") == contents("whole")


def test_annotations_are_the_given_maps(street_model, drive_file, filmed):
    labels = frames_of(drive_file, kind="labels")[0].copy()
    labels[-4:], labels[5, 5:8] = 1, (4, 9, 15)  # the model has no parking and no bridge
    instances = np.where(labels == 26, 26007, labels.astype(np.uint16))
    street_model.translate(labels, instances=instances, frames=filmed[0], weather="fog").save("a.mp4", annotations="truth")
    assert np.array_equal(images.read_labels(Path("truth/labels/00000.png")), labels)
    assert np.array_equal(images.read_labels(Path("truth/instances/00000.png")), instances)
    assert [one["track_id"] for one in json.loads(Path("truth/coco.json").read_text())["annotations"] if not one["iscrowd"]] == [
        26007
    ]


def test_bars_stay_black_in_fog_also_around_gray_footage(street_model, drive_file, filmed):
    gray = filmed[:1, ..., 0].copy()
    gray[..., :20] = gray[..., -20:] = 0
    (foggy,) = street_model.translate(drive_file, end="1f", frames=gray, weather="fog", **SMALL)
    assert np.flatnonzero(foggy.any(axis=(0, 2))).tolist() == list(range(20, SIZE[1] - 20))


def test_frames_that_cannot_belong_to_the_maps_are_refused(street_model, drive_file, filmed):
    for frames, message in (
        (filmed[:9], "has 9 frames, but"),
        (filmed[:, ::2, ::2], "is 80x48, but"),
    ):
        with pytest.raises(InputError, match=message):
            list(street_model.translate(drive_file, frames=frames, weather="rain", **SMALL))


def test_hdr_footage_keeps_its_highlights(street_model, drive_file, filmed):
    write_exr("hdr", lit(filmed[:1] / 255), np.float32)
    street_model.translate(drive_file, end="1f", frames="hdr", weather="fog:0.2", **SMALL).save("foggy/%04d.exr")
    assert read_exr("foggy")[:, *LAMP].min() > 4


def test_dark_frames_get_a_warning(street_model, drive_file, filmed, caplog):
    list(street_model.translate(drive_file, end="1f", frames=filmed[:1] // 6, weather="rain", **SMALL))
    assert "as dark as night" in caplog.text


@pytest.mark.parametrize(
    "change",
    [lambda frames: frames[:, ::-1], lambda frames: frames[::-1], lambda frames: np.concatenate([frames[:5], frames[5:, ::-1]])],
    ids=["other frames", "in reverse", "from the middle on"],
)
def test_labels_of_other_frames_do_not_become_ground_truth(street_model, drive_file, filmed, change):
    with pytest.raises(InputError, match="does not match"):
        street_model.translate(drive_file, frames=change(filmed).copy(), **SMALL).save("a.mp4", annotations="truth")
    assert list(Path().iterdir()) == [Path(drive_file.name)]


def test_frames_that_are_one_ahead_in_a_bend_are_refused(street_model, drive_file, filmed):
    stills = frames_of(drive_file, kind="labels")[0], filmed[0]
    maps, frames = ([np.roll(still, 4 * number, axis=1) for number in range(3)] for still in stills)
    with pytest.raises(InputError, match="does not match"):
        list(street_model.translate(maps[:2], frames=frames[1:], **SMALL))


def test_a_fade_from_noise_is_no_mismatch(street_model, drive_file, filmed):
    filmed[:2] = np.random.default_rng(0).integers(4, size=filmed[:2].shape)
    assert np.array_equal(next(iter(street_model.translate(drive_file, frames=filmed, **SMALL))), filmed[0])


def test_a_drive_without_maps_is_labeled_once(drive_file, capsys, real_weights):
    small_drive(Path("dash.mkv"))
    assert translate("dash.mkv --weather rain,fog --start 1f -o a.mp4") == 0
    assert translate("dash.mkv --light night --start 1f -o night.mp4") == 0
    assert capsys.readouterr().err.count("is labeled first") == 1
    assert np.shape(frames_of("a-fog.mp4")) == np.shape(frames_of("dash.mkv")[1:])
    assert np.mean(frames_of("night.mp4")) < np.mean(frames_of("a-fog.mp4")) / 2
    assert translate("dash.mkv -o plain.mp4") == 2
