"""The folder in which a look is learned. It outlasts an interruption and a full disk, so that the same command continues."""

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from vidgen.editing.stylization.keyframes import Keys
from vidgen.errors import OutputError, Terminated
from vidgen.media.frames import FrameSource
from vidgen.media.places import look_path
from vidgen.system import durable


def unfinished_path(out: str | Path) -> Path:
    """Name the hidden folder beside a result that holds its training until the result is written."""
    look = look_path(out)
    return look.with_name(f".{look.stem}.training")


@contextmanager
def training_folder(out: str | Path, source: FrameSource, keys: Keys, *settings: object) -> Iterator[Path]:
    """Give a folder that only a training with the same frames and settings finds again; it stays if the work is cut short."""
    digest = hashlib.sha256(repr((source.count(), list(keys), settings)).encode())
    for index, key in keys.items():
        digest.update(key.tobytes() + source.read(index, index + 1)[0].pixels.tobytes())
    folder = unfinished_path(out).absolute() / digest.hexdigest()[:16]
    try:
        yield folder
    except (KeyboardInterrupt, Terminated) as error:  # their own hint names the hidden run
        if _has_checkpoint(folder):
            raise type(error)("the training is kept; run the same command to continue it") from None
        _discard(folder)
        raise type(error)("nothing was written") from None
    except Exception as error:
        if not (isinstance(error, OutputError | MemoryError) and _has_checkpoint(folder)):  # these causes may pass
            _discard(folder)
        raise
    durable.operations.remove(folder.parent)


def _has_checkpoint(folder: Path) -> bool:
    return any(folder.glob("**/checkpoints/step-*"))


def _discard(folder: Path) -> None:
    durable.operations.remove(folder)
    durable.remove_if_empty(folder.parent)
