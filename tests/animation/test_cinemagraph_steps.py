"""The steps of cinemagraphs, each on made-up numbers."""

import numpy as np
import pytest

from vidgen.animation.cinemagraph.detection import snapped
from vidgen.animation.cinemagraph.fluids import Streamlines, dissolved, random_waves
from vidgen.animation.cinemagraph.grids import coordinates, smoothed
from vidgen.animation.cinemagraph.motion import Arrow, along_arrows, guided, nearness, structure_tensor


def test_smoothing_is_the_same_on_any_grid():
    coarse, fine = (smoothed(coordinates((side, side))[..., 0] >= side / 2, 0.05) for side in (40, 120))
    assert fine[1::3, 1::3] == pytest.approx(coarse, abs=0.01)


def test_a_coarse_outline_snaps_to_the_colors_of_the_photo():
    photo = np.full((64, 64, 3), (90, 140, 230), np.uint8)
    photo[:, 35:] = (60, 50, 20)
    is_right = np.tile(np.float32([0, 0, 0, 0.2, 0.6, 1, 1, 1]), (8, 1))
    assert np.array_equal(snapped(np.dstack([1 - is_right, is_right]), photo).argmax(2), photo[..., 0] == 60)


def test_things_on_level_ground_grow_toward_the_bottom():
    assert nearness(coordinates((100, 4))[..., 1] >= 50)[[0, 50, 75], 0] == pytest.approx([0.2, 0.2, 0.6])


def test_water_turns_along_clear_streaks_but_not_along_noise():
    slopes = np.full((8, 8, 2), (1, -1), np.float32)  # of streaks that run down to the right
    down = np.full((8, 8, 2), (0, 1))
    assert structure_tensor(slopes, noise=0)[4, 4] == pytest.approx([0.5, -0.5, -0.5, 0.5])
    assert guided(down, structure_tensor(slopes, noise=0))[4, 4] == pytest.approx([0.6, 0.8], abs=1e-4)
    assert guided(down, structure_tensor(slopes, noise=100))[4, 4] == pytest.approx([0, 1], abs=1e-3)


def test_a_region_follows_its_own_arrows_and_their_mean_between_them():
    body = coordinates((10, 30))[..., 0] < 20
    field = along_arrows([Arrow(4, 10, 2, 0), Arrow(28, 10, 0, 2), Arrow(56, 10, -9, -9)], body, size=(20, 60))
    assert field[5, [2, 8, 14]] == pytest.approx(np.array([[2, 0], [1, 1], [0, 2]]), abs=1e-3)


def test_streamlines_follow_the_field_as_it_changes_along_the_way():
    offsets = Streamlines(0.5 * coordinates((40, 40)))
    assert not offsets.at(0).any()
    assert offsets.at(1)[10, 20] == pytest.approx(np.array([20, 10]) * (np.exp(0.5) - 1), rel=0.03)


def test_each_place_dissolves_in_its_own_time_and_all_have_by_the_end():
    starts = np.array([0, 0.6])
    assert dissolved(0, starts) == pytest.approx(0)
    assert dissolved(0.5, starts) == pytest.approx([0.975, 0.025])
    assert dissolved(1, starts) == pytest.approx(1)


def test_random_waves_have_a_variance_of_one():
    assert random_waves(coordinates((200, 200)) / 5, np.random.default_rng(0)).var(axis=(0, 1)) == pytest.approx(1, abs=0.1)
