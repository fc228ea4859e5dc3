"""Run the previous release's own examples, documented commands and command-line tests against the present code.

    python -m tests.compatibility.previous_release
    python -m tests.compatibility.previous_release --release 097ee85 tests/nn -k example

The release is unpacked from git, and its packages are replaced by those of the working tree. Further arguments go to pytest, and
paths among them replace the default ones. What fails is run again with the release's own code, and counts only if it passes there.
Each such test shows a break, a corrected result, or a use of internals. Mend a break, and list any other test with its reason in
`intended_changes.toml`. The exit code is 1 while a failure is not listed.

Internal names may move. A test that uses one that is gone is skipped, and the name is listed.
"""

from __future__ import annotations

import argparse
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[2]
PREVIOUS_RELEASE = "4f096df"
PRODUCT = ("vidgen", "flow", "configs")
USES = ("tests/project/test_examples.py", "tests/cli", "tests/commands", "tests/nn")
"""The tests that run the help's examples, the manual's commands, the scripts in examples/, the commands, and `vidgen.nn`."""
_PLUGIN = Path(__file__).with_name("previous_release_plugin.py")
_INTENDED = Path(__file__).with_name("intended_changes.toml")


def main() -> int:
    """Run the tests, and give the verdict."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--release", default=PREVIOUS_RELEASE, help="its commit")
    options, arguments = parser.parse_known_args()
    if not any(argument.startswith("tests") for argument in arguments):
        arguments += USES
    intended = intended_changes(options.release)

    with tempfile.TemporaryDirectory(prefix="vidgen-release-") as folder:
        release, mixed = Path(folder, "release"), Path(folder, "mixed")
        unpack(options.release, release)
        subprocess.run([sys.executable, _PLUGIN.name], cwd=release, env=_environment(release), check=True)
        with_present_code(release, mixed)

        now = run_tests(mixed, arguments)
        if not now["passed"] and not now["failed"]:
            sys.exit("no test ran")
        then = now
        if unlisted := [test for test in now["failed"] if not _reason_for(test, intended)]:
            print(f"running what failed with the code of {options.release}", flush=True)
            then = run_tests(release, ["--tb=no", *unlisted])
    return verdict(options.release, now, then, intended)


def intended_changes(release: str) -> dict[str, str]:
    """Return the reason for each test of a release that fails on purpose."""
    changes = tomllib.loads(_INTENDED.read_text(encoding="utf-8")).get(release, [])
    return {test: change["reason"] for change in changes for test in change["tests"]}


def verdict(release: str, now: Mapping[str, Any], then: Mapping[str, Any], intended: Mapping[str, str]) -> int:
    """Print the outcomes with the present code, given those with the release's own. Return the exit code."""
    reasons = {test: _reason_for(test, intended) for test in now["failed"]}
    unlisted = {test for test, reason in reasons.items() if reason is None}
    failing_there = {test for test in unlisted if test in then["failed"] or not _has_passed(test, then["passed"])}
    unexplained = sorted(unlisted - failing_there)

    _print_list("Do not pass with its own code either", sorted(failing_there))
    _print_list("Skipped, since they use a name that is gone", _counted(now["skipped"].values()))
    _print_list("Fail on purpose", _counted(filter(None, reasons.values())))
    _print_list("Fail only with the present code", [f"{test}: {now['failed'][test]}" for test in unexplained])
    print(f"\n{len(now['passed'])} tests of {release} pass with the present code.", end=" ")
    if unexplained:
        print(f"{len(unexplained)} may show a break: mend them, or give the reason in {_INTENDED.relative_to(REPOSITORY)}.")
    else:
        print("No break was found.")
    return 1 if unexplained else 0


def unpack(commit: str, folder: Path) -> None:
    """Write the files of a commit, and the plugin."""
    archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, stdout=subprocess.PIPE)
    if archive.returncode:
        sys.exit(f"{commit}: is not in this repository; a shallow clone needs `git fetch --unshallow`")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(folder, filter="data")
    shutil.copy(_PLUGIN, folder)


def with_present_code(release: Path, folder: Path) -> None:
    """Copy a release, with the working tree's product in place of its own."""
    shutil.copytree(release, folder, symlinks=True, ignore=lambda parent, _: PRODUCT if Path(parent) == release else ())
    for name in PRODUCT:
        shutil.copytree(REPOSITORY / name, folder / name)


def run_tests(tree: Path, arguments: Sequence[str]) -> dict[str, Any]:
    """Run pytest in a tree, and return the outcomes that the plugin has written."""
    command = [sys.executable, "-m", "pytest", "-p", _PLUGIN.stem, "-m", "not slow and not browser and not gpu"]
    command += ["--continue-on-collection-errors", "--tb=short", *arguments]
    subprocess.run(command, cwd=tree, env=_environment(tree))
    if not (tree / "outcomes.json").is_file():
        sys.exit("pytest did not start")
    outcomes: dict[str, Any] = json.loads((tree / "outcomes.json").read_text(encoding="utf-8"))
    return outcomes


def _environment(tree: Path) -> dict[str, str]:
    """Make the programs that tests start import from the tree too."""
    return os.environ | {"PYTHONPATH": str(tree)}


def _reason_for(test: str, intended: Mapping[str, str]) -> str | None:
    return intended.get(test) or intended.get(test.partition("[")[0])


def _has_passed(test: str, passed: Sequence[str]) -> bool:
    """Tell whether a test has passed, or any test of a file that could not be collected."""
    return any(other == test or other.startswith(f"{test}::") for other in passed)


def _counted(reasons: Iterable[str]) -> list[str]:
    return [f"{count} test{'s' * (count > 1)}: {reason}" for reason, count in Counter(reasons).most_common()]


def _print_list(title: str, lines: Sequence[str]) -> None:
    if lines:
        print(f"\n{title}:", *lines, sep="\n  ")


if __name__ == "__main__":
    sys.exit(main())
