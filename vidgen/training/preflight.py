"""Finds the problems of a run that need no network to be found, and reports them together. Does not import torch."""

import logging
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from vidgen.errors import CheckpointError, ConfigError, InputError, VidgenError
from vidgen.media import labels, paths
from vidgen.media.label_names import is_street, nearest_classes
from vidgen.media.label_recognition import likelier_table
from vidgen.media.sampling import spread_over
from vidgen.models import translators
from vidgen.models.weights.required_files import VGG19_FILE, VGG19_NETWORKS, located, missing_file
from vidgen.system import config
from vidgen.training.data import shards
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.data.sequences import find_table, match_sequences
from vidgen.training.settings import RunSettings, load_run_config

_NUM_SAMPLED_MAPS = 12


def check_configuration(path: Path, sets: Sequence[str]) -> None:
    """Refuse a configuration at once if a value is wrong or a file is absent. Sound data are left for training to read.

    Raises:
        VidgenError: it has such a problem; the message also lists the others.
    """
    with _without_log():  # training reads the file again
        settings = load_run_config(path, list(sets))
    if lacks_files(settings):
        raise_all(find_problems(settings))


def lacks_files(settings: RunSettings) -> bool:
    """Tell whether a folder of the data or a weights file seems to be absent, without opening any."""
    data = settings.data
    has_own_folders = data.layout is not None or shards.is_packed(data.root)
    folders = ["."] if has_own_folders else [data.target, *(item.folder for item in data.condition.file_inputs if item.folder)]
    return not all(os.path.exists(data.root / folder) for folder in folders) or bool(_missing_weights(settings))


def find_problems(settings: RunSettings) -> list[VidgenError]:
    """List the faults of the data and the missing weights files."""
    found: list[VidgenError] = []
    try:
        data = match_sequences(settings.data)
        found += data.faults
        if data.sequences:
            check_label_table(settings, data.sequences, find_table(settings.data, data.sequences))
    except VidgenError as error:
        found.append(error)
    return [*found, *_missing_weights(settings)]


def check_label_table(settings: RunSettings, sequences: Sequence[Clip], table: labels.LabelTable | None) -> None:
    """Compare the label maps with the table that the settings name.

    Raises:
        ConfigError: they clearly have the ids of another included table.
    """
    data, stated = settings.data, settings.data.condition.labels
    if stated is None or table is None or data.layout or stated.table not in labels.NAMES or not is_street(table.names):
        return
    clips = spread_over(sequences, _NUM_SAMPLED_MAPS)
    places = [(clip.inputs["labels"], clip.first + index) for clip in clips for index in range(clip.num_frames)]
    frames = [source.read(index, index + 1)[0] for source, index in spread_over(places, _NUM_SAMPLED_MAPS)]
    where = paths.display(data.root / stated.folder)
    other = likelier_table(frames, str(stated.table), where)
    if other is None:
        return
    changes = [f"data.condition.labels.table={other}"]
    if foreground := getattr(getattr(settings.model, "generator", None), "foreground_labels", ()):
        same_classes = nearest_classes(table.names, labels.named(other).names)
        ids = sorted({same_classes[label] for label in foreground if label in same_classes})
        changes.append(f'"model.generator.foreground_labels={ids}"')
    found = f"data.condition.labels.table: is {stated.table}, but the maps in {where} have the ids of {other}"
    raise ConfigError(f"{found}, so the model would learn wrong names for its classes", hint=f"add `set` {' '.join(changes)}")


def raise_all(problems: Sequence[VidgenError]) -> None:
    """Raise one problem as it is, or several as one `ConfigError` with all of their hints. Do nothing if there are none."""
    distinct = list({str(problem): problem for problem in problems}.values())
    if len(distinct) == 1:
        raise distinct[0]
    if distinct:
        raise joined(distinct)


def joined(problems: Sequence[VidgenError]) -> ConfigError:
    """Return one error with a line for each problem and each hint. Of very many, the middle ones are only counted."""
    lines = list(dict.fromkeys(map(str, problems)))
    if len(lines) > config.MAX_FAULTS:
        half = config.MAX_FAULTS // 2
        lines[half:-half] = [f"... and {len(lines) - 2 * half} more"]
    hints = list(dict.fromkeys(problem.hint for problem in problems if problem.hint))
    return ConfigError("\n".join(lines), hint="\n".join(hints[-config.MAX_FAULTS :]) or None)


@contextmanager
def reporting_all(settings: RunSettings) -> Iterator[None]:
    """Add the other problems of a run to the first one that is raised."""
    try:
        yield
    except (ConfigError, InputError, CheckpointError) as error:
        with _without_log():
            others = [problem for problem in find_problems(settings) if str(problem) != str(error)]
        if not others:
            raise
        together = joined([error, *others])
        raise type(error)(str(together), hint=together.hint) from error


def _missing_weights(settings: RunSettings) -> list[VidgenError]:
    found = []
    for network in translators.declared(settings.model.kind).pretrained(settings.model):
        path = located(settings.train.pretrained.get(network.name))
        if network.name in VGG19_NETWORKS and (path is None or not os.path.isfile(path)):
            found.append(missing_file(network, path, VGG19_FILE))
    return found


@contextmanager
def _without_log() -> Iterator[None]:
    logger = logging.getLogger("vidgen")
    level = logger.level
    logger.setLevel(logging.ERROR)
    try:
        yield
    finally:
        logger.setLevel(level)
