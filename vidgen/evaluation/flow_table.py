"""Flow engines side by side: their errors where the flow is known, their speed, and their behavior on special images."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from flow.engines import Engine, create_engine, describe
from flow.synthetic import KnownPair, Scenes
from flow.warp import warp
from vidgen.errors import MissingExtraError
from vidgen.evaluation.known_flow import KnownFlow, mean_scores, measure, read_pairs
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.runtime import bf16_is_fast
from vidgen.system import progress

log = logging.getLogger(__name__)

ENGINES = ("dis", "dis-fast", "farneback", "learned")

_FIRST_HELD_OUT_SEED = 100_000
_LARGE_SIZE = (448, 1024)
_NUM_TIMINGS = 3
_CLOSED_PIXELS = 0.5


def table(
    engines: Sequence[str] = ENGINES,
    *,
    weights: Path | None = None,
    middlebury: Path | None = None,
    motorcycle: bool = False,
    streets: Iterable[tuple[str, KnownPair]] = (),
    num_scenes: int = 24,
) -> dict[str, Any]:
    """Measure engines on all data with known flow.

    Args:
        engines: names that need no file, or "learned".
        weights: for the engine "learned"; None for those included.
        middlebury: folder of pairs for `read_pairs`; None to leave it out.
        motorcycle: also measure the stereo pair of scikit-image (motions of 7 to 60 pixels).
        streets: pairs of street frames that no training has seen, each with the name of its look.
        num_scenes: number of layered scenes: as many flat ones for the scores as textured ones for the behavior.

    Returns:
        engines (name -> description), scores (set -> engine -> the means of `evaluate` over its pairs; on streets, pixels that the
        second image does not show are ignored) and behaviour (engine -> still_pixels: mean length of the flow between an
        image and itself; closed_share: share of the visible pixels of synthetic scenes from which the flow there and back ends
        within half a pixel; large_milliseconds: CPU time at 448x1024, and large_bfloat16_milliseconds for "learned").

    Raises:
        InputError: a folder cannot be read.
        MissingExtraError: scikit-image is needed but not installed.
        flow.errors.FlowError: an engine cannot be used.
    """
    sets = _sets(middlebury, motorcycle, streets, num_scenes)
    made = {name: create_engine(name, path=weights if name == "learned" else None) for name in engines}
    return {
        "engines": {name: describe(name, weights if name == "learned" else None) for name in engines},
        "scores": {
            kind: {
                name: mean_scores([measure(engine, *pair) for pair in progress.follow(pairs, f"measuring {name}", len(pairs))])
                for name, engine in made.items()
            }
            for kind, pairs in sets.items()
        },
        "behaviour": {name: _behaviour(engine, sets, num_scenes, can_bfloat16=name == "learned") for name, engine in made.items()},
    }


def as_text(result: Mapping[str, Any]) -> str:
    """The result of `table` in Markdown: endpoint error in pixels, and milliseconds of CPU time per pair."""
    names = list(result["engines"])
    rows = [["endpoint error (pixels beyond 1 px), ms", *names]]
    for kind, scores in result["scores"].items():
        cells = (scores[name] for name in names)
        rows.append(
            [kind, *(f"{one['endpoint_error']:.3f} ({one['beyond_1px_share']:.0%}), {one['milliseconds']:.0f}" for one in cells)]
        )
    for key, digits in (("still_pixels", 4), ("closed_share", 3), ("large_milliseconds", 0), ("large_bfloat16_milliseconds", 0)):
        values = (result["behaviour"][name].get(key) for name in names)
        rows.append([key, *("" if value is None else f"{value:.{digits}f}" for value in values)])
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    return "\n".join([lines[0], "|" + "---|" * len(rows[0]), *lines[1:], "", *result["engines"].values()])


def _sets(
    middlebury: Path | None, motorcycle: bool, streets: Iterable[tuple[str, KnownPair]], num_scenes: int
) -> dict[str, list[KnownFlow]]:
    sets: dict[str, list[KnownFlow]] = {}
    if middlebury is not None:
        sets["Middlebury"] = list(read_pairs(middlebury).values())
    for look, pair in streets:
        sets.setdefault(f"street {look}", []).append(_to_tensors(pair))
    flat = Scenes(192, 256, flat_share=1, seed=_FIRST_HELD_OUT_SEED).batch(0, num_scenes)
    sets["flat layers"] = list(zip(*(part.split(1) for part in (flat.first, flat.second, flat.flow, flat.visible)), strict=True))
    if motorcycle:
        sets["motorcycle"] = [_motorcycle()]
    return sets


def _behaviour(engine: Engine, sets: Mapping[str, Sequence[KnownFlow]], num_scenes: int, *, can_bfloat16: bool) -> dict[str, float]:
    stills = [first for pairs in sets.values() for first, *_ in pairs[:4]]
    still = [float(engine(image, image).norm(dim=1).mean()) for image in stills]
    scenes = Scenes(192, 256, flat_share=0, seed=_FIRST_HELD_OUT_SEED).batch(0, num_scenes)
    forward, backward = engine(scenes.first, scenes.second), engine(scenes.second, scenes.first)
    residual = (forward + warp(backward, forward)).norm(dim=1, keepdim=True)[scenes.visible]
    large = torch.rand(2, 3, *_LARGE_SIZE, generator=torch.Generator().manual_seed(0)) * 2 - 1
    result = {
        "still_pixels": float(np.mean(still)),
        "closed_share": float((residual < _CLOSED_PIXELS).float().mean()),
        "large_milliseconds": _milliseconds(engine, large),
    }
    if can_bfloat16:
        if is_emulated := not bf16_is_fast(large.device):
            log.info("timing bf16, which this CPU only emulates; that can take a minute")
        with torch.autocast("cpu", torch.bfloat16):
            result["large_bfloat16_milliseconds"] = _milliseconds(engine, large, 1 if is_emulated else _NUM_TIMINGS)
    return result


def _milliseconds(engine: Engine, images: Tensor, num_timings: int = _NUM_TIMINGS) -> float:
    first, second = images[:1], images[1:]
    truth, known = torch.zeros(1, 2, *images.shape[-2:]), torch.ones(1, 1, *images.shape[-2:], dtype=torch.bool)
    return min(measure(engine, first, second, truth, known)["milliseconds"] for _ in range(num_timings))


def _motorcycle() -> KnownFlow:
    """The pair of the scikit-image package; the right view is the second image, so points move left by their disparity."""
    try:
        from skimage.data import stereo_motorcycle
    except ImportError as error:
        raise MissingExtraError("`motorcycle`: scikit-image is not installed", hint="pip install scikit-image") from error
    left, right, disparity = stereo_motorcycle()
    known = np.isfinite(disparity)
    flow = np.stack([-np.where(known, disparity, 0), np.zeros_like(disparity)], axis=2)
    return _to_tensors(KnownPair(left, right, flow, known))


def _to_tensors(pair: KnownPair) -> KnownFlow:
    first, second = (to_tensor(image)[None] for image in pair[:2])
    flow = torch.from_numpy(pair.flow.astype(np.float32)).permute(2, 0, 1)[None]
    return first, second, flow, torch.from_numpy(pair.visible)[None, None]
