"""What the manual of the latest release shows still exists."""

from tests.compatibility.documented import breaks, offered, released


def test_every_documented_name_takes_what_it_took() -> None:
    then = released()
    python_names = {name.removeprefix("python ").removesuffix("()") for name in then if name.startswith("python ")}
    assert list(breaks(then, offered(python_names))) == []


def test_a_lost_name_choice_or_call_is_a_break_and_an_addition_is_none() -> None:
    then = {"vidgen a": ["--b", "--c"], "vidgen d": [], "python f()": ["x", "y="]}
    assert list(breaks(then, {**then, "vidgen a": ["--b", "--c", "--e"], "python f()": ["x", "y=", "z="]})) == []
    assert list(breaks(then, {"vidgen a": ["--b"], "python f()": ["y=", "x", "z"]})) == [
        "vidgen a: --c is gone",
        "vidgen d is gone",
        "python f(): x is no longer parameter 1",
        "python f(): y is no longer parameter 2",
        "python f(): z is new and cannot be left out",
    ]
