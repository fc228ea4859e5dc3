"""The survey pairs what shows the same scene, knows the direction or says so, and drops nothing in silence."""

import shlex
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.folder_layouts import (
    COLOR,
    GRAY,
    IDS,
    OTHER,
    STILLS,
    THIRD,
    blurred,
    graded,
    noisy,
    of_several_sizes,
    poses,
    write_layout,
)
from tests.paired_scenes import gray, panning
from vidgen.app.commands.data import check, pack, preview
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.nn import ClipDataset
from vidgen.training.survey import survey
from vidgen.training.survey.contents import have_several_sizes
from vidgen.training.survey.pair_checks import check_pairs

pytestmark = pytest.mark.usefixtures("in_tmp_path")
ROOT = Path("data")
SHOTS = {"GOPR0372_07_00": COLOR, "GOPR0374_11_01": OTHER}


@pytest.fixture
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def surveyed(files: dict):
    return survey(write_layout(ROOT, files))


def sides(found) -> tuple[str, str]:
    (source,) = found.data.condition.pictures
    return tuple((found.data.root / place).relative_to(ROOT).as_posix() for place in (source, found.data.target))


def num_frames(found) -> int:
    return sum(clip.num_frames for clip in found.sequences)


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    "names",
    [
        ("input", "groundtruth"),
        ("input", "Ground Truth"),
        ("noisy", "denoised"),
        ("low", "high"),
        ("hazy", "GT"),
        ("plate", "comp"),
        ("input", "doodle"),
        ("zed", "gt"),
        ("original", "graded"),
        ("original", "edited"),
        ("noisy", "images"),
        ("images", "target"),
        ("images", "labels"),
        ("images", "groundtruth"),
        ("hazy_images", "clear"),
        ("low_light", "label"),
        ("input_frames", "gt_frames"),
    ],
    ids=str,
)
def test_one_known_word_settles_the_direction(names):
    found = surveyed({f"{names[0]}/{{}}.png": noisy(COLOR), f"{names[1]}/{{}}.png": COLOR})
    assert sides(found) == names
    assert (found.direction_doubt, found.doubts) == (None, ())
    assert check(ROOT)["translates"] == "data/{} into data/{}".format(*names)
    assert np.array_equal(ClipDataset(ROOT, flow=None)[0]["target"][0, :, 0, 0].add(1).mul(127.5).round(), COLOR[0, 0, 0])


@pytest.mark.mostly_long
@pytest.mark.parametrize("pattern", ["{}/{{}}.png", "shot */{}/{{}}.png"])
def test_an_unknown_direction_comes_with_a_command_for_each(pattern):
    shots = ("one", COLOR), ("two", OTHER)
    files = {
        pattern.replace("*", shot).format(side): change(frames)
        for shot, frames in shots
        for side, change in (("day", list), ("night", graded))
    }
    found = surveyed(files)
    assert str(found.direction_doubt) in check(ROOT)["faults"]
    with pytest.raises(InputError, match="in which direction"):
        ClipDataset(ROOT, flow=None)
    commands = [shlex.split(line) for line in found.direction_doubt.hint.splitlines()[1:]]
    kept, other = (survey(command[2], command[4]) for command in commands)
    for again, order in ((kept, 1), (other, -1)):
        assert (again.direction_doubt, num_frames(again)) == (None, num_frames(found))
        assert [source.paths[0].resolve().parent.name for source in again.sequences[0].roles] == ["night", "day"][::order]


def in_shots(pattern: str, changes: dict) -> dict:
    return {pattern.format(shot=shot, side=side): change(clip) for shot, clip in SHOTS.items() for side, change in changes.items()}


PUBLIC_SETS = {
    "GoPro": (
        in_shots("train/{shot}/{side}/00004{{}}.png", {"blur": blurred, "blur_gamma": graded, "sharp": list})
        | {"test/GOPR0384_11_00/sharp/{}.png": THIRD},
        ("train/*/blur", "train/*/sharp"),
        16,
    ),
    "DVD": (in_shots("{shot}/{side}/0000{{}}.png", {"input": blurred, "GT": list}), ("*/input", "*/GT"), 16),
    "REDS": (
        in_shots("train/{side}/{shot}/0000000{{}}.png", {"train_blur": blurred, "train_blur_comp": noisy, "train_sharp": list}),
        ("train/train_blur", "train/train_sharp"),
        16,
    ),
    "LOL": (
        {"our485/low/{}.png": STILLS // 5, "our485/high/{}.png": STILLS, "eval15/low/{}.png": GRAY, "eval15/high/{}.png": COLOR},
        ("our485/low", "our485/high"),
        6,
    ),
    "O-HAZE": (
        {"hazy/0{}_outdoor_hazy.png": of_several_sizes(STILLS // 2 + 110), "GT/0{}_outdoor_GT.png": of_several_sizes(STILLS)},
        ("hazy", "GT"),
        6,
    ),
    "Raindrop": (
        {"train/data/{}_rain.png": blurred(STILLS), "train/gt/{}_clean.png": STILLS, "test_a/gt/{}_clean.png": COLOR},
        ("train/data", "train/gt"),
        6,
    ),
    "Rain13K": (
        {"train/Rain13K/input/{}.png": noisy(STILLS), "train/Rain13K/target/{}.png": STILLS},
        ("train/Rain13K/input", "train/Rain13K/target"),
        6,
    ),
    "Rain100L": ({"rain-{}.png": noisy(STILLS), "norain-{}.png": STILLS}, ("rain-*.png", "norain-*.png"), 6),
    "SIDD": (
        {
            f"Data/000{number}_001_S6/000{number}_{side}_SRGB_01{{}}.png": change([still, still])
            for number, still in enumerate(STILLS)
            for side, change in (("NOISY", noisy), ("GT", list))
        },
        ("Data/*/*_NOISY_*.png", "Data/*/*_GT_*.png"),
        12,
    ),
}
OWN_SETS = {
    "shots of videos": (in_shots("{shot}/{side}.mkv", {"input": gray, "output": list}), ("*/input.mkv", "*/output.mkv"), 16),
    "videos of shots": (in_shots("{shot}_{side}.mkv", {"before": gray, "after": list}), ("*_before.mkv", "*_after.mkv"), 16),
    "folders of shots": (in_shots("{shot}_{side}/{{}}.png", {"lq": blurred, "hq": list}), ("*_lq", "*_hq"), 16),
    "two videos": ({"input.mkv": GRAY, "groundtruth.mkv": COLOR}, ("input.mkv", "groundtruth.mkv"), 8),
    "one folder": ({"plate.100{}.png": GRAY, "comp.100{}.png": COLOR}, ("plate.*.png", "comp.*.png"), 8),
    "stills in one folder": ({"{word}_input.png": gray(STILLS), "{word}_gt.png": STILLS}, ("*_input.png", "*_gt.png"), 6),
    "sides of two splits": (
        {f"{split}_{side}/{{}}.png": each for split in ("train", "val") for side, each in (("blur", GRAY), ("sharp", COLOR))},
        ("train_blur", "train_sharp"),
        8,
    ),
    "shots of two splits": (
        in_shots("{shot}/{side}/{{}}.png", {"blur": blurred, "sharp": list})
        | {"val_1/blur/{}.png": blurred(THIRD), "val_1/sharp/{}.png": THIRD},
        ("*/blur", "*/sharp"),
        16,
    ),
}


@pytest.mark.mostly_long
@pytest.mark.parametrize("name", PUBLIC_SETS | OWN_SETS)
def test_a_data_set_is_paired_as_it_comes(name):
    files, expected, count = (PUBLIC_SETS | OWN_SETS)[name]
    found = surveyed(files)
    assert (sides(found), num_frames(found), found.direction_doubt, found.doubts) == (expected, count, None, ())
    assert check_pairs(found.sequences).doubts == ()
    report = check(ROOT)
    assert not any(part["faults"] for part in report.get("parts", [report]))
    assert preview(ROOT, Path("preview.png"))["rows"] > 1


@pytest.mark.long
def test_shots_can_be_packed():
    found = surveyed(PUBLIC_SETS["DVD"][0])
    pack(ROOT, Path("shards"))
    packed = survey("shards")
    assert packed.data.condition.pictures == found.data.condition.pictures
    assert np.array_equal(packed.sequences[1].read(3)["target"].pixels, OTHER[3])


def test_shots_that_show_one_place_are_not_translated_into_each_other():
    found = surveyed({f"{shot}/{side}/{{}}.png": each for shot in "xy" for side, each in (("blur", GRAY), ("sharp", COLOR))})
    assert sides(found) == ("*/blur", "*/sharp")


def with_bars(frames: np.ndarray) -> np.ndarray:
    bars = frames.copy()
    bars[:, :12] = bars[:, -12:] = 0
    return bars


FAST = [panning(48, seed=seed)[::6] for seed in range(2)]


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    ("files", "doubt"),
    [
        ({"monday/{}.png": COLOR, "tuesday/{}.png": OTHER}, None),
        ({"monday/{}.png": with_bars(FAST[0]), "tuesday/{}.png": with_bars(FAST[1])}, None),
        ({"monday/{}.png": COLOR, "tuesday/{}.png": OTHER[:7], "dark alley/{}.png": THIRD}, None),
        ({"video1/{}.png": COLOR, "video2/{}.png": OTHER}, None),
        ({"monday/a.mkv": COLOR, "monday/b.mkv": THIRD, "tuesday/a.mkv": OTHER, "tuesday/c.mkv": THIRD[::-1]}, None),
        ({"monday/{}.png": COLOR, "tuesday/{}.png": COLOR[:7]}, "show the same scene, but are not read as a pair"),
        ({"yard/one/{}.png": COLOR, "yard/two/{}.png": graded(COLOR)}, "vidgen train data/yard/one --target data/yard/two"),
        ({"before/{}.png": COLOR, "after/{}.png": OTHER}, "do not show the same scene"),
        ({"before.mkv": COLOR, "after.mkv": OTHER, "park.mkv": THIRD}, "do not show the same scene"),
        ({"walk_gray.mkv": COLOR, "walk_color.mkv": OTHER[:7], "park.mkv": THIRD}, None),
        ({"input.mkv": COLOR, "output.mkv": OTHER}, "do not show the same scene"),
        ({"walk.mkv": COLOR, "walk_final.mkv": graded(COLOR), "park.mkv": THIRD}, None),
        ({"gray.mkv": GRAY, "color.mkv": COLOR[:7]}, "the frame counts must match"),
        ({"day.mkv": COLOR, "night.mkv": graded(COLOR)}, "vidgen train data/day.mkv --target data/night.mkv"),
    ],
)
def test_clips_that_are_no_pair_are_all_learned_from(files, doubt):
    found = surveyed(files)
    assert not found.is_paired
    assert num_frames(found) == sum(map(len, files.values())) == len(ClipDataset(ROOT, 1, flow=None))
    assert [doubt in each.text for each in found.doubts] == [True] * bool(doubt)
    assert check(ROOT)["faults"] == []


def test_an_input_and_its_output_that_cannot_be_paired_are_a_fault():
    (doubt,) = surveyed({"input.mkv": GRAY, "output.mkv": COLOR[:7]}).doubts
    assert (doubt.kind, "the frame counts must match" in doubt.text) == ("fault", True)


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    ("own", "other", "command"),
    [
        ("frames", "output", "data/frames --target data/output"),
        ("images", "stylized", "data/images --target data/stylized"),
        ("images", "blurred", "data/blurred --target data/images"),
        ("frames", "frames_graded", "data/frames --target data/frames_graded"),
    ],
)
def test_results_beside_a_data_set_do_not_make_it_a_pair(own, other, command):
    found = surveyed({f"{own}/{{}}.png": COLOR, f"{other}/{{}}.png": graded(COLOR)})
    assert (found.data.target, found.is_paired, found.other_inputs) == (own, False, (other,))
    assert f"data/{other}: is not read in training; to learn from it: vidgen train {command}" in check(ROOT)["notes"]


def test_drawings_need_no_edges_in_common():
    assert sides(surveyed({"keypoints/{}.png": poses(), "person/{}.png": COLOR})) == ("keypoints", "person")


@pytest.mark.mostly_long
@pytest.mark.parametrize("names", [("source", "target"), ("input", "output"), ("input", "gt"), ("train/input", "train/target")])
def test_folders_that_name_both_roles_need_no_edges_in_common(names):
    found = surveyed({f"{names[0]}/{{}}.png": OTHER, f"{names[1]}/{{}}.png": COLOR})
    assert sides(found) == names
    assert check_pairs(found.sequences).doubts[0].kind == "fault"
    assert ClipDataset(ROOT, flow=None)[0].keys() == {"frames", "target"}


@pytest.mark.parametrize("clip", ["walk.mkv", "{}.png"])
@pytest.mark.parametrize("are_empty", [True, False])
def test_folders_that_only_sound_like_a_pair_do_not_hide_a_clip(clip, are_empty):
    write_layout(ROOT, {clip: COLOR} | ({} if are_empty else {"plates/{}.png": OTHER, "final/{}.png": THIRD}))
    for name in ("plates", "final"):
        (ROOT / name).mkdir(exist_ok=True)
    (found,) = survey(ROOT).sequences
    assert np.array_equal(found.read(0)["target"].pixels, COLOR[0])


@pytest.mark.parametrize(("source", "target"), [("before.mkv", "after.mkv"), ("gray.mkv", "color.mkv")])
def test_a_clip_beside_a_pair_is_named(source, target):
    found = surveyed({source: GRAY, target: COLOR, "park.mkv": OTHER})
    assert tuple(map(str, found.doubts)) == (
        f"data/park.mkv: not read in training, since data/{source} and data/{target} are a pair",
    )


def test_further_labeled_data_sets_are_named():
    found = surveyed({f"{shot}/{role}/{{}}.png": each for shot in "xy" for role, each in (("images", COLOR), ("labels", IDS))})
    assert found.doubts[0].text.startswith("data/y: not read in training")


def test_label_maps_that_were_saved_as_jpegs_do_not_become_targets():
    maps = [np.array([[200, 30, 30], [20, 20, 160], [90, 200, 90]], np.uint8)[ids] for ids in IDS]
    write_layout(ROOT, {"images/{}.png": COLOR.repeat(4, axis=1).repeat(4, axis=2)})
    (ROOT / "gt").mkdir()
    for index, pixels in enumerate(maps):
        (ROOT / f"gt/{index}.jpg").write_bytes(cv2.imencode(".jpg", pixels.repeat(4, axis=0).repeat(4, axis=1))[1].tobytes())
    assert "translates" not in check(ROOT)


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    "names", [("{word}", "gt_{word}"), ("in-{word}", "{word}-out"), ("{word}", "{word}x2"), ("r{}", "{} copy")]
)
@pytest.mark.parametrize("is_given", [False, True])
def test_stills_of_any_size_pair_by_name(names, is_given):
    stills = of_several_sizes(STILLS)
    write_layout(ROOT, {f"source/{names[0]}.png": graded(stills), f"target/{names[1]}.png": stills})
    found = survey(ROOT / "source", ROOT / "target") if is_given else survey(ROOT)
    pairs = [[frame.pixels for frame in clip.read(0).values()] for clip in found.sequences]
    assert len(pairs) == len(stills)
    assert all(np.array_equal(graded([target])[0], given) for target, given in pairs)


def test_one_odd_size_among_many_stills_is_found():
    frames = [*[COLOR[0, :8, :8]] * 99, COLOR[0, :16, :8]]
    assert have_several_sizes(sorted(write_layout(ROOT, {"{:03}.png": frames}).iterdir()))


def test_a_suffix_that_changes_the_order_crosses_no_stills():
    for name, still in zip(("pier", "pier 2", "pier_at_night"), STILLS, strict=False):
        images.write_png(ROOT / f"a/{name}.png", gray(still[None])[0])
        images.write_png(ROOT / f"b/{name}_zgt.png", still)
    found = survey(ROOT / "a", ROOT / "b")
    assert [[source.paths[0].stem.removesuffix("_zgt") for source in clip.roles] for clip in found.sequences] == [
        [name, name] for name in ("pier 2", "pier_at_night", "pier")
    ]


@pytest.mark.parametrize("is_given", [False, True])
def test_stills_without_a_partner_are_named(is_given):
    write_layout(ROOT, {"day/{word}.png": STILLS, "night/n_{word}.png": graded(STILLS)})
    (ROOT / "day/barn.png").unlink(), (ROOT / "night/n_garden.png").unlink()
    with pytest.raises(InputError, match="without a partner: barn, garden"):
        survey(ROOT / "day", ROOT / "night") if is_given else survey(ROOT)


@pytest.mark.parametrize("pattern", ["{}.%04d.png", "{}.*.png"])
def test_patterns_name_the_sides(pattern):
    write_layout(ROOT, {"plate.100{}.png": GRAY, "comp.100{}.png": COLOR})
    found = survey(ROOT / pattern.format("plate"), ROOT / pattern.format("comp"))
    target, given = found.sequences[0].read(3).values()
    assert np.array_equal([given.pixels, target.pixels], [GRAY[3], COLOR[3]])
    assert num_frames(survey(ROOT / pattern.format("comp"))) == 8
    with pytest.raises(InputError, match="match"):
        survey(ROOT / pattern.format("plate"), ROOT / pattern.format("typo"))


def test_an_input_among_several_unrelated_videos_is_no_pair():
    names = [f"{shot}/{name}.mkv" for shot in ("birds", "fish", "sky") for name in ("input", "first", "second")]
    files = {name: panning(8, seed=seed) for seed, name in enumerate(names)}
    found = surveyed(files | {"sky/first.mkv": gray(files["sky/input.mkv"])})
    assert (found.is_paired, len(found.sequences)) == (False, 9)


@pytest.mark.long
def test_a_data_set_for_pytorch_corrects_an_offset():
    frames = panning(23)
    write_layout(ROOT, {"input.mkv": frames[3:], "target.mkv": 255 - frames[:20]})
    item = ClipDataset(ROOT, flow=None)[2]
    assert (item["frames"] + item["target"]).abs().max() < 0.02
    item = ClipDataset(ROOT, flow=None, is_checked=False)[2]
    assert (item["frames"] + item["target"]).abs().max() > 0.2
