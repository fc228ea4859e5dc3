"""How well scores agree with people's ratings of videos; used by sensitivity.py."""

import csv
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch

from vidgen.evaluation.metrics.perception import ranks
from vidgen.media.frames import open_source
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

REAL = "gt"
"""The model of filmed clips."""
NUM_RESAMPLES = 1000
COSINE_FRAMES, COSINE_PIXELS = 6, 112


class RatedClip(NamedTuple):
    """A clip with the mean of its ratings. Those of every third prompt are held out: they chose no setting."""

    path: Path
    model: str
    prompt: int
    rating: float
    is_held_out: bool


def read_ratings(folder: Path) -> list[RatedClip]:
    """Read ratings.csv, with the columns file, model, prompt, rater_1, rater_2 and so on."""
    rows = list(csv.DictReader((folder / "ratings.csv").read_text("utf-8").splitlines()))
    held_out = sorted({int(row["prompt"]) for row in rows})[1::3]
    clips = []
    for row in rows:
        prompt = int(row["prompt"])
        rating = float(np.mean([float(value) for name, value in row.items() if name.startswith("rater_")]))
        clips.append(RatedClip(folder / row["file"], row["model"], prompt, rating, prompt in held_out))
    return clips


def agreement(clips: Sequence[RatedClip], scores: Sequence[float | None]) -> list[str]:
    """Give Spearman's correlation over all clips, and its mean within generators, with 95 % intervals from resampled prompts."""
    values = np.array(scores, float)
    ratings = np.array([clip.rating for clip in clips])
    models = np.array([clip.model for clip in clips])
    prompts = np.array([clip.prompt for clip in clips])
    by_prompt = [np.flatnonzero((prompts == prompt) & np.isfinite(values)) for prompt in np.unique(prompts)]

    def correlations(drawn: np.ndarray) -> tuple[float, float]:
        chosen = np.concatenate([by_prompt[index] for index in drawn])
        groups = [chosen[models[chosen] == model] for model in np.unique(models) if model != REAL]
        within = [_spearman(values[group], ratings[group]) for group in groups]
        return _spearman(values[chosen], ratings[chosen]), float(np.mean(within))

    count = len(by_prompt)
    draws = np.random.default_rng(0).integers(count, size=(NUM_RESAMPLES, count))
    lows, highs = np.percentile([correlations(drawn) for drawn in draws], [2.5, 97.5], axis=0)
    found = correlations(np.arange(count))
    return [f"{value:.2f} ({low:.2f} to {high:.2f})" for value, low, high in zip(found, lows, highs, strict=True)]


def _spearman(first: np.ndarray, second: np.ndarray) -> float:
    """Correlate the ranks of two series; 0 if one is constant."""
    if min(len(set(first)), len(set(second))) < 2:
        return 0.0
    return float(np.corrcoef(ranks(first), ranks(second))[0, 1])


@torch.inference_mode()
def plain_scores(path: Path) -> tuple[float, float]:
    """Compute two baselines, higher for better: minus the mean difference of frames, and the cosine of DINOv2's class tokens."""
    frames = np.stack([frame.pixels for frame in open_source(path)])
    difference = np.abs(np.diff(frames.astype(np.int16), axis=0)).mean()
    network = hub.load(hub.DINOV2)
    chosen = frames[np.linspace(0, len(frames) - 1, COSINE_FRAMES).round().astype(int)]
    images = [cv2.resize(frame, (COSINE_PIXELS, COSINE_PIXELS), interpolation=cv2.INTER_AREA) for frame in chosen]
    tokens = torch.cat([network(to_tensor(image)[None], class_token=True) for image in images])
    return -float(difference), float(torch.cosine_similarity(tokens[:-1], tokens[1:]).mean())
