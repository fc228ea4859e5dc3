"""Real texture from the frames that a model keeps at the size of its clip."""

import cv2
import numpy as np
import pytest
from safetensors.numpy import load, save

import vidgen
from tests import tiny
from vidgen.app import cli
from vidgen.errors import CheckpointError
from vidgen.inference import loading
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.labels import LabelTable, plain
from vidgen.models.scene import matching
from vidgen.models.scene.footage import Footage, pack
from vidgen.models.scene.texturing import Texturer
from vidgen.system import cpus
from vidgen.system.config import dump
from vidgen.training.settings import load_run_config

WALL = cv2.resize(np.random.default_rng(0).integers(60, 200, (24, 90, 3), np.uint8), (720, 192), interpolation=cv2.INTER_CUBIC)
GRAY = np.full((192, 256, 3), 130, np.uint8)


def picture(time):
    """A pan along a wall, at twice the size of its label maps."""
    return WALL[:, 4 * time : 4 * time + 256].copy()


def labels(time, box=(0, 0)):
    rows, columns = np.mgrid[:96, 2 * time : 2 * time + 128]
    ids = (rows > 72 + 12 * np.sin(columns / 7)).astype(np.int64)
    ids[16 + box[1] : 40 + box[1], 40 - 2 * time + box[0] : 68 - 2 * time + box[0]] = 2
    return ids


@pytest.fixture(scope="module")
def footage():
    return Footage(pack((labels(time), picture(time), time % 4 == 0) for time in range(9)), "the model")


def textured(footage, drawn, ids, last):
    return (last or Texturer.of(footage, drawn.shape[:2], plain(4))).step(drawn, ids)


@pytest.mark.long
def test_a_moved_object_takes_its_texture_along_and_leaves_none_behind(footage):
    result, _ = textured(footage, GRAY, labels(4, (48, 8)), None)
    own, left = picture(4)[40:72, 72:112], result[40:72, 72:112]
    assert cv2.absdiff(result[56:88, 168:208], own).mean() < 3
    assert abs(np.corrcoef(left.ravel(), own.ravel())[0, 1]) < 0.3 < left.std() / own.std()


@pytest.mark.parametrize(("degrees", "factor"), [(0, 1), (0, 1.4), (35, 1)])
def test_a_copy_is_inferred_from_its_outline(footage, degrees, factor):
    filmed, matrix = labels(4), cv2.getRotationMatrix2D((45, 28), degrees, factor) + np.outer((50, 2), (0, 0, 1))
    wanted = np.where(cv2.warpAffine((filmed == 2).astype(np.uint8), matrix, (128, 96)), 2, filmed)
    found = matching.inferred_arrangement(filmed, wanted, footage.scene(footage.size).layout)
    assert not found.hole.any()
    assert found.layers[0].transform.matrix @ (32, 16, 1) == pytest.approx(matrix @ (32, 16, 1), abs=1)


def test_a_map_that_is_only_similar_to_a_kept_one_is_no_edit_of_it(footage):
    assert matching.edited_frame(footage, footage.scene(footage.size).layout, np.roll(labels(4), (3, 1), (0, 1)), 3) is None


def test_an_unfilmed_object_gets_an_exemplar_and_keeps_it(footage):
    last = None
    for left in (10, 14):
        ids = np.full((96, 128), 3)
        ids[50:74, left : left + 28] = 2
        result, last = textured(footage, GRAY, ids, last)
        assert cv2.absdiff(result[108:140, 2 * left + 8 : 2 * left + 48], picture(4)[40:72, 72:112]).mean() < 3
        assert np.array_equal(result[:96], GRAY[:96])


def test_patches_have_the_colors_of_the_network_and_follow_the_flow(footage):
    ids, flow = np.zeros((96, 128), int), np.full((96, 128, 2), (3, 0), np.float32)
    first, texturer = Texturer.of(footage, GRAY.shape[:2], plain(4)).synthesize(GRAY - 40, ids, ids == 0)
    second, _ = texturer.synthesize(GRAY - 40, ids, ids == 0, flow)
    assert first.mean() == pytest.approx(90, abs=3)
    assert first.std() > 15
    assert cv2.absdiff(first[:, 56:206], second[:, 50:200]).mean() < 2


def test_on_a_street_the_last_frame_is_carried_beyond_the_clip(footage):
    table = LabelTable(("building", "road", "sign", "sky"), plain(4).colors, (0, 1, 2, 3))
    result, _ = Texturer.of(footage, GRAY.shape[:2], table).step(GRAY, labels(9))
    assert cv2.absdiff(result, picture(9))[:, 40:200].mean() < 14  # gray is 28 away


@pytest.mark.long
def test_a_subject_that_has_all_the_borders_is_recognized_elsewhere():
    footage, last = Footage(pack((labels(time) // 2, picture(time), True) for time in range(5)), "the model"), None
    for time in range(5):
        result, last = textured(footage, GRAY, labels(time, (48, 8)) // 2, last)
        assert cv2.absdiff(result, picture(time))[120:].mean() < 3


def test_one_of_two_things_of_a_class_moves_with_its_texture():
    before, after = labels(4), labels(4, (32, 16))
    before[4:28, 100:124] = after[4:28, 100:124] = 2
    result, _ = textured(Footage(pack([(before, picture(4), True)] * 2), "the model"), GRAY, after, None)
    assert cv2.absdiff(result[72:104, 136:176], picture(4)[40:72, 72:112]).mean() < 3
    assert cv2.absdiff(result, picture(4))[16:48, 208:240].mean() < 3


def test_labels_win_over_the_footage(footage):
    painted = labels(4)
    painted[10:40, 80:120] = 3
    assert cv2.absdiff(textured(footage, GRAY, painted, None)[0], GRAY)[32:68, 172:228].max() <= 1


def test_a_frame_that_looked_different_from_its_keyframes_is_shown_as_it_was():
    kept = {0: np.zeros_like(GRAY), 4: np.full_like(GRAY, 200)}
    footage = Footage(pack((labels(time), kept.get(time, picture(time)), time in kept) for time in range(5)), "the model")
    assert cv2.absdiff(textured(footage, GRAY, labels(2), None)[0], picture(2)).mean() < 3


def test_fine_detail_does_not_pulse_with_the_keyframes():
    grain = np.random.default_rng(1).normal(128, 12, (192, 300, 1)).repeat(3, axis=2).astype(np.uint8)
    pictures = [cv2.warpAffine(grain, np.array([[1, 0, -4.0 * time], [0, 1, 0]]), (256, 192)) for time in range(9)]
    footage = Footage(pack((labels(time), pictures[time], time % 4 == 0) for time in range(9)), "the model")
    for time, real in enumerate(pictures):
        shown = textured(footage, GRAY, labels(time), None)[0]
        assert cv2.Laplacian(shown, cv2.CV_32F).std() / cv2.Laplacian(real, cv2.CV_32F).std() == pytest.approx(1, abs=0.03), time


def test_frames_of_odd_size_are_found_in_any_order_however_few_keyframes_are_asked_for():
    frames = [(labels(0), np.full((37, 51, 3), (6 * time, 250 - 6 * time, 90), np.uint8), time in (0, 39)) for time in range(40)]
    content = pack(frames)
    assert content == pack(frames)
    footage = Footage(content, "the model")
    for time in np.random.default_rng(0).permutation(40).tolist():
        assert cv2.absdiff(footage.frame(time, (37, 51)), frames[time][1]).max() <= 3, time


@pytest.mark.parametrize(("size", "kept"), [((2160, 3840), (1080, 1920)), ((16, 32768), (8, 16384))])
def test_large_frames_are_kept_smaller(size, kept):
    assert Footage(pack([(labels(0), np.zeros((*size, 3), np.uint8), True)]), "the model").keyframe(0).shape[:2] == kept


def test_damaged_footage_is_named():
    with pytest.raises(CheckpointError, match="the model: its stored footage is damaged"):
        Footage(b"nothing of the kind", "the model")


@pytest.mark.parametrize("length", [0, 0.1, 0.5, 0.99])
def test_a_truncated_piece_of_footage_is_named(length):
    arrays = load(pack((labels(time), picture(time), time % 4 == 0) for time in range(9)))
    arrays["pictures 4"] = arrays["pictures 4"][: int(length * len(arrays["pictures 4"]))]
    with pytest.raises(CheckpointError, match="the model: its stored footage is damaged"):
        Footage(save(arrays), "the model").frame(7, (8, 8))


def test_footage_of_a_later_format_is_refused():
    with pytest.raises(CheckpointError, match="has format version 99; this vidgen reads 14 to"):
        Footage(save({"revision": np.array([99])}), "the model")


@pytest.mark.long
def test_footage_survives_resuming_and_slimming_and_can_be_left_out(tmp_path):
    config, slim = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data", 1)), tmp_path / "slim.safetensors"
    for steps in (1, 2):
        vidgen.train(config, tmp_path / "run", sets=["model.generator.num_footage_frames=10"], steps=steps)
    assert cli.main(["-q", "models", "slim", str(tmp_path / "run"), "-o", str(slim), "--with-frames"]) == 0
    errors = []
    for extra in ([], ["--no-footage"]):
        assert (
            cli.main(["-q", "translate", str(slim), str(tmp_path / "data/labels/clip0"), "-yo", str(tmp_path / "out"), *extra]) == 0
        )
        pairs = zip(open_source(tmp_path / "out"), open_source(tmp_path / "data/images/clip0"), strict=True)
        errors.append(np.mean([cv2.absdiff(made.pixels, real.pixels) for made, real in pairs]))
    assert errors[0] < errors[1] / 2
    model = vidgen.load(slim)
    without_torch, _ = loading._kept(lambda name: loading._bytes_in_file(slim, name), slim, model.facts)  # for the other backends
    assert np.array_equal(without_torch.keyframe(0), model.footage.keyframe(0))


@pytest.mark.long
@pytest.mark.parametrize("threads", [1, 2])
def test_a_stream_has_the_frames_of_a_session_however_many_threads_make_them(plain_street, footage, monkeypatch, tmp_path, threads):
    model, maps = vidgen.load(plain_street, device="cpu"), [labels(time).astype(np.uint8) for time in range(6, 12)]
    monkeypatch.setattr(model, "footage", footage)
    monkeypatch.setattr(cpus, "allowed", lambda: threads)
    write_png(tmp_path / "first.png", GRAY)
    session = model.session(maps[0].shape, table=model.table, work_size="input")
    expected = [session.prime(maps[0], [GRAY]), *map(session.step, maps[1:])]
    found = list(model.translate(maps, first_frames=tmp_path / "first.png", table=model.table, work_size="input"))
    assert np.array_equal(found, expected)
    assert (found[0] == 130).all()
    assert cv2.absdiff(found[1], cv2.resize(picture(7), (128, 96))).mean() < 6


@pytest.mark.long
@pytest.mark.parametrize(("section", "key"), [("model.generator", "num_footage_frames"), ("data", "crop_on_classes")])
def test_a_run_from_before_a_setting_resumes_by_a_configuration_that_now_has_it(tmp_path, section, key):
    config, stored = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data")), tmp_path / "run" / "config.yaml"
    vidgen.train(config, tmp_path / "run", steps=1)
    config.write_text(dump(load_run_config(config, [f"{section}.{key}=1"])))
    with pytest.raises(CheckpointError, match=f"{key} was 0"):
        vidgen.train(config, tmp_path / "run", steps=2)
    stored.write_text("\n".join(line for line in stored.read_text().splitlines() if key not in line))
    assert vidgen.train(config, tmp_path / "run", steps=2)["steps"] == 2


@pytest.mark.long
def test_clips_of_another_size_are_kept_and_another_aspect_ratio_is_reported(tmp_path, caplog):
    config = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data", 3))
    for clip, across in (("clip1", 2), ("clip2", 3)):
        for path in tmp_path.glob(f"data/*/{clip}/*.png"):
            cv2.imwrite(str(path), cv2.imread(str(path), cv2.IMREAD_UNCHANGED).repeat(2, 0).repeat(across, 1))
    height, width = open_source(tmp_path / "data/images/clip0").size
    vidgen.train(
        config,
        tmp_path / "run",
        sets=["model.generator.num_footage_frames=10", f"data.width={width}", f"data.height={height}"],
        steps=1,
    )
    kept = vidgen.load(tmp_path / "run").footage
    assert {kept.keyframe(index).shape[:2] for index in kept.keyframes} == {
        (height, width),
        (2 * height, 2 * width),
    }
    assert "clip0 get real texture" in caplog.text
