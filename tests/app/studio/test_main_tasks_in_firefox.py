"""The tests of the studio's main tasks once more, in Firefox."""

import pytest

from tests.app.studio import test_animating_in_browser as animating
from tests.app.studio import test_clip_loops_in_browser as loops
from tests.app.studio import test_dead_ends_in_browser as dead_ends
from tests.app.studio import test_jobs_in_browser as jobs
from tests.app.studio import test_saving_in_browser as saving
from tests.firefox import firefox

pytestmark = pytest.mark.slow
user, lantern = jobs.user, animating.lantern


@pytest.fixture(scope="module")
def chromium(tmp_path_factory):
    """Firefox, under the name by which these tests ask for their browser."""
    with firefox(tmp_path_factory.mktemp("profile")) as found:
        yield found


test_a_street_is_made_and_painted = jobs.test_a_click_paints_a_car
test_a_photo_is_animated = animating.test_an_arrow_that_steers_nothing_is_taken_back
test_a_clip_is_looped = loops.test_a_clip_is_looped_varied_and_saved_as_gif_and_webp
test_a_clip_is_edited = saving.test_a_video_that_lacks_the_latest_blur_is_made_again
test_videos_are_ranked_and_fixed = jobs.test_dropped_videos_are_ranked_and_the_worse_is_fixed
test_a_change_is_learned = jobs.test_a_dropped_pair_is_learned_and_applied_to_another_clip
test_a_backup_is_restored = dead_ends.test_a_dropped_folder_of_a_backup_is_its_project_and_a_result_is_deleted
test_a_model_draws = jobs.test_the_drawing_card_paints_with_the_street_model
