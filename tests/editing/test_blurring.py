"""What is blurred is unreadable in every frame of every file that an edit writes."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

import vidgen
from tests.animation.moving_scenes import texture
from tests.media.test_film import exr
from tests.media.test_planning import video
from tests.scenes import scene_of
from vidgen.editing.albums import edit_album
from vidgen.editing.hiding.bridging import MAX_GAP_FRAMES, BridgedMasks
from vidgen.editing.options import EffectOptions
from vidgen.editing.renderer import Renderer
from vidgen.errors import InputError
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.words import NotFoundError
from vidgen.media.color import Color
from vidgen.media.frames import open_sink, open_source
from vidgen.media.places import table_path
from vidgen.models.scene.edits import ClassChange, Edit, Obscuring, Selection
from vidgen.system import durable

SIGN, INSIDE = np.s_[36:60, 52:76], np.s_[39:57, 55:73, 1]
PRINT = (np.indices((24, 24)) // 3).sum(axis=0) % 2


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, frames, **options):
    with open_sink(name, time_base=Fraction(1, 25), frame_rate=Fraction(25), **options) as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, index)


def post_and_sign(count=12):
    """A post, class 2, passes in front of a sign, class 1."""
    frames, maps = np.stack([texture(96, 128)] * count), np.zeros((count, 96, 128), np.uint8)
    for index, (frame, ids) in enumerate(zip(frames, maps, strict=True)):
        post = np.s_[20:80, 4 + 8 * index : 36 + 8 * index]
        frame[SIGN], ids[SIGN] = 255 * PRINT[..., None], 1
        frame[post], ids[post] = (200, 30, 30), 2
    return frames, maps


def legible(frames):
    signs = [frame[INSIDE].astype(float).ravel() for frame in frames]
    return [
        index for index, sign in enumerate(signs) if sign.std() > 1 and np.corrcoef(sign, PRINT[3:-3, 3:-3].ravel())[0, 1] > 0.5
    ]


def read(name):
    return [frame.pixels for frame in open_source(name).native()]


@pytest.mark.mostly_long
@pytest.mark.parametrize("style", ["blur", "pixelate"])
@pytest.mark.parametrize(
    "options", [{"select": "1", "cutout": "layer/"}, {"select": "2", "plate": "layer/"}, {"remove": "2", "plate": "layer/"}]
)
def test_no_layer_and_no_uncovered_area_shows_the_sign(style, options):
    frames, maps = post_and_sign()
    write("clip/", frames)
    write("maps/", maps, kind="labels")
    vidgen.edit("clip", "out/", labels="maps", **{style: "1"}, **options)
    assert legible(frames)
    assert legible(read("out")) == legible(read("layer")) == []


@pytest.mark.long
def test_frames_outside_the_times_of_a_blur_lend_it_no_sharp_pixels():
    frames, maps = post_and_sign()
    write("clip/", frames)
    write("maps/", maps, kind="labels")
    vidgen.edit("clip", "out/", labels="maps", blur="1@3f-9f", remove="2")
    assert legible(read("out")) == [0, 1, 2, 9, 10, 11]


def test_layers_alone_get_no_video_beside_them():
    frames, maps = post_and_sign(1)
    write("clip/", frames)
    write("maps/", maps, kind="labels")
    vidgen.edit("clip", labels="maps", blur="1", select="1", cutout="layer/")
    assert sorted(path.name for path in Path().iterdir()) == ["clip", "layer", "maps"]


def test_print_that_is_brighter_than_white_is_hidden_and_keeps_its_light():
    frame, ids = np.full((96, 128, 3), 300, np.float32), post_and_sign(1)[1]
    frame[SIGN] += 200 * PRINT[..., None]
    write("clip/%04d.exr", [frame], color=Color(bits=32, is_float=True))
    write("maps/", ids, kind="labels")
    vidgen.edit("clip", "out/%04d.exr", labels="maps", blur="1")
    assert (legible(read("clip")), legible(read("out"))) == ([0], [])
    assert read("out")[0][INSIDE].mean() == pytest.approx(400, abs=20)


def test_a_face_with_a_class_of_its_own_is_hidden_with_its_person():
    frames, maps = post_and_sign(1)
    maps[:] = 0
    maps[0, 36:60, 52:76], maps[0, 60:90, 52:76] = 1, 2
    write("clip/", frames)
    write("maps.mkv", maps, kind="labels")
    durable.write_json(table_path("maps.mkv"), with_classes(None, ["faces", "person"]).to_dict())
    vidgen.edit("clip", "out/", labels="maps.mkv", blur="person")
    assert legible(read("out")) == []


def test_what_a_model_draws_of_a_hidden_class_is_hidden():
    frames, maps = post_and_sign(1)
    renderer = Renderer(scene_of(np.where(maps == 1, 3, 0), frames), lambda *_: frames[0])
    repainted = [ClassChange(Selection((3,)), 1)]
    assert legible([renderer.frame(0, Edit(new_classes=repainted))]) == [0]
    assert legible([renderer.frame(0, Edit(new_classes=repainted, obscured=[Obscuring(Selection((1,)))]))]) == []


def squares(count, step, top=10):
    maps = np.zeros((count, 64, 200), np.uint8)
    for index, ids in enumerate(maps):
        ids[top : top + 12, 10 + step * index : 22 + step * index] = 1
    return maps


def bridged(maps):
    masks = BridgedMasks(scene_of(maps, None), Selection((1,)), Selection())
    return np.stack([masks(index) for index in range(len(maps))])


@pytest.mark.parametrize("step", [0, 3, 14])
@pytest.mark.parametrize("gap", [np.s_[4:5], np.s_[3:8]])
def test_a_gap_is_bridged_along_the_path_of_the_object(step, gap):
    whole = squares(12, step)
    maps = whole.copy()
    maps[gap] = 0
    masks = bridged(maps)
    assert masks[whole > 0].all()
    assert masks.sum(axis=(1, 2)).max() <= 2 * 12**2


@pytest.mark.parametrize("lost", [np.s_[4:7, :30], np.s_[4:7, :16]], ids=["all of it", "half of it"])
def test_one_of_two_objects_is_bridged(lost):
    whole = squares(12, 2) | squares(12, 2, top=32)
    maps = whole.copy()
    maps[lost] = 0
    assert bridged(maps)[whole > 0].all()


def test_a_mask_that_starts_late_and_ends_early_is_held():
    whole = squares(8, 0)
    maps = whole.copy()
    maps[[0, 1, 7]] = 0
    assert bridged(maps)[whole > 0].all()


def test_nothing_is_added_for_quick_objects_or_long_absences():
    quick, absent = squares(12, 14), squares(MAX_GAP_FRAMES + 3, 0)
    absent[1:-1] = 0
    assert np.array_equal(bridged(quick), quick > 0)
    assert np.array_equal(bridged(absent), absent > 0)


def panned_sign(count, step):
    """The camera pans over a wall with a sign, class 1."""
    wall, ids = texture(96, 320).copy(), np.zeros((96, 320), np.uint8)
    wall[36:60, 150:190], ids[36:60, 150:190] = (
        np.random.default_rng(0).integers(0, 2, (6, 10, 1)).repeat(4, 0).repeat(4, 1) * 255,
        1,
    )
    return (np.stack([image[:, step * index :][:, :200] for index in range(count)]) for image in (wall, ids))


@pytest.mark.mostly_long
@pytest.mark.parametrize("step", [3, 0])
@pytest.mark.parametrize("lost", [np.s_[6:], np.s_[:-6], np.s_[2:-2]], ids=["ends early", "starts late", "long gap"])
def test_an_object_is_followed_through_the_frames_that_its_mask_lacks(lost, step):
    frames, whole = panned_sign(MAX_GAP_FRAMES + 8, step)
    maps = whole.copy()
    maps[lost] = 0
    masks = BridgedMasks(scene_of(maps, frames), Selection((1,)), Selection())
    found = np.stack([masks(index) for index in range(len(maps))])
    assert found[whole > 0].all()
    assert found.sum(axis=(1, 2)).max() <= 1.5 * whole[0].sum()


def test_an_object_that_is_gone_is_not_followed():
    frames, maps = panned_sign(12, 0)
    frames[4:], maps[4:] = texture(96, 320)[:, :200], 0
    masks = BridgedMasks(scene_of(maps, frames), Selection((1,)), Selection())
    assert not any(masks(index).any() for index in range(4, 12))


def signs(count, *places):
    """A fixed camera sees signs, each at a function of the frame's index that gives its (top, left, side)."""
    frames, maps = np.stack([texture(96, 200)] * count), np.zeros((len(places), count, 96, 200), np.uint8)
    for number, place in enumerate(places):
        for index in range(count):
            top, left, side = place(index)
            printed = np.random.default_rng(number).integers(0, 2, (side // 2, side // 2, 1)).repeat(2, 0).repeat(2, 1)
            frames[index, top : top + side, left : left + side] = 255 * printed
            maps[number, index, top : top + side, left : left + side] = 1
    return frames, maps


def hidden(maps, frames, classes=(1,), parts=()):
    masks = BridgedMasks(scene_of(maps, frames), Selection(classes), Selection(parts))
    return np.stack([masks(index) for index in range(len(maps))])


@pytest.mark.parametrize("parts", [(), (1,)], ids=["signs", "faces"])
def test_a_small_object_is_followed_beside_a_large_one(parts):
    frames, (near, far) = signs(12, lambda _: (10, 4, 70), lambda _: (36, 120, 12))
    assert hidden(near | far * (np.arange(12) < 4)[:, None, None], frames, parts=parts)[far > 0].all()


def test_a_small_object_is_followed_although_it_touches_a_large_one():
    frames, (near, far) = signs(12, lambda _: (10, 4, 70), lambda _: (36, 74, 12))
    assert hidden(near + 2 * far * (np.arange(12) < 4)[:, None, None], frames, (1, 2))[far > 0].all()


def test_an_object_stays_hidden_if_its_mask_jumps_to_a_neighbor():
    frames, (left, right) = signs(12, lambda _: (30, 40, 20), lambda _: (30, 64, 20))
    assert hidden(np.concatenate([left[:6], right[6:]]), frames)[(left | right) > 0].all()


def test_an_object_is_found_again_behind_someone_who_passes():
    frames, (sign,) = signs(14, lambda index: (30, 40 + 2 * index, 20))
    frames[6:10, :, 30:100] = 90
    assert hidden(sign * (np.arange(14) < 3)[:, None, None], frames)[sign > 0].all()


def test_neither_a_speck_nor_a_track_that_has_slipped_onto_the_background_is_followed():
    frames, (sign,) = signs(16, lambda index: (30, 10 + 6 * index, 20))
    frames[7:], sign[9:], sign[4, 80:85, 150:155] = texture(96, 200), 0, 1
    assert not hidden(sign, frames)[9:].any()


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    "edit", [{"background": "blur", "select": "2"}, {"background": "green", "select": "2"}, {"remove": "2"}, {"plate": "p.mkv"}]
)
def test_no_second_track_shows_what_an_edit_hides(edit):
    video(Path("clip.mkv"), size=(96, 128), num_tracks=2)
    write("maps/", post_and_sign(4)[1], kind="labels")
    out = None if "plate" in edit else "out.mkv"
    with pytest.raises(InputError, match="would lose its further video track"):
        vidgen.edit("clip.mkv", out, labels="maps", **edit)
    with av.open(vidgen.edit("clip.mkv", out, labels="maps", allow_loss=True, **edit)["output"]) as result:
        assert len(result.streams.video) == 1


def test_no_pass_shows_what_is_removed():
    exr("a.exr", {name: np.ones((96, 128), np.float32) for name in "RGBZ"})
    write("maps/", post_and_sign(1)[1], kind="labels")
    with pytest.raises(InputError, match="would lose its channels Z"):
        vidgen.edit("a.exr", "b.exr", labels="maps", remove="1")


def test_the_plate_of_a_blurred_background_is_blurred():
    frames, maps = post_and_sign(1)
    write("clip/", frames)
    write("maps/", maps, kind="labels")
    vidgen.edit("clip", "out/", labels="maps", select="2", background="blur", plate="plate/")
    assert max(read(name)[0][INSIDE].std() for name in ("out", "plate")) < 0.1 * frames[0][INSIDE].std()


def test_a_photo_without_the_subject_is_all_background():
    frame = post_and_sign(1)[0][0]
    write("photos/", [frame])
    Image.fromarray(frame[:90]).save("photos/z.png")

    def edit_photo(photo, out):
        if photo.stem == "z":
            raise NotFoundError("found no people")
        write(out, [frame])
        return {"overlooked": {}}

    edit_album(open_source("photos"), "out/", edit_photo, effects=EffectOptions(background="blur"), overwrite=False)
    assert read("out/z.png")[0][INSIDE].std() < 0.1 * frame[INSIDE].std()
