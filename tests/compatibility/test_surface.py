"""What worked in an earlier version works in this one: its command lines, variables, settings, Python functions and names."""

from __future__ import annotations

from tests import surface


def test_every_command_line_that_was_taken_is_taken() -> None:
    assert list(surface.refused(surface.read("command_lines"))) == []


def test_every_option_can_still_be_set_in_the_environment() -> None:
    asked = {name: surface.variables(known) for name, known in surface.all_commands().items()}
    assert surface.missing(surface.read("variables"), asked) == []


def test_every_setting_takes_what_it_took() -> None:
    then, now = surface.read("settings"), surface.settings()
    needed = {subject: then.pop(subject, []) for subject in {*then, *now} if subject.endswith(" needs")}
    assert surface.missing(then, now) == []
    assert surface.missing({subject: now.get(subject, []) for subject in needed}, needed) == []  # and nothing else is needed


def test_every_python_function_takes_the_calls_that_it_took() -> None:
    lost = []
    for subject, words in surface.read("python").items():
        name = subject.removesuffix("()")
        try:
            value = surface.named(name)
        except (ImportError, AttributeError):
            lost.append(f"{subject} is gone")
            continue
        if subject.endswith("()"):
            lost += [f"{subject}: {reason}" for reason in surface.lost_calls(words, surface.parameters(value))]
        else:
            lost += [f"{subject}.{word} is gone" for word in words if word not in surface.members(value)]
    assert lost == []


def test_every_name_is_still_known() -> None:
    assert surface.missing(surface.read("names"), surface.names()) == []
