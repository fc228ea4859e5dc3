"""The steps of the detectors, each on made-up numbers."""

import numpy as np
import pytest

from vidgen.evaluation.metrics.detectors import drifting, flickering, still_ground, swaying


def test_flicker_swings_and_turns_quickly_but_a_fade_and_a_dip_do_not_both():
    flicker, fade, dip = np.array([[4, -4] * 5, [4] * 10, [-4] * 5 + [4] * 5], float)
    assert [flickering.swing(steps) for steps in (flicker, fade, dip)] == [4, 0, 4]
    assert [flickering.turns_quickly(steps) for steps in (flicker, fade, dip)] == [True, False, False]


def test_a_zoom_is_continued_beyond_the_cells_that_it_was_fitted_to():
    flow = 0.3 * (np.dstack(np.meshgrid(np.arange(20), np.arange(10))) - (7, 2)) + (1, 0)
    upper = np.indices((10, 20))[0] < 5
    zoom = still_ground.Zoom.fitted(flow * upper[..., None], upper)
    assert zoom.rate == pytest.approx(0.3)
    assert zoom.flow == pytest.approx(flow)


def test_the_flow_of_a_camera_is_removed_and_a_ripple_stays():
    y, x = np.indices((10, 20)).reshape(2, -1)
    camera = np.column_stack([1 + 0.01 * x * y, 0.02 * y * y - x])[None]
    ripple = (-1.0) ** (x + y)[None, :, None]
    assert swaying.without_quadratic(camera + ripple, x, y) == pytest.approx(ripple.repeat(2, axis=2), abs=0.05)


def test_a_change_counts_only_as_far_as_both_series_show_it():
    step = np.repeat([0.0, 1.0], 12)
    assert drifting.agreed_change(5 * step, 3 * step) == 3
    assert drifting.agreed_change(5 * step, -3 * step) == 0


def test_a_trend_is_about_order_and_not_about_size():
    assert drifting.trend(np.exp(np.arange(9))) == pytest.approx(1)
    assert abs(drifting.trend(np.sin(2 * np.arange(40)))) < 0.2


@pytest.mark.parametrize(("step", "found"), [(0.5, {"color_drift": pytest.approx(10.5)}), (0, {})], ids=["drift", "new scenery"])
def test_a_color_drifts_only_if_it_also_changes_along_the_flow(step, found):
    steady = drifting.Appearance(*[0] * 10)._replace(contrast=10)
    shot = [steady._replace(cr=0.5 * time, cr_step=step) for time in range(24)]
    assert dict(drifting.drift(np.ravel(shot))) == found
