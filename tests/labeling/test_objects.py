"""Objects from clicks, boxes and paint. Quick tests replace SAM by a search for the object's color."""

import json
import tracemalloc
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

import vidgen
from tests.labeling.test_painted_frames import scene, write_scene
from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.labeling import clips, head, tracking
from vidgen.labeling.objects import TrackedObjects, outlined
from vidgen.labeling.outlines import Embedding, Outliner
from vidgen.labeling.painted import PaintedFrame
from vidgen.labeling.prompts import Prompt, painted_prompts, typed_prompts, with_classes
from vidgen.media import labels
from vidgen.media.frames import open_sink, open_source
from vidgen.media.images import write_png
from vidgen.media.imaging.masks import overlap
from vidgen.models.weights import hub
from vidgen.models.weights.files import read_weights
from vidgen.models.weights.sam import Proposal

TABLE = with_classes(None, list("abcdefgh"))


class ColorSam:
    num_embedded = 0

    def embed(self, pixels):
        self.num_embedded += 1
        return pixels

    def remember(self, pixels, mask, pointer=None):
        return np.median(pixels[mask > 0.5], axis=0)

    def outline(self, pixels, points, whole):
        x, y = np.mean(points, axis=0)[:2] * pixels.shape[1::-1]
        return [self.find(pixels, pixels[int(y), int(x)], ())]

    def find(self, pixels, color, _):
        mask = (pixels == color).all(axis=2)
        return Proposal(np.where(mask, 8, -8).astype(np.float32), 0.9, None) if mask.any() else None


@pytest.fixture(autouse=True)
def _small_flow(monkeypatch):
    monkeypatch.setattr(tracking, "_FLOW_SIDE", 64)


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_scene(tmp_path_factory.mktemp("scene")) / "images"


def disks(*places, width=200):
    classes = np.zeros((64, width), np.uint8)
    for number, x in enumerate(places, 1):
        cv2.circle(classes, (x, 30), 9, number, cv2.FILLED)
    return classes.astype(np.int64)


def filmed(folder, maps):
    for index, classes in enumerate(maps):
        write_png(folder / f"{index:03d}.png", TABLE.colorize(classes))
    return open_source(folder)


def track(source, prompts, parts=None, sam=None, complete=()):
    given = [PaintedFrame(index, classes, "") for index, classes in prompts.items()]
    tracked = TrackedObjects(sam or ColorSam(), source, parts or [range(source.count())], given, TABLE, 0, complete)
    return (tracked.label(index, frame) for index, frame in enumerate(source))


def test_eight_objects_are_tracked_both_ways(tmp_path):
    maps = [disks(*range(12 + time, 180, 22)) for time in range(9)]
    for frame, right in zip(track(filmed(tmp_path, maps), {4: maps[4]}), maps, strict=True):
        assert min(overlap(frame.classes == number, right == number) for number in range(1, 9)) > 0.85


def test_calm_motion_takes_fewer_passes_of_sam_than_jumps(tmp_path):
    calm, wild = ColorSam(), ColorSam()
    track(filmed(tmp_path / "calm", [disks(20 + time) for time in range(24)]), {0: disks(20)}, sam=calm)
    track(filmed(tmp_path / "wild", [disks(20 + time * 37 % 150) for time in range(24)]), {0: disks(20)}, sam=wild)
    assert calm.num_embedded <= 5 < 9 <= wild.num_embedded


def test_objects_near_each_other_share_the_passes_of_the_encoder(tmp_path):
    one, two = ColorSam(), ColorSam()
    source = filmed(tmp_path, [disks(20 + time, 42 + time) for time in range(17)])
    track(source, {0: disks(20)}, sam=one)
    track(source, {0: disks(20, 42)}, sam=two)
    assert two.num_embedded == one.num_embedded


def test_a_limb_that_flow_cannot_follow_is_labeled_in_every_frame(tmp_path):
    maps = [cv2.line(disks(50).astype(np.uint8), (50, 30), (50 + (16, -16, 0)[time % 3], 44), 1, 3) for time in range(12)]
    for frame, right in zip(track(filmed(tmp_path, maps), {0: maps[0].astype(int)}), maps, strict=True):
        assert (frame.classes[right > 0] == 1).mean() > 0.95


def _tracked_disks(folder, monkeypatch):
    filmed(folder / "clip", [disks(20), disks(22)])
    write_png(folder / "000.png", disks(20).astype(np.uint8))
    monkeypatch.setattr(Outliner, "load", lambda: Outliner(ColorSam()))
    return vidgen.label(folder / "clip", [folder / "000.png"])


@pytest.mark.long
def test_the_head_of_tracked_objects_holds_weights_and_no_frames(tmp_path, monkeypatch):
    labeling = _tracked_disks(tmp_path, monkeypatch)
    stored = read_weights(Path(labeling.save(tmp_path / "out.mkv")["head"]))
    assert stored.tensors.keys() == head.Head(2, labeling.features.channels).state_dict().keys()
    assert stored.metadata["backbone_sha256"] == labeling.features.sha256


def test_objects_are_tracked_without_a_feature_network_and_then_leave_no_head(tmp_path, monkeypatch, caplog):
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")  # ResNet-18 is not on this machine, and SAM needs none
    report = _tracked_disks(tmp_path, monkeypatch).save(tmp_path / "out.mkv")
    assert (report["frames"], list(tmp_path.glob("*.safetensors"))) == (2, [])
    assert "no head for `apply` is saved" in caplog.text


def test_the_time_of_a_click_counts_from_the_start_of_the_part_and_says_so(tmp_path, caplog):
    with open_sink(tmp_path / "clip.mkv", time_base=Fraction(1, 10), frame_rate=Fraction(10)) as sink:
        for index in range(10):
            sink.write(TABLE.colorize(disks(20)), index)
    with pytest.raises(InputError, match="is past the end of the trimmed clip") as caught:
        typed_prompts(open_source(tmp_path / "clip.mkv", start="6f"), ["5,5@6f"], (), ())
    assert caught.value.hint.startswith("frame 6 of")
    assert typed_prompts(open_source(tmp_path / "clip.mkv", start="2f"), ["5,5@3f"], (), ())[0].index == 3
    assert "this is frame 5 of" in caplog.text


def test_a_ball_is_followed_through_a_bounce(tmp_path):
    maps = [disks(20 + 12 * abs(time - 11)) for time in range(20)]
    for frame, right in zip(track(filmed(tmp_path, maps), {0: maps[0]}), maps, strict=True):
        assert overlap(frame.classes > 0, right > 0) > 0.8


def test_an_object_that_leaves_and_returns_elsewhere_is_reported_and_found_again(tmp_path, monkeypatch, capsys):
    maps = [disks(20 + time) if time < 5 else disks() if time < 16 else disks(150 + time) for time in range(22)]
    filmed(tmp_path / "clip", maps)
    write_png(tmp_path / "000.png", maps[0].astype(np.uint8))
    monkeypatch.setattr(Outliner, "load", lambda: Outliner(ColorSam()))
    monkeypatch.chdir(tmp_path)
    assert cli.main(["label", "clip", "000.png", "--names", "ball=1", "--suggest", "1", "--instances", "i.mkv", "-o", "o.mkv"]) == 0
    assert "ball: probably lost or out of view in frames 5-15\n" in capsys.readouterr().out
    report = json.loads((tmp_path / "o.mkv.json").read_text())
    assert (report["method"], report["lost"]) == ("sam", {"ball": [[5, 15]]})
    assert int(report["paint_next"][0]) in range(5, 16)
    for frame, right in zip(open_source("o.mkv", kind="labels"), maps, strict=True):
        assert overlap(frame.pixels > 0, right > 0) > 0.85


def test_objects_may_be_given_in_different_frames_and_end_at_a_cut_or_a_map_without_them(tmp_path):
    source, prompts = filmed(tmp_path, [disks(20, 90)] * 6), {0: disks(20), 2: disks(-50, 90)}

    def seen(**options):
        return [np.unique(frame.classes)[1:].tolist() for frame in track(source, prompts, **options)]

    assert seen(parts=[range(4), range(4, 6)]) == [[1, 2]] * 4 + [[]] * 2
    assert seen(complete=[2]) == [[1, 2]] * 2 + [[2]] * 4


def test_large_frames_are_tracked_at_a_smaller_size_and_labeled_at_their_own(tmp_path, monkeypatch):
    monkeypatch.setattr("vidgen.labeling.objects._WORK_PIXELS", 64 * 200)
    maps = [disks(20 + time).repeat(3, 0).repeat(3, 1) for time in range(4)]
    for frame, right in zip(track(filmed(tmp_path, maps), {0: maps[0]}), maps, strict=True):
        assert overlap(frame.classes > 0, right > 0) > 0.9


@pytest.mark.long
def test_memory_does_not_grow_with_the_clip(tmp_path):
    peaks = []
    for length in (100, 300):
        source = filmed(tmp_path / str(length), [disks(20 + time // 2) for time in range(length)])
        tracemalloc.start()
        assert all(frame.classes.any() for frame in track(source, {length - 1: disks(19 + length // 2)}))
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
    assert peaks[1] < 1.1 * peaks[0]


def test_prompts_of_one_name_and_frame_are_one_object(clip):
    assert typed_prompts(open_source(clip), ["car:20,30@2f", "5,6"], ["car:1,2@2f"], ["car:3,4,50,60@2f"]) == [
        Prompt(((20, 30, True), (1, 2, False)), (3, 4, 50, 60), index=2, name="car"),
        Prompt(((5, 6, True),), index=0, name="object"),
    ]


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--click car:97,5", "outside the frame, which is 96x64"),
        ("--click car:0.5,0.5", "not fractions"),
        ("--click car:nan,5", "expected NAME:X,Y@TIME"),
        ("--click car:5,5@8f", "has 8 frames"),
        ("--click car:5,5 --at 3f", "add the time to the click or box"),
        ("--click car:5,5 --not car:9,9@1f", "same name and time"),
        ("--click car:20,34 --click bus:21,34 --method head", "the same object"),
        ("--box car:50,30,20,20", "not a width and a height"),
        ("--box car:0,0,96,64", "no object at that place"),
    ],
)
def test_bad_prompts_are_refused(clip, tmp_path, capsys, options, reason):
    assert cli.main(["label", str(clip), *options.split(), "-o", str(tmp_path / "out.mkv")]) == 2
    assert reason in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("classes", "background"),
    [
        (disks(20, 90), "class 0"),
        (1 - disks(20), "class 1"),
        (np.where(disks(20), 1, -1), "background"),
        (scene(0)[1], None),
        (np.pad(disks(20, width=60), ((0, 0), (10, 10)), constant_values=((0, 0), (1, 2))), None),
        (disks(*range(12, 230, 25), width=240).clip(max=1), None),
    ],
    ids=["objects", "black on white", "only the subject", "sky and grass", "a wall between a door and a window", "a crowd"],
)
def test_objects_are_told_from_scenes(classes, background):
    table, number = clips._with_objects([PaintedFrame(0, classes, "")], labels.plain(3), (), is_asked=False)
    assert (None if number is None else table.names[number]) == background


def test_a_fragment_belongs_to_the_object_beside_it_and_a_distant_one_is_its_own():
    classes = disks(20, 45).clip(max=1)
    classes[48:51, 18:21] = classes[48:51, 150:153] = 1
    found = painted_prompts(PaintedFrame(0, classes, ""), TABLE, 0)
    assert [prompt.paint.sum() for prompt in found] == [disks(20).sum() + 9, disks(20).sum(), 9]


def test_without_sam_a_click_finds_all_of_a_flat_object_and_nothing_on_a_blank_wall():
    square = np.pad(np.ones((24, 24), int), ((45, 27), (39, 97)))
    frame = Embedding(TABLE.colorize(square))
    assert np.array_equal(Outliner(None).outline(frame, Prompt([(51, 57, True)])), square)
    assert not Outliner(None).outline(frame, Prompt([(160, 96, True)])).any()


def test_a_click_takes_one_object_and_a_further_one_never_shrinks_it():
    both = disks(20, 90) > 0
    tip = disks(-50, 90) > 0

    def outline(_, points, whole):
        return [Proposal(np.where(both if len(points) == 1 else tip, 8, -8).astype(np.float32), 0.9, None)]

    outliner, frame = Outliner(SimpleNamespace(outline=outline)), Embedding(TABLE.colorize(disks()), features=True)
    assert np.array_equal(outliner.outline(frame, Prompt([(20, 30, True)])), both & ~tip)
    assert np.array_equal(outliner.outline(frame, Prompt([(20, 30, True), (90, 30, True)])), both)


def test_a_box_takes_every_limb_unless_a_click_excludes_one():
    body, whole_object = np.zeros((2, 64, 64), bool)
    body[20:40, 20:40], whole_object[14:40, 20:40] = True, True

    def outline(_, points, whole=False):
        return [Proposal(np.where(whole_object if whole else body, 8, -8).astype(np.float32), 0.9, None)]

    sam, frame = SimpleNamespace(outline=outline), Embedding(np.zeros((64, 64, 3), np.uint8), features=True)
    box = (20, 14, 40, 40)
    assert np.array_equal(Outliner(sam).outline(frame, Prompt([], box)), whole_object)
    assert np.array_equal(Outliner(sam).outline(frame, Prompt([(30, 16, False)], box)), body)

    detected = tracking.mask_in_box(sam, 0, np.array([[14, 20], [40, 40]]), (64, 64))
    next(detected)
    with pytest.raises(StopIteration) as done:
        detected.send(((slice(0, 64), slice(0, 64)), None))
    assert np.array_equal(done.value.value.logits > 0, whole_object)


def test_a_stroke_stands_for_the_object_under_it(clip):
    classes = np.full((64, 96), -1)
    classes[33:35, 10:30], classes[5:8, 10:80] = 1, 0
    (found,) = outlined(Outliner(None), open_source(clip), [PaintedFrame(0, classes, "")], (), TABLE, 0)
    assert overlap(found.classes == 1, scene(0)[1] == 2) > 0.9


def test_offline_a_click_is_refused_and_a_painted_dot_too(clip, tmp_path, capsys):
    assert cli.main(["label", str(clip), "--click", "ball:29,34@3f", "-o", str(tmp_path / "out.mkv")]) != 0
    assert "needs SAM" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())
    dot = np.zeros(scene(3)[1].shape, bool)
    dot[33:36, 28:31] = True
    with pytest.raises(hub.OfflineError, match="needs SAM"):
        Outliner(None, clicks_need_sam=True).outline(Embedding(scene(3)[0]), Prompt(paint=dot))


@pytest.mark.long
def test_offline_a_box_is_followed_by_the_head_after_one_warning(clip, caplog):
    x, y, width, height = cv2.boundingRect((scene(3)[1] == 2).view(np.uint8))
    labeling = vidgen.label(clip, boxes=[f"ball:{x - 2},{y - 2},{x + width + 2},{y + height + 2}@3f"])
    assert min(overlap(frame.classes == 1, scene(frame.index)[1] == 2) for frame in labeling) > 0.8
    assert (labeling.summary()["method"], ["HF_HUB_OFFLINE" in line for line in caplog.messages]) == ("head", [True])


@pytest.mark.long
def test_sam_tracks_a_click_and_leaves_a_head_for_other_clips(clip, tmp_path, real_weights):
    report = vidgen.label(clip, clicks=["ball:29,34@3f"]).save(tmp_path / "out.mkv")
    assert (report["method"], report["classes"], report["lost"]) == ("sam", ["background", "ball"], {})
    for frame, again in zip(open_source(report["output"], kind="labels"), vidgen.label(clip, head=report["head"]), strict=True):
        assert overlap(frame.pixels == 1, scene(again.index)[1] == 2) > 0.9
        assert overlap(again.classes == 1, scene(again.index)[1] == 2) > 0.8


@pytest.mark.long
def test_sam_finds_the_outline_under_rough_paint(real_weights):
    outliner, (pixels, classes) = Outliner.load(), scene(5)
    frame = outliner.embed(pixels)
    for box in (np.s_[15:54, 16:55], np.s_[33:35, 25:45], np.s_[28:40, 30:42]):
        paint = np.zeros(classes.shape, bool)
        paint[box] = True
        assert overlap(outliner.outline(frame, Prompt(paint=paint)), classes == 2) > 0.9
    assert np.array_equal(outliner.outline(frame, Prompt(paint=classes == 2)), classes == 2)


@pytest.mark.long
def test_sam_finds_nothing_in_a_blank_frame(tmp_path, real_weights):
    filmed(tmp_path, [disks()] * 2)
    with pytest.raises(InputError, match="no object at that place"):
        vidgen.label(tmp_path, clicks=["50,30"])
