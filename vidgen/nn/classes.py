"""Chooses the classes of a `ClipDataset`, so that they do not depend on which ids happen to occur in its files."""

import logging
from contextlib import suppress
from pathlib import Path

from vidgen.errors import ConfigError, InputError
from vidgen.media import labels
from vidgen.media.frames import FrameSource
from vidgen.media.label_images import MAX_CLASSES
from vidgen.media.label_recognition import LabelReader, can_read, recognize, sample_frames
from vidgen.media.labels import LabelTable
from vidgen.models.weights.checkpoints import shipped
from vidgen.models.weights.model_file import read_card
from vidgen.training.data.sequences import Sequence, find_sequences, find_table
from vidgen.training.data.settings import DataSettings
from vidgen.training.survey import find_split

log = logging.getLogger(__name__)

_NUM_SAMPLED_SEQUENCES = 12


def find_classes(
    root: Path, data: DataSettings, sequences: list[Sequence], wanted: str | Path | LabelTable | None, encoding: str | Path | None
) -> tuple[LabelTable | None, LabelReader | None]:
    """Return the table of a data set's items, and the reader that maps its files to it if they may have another one.

    Args:
        wanted, encoding: `label_table` and `label_encoding` of `ClipDataset`.

    Raises:
        ConfigError: the arguments do not suit the data.
        InputError: the files cannot be read as those classes.
    """
    found = data.condition.labels
    if found is None:
        if wanted is not None or encoding is not None:
            raise ConfigError(f"`label_table`: {root} has no label maps")
        return None, None

    if (table := _table_of_model(wanted)) is not None:
        stated = str(encoding) if encoding is not None else found.table if labels.is_named(found.table or "") else None
        reader = LabelReader(table, None if stated is None else labels.find(stated))
        reader.inspect(sequences[0].inputs["labels"])
        return table, reader
    if wanted is not None and encoding is not None:
        raise ConfigError("`label_encoding`: is only needed if `label_table` gives the classes of a model")

    if (name := wanted or encoding) is not None:
        condition = data.condition.model_copy(update={"labels": found.model_copy(update={"table": str(name)})})
        return find_table(data.model_copy(update={"condition": condition}), sequences), None
    if found.table == "discover":
        return _default_table(root), None
    return find_table(data, sequences), None


def _table_of_model(wanted: str | Path | LabelTable | None) -> LabelTable | None:
    """Return a given table, or that of a named model; None if `wanted` names a table. The name street means the table."""
    if wanted is None or isinstance(wanted, LabelTable):
        return wanted
    path = Path(wanted).expanduser()
    is_model = str(wanted) in shipped() or path.suffix == ".safetensors" or path.is_dir()
    if not is_model or labels.is_named(str(wanted)):
        return None
    table = read_card(path)[0].table
    if table is None:
        raise ConfigError(f"`label_table`: the model {wanted} reads no label maps")
    return table


def _default_table(root: Path) -> LabelTable:
    """Return one table for all splits: an included one that their maps have, or else one in which each id is its own class."""
    sources = _label_sources(root)
    sampled = sources[:: max(1, len(sources) // _NUM_SAMPLED_SEQUENCES)]
    name = recognize([frame for source in sampled for frame in sample_frames(source)])
    if name and all(can_read(labels.named(name), source) for source in sources):
        return labels.named(name)

    occurring = labels.discover(sources)
    if occurring.values is not None and not occurring.nearest and max(occurring.values) < MAX_CLASSES:
        return labels.plain(max(occurring.values) + 1)
    log.warning(
        "%s: its label maps have no known table, so the %d values that occur are numbered; to read other data alike, pass this "
        "data set's table as their label_table",
        root,
        occurring.num_classes,
    )
    return occurring


def _label_sources(root: Path) -> list[FrameSource]:
    """Return the label maps of every split."""
    sources: list[FrameSource] = []
    for split in ("train", "val", "test"):
        with suppress(InputError):  # there is no such split, or it has faults, which matter only to those who read it
            sources += [each.inputs["labels"] for each in find_sequences(find_split(root, split).data) if "labels" in each.inputs]
    return sources
