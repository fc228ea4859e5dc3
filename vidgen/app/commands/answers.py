"""Short text results: the output, a description, and the next step. Details are in the JSON result."""

import itertools
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vidgen.errors import printable
from vidgen.system.platforms import quoted
from vidgen.system.progress import duration

_MAX_RUNS = 10
_ONE_PERCENT = 0.01
_DOUBTS = {"lost": "probably lost or out of view", "overlooked": "not found on every person or vehicle"}


def written_video(result: Mapping[str, Any]) -> str | None:
    """Describe a written video or folder of frames; None for several inputs."""
    if not isinstance(result.get("output"), str) or "frames" not in result:
        return None
    height, width = result["size"] if isinstance(result.get("size"), list) else (None, None)
    size = f" of {width}x{height}" if height else f" of {result['size']}" if "size" in result else ""
    seconds = f", made in {duration(result['seconds'])}" if "seconds" in result else ""
    frames = f"{result['frames']} frame{'s' if result['frames'] != 1 else ''}{size}{seconds}"
    return "\n".join([printable(result["output"]), frames, *_copied(result)])


def _copied(result: Mapping[str, Any]) -> list[str]:
    """Say what a result owes to the real frames in its model."""
    lines = []
    if share := result.get("footage_share"):
        percent = f"{100 * share:.0f}" if share >= _ONE_PERCENT else "less than 1"
        lines.append(f"{percent} % of the pixels are copied from the model's stored footage; --no-footage leaves that out")
    if result.get("reference_frames"):
        lines.append("the network takes texture from real frames that the model stores; 'vidgen models slim' removes them")
    return lines


def labels(result: Mapping[str, Any]) -> str | None:
    """Label maps of a clip, or the frame to paint first; None for results of several clips."""
    if "paint" in result:
        return f"paint {printable(result['paint'])}\nand save it as {printable(result['save_as'])}; then: {result['next']}"
    if "classes" not in result:
        return None
    lines = [
        printable(result["output"]),
        f"{result['frames']} frames, {len(result['classes'])} classes ({printable(', '.join(result['classes']))})",
    ]
    if "picture" in result:
        lines.append(f"found {len(result['found'])}, shown in {printable(result['picture'])}")
    lines += lost_lines(result)
    if "guess" in result:
        lines.append(f"to improve it, correct {printable(result['guess'])} and add it")
    elif "paint_next" in result:
        lines.append(f"frames to paint next: {printable(', '.join(result['paint_next']))}")
    return "\n".join(lines)


def lost_lines(result: Mapping[str, Any]) -> list[str]:
    """A line for each object that the tracker has lost, or that the detector may have overlooked."""
    return [
        f"{printable(name)}: {doubt} in frames {listed_runs(runs)}"
        for field, doubt in _DOUBTS.items()
        for name, runs in result.get(field, {}).items()
    ]


def listed_runs(runs: Sequence[Sequence[int]], names: Sequence[str] | None = None) -> str:
    """Such as `3, 7-12`, or with the names of the frames `a, c to f`."""
    name, until = (names.__getitem__, " to ") if names else (str, "-")
    listed = ", ".join(until.join(map(name, sorted({first, last}))) for first, last in runs[:_MAX_RUNS])
    return listed + ", ..." * (len(runs) > _MAX_RUNS)


def run(result: Mapping[str, Any]) -> str | None:
    """Describe a finished run; None for a dry run."""
    if "run" not in result or "minutes" not in result:
        return None
    folder = quoted(Path(result["run"]))
    steps = f"{result['steps']} of {result['of_steps']} steps in {duration(60 * result['minutes'])}; {result['ended']}"
    compared = _comparison(result["comparison"]) if "comparison" in result else []
    scored = [_network_scores(result["network"])] if "network" in result else []
    return "\n".join([printable(result["run"]), steps, *compared, *scored, f"use it: vidgen translate {folder} INPUT"])


def _network_scores(scores: Mapping[str, Any]) -> str:
    """Say how well a model of clips draws without its stored frames."""
    frames = f"{scores['frames']} {'held-out' if scores['held_out'] else 'training'} frames"
    line = f"on {frames}, the network alone has a PSNR of {scores['psnr']:.1f} dB"
    if None not in (scores["steadiness"], scores["real_steadiness"]):
        line += f" and a steadiness of {scores['steadiness']:.0f} (the real frames have {scores['real_steadiness']:.0f})"
    return line if scores["held_out"] else f"{line}; the clip is too short to hold any out, so new frames will score less"


def _comparison(scores: Mapping[str, Any]) -> list[str]:
    """Say how much closer to their targets the results of a model of paired video are than its inputs."""
    pairs = f"{scores['pairs']} {'held-out' if scores['held_out'] else 'training'} pair{'s' * (scores['pairs'] > 1)}"
    gain = scores["gain_db"]
    change = f"{abs(gain):.1f} dB {'more' if gain >= 0 else 'less'} than the input's {scores['input_psnr']:.1f}"
    caveat = "" if scores["held_out"] else "; none were held out, so new frames will score less"
    return [
        f"on {pairs}, the result has a PSNR of {scores['result_psnr']:.1f} dB, {change}{caveat}",
        f"input, result and target: {printable(scores['picture'])}",
    ]


def plan(result: Mapping[str, Any]) -> str:
    """Describe what a training would take. Its reasons and warnings have been logged."""
    held_out = f", and {result['held_out_frames']} more to judge the result" if result.get("held_out_frames") else ""
    values = {
        "translates": result.get("translates"),
        "frames": f"{result['frames']} to learn from{held_out}",
        "runtime": result["runtime"],
        "parameters": {part: count for part, count in result["parameters"].items() if count},
        "memory": f"{result['memory_mb']} MB for the networks, besides the frames and PyTorch itself",
        "time": f"about {result['time']} on this machine" if "time" in result else None,
        "steps": result.get("steps", sum(row["steps"] for row in result["stages"])),
    }
    alike = itertools.groupby(result["stages"], key=lambda row: f"{row['clip']}: {row['stage']}")
    stages = [f"  {sum(row['steps'] for row in rows)} steps of {kind}" for kind, rows in alike]
    return "\n".join([summarize(values), *stages])


def summarize(result: Mapping[str, Any], indent: int = 0) -> str:
    """A result as lines of text: one per value, nested ones indented."""
    width = max((len(name) for name in result), default=0)
    lines = []
    for name, value in result.items():
        label = " " * indent + name
        if isinstance(value, Mapping):
            lines += [label, summarize(value, indent + 2)] if value else []
        elif isinstance(value, list | tuple) and any(isinstance(item, Mapping) for item in value):
            lines += [label, *(summarize(item, indent + 2) for item in value)]
        elif isinstance(value, list | tuple) and any(isinstance(item, str) and ", " in item for item in value):  # sentences
            lines += [label, *(f"{'':{indent + 2}}{_plain(item)}" for item in value)]
        elif value not in (None, [], ()):
            lines.append(f"{label:{width + indent}}  {_plain(value)}")
    return "\n".join(lines)


def _plain(value: Any) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:.5g}"
    if isinstance(value, list | tuple):
        return ", ".join(_plain(item) for item in value)
    return printable(str(value))
