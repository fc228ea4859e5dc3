"""The run of the previous release's tests fails for a break, and for nothing else."""

from tests.compatibility.previous_release import PREVIOUS_RELEASE, intended_changes, verdict


def outcomes(passed=(), failed=()) -> dict:
    return {"passed": dict.fromkeys(passed, ""), "failed": dict.fromkeys(failed, "AssertionError"), "skipped": {}}


def test_only_a_failure_without_a_reason_counts(capsys):
    failed = ["a.py::test_listed[1]", "a.py::test_listed[2]", "a.py::test_never_passed"]
    then = outcomes(passed=["a.py::test_listed_not"], failed=failed[2:])
    intended = {"a.py::test_listed": "it warns now"}

    assert verdict("0.1", outcomes(failed=failed), then, intended) == 0
    assert "2 tests: it warns now" in capsys.readouterr().out
    assert verdict("0.1", outcomes(failed=[*failed, "a.py::test_listed_not"]), then, intended) == 1
    assert "a.py::test_listed_not: AssertionError" in capsys.readouterr().out


def test_every_intended_change_names_a_test_and_a_reason():
    assert all("::" in test and reason for test, reason in intended_changes(PREVIOUS_RELEASE).items())
