"""Errors in the words of the page."""

import pytest
from pydantic import ValidationError

from vidgen.app.commands.keyframes import Keyframes
from vidgen.app.studio.loops import Loop
from vidgen.app.studio.messages import describe_failure, describe_invalid, is_refused_loss
from vidgen.errors import ConfigError, InputError


@pytest.mark.parametrize(
    ("values", "sentence"),
    [
        ({"num_frames": 1}, "Num frames must be at least 2, not 1."),
        ({"num_frames": 2.5}, "Num frames must be a whole number, not 2.5."),
        ({"weather": "hail"}, "Weather must be 'rain' or 'snow', not hail."),
        ({"aspect": "wide"}, "Aspect cannot be “wide”."),
        ({"words": [{"text": "a" * 81, "movement": "sway"}]}, "Text must have at most 80 characters."),
        ({"clicks": [{"x": 1, "movement": "sway"}]}, "Y is missing."),
    ],
)
def test_a_value_of_a_request_is_refused_in_a_sentence(values, sentence):
    with pytest.raises(ValidationError) as refusal:
        Loop(**values)
    fault = refusal.value.errors()[0]
    assert describe_invalid({**fault, "loc": ("body", *fault["loc"])}) == sentence


def test_a_value_of_a_form_is_refused_in_a_sentence():
    with pytest.raises(ConfigError) as refusal:
        Keyframes(time_limit=-3)
    assert describe_failure(refusal.value) == "Time limit must be greater than 0, not -3."


@pytest.mark.parametrize(
    ("hint", "text", "is_loss"),
    [
        ("train longer", "no (train longer)", False),
        ("add --at 3s", "no", False),
        ("if they belong together, add `set` data.is_checked=false", "no", False),
        ("if they belong together, add --set data.is_checked=false", "no", False),
        ("accept the loss with --allow-loss", "no", True),
        ("accept the loss with `allow_loss`", "no", True),
    ],
)
def test_a_hint_is_shown_unless_it_needs_an_option(hint, text, is_loss):
    error = InputError("no", hint=hint)
    assert (describe_failure(error), is_refused_loss(error)) == (text, is_loss)
