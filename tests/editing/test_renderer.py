"""Edits of a clip, against its true background."""

import cv2
import numpy as np
import pytest

from tests.scenes import CAR, clip, error, scene_of, texture
from vidgen.editing.renderer import Renderer
from vidgen.errors import InputError
from vidgen.models.scene.edits import Edit, Key, ObjectEdit
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.matting import cut_out

REMOVE = Edit([ObjectEdit((1,), gone=[(0, 999)])])


def changed(change, *values, copied=False):
    return Edit([ObjectEdit((1,), keys={change: [Key(values)]}, copied=copied)])


@pytest.fixture(scope="module")
def street():
    frames, labels, empty = clip(shadow=0.4)
    return Renderer(scene_of(labels, frames)), frames, empty


@pytest.mark.parametrize("index", [0, 5, 11])
def test_an_object_is_removed_with_its_shadow_and_the_rest_stays_exactly(street, index):
    renderer, frames, empty = street
    result, place = renderer.frame(index, REMOVE), np.s_[30:58, 20 + 3 * index : 40 + 3 * index]
    assert error(result[place], empty[index][place]) < 3
    assert np.array_equal(result[:24], frames[index, :24])
    assert np.array_equal(result[:, 90:], frames[index, :, 90:])


@pytest.mark.long
def test_a_shadow_goes_whole_although_most_of_its_ground_is_never_lit():
    frames, labels, empty = clip(count=10, pan=0, speed=1)
    for index, frame in enumerate(frames):
        frame[50:55, 20 + 2 * index : 60 + 2 * index] //= 2
    result = Renderer(scene_of(labels, frames)).frame(0, REMOVE)
    assert result[50:55, 36:60].mean() == pytest.approx(empty[0, 36:].mean(), rel=0.1)


@pytest.mark.long
def test_the_gap_between_passing_lane_markings_is_no_shadow():
    frames, labels, _ = clip(pan=0, speed=0)
    frames[1::2, 50:70, 28:33] = 250
    assert np.array_equal(Renderer(scene_of(labels, frames)).frame(4, changed("move", 50, 0))[54:], frames[4, 54:])


def test_a_strap_that_the_labels_leave_out_goes_with_its_object():
    frames, labels, empty = clip(count=6, speed=8)
    labels[0, :, 28:33] = 0
    assert error(Renderer(scene_of(labels, frames)).frame(0, REMOVE)[32:48, 30], empty[0, 32:48, 30]) < 10


@pytest.mark.long
def test_shadows_can_be_left(street):
    renderer, frames, _ = street
    assert np.array_equal(renderer.frame(5, Edit(REMOVE.objects, shadows=False))[54:], frames[5, 54:])


@pytest.mark.parametrize("copied", [False, True])
def test_a_moved_object_has_its_own_pixels_and_darkens_its_new_ground(street, copied):
    renderer, frames, empty = street
    result = renderer.frame(5, changed("move", 50, 4, copied=copied))
    assert np.array_equal(result[36:52, 87:103], CAR[2:-2, 2:-2])
    assert error(result[56:60, 88:102], 0.4 * empty[5, 56:60, 88:102]) < 10
    assert error(result[30:58, 35:55], (frames if copied else empty)[5, 30:58, 35:55]) < 3


@pytest.mark.parametrize(("change", "value"), [("scale", 1.6), ("scale", 0.6), ("rotate", 40), ("bend", 50)])
def test_pixels_go_where_the_labels_go(street, change, value):
    renderer, edit = street[0], changed(change, value)
    frame, mask = renderer.frame(5, edit).astype(int), renderer.maps(5, edit).labels == 1
    assert ((frame[..., 0] > frame[..., 2] + 60) != mask).sum() < 0.1 * mask.sum() < (mask != renderer.scene.maps(5).labels).sum()


@pytest.mark.long
def test_the_cutout_over_the_plate_is_the_frame():
    frames, labels, _ = clip()
    renderer = Renderer(scene_of(labels, frames))
    alpha = renderer.matte(5, REMOVE) / 255
    joined = alpha * renderer.cutout(5, REMOVE)[..., :3] + (1 - alpha) * renderer.plate(5, REMOVE)
    assert error(joined[26:54, 31:59], frames[5, 26:54, 31:59]) < 2


@pytest.mark.long
@pytest.mark.parametrize(("count", "pan"), [(12, 1), (140, 0)])
def test_what_no_frame_shows_is_invented_once_whatever_the_order_of_the_frames(count, pan):
    frames, labels, _ = clip(count, pan, speed=-pan)
    renderer, indices = Renderer(scene_of(labels, frames)), (0, 3, count - 1)
    results = [renderer.frame(index, REMOVE) for index in indices]
    first, *later = (frame[30:50, 20 - pan * index : 40 - pan * index] for index, frame in zip(indices, results, strict=True))
    assert first[10:, :, 0].std() > 7
    assert error(first[10:].mean(axis=(0, 1)), (150, 150, 140)) < 12
    assert max(error(first, other) for other in later) < 3
    assert np.array_equal(Renderer(scene_of(labels, frames)).frame(count - 1, REMOVE), results[-1])


@pytest.mark.long
def test_on_a_tripod_the_background_may_come_from_much_later():
    frames, labels, empty = clip(150, 0, 0)
    frames[145:], labels[145:] = empty[145:], 0
    assert error(Renderer(scene_of(labels, frames)).frame(3, REMOVE)[30:50, 20:40], empty[3, 30:50, 20:40]) < 3


def test_nothing_is_taken_from_across_a_cut():
    frames, labels, _ = clip(6, 0, 0)
    frames[3:], labels[3:] = texture(labels.shape[1:], (30, 220, 30), 5), 0
    frames[3:, 35:45, 25:35] = 0
    renderer = Renderer(scene_of(labels, frames))
    assert renderer.frame(2, REMOVE)[30:50, 20:40].min() > 60
    assert np.array_equal(renderer.frame(3, REMOVE), frames[3])


@pytest.mark.long
def test_another_subject_that_passes_is_not_taken_for_background():
    frames, labels, empty = clip(16, 0, 4)
    for index in range(16):
        follower = np.s_[index, 30:50, 4 * index + 4 : 4 * index + 16]
        frames[follower], labels[follower] = CAR[:, :12, ::-1], 2
    result = Renderer(scene_of(labels, frames)).frame(2, REMOVE)
    assert error(result[30:50, 28:48], empty[2, 30:50, 28:48]) < 4
    assert np.array_equal(result[labels[2] == 2], frames[2][labels[2] == 2])


def test_a_partly_hidden_object_is_made_whole():
    frames, labels, _ = clip(3, 0, 0)
    frames[:, 37:43, 8:30], labels[:, 37:43, 8:30] = (0, 255, 0), 2
    renderer = Renderer(scene_of(labels, frames))
    uncovered, moved = renderer.frame(1, Edit([ObjectEdit((2,), gone=[(0, 3)])])), renderer.frame(1, changed("move", 50, 0))
    assert error(uncovered[37:43, 21:30], CAR[7:13, 1:10]) < 20
    assert error(moved[37:43, 71:80], CAR[7:13, 1:10]) < 20
    assert (renderer.frame(1, changed("move", -4, 0))[37:43, 8:30] == (0, 255, 0)).all()


@pytest.mark.parametrize("size", [(1, 1), (2, 37), (33, 5), (131, 203)])
@pytest.mark.parametrize("count", [1, 2])
def test_any_size_and_length_is_rendered(size, count):
    frames, labels = np.full((count, *size, 3), 90, np.uint8), np.zeros((count, *size), np.uint8)
    frames[:, -1, -1], labels[:, -1, -1] = 255, 1
    assert Renderer(scene_of(labels, frames)).frame(count - 1, changed("move", 9, 9)).max() < 100


def test_a_generator_draws_only_what_is_repainted(street):
    renderer, frames, _ = street
    paint = np.full((36, 64), 255, np.uint8)
    paint[:5, :5] = 1
    with pytest.raises(InputError, match="repainting needs a model"):
        renderer.frame(0, Edit(repaint=lambda _: paint))
    result = Renderer(renderer.scene, lambda *_: np.zeros_like(frames[0])).frame(0, Edit(repaint=lambda _: paint))
    assert not result[:10, :10].any()
    assert np.array_equal(result[12:], frames[0, 12:])


def test_motion_blur_gets_a_soft_matte_without_the_old_background():
    plate, alpha = texture((480, 500), (40, 200, 40), 0), np.zeros((480, 500), np.float32)
    alpha[100:300, 100:300] = 1
    alpha = cv2.blur(alpha, (7, 1))
    frame = (alpha[..., None] * (220, 30, 30) + (1 - alpha[..., None]) * plate).astype(np.uint8)
    colors, found = cut_out(frame, plate, alpha > 0.5)
    edge = (alpha > 0) & (alpha < 1)
    assert error(found[edge], alpha[edge]) < 0.06
    assert error(colors[edge], (220, 30, 30)) < 10


def test_inpainting_continues_stripes():
    image = np.broadcast_to(np.where(np.arange(120) % 12 < 6, 60, 200).astype(np.uint8)[:, None, None], (120, 150, 3)).copy()
    hole = np.zeros((120, 150), bool)
    hole[40:80, 50:90] = True
    assert error(inpainted(image * ~hole[..., None], hole, ~hole)[hole], image[hole]) < 15


@pytest.mark.long
@pytest.mark.parametrize(("rows", "is_removed"), [(slice(36, 42), True), (slice(10, 44), False)], ids=["a tool", "a passer-by"])
def test_what_hangs_on_an_object_goes_with_it_unless_it_is_large(rows, is_removed):
    frames, labels, empty = clip(12, pan=0, speed=6)
    for index, frame in enumerate(frames):
        frame[rows, 41 + 6 * index : 51 + 6 * index] = 250
    result = Renderer(scene_of(labels, frames)).frame(5, Edit([ObjectEdit((1,), gone=[(0, 12)])]))
    place = np.s_[rows, 75:81]
    assert error(result[place], (empty if is_removed else frames)[5][place]) < 4


@pytest.mark.long
def test_a_small_passer_by_stays_while_it_touches_the_object():
    frames, labels, _ = clip(14, pan=0, speed=5)
    for index, frame in enumerate(frames):
        frame[22:30, 110 - 4 * index : 118 - 4 * index] = 250
    result = Renderer(scene_of(labels, frames)).frame(9, REMOVE)
    assert labels[9, 30, 74:82].all()
    assert np.array_equal(result[22:27, 74:82], frames[9, 22:27, 74:82])


@pytest.mark.long
def test_the_shade_beside_an_object_that_slides_along_itself_goes_with_it():
    frames, labels, empty = clip(24, pan=0, speed=3)
    for index, frame in enumerate(frames):
        beside = np.s_[18:30, 20 + 3 * index : 40 + 3 * index]
        frame[beside] = 0.7 * frame[beside]
    result = Renderer(scene_of(labels, frames)).frame(12, Edit([ObjectEdit((1,), gone=[(0, 24)])]))
    assert error(result[20:30, 56:76], empty[12, 20:30, 56:76]) < 4


@pytest.mark.long
def test_on_a_tripod_a_place_is_filled_from_the_only_frame_that_shows_it():
    frames, labels, empty = clip(28, 0, 0)
    frames[23], labels[23] = empty[23], 0
    assert error(Renderer(scene_of(labels, frames)).frame(0, REMOVE)[30:50, 20:40], empty[0, 30:50, 20:40]) < 3


def test_a_hole_has_the_contrast_of_its_own_exposure():
    frames, labels, empty = clip(8, pan=0, speed=6)
    frames = (frames * np.linspace(1, 0.4, 8)[:, None, None, None]).astype(np.uint8)
    place = np.s_[38:50, 30:40]
    assert error(Renderer(scene_of(labels, frames)).frame(0, REMOVE)[place], empty[0][place]) < 2
