"""Scenes of real footage, at a small size. Each result is judged against the truth, or against a plain baseline."""

import cv2
import numpy as np
import pytest

from tests.scenes import error, scene_of
from vidgen.editing.renderer import Renderer
from vidgen.media.frames import open_source
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.masks import grown, overlap
from vidgen.media.labels import named
from vidgen.models.scene.camera import BackgroundMotion
from vidgen.models.scene.edits import Edit, Key, ObjectEdit
from vidgen.models.scene.footage import Footage, pack
from vidgen.models.scene.texturing import Texturer

pytestmark = pytest.mark.long

SIZE = (144, 256)
REMOVE = Edit([ObjectEdit((1,), gone=[(0, 999)])])


def read(frames, labels, count):
    pixels = [cv2.resize(frame.pixels, SIZE[::-1], interpolation=cv2.INTER_AREA) for frame in open_source(frames).read(0, count)]
    maps = open_source(labels, kind="labels").read(0, count)
    return np.stack(pixels), np.stack([cv2.resize(one.pixels, SIZE[::-1], interpolation=cv2.INTER_NEAREST_EXACT) for one in maps])


def davis(data_root, name, count):
    return read(data_root / "davis" / name / "clip.mp4", data_root / "davis" / name / "masks", count)


def camvid(data_root, count):
    return read(data_root / "camvid/images/0016E5", data_root / "camvid/labels/0016E5", count)


@pytest.mark.parametrize("name", ["camel", "car-shadow", "parkour"])
def test_the_background_behind_a_pasted_object_is_truer_than_inpainting(data_root, name):
    truth, _ = davis(data_root, name, 12)
    holes = np.stack([cv2.circle(np.zeros(SIZE, np.uint8), (30 + 6 * time, 50), 16, 1, -1) for time in range(12)])
    frames = np.where(holes[..., None], np.uint8((255, 0, 255)), truth)
    result = Renderer(scene_of(holes, frames)).frame(6, Edit(REMOVE.objects, shadows=False))
    baseline, hole = cv2.inpaint(frames[6], holes[6], 3, cv2.INPAINT_TELEA), holes[6] > 0
    assert error(result[hole], truth[6][hole]) < 0.6 * error(baseline[hole], truth[6][hole])
    assert np.array_equal(result[~grown(hole, 8)], frames[6][~grown(hole, 8)])


def test_a_car_takes_its_shadow_along(data_root):
    frames, masks = davis(data_root, "car-shadow", 24)
    renderer, car = Renderer(scene_of(masks, frames)), masks[12] > 0
    rows = np.arange(SIZE[0])[:, None]
    ground = grown(car, 12) & ~grown(car, 1) & (rows > np.percentile(np.nonzero(car)[0], 90))
    road = np.median(frames[12][ground])
    shadow = ground & (frames[12].max(axis=2) < road / 2)
    assert shadow.sum() > 100
    assert renderer.frame(12, REMOVE)[shadow].mean() > 0.8 * road

    moved = renderer.frame(12, Edit([ObjectEdit((1,), keys={"move": [Key((0, 30))]})]))
    core = grown(car, -3)
    assert np.array_equal(np.roll(moved, -30, axis=0)[core], frames[12][core])
    assert moved[np.roll(shadow, 30, axis=0)].mean() < 0.6 * frames[12][np.roll(shadow, 30, axis=0)].mean()


def test_a_dog_beside_a_removed_cow_keeps_its_head(data_root):
    (cow, cow_masks), (truth, dog_masks) = davis(data_root, "cows", 32), davis(data_root, "dog", 32)
    cow, cow_masks = np.roll(cow, -70, axis=2), np.roll(cow_masks, -70, axis=2)
    frames = np.where(cow_masks[..., None], cow, truth)
    result = Renderer(scene_of(cow_masks, frames)).frame(25, REMOVE)
    dog = (dog_masks[25] > 0) & ~grown(cow_masks[25] > 0, 6)
    assert dog.sum() > 1000
    assert error(result[dog], truth[25][dog]) < 2


def test_the_matte_of_a_dog_is_soft_and_its_layers_add_up_to_the_frame(data_root):
    frames, masks = davis(data_root, "dog", 8)
    renderer, dog = Renderer(scene_of(masks, frames)), masks[4] > 0
    cutout = renderer.cutout(4, REMOVE)
    alpha, rim = cutout[..., 3:] / 255, grown(dog, 1) & ~grown(dog, -1)
    joined = alpha * cutout[..., :3] + (1 - alpha) * renderer.plate(4, REMOVE)
    assert overlap(alpha[..., 0] > 0.5, dog) > 0.9
    assert np.mean((alpha[rim] > 0.1) & (alpha[rim] < 0.9)) > 0.3
    assert error(joined[dog], frames[4][dog]) < 2


def test_a_shot_ends_at_a_cut_and_not_in_a_fast_pan(data_root):
    clips = [davis(data_root, name, 6) for name in ("drift-straight", "bmx-trees", "kite-surf")]
    frames, masks = (np.concatenate(parts) for parts in zip(*clips, strict=True))
    scene = scene_of(masks, frames)
    motion = BackgroundMotion(scene, lambda index: cv2.resize(masks[index], scene.grid[::-1]) > 0)
    assert [index for index in range(1, 18) if motion.registration(index - 1, index) is None] == find_cuts(frames) == [6, 12]


def test_a_whip_pan_that_drops_a_frame_is_no_cut(data_root):
    folder = data_root / "davis/drift-straight"
    frames, masks = (
        np.stack([frame.pixels for frame in source.read(31, 33)])
        for source in (open_source(folder / "clip.mp4"), open_source(folder / "masks", kind="labels"))
    )
    scene = scene_of(masks, frames)
    motion = BackgroundMotion(scene, lambda index: cv2.resize(masks[index], scene.grid[::-1]) > 0)
    assert motion.registration(0, 1).around[0, 2] == pytest.approx(32, abs=4)


def test_the_layout_of_a_street_tells_traffic_from_scenery(data_root):
    names, layout = named("camvid").names, scene_of(camvid(data_root, 30)[1]).layout
    assert {"cyclist", "pedestrian"} <= {names[label] for label in layout.subjects}
    assert not {"road", "building", "sky"} & {names[label] for label in layout.subjects}


def test_the_frames_after_the_footage_of_a_drive_are_nearer_the_truth_than_its_last_one(data_root):
    frames, labels = camvid(data_root, 14)
    footage = Footage(pack((labels[time], frames[time], time % 3 == 0) for time in range(10)), "the model")
    texturer = Texturer.of(footage, SIZE, named("camvid"))
    for time in range(10, 14):
        result, texturer = texturer.step(cv2.blur(frames[9], (15, 15)), labels[time])
    assert error(result, frames[13]) < 0.9 * error(frames[9], frames[13])
