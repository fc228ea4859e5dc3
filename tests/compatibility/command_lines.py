"""Records what the command lines in a release's help and README do on tiny inputs, with that release's code.

    git archive COMMIT --prefix=COMMIT/ | tar x
    python -m tests.compatibility.command_lines COMMIT...

A line is recorded once, by the first release in which it works. Those that need a download or another line's result are left out.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import chdir
from pathlib import Path
from typing import Any

import av
import click

from vidgen.app import cli

RECORD = Path(__file__).resolve().parents[1] / "fixtures" / "documented" / "command_lines.jsonl"
_TOO_SLOW = re.compile(r"vidgen (demo|studio|live|bench|export|keyframes|flow table|flow train)|--(time-limit|budget|devices|open)")
_SMALLER = (
    (r"( >|  +#).*", ""),
    (r"--(num-frames|frames|num-samples|num) \d+", r"--\1 3"),
    (r"^(vidgen train drive.mp4.*)", r"\1 --set data.width=64 --set data.height=32"),
    (r"^(vidgen train (?!.*--resume).*)", r"\1 --steps 2"),
)
_IN_HELP = ("vidgen animate clip.mp4 -o loop.mp4 --loop", "vidgen train street.yaml --init runs/street -o runs/street --overwrite")
"""Described by the help of their options, without an example."""


def result_of(line: str, workshop: Path) -> dict[str, Any]:
    """Run a line in a copy of a folder, and describe what it has written there."""
    words = shlex.split(line)[1:]
    with tempfile.TemporaryDirectory() as folder, chdir(shutil.copytree(workshop, folder, dirs_exist_ok=True)):
        outputs = [Path(words[words.index("-o") + 1])] if "-o" in words else []
        for output in outputs if {"--resume", "--overwrite"}.isdisjoint(words) else ():
            shutil.rmtree(output) if output.is_dir() else output.unlink(missing_ok=True)
        before = {*Path().glob("*"), *Path().glob("runs/*")}
        code = cli.main(["-q", *words])
        written = {*Path().glob("[!.]*"), *Path().glob("runs/*")} - before | set(filter(Path.exists, outputs))
        return {"exit": code, "written": {path.as_posix(): _describe(path) for path in sorted(written)}}


def _describe(path: Path) -> str:
    if (path / "metrics.jsonl").is_file():
        kind = re.findall(r"kind: (\w+)", (path / "config.yaml").read_text(encoding="utf-8"))[0]
        return f"{kind} run of {len((path / 'metrics.jsonl').read_bytes().splitlines())} steps"
    if path.is_dir():
        return f"folder of {sum(file.suffix in ('.png', '.mp4', '.mkv') for file in path.rglob('*'))} images and videos"
    if path.suffix not in (".mp4", ".mkv", ".mov", ".webm", ".gif"):
        return "file"
    with av.open(path) as container:
        frames = list(container.decode(video=0))
    return f"{len(frames)} frames of {frames[0].width}x{frames[0].height}"


def recorded() -> list[dict[str, Any]]:
    """Each line with its release and its result."""
    return list(map(json.loads, RECORD.read_text(encoding="utf-8").splitlines()))


def _examples(group: click.Group) -> Iterator[str]:
    for command in group.commands.values():
        yield from _examples(command) if isinstance(command, click.Group) else getattr(command, "examples", ())


def _record(release: Path, workshop: Path) -> None:
    """Runs with the release's package."""
    assert Path(cli.__file__).is_relative_to(release)
    with chdir(workshop):
        for name in ("street", "city"):  # it need not read today's runs
            shutil.rmtree(f"runs/{name}")
            config = Path(f"{name}.yaml")
            config.write_text(config.read_text(encoding="utf-8").replace("ema_decay", "average_decay"), encoding="utf-8")
            assert cli.main(["-q", "train", str(config), "-o", f"runs/{name}", "--steps", "2"]) == 0
    for line in [*_examples(cli.cli), *(release / "README.md").read_text(encoding="utf-8").splitlines(), *_IN_HELP]:
        for pattern, replacement in _SMALLER:
            line = re.sub(pattern, replacement, line)
        is_command = re.match(rf"vidgen ({'|'.join(cli.cli.commands)})( |$)", line) and not line.endswith("\\")
        if not is_command or _TOO_SLOW.search(line) or line in (entry["line"] for entry in recorded()):
            continue
        if (result := result_of(line, workshop))["exit"] == 0:
            with RECORD.open("a", encoding="utf-8") as file:
                print(json.dumps({"release": release.name, "line": line, **result}), file=file)


def main() -> None:
    """Record the releases that are named, oldest first."""
    if sys.argv[1] == "--within":
        return _record(*map(Path, sys.argv[2:]))
    from tests.project.test_examples import build_workshop

    with tempfile.TemporaryDirectory() as folder:
        build_workshop(Path(folder))
        for release in map(os.path.abspath, sys.argv[1:]):
            command = [sys.executable, __file__, "--within", release, folder]
            subprocess.run(command, env=os.environ | {"PYTHONPATH": release}, stdout=subprocess.DEVNULL, check=True)
    return None


if __name__ == "__main__":
    main()
