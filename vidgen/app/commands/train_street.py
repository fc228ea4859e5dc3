"""`vidgen train --street` with a time limit: fine-tune the street's generator on footage without label maps."""

import hashlib
import time
from pathlib import Path
from typing import Any

from vidgen.errors import CheckpointError, InputError
from vidgen.labeling import street
from vidgen.labeling.street.shots import write_shots
from vidgen.media import paths
from vidgen.media.frames import FrameSource, list_sources, open_source
from vidgen.media.label_reports import clip_fingerprint
from vidgen.models.weights.checkpoints import LOOK
from vidgen.models.weights.devices import on_device
from vidgen.streets import looks
from vidgen.system import durable
from vidgen.training import recipes
from vidgen.training.deadline import preparing_within
from vidgen.training.run import Folder
from vidgen.training.survey import survey
from vidgen.training.train import train

_NUM_SHOTS, _SHOT_FRAMES = 16, 5
"""The labeler's network sees the first and the last frame of such a shot."""


def fine_tune(footage: Path, out: Path, **options: Any) -> dict[str, Any]:
    """Label some shots once, keep them in the run folder, and train on them; `options` are those of `train`.

    Raises:
        InputError: the footage cannot be read, or shows no street.
        CheckpointError: the folder holds a run of something else.
    """
    started, folder = time.monotonic(), Folder(out)
    folder.check()
    sources = [open_source(clip) for clip in list_sources(footage)]
    if not sources:
        raise InputError(f"{paths.display(footage)}: contains no videos and no photos")
    shots = folder.shots(hashlib.sha256(str([clip_fingerprint(source) for source in sources]).encode()).hexdigest())
    if options["resume"] and not folder.has_checkpoint:
        raise CheckpointError(f"{folder.path}: no checkpoint to resume from")
    if folder.has_checkpoint and not options["overwrite"] and not folder.learns_from(shots):
        raise CheckpointError(
            f"{folder.path}: contains a run that was trained on different footage", hint="choose another `out`, or use `overwrite`"
        )
    if not shots.is_dir():
        with preparing_within(started, options["time_limit_seconds"]), on_device(options["device"]):
            _prepare(footage, sources, shots)
    result = train(recipes.for_shots(survey(shots), LOOK), out, started=started, **options)
    folder.remove_shots(keep=shots)
    return result


def _prepare(footage: Path, sources: list[FrameSource], shots: Path) -> None:
    """Write the labeled shots and the look that paints their canvases, completely or not at all."""
    look = looks.street_like(footage)
    assert look.table is not None
    with durable.replacing(shots) as unfinished:
        write_shots(
            sources,
            street.StreetLabeler(),
            look.table,
            unfinished,
            num_shots=_NUM_SHOTS,
            shot_frames=_SHOT_FRAMES,
            max_own_rows=recipes.STREET_OWN_ROWS,
        )
        looks.save_model(look, unfinished / LOOK, with_frames=True)  # a run folder keeps its footage
