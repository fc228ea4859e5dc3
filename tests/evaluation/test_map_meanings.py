"""Maps mean what their makers meant: their range, their sky, their classes and their times."""

import json
from pathlib import Path

import cv2
import matplotlib
import numpy as np
import pytest

from tests.map_formats import in_rgb, write_exr, write_video
from tests.maps import BOX, POLE, depth_of, panning, write_frames
from vidgen.app import cli
from vidgen.editing.map_steadying.clips import steadied
from vidgen.errors import InputError
from vidgen.evaluation import evaluate_maps
from vidgen.media import labels
from vidgen.media.maps import are_label_maps, open_maps, seem_to_be_depth
from vidgen.media.sources import ArraySource

FOOTAGE, IDS = panning(8)
DEPTH, ALPHA = depth_of(IDS), np.float32(IDS == BOX)
CLASSES = np.uint8(np.select([IDS == POLE, IDS == BOX], [1, 2], 0))
SKY = np.s_[:, :20]


@pytest.fixture(autouse=True)
def _workplace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(capsys):
    def run(*words):
        assert cli.main(["--json", *words]) == 0, capsys.readouterr().err
        document = json.loads(capsys.readouterr().out)
        return {key: entry["value"] for key, entry in document.get("metrics", {}).items()}

    return run


def with_sky(maps, mark):
    maps = maps.copy()
    maps[SKY] = mark
    return maps


def write_table(name, names, values):
    table = labels.LabelTable(tuple(names), labels.distinct_colors(len(names)), tuple(values))
    Path(f"{name}.table.json").write_text(json.dumps(table.to_dict()), encoding="utf-8")


# --- the programs of the field, as their writers save maps ------------------------------------------------------------------


@pytest.mark.parametrize("name", ["clip_depths.npz", "clip_depths_exr", "clip_vis.mp4", "gray_vis.mp4"])
def test_video_depth_anything(name, run):
    disparity = with_sky(900 / DEPTH, 0)
    np.savez_compressed("clip_depths.npz", depths=disparity)
    for index, one in enumerate(disparity):
        write_exr(f"clip_depths_exr/frame_{index:05d}.exr", {"Z": one})
    levels = np.uint8(disparity / disparity.max() * 255)
    write_video(
        "clip_vis.mp4",
        np.uint8(np.array(matplotlib.colormaps["inferno"].colors)[levels] * 255),
        "libx264",
        "yuv420p",
        "rgb24",
        crf="18",
    )
    write_video("gray_vis.mp4", levels, "libx264", "yuv420p", "gray", crf="18")
    np.save("truth.npy", with_sky(DEPTH, 0))
    assert run("evaluate", name, "--kind", "depth", "--target", "truth.npy")["abs_rel"] < (0.05 if ".mp4" in name else 1e-5)


def test_the_clips_of_one_folder_of_results_are_paired_without_their_endings():
    for name, maps in (("boat", DEPTH), ("train", DEPTH[..., ::-1])):
        np.savez(f"{name}_depths.npz", depths=maps)
        np.save(f"{name}_true.npy", maps)
    report = evaluate_maps("*_depths.npz", kind="depth", target="*_true.npy")
    assert (list(report.maps.clips), report["abs_rel"]) == (["boat", "train"], pytest.approx(0, abs=1e-5))


@pytest.mark.parametrize("name", ["pha.mp4", "pha", "com"])
def test_robust_video_matting(name, run):
    levels = np.uint8(255 * ALPHA)
    write_video("pha.mp4", in_rgb(levels), "h264", "yuv420p", "rgb24", b="1000000")
    write_frames(Path("pha"), levels)
    write_frames(Path("com"), np.concatenate([FOOTAGE * (levels > 0)[..., None], levels[..., None]], axis=3))
    np.save("truth.npy", ALPHA)
    assert run("evaluate", name, "--kind", "matte", "--target", "truth.npy")["mad"] < 1


@pytest.mark.parametrize(
    ("predicted", "true", "void"),
    [([0, 5, 13], [7, 17, 26], 1), ([1, 94, 21], [1, 94, 21], 0), ([0, 93, 20], [1, 94, 21], 0), ([0, 5, 13], [0, 5, 13], 255)],
    ids=["Cityscapes", "ADE20K by its metric", "ADE20K by its inferencer", "train ids"],
)
def test_mmsegmentation(predicted, true, void, run):
    truth = np.uint8(true)[CLASSES]
    truth[:, -6:] = void
    maps = write_frames(Path("pred"), np.uint8(predicted)[CLASSES])
    assert run("evaluate", maps, "--kind", "labels", "--target", write_frames(Path("truth"), truth))["miou"] == 1


@pytest.mark.parametrize(("kind", "score", "best"), [("depth", "abs_rel", 0), ("matte", "mad", 0), ("labels", "miou", 1)])
@pytest.mark.parametrize("index_pass", ["IndexOB", "Object Index"], ids=["4", "5"])
def test_blender(index_pass, kind, score, best, run):
    for index, (alpha, picture) in enumerate(zip(ALPHA, np.float32(FOOTAGE / 255), strict=True)):
        passes = {f"Combined.{name}": np.float16(picture[..., place] * alpha) for place, name in enumerate("RGB")}
        passes |= {f"Normal.{name}": picture[..., place] for place, name in enumerate("XYZ")}
        passes |= {"Combined.A": np.float16(alpha), "Depth.Z": with_sky(DEPTH, 1e10)[index], "Denoising Depth.Z": 0 * alpha}
        passes |= {
            "Mist.Z": DEPTH[index] ** 2 / 99,
            "Denoising Roughness.X": alpha / 2,
            f"{index_pass}.X": np.float32(CLASSES[index]),
        }
        write_exr(f"render/{index + 1:04d}.exr", {f"ViewLayer.{name}": values for name, values in passes.items()})
    np.save("truth.npy", {"depth": DEPTH, "matte": ALPHA, "labels": CLASSES}[kind])
    for maps, truth in (("render", "truth.npy"), ("truth.npy", "render")):
        assert run("evaluate", maps, "--kind", kind, "--target", truth)[score] == pytest.approx(best, abs=1e-5)


# --- sky and holes --------------------------------------------------------------------------------------------------------

MARKS = [np.float32(1e10), np.float32(1000), np.float16(65504), np.float32("inf"), np.uint16(65535)]


@pytest.mark.parametrize("mark", MARKS, ids=str)
def test_the_sky_enters_no_fit_and_no_mean(mark, run):
    scales = np.float32([1, 1.2, 0.9, 1, 1.1, 0.8, 1, 1])[:, None, None]
    np.save("depth.npy", with_sky((DEPTH * scales * (5000 if mark.dtype == np.uint16 else 1)).astype(mark.dtype), mark))
    run("deflicker", "depth.npy", "--kind", "depth", "--source", write_frames(Path("footage"), FOOTAGE), "-o", "steady.npy")
    assert (np.load("steady.npy")[SKY] == mark).all()
    report = evaluate_maps("steady.npy", kind="depth", source=FOOTAGE, target=DEPTH)
    assert report["abs_rel"] < 0.01
    assert report["rtc"] > 0.95
    assert not report.findings


@pytest.mark.parametrize(("maps", "mark", "instead"), [(1 / DEPTH, 0, 0.05), (DEPTH, 1e10, 40), (DEPTH, np.inf, 40)], ids=str)
@pytest.mark.parametrize("frames", [np.s_[1::2], np.s_[4:5]], ids=["alternating", "once"])
def test_a_sky_that_flickers_is_found_and_steadied(maps, mark, instead, frames, run):
    spoiled = with_sky(maps, mark)
    spoiled[frames, :20] = instead
    np.save("depth.npy", spoiled)
    assert [finding.kind for finding in evaluate_maps(spoiled, kind="depth", source=FOOTAGE).findings] == ["depth_flicker"]
    run("deflicker", "depth.npy", "--kind", "depth", "--source", write_frames(Path("footage"), FOOTAGE), "-o", "steady.npy")
    assert (np.load("steady.npy")[SKY] == mark).mean() > 0.97
    assert np.median(np.abs(np.load("steady.npy") / maps - 1)[:, 20:]) < 0.01


def test_holes_of_a_sensor_are_no_sky_and_no_error():
    holed = DEPTH * (np.random.default_rng(0).random(DEPTH.shape) > 0.05)
    holed[1::2, :20] = 0
    report = evaluate_maps(holed, kind="depth", source=FOOTAGE, target=DEPTH)
    assert report["abs_rel"] < 1e-5
    assert not report.findings
    clean = evaluate_maps(DEPTH, kind="depth", source=FOOTAGE, target=DEPTH)
    assert [report[name] for name in ("opw", "rtc", "tcc")] == pytest.approx(
        [clean[name] for name in ("opw", "rtc", "tcc")], abs=0.01
    )


@pytest.mark.parametrize("mark", [0, np.nan, 1e10])
def test_holes_and_sky_flatter_no_score(mark):
    noisy = DEPTH * np.random.default_rng(0).uniform(0.9, 1.1, DEPTH.shape).astype(np.float32)
    noisy[:, : len(DEPTH[0]) // 2] = mark
    report = evaluate_maps(noisy, kind="depth", source=FOOTAGE, target=DEPTH)
    assert report["rtc"] < 0.2
    assert report["tcc"] < 0.25


def test_the_sky_does_not_take_the_depth_of_a_thing_that_appears_before_it():
    maps = with_sky(1 / DEPTH, 0)
    maps[1:, 4:16, 20:40] = np.quantile(maps[maps > 0], 0.3)
    assert not next(steadied(open_maps(maps, "depth"), ArraySource(FOOTAGE)))[:20].any()


def test_millimeters_near_the_limit_of_their_files_stay_millimeters():
    scales = np.float32([1, 1.2, 0.8, 1, 1.1, 0.8, 1, 1])[:, None, None]
    true = DEPTH * (50000 / DEPTH.max())
    maps = np.uint16(true * scales)
    maps[2, 30:40, 30:40] = 65000
    result = np.stack(list(steadied(open_maps(maps, "depth"), ArraySource(FOOTAGE))))
    assert np.median(result / true) == pytest.approx(1, abs=0.03)


# --- kind and range -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("scale", [np.float32(255), np.float32(65535), np.uint16(255), np.int64(1), np.uint8(1)], ids=repr)
def test_the_range_of_a_matte_is_that_of_its_whole_clip(scale):
    matte = np.zeros((30, *ALPHA.shape[1:]), np.float32)
    matte[3] = ALPHA[0]
    assert np.array_equal(list(open_maps((matte * scale).astype(scale.dtype), "matte")), matte)


def test_an_alpha_that_is_opaque_at_first_is_the_matte():
    alpha = np.concatenate([np.ones_like(ALPHA[1:]), ALPHA[:1]])
    frames = np.concatenate([FOOTAGE, np.uint8(255 * alpha[..., None])], axis=3)
    assert np.array_equal(list(open_maps(write_frames(Path("cutout"), frames), "matte")), alpha)


@pytest.mark.parametrize("alpha", [0, 255])
def test_an_alpha_that_never_changes_leaves_the_matte_to_the_gray(alpha):
    frames = np.uint8(np.concatenate([in_rgb(255 * ALPHA), np.full((*ALPHA.shape, 1), alpha)], axis=3))
    assert np.array_equal(list(open_maps(write_frames(Path("mattes"), frames), "matte")), ALPHA)


def test_logits_stay_logits_and_a_range_with_two_readings_is_refused(run):
    logits = 24 * ALPHA - 12
    logits[4, 5:15, 5:15] = 12
    np.save("logits.npy", logits)
    run("deflicker", "logits.npy", "--kind", "matte", "--source", write_frames(Path("footage"), FOOTAGE), "-o", "steady.npy")
    assert np.load("steady.npy") == pytest.approx(24 * ALPHA - 12, abs=0.1)
    with pytest.raises(InputError, match="may be logits, or alpha from -1 to 1"):
        open_maps(2 * ALPHA - 1, "matte")


def test_colored_depth_may_begin_with_black():
    levels = np.uint8(255 * 2 / DEPTH)
    frames = np.stack([cv2.applyColorMap(one, cv2.COLORMAP_MAGMA)[..., ::-1] for one in levels])
    frames[0] = 0
    assert np.array_equal(list(open_maps(frames, "depth"))[1:], levels[1:])


def test_depth_without_a_kind_is_told_from_a_gray_photograph():
    assert seem_to_be_depth(write_frames(Path("depth"), np.uint16(1000 * DEPTH)))
    write_exr("render/0.exr", {"Z": DEPTH[0]})
    assert seem_to_be_depth("render")
    assert not seem_to_be_depth(write_frames(Path("photo"), FOOTAGE[..., 1] * np.uint16(257)))


def test_a_cartoon_with_one_flash_is_no_label_map():
    cartoon = np.uint8([(120, 190, 230), (80, 160, 70), (200, 60, 50)])[np.repeat(CLASSES, 2, axis=0)]
    assert are_label_maps(write_frames(Path("steady"), cartoon))
    cartoon[2] += 12
    assert not are_label_maps(write_frames(Path("flash"), cartoon))


# --- classes --------------------------------------------------------------------------------------------------------------


def test_classes_are_compared_by_name_and_one_that_the_maps_lack_counts():
    write_table("maps", ["Road", "pedestrian"], [4, 2])
    write_table("truth", ["road", "person", "boat"], [0, 1, 2])
    maps, truth = write_frames(Path("maps"), np.uint8([4, 2, 2])[CLASSES]), write_frames(Path("truth"), CLASSES)
    classes = evaluate_maps(maps, kind="labels", target=truth).maps.classes["miou"]
    assert classes == pytest.approx({"Road": 1, "pedestrian": (CLASSES == 1).sum() / (CLASSES > 0).sum(), "boat": 0})


def test_clips_with_different_tables_are_pooled_by_name():
    for clip, names in {"a": ["road", "pole", "car"], "b": ["sky", "car", "pole"]}.items():
        for side in ("maps", "truth"):
            write_frames(Path(side, clip), CLASSES)
            write_table(f"{side}/{clip}", names, range(3))
    assert evaluate_maps("maps", kind="labels", target="truth").maps.classes["miou"].keys() == {"road", "pole", "car", "sky"}


def test_an_unknown_numbering_is_refused_and_both_hints_work(run, capsys):
    words = ["evaluate", write_frames(Path("maps"), np.uint8([9, 0, 4])[CLASSES]), "--target", write_frames(Path("truth"), CLASSES)]
    assert cli.main(words) == 2
    assert "it has 9 for 0, 4 for 2, 0 for 1" in capsys.readouterr().err
    Path("own.csv").write_text("name,id\nwall,9\npole,0\nbox,4\n", encoding="utf-8")
    Path("true.csv").write_text("name,id\nwall,0\npole,1\nbox,2\n", encoding="utf-8")
    assert run(*words, "--label-encoding", "own.csv", "--target-encoding", "true.csv")["miou"] == 1
    assert run(*words, "--label-encoding", "ids")["miou"] == 0


def test_the_colors_of_cityscapes_meet_its_train_ids():
    colors = np.uint8([(128, 64, 128), (220, 20, 60), (0, 0, 142)])[CLASSES]
    assert evaluate_maps(np.uint8([0, 11, 13])[CLASSES], kind="labels", target=colors)["miou"] == 1


def test_the_id_0_counts_for_all_compared_maps_if_one_has_it():
    truth = CLASSES + 1
    truth[:, :4] = 0
    report = evaluate_maps(CLASSES + 1, kind="labels", target=truth, compare={"whole": truth})
    assert report["miou"] < 0.75 < report.compared["whole"]["miou"]


def test_maps_that_are_simply_wrong_are_scored():
    wrong = np.random.default_rng(0).integers(0, 9, CLASSES.shape, np.uint8)
    assert evaluate_maps(wrong, kind="labels", target=CLASSES)["miou"] < 0.1


def test_the_class_255_counts_among_hundreds_of_classes():
    truth = np.uint16([300, 255, 65535])[CLASSES]
    assert list(evaluate_maps(truth, kind="labels", target=truth).maps.classes["miou"]) == ["class 255", "class 300"]


# --- time -----------------------------------------------------------------------------------------------------------------


@pytest.fixture
def half_rate():
    write_video("clip.mkv", FOOTAGE, "ffv1", "bgr0", "rgb24", rate=24)
    write_video("depth.mkv", np.uint16(1000 * DEPTH[::2]), "ffv1", "gray16le", rate=12)


@pytest.mark.usefixtures("half_rate")
def test_maps_of_half_the_rate_meet_their_footage_and_their_truth(run):
    np.save("truth.npy", DEPTH)
    run("deflicker", "depth.mkv", "--kind", "depth", "--source", "clip.mkv", "-o", "steady.mkv")
    scores = run("evaluate", "steady.mkv", "--kind", "depth", "--source", "clip.mkv", "--target", "truth.npy")
    assert scores["rtc"] > 0.95
    assert scores["abs_rel"] < 0.005


@pytest.mark.usefixtures("half_rate")
def test_a_stack_of_half_the_rate_is_told_which_rate_to_give(run, capsys):
    np.save("depth.npy", DEPTH[::2])
    assert cli.main(words := ["evaluate", "depth.npy", "--kind", "depth", "--source", "clip.mkv"]) == 2
    assert "--fps 12" in capsys.readouterr().err
    assert run(*words, "--fps", "12")["rtc"] > 0.95


@pytest.mark.usefixtures("half_rate")
def test_equally_many_frames_of_two_rates_are_not_paired():
    with pytest.raises(InputError, match=r"4 frames at 12 fps, but the footage .* has 4 frames at 24 fps"):
        evaluate_maps("depth.mkv", kind="depth", source="clip.mkv[:4]")


@pytest.mark.parametrize("axis", [1, 2])
def test_maps_beside_or_below_their_footage_are_refused(axis):
    with pytest.raises(InputError, match="side by side"):
        evaluate_maps(np.concatenate([DEPTH, DEPTH], axis), kind="depth", source=FOOTAGE)


def test_truncated_maps_are_scored_on_request_but_pass_no_gate():
    write_video("whole.mkv", np.random.default_rng(0).integers(0, 256, IDS.shape, np.uint8), "ffv1", "gray", g="1")
    Path("cut.mkv").write_bytes((content := Path("whole.mkv").read_bytes())[: len(content) * 3 // 4])
    report = evaluate_maps("cut.mkv", kind="matte", target="whole.mkv", allow_truncated=True, fail_if=["mad>1"])
    assert report["mad"] == 0
    assert "truncated" in report.unchecked[0]


def test_maps_of_every_third_frame_meet_the_files_with_their_numbers():
    Path("maps").mkdir()
    for index in (1, 4, 7):
        np.save(f"maps/{index}.npy", CLASSES[index])
    assert evaluate_maps("maps", kind="labels", target=write_frames(Path("truth"), CLASSES))["miou"] == 1
