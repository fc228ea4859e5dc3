"""Saves a street part by part, so that the same command goes on after a kill, and gives the same frames.

A hidden folder beside the output holds the encoded frames of the finished parts, their annotations, and the state of all stages
after the last one. Its `checkpoint.json` is replaced last, and says which of these files count.
"""

import hashlib
import json
import logging
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from importlib import metadata
from pathlib import Path
from typing import Any

import numpy as np

import vidgen
from vidgen.errors import OutputError, printable
from vidgen.inference import pipeline
from vidgen.inference.inputs import Inputs
from vidgen.inference.streaming import Destination, Translated, reporting, write_frames
from vidgen.media.frames import FrameSink, FrameSource
from vidgen.media.journal import Packet, read_journal, write_journal
from vidgen.media.label_recognition import table_beside
from vidgen.streets.annotations.writing import AnnotationWriter
from vidgen.streets.library import fleet
from vidgen.streets.translation import snapshots
from vidgen.streets.translation.steps import DriveSteps
from vidgen.system import durable

log = logging.getLogger(__name__)

_INDEX, _ANNOTATIONS = "checkpoint.json", "annotations"
_PACKETS, _STATE = ".packets", ".state"


class Checkpoints:
    """The finished parts of one output, which the caller has claimed.

    Args:
        settings: all that decides the result besides the inputs, as JSON values. Parts made with others are discarded.

    Attributes:
        num_resumed: how many frames an earlier run has made.
    """

    def __init__(self, output: durable.Output, steps: DriveSteps, settings: Any) -> None:
        self.folder = output.lock_path.with_suffix(".resume")
        self.num_resumed = self._num_saved = 0
        self._is_empty = False
        self._name = output.label
        self._job = _hash_job(steps.inputs, settings)
        self._constants = steps.session.library, *fleet.shapes()
        self._sha256s: dict[str, str] = {}

    def __enter__(self) -> Checkpoints:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        """Keep the folder after any error, if it has a finished part."""
        if error is None or self._is_empty:
            durable.operations.remove(self.folder)
        elif isinstance(error, KeyboardInterrupt) and self._num_saved:
            raise KeyboardInterrupt(f"{self._name}: {self._num_saved} frames are saved; run the same command to resume") from None

    def load(self) -> Any:
        """Return the last saved state. If this job has none, empty the folder and return None.

        Raises:
            OutputError: the saved parts cannot be read. They stay, since the cause may pass.
        """
        try:
            if (index := self._index()) is not None and index["job"] == self._job:
                return self._read(index)
        except (OSError, ValueError, LookupError, TypeError) as error:
            raise OutputError(
                f"{self._name}: the saved frames of the interrupted run cannot be read: {error}",
                hint=f"run the same command when they can be read again, or delete {printable(self.folder)} to start anew",
            ) from error
        if index is not None:
            log.warning("%s: starting again, since the interrupted run had other inputs, options or another vidgen", self._name)
        self._is_empty = True
        durable.operations.remove(self.folder)
        durable.operations.make_folder(self.folder)
        return None

    def _index(self) -> Any:
        with suppress(FileNotFoundError, NotADirectoryError):
            return None if self.folder.is_symlink() else json.loads((self.folder / _INDEX).read_bytes())
        return None

    def _read(self, index: Any) -> Any:
        sha256s, present = dict(index["files"]), {file.name: file for file in self.folder.iterdir()}
        for name, sha256 in sha256s.items():
            if name not in present or durable.fingerprint(present[name]).sha256 != sha256:
                raise ValueError(f"its file {name!r} is damaged")
        with self._path(index["frames"], _STATE).open("rb") as file:
            state = snapshots.load(file, self._constants)
        self.num_resumed = self._num_saved = index["frames"]
        self._sha256s = {name: sha256 for name, sha256 in sha256s.items() if name.endswith(_PACKETS)}
        return state

    def packets(self) -> Iterator[Packet]:
        """Yield the encoded frames of all finished parts."""
        for name in self._sha256s:
            yield from read_journal(self.folder / name)

    @contextmanager
    def recording(self, sink: FrameSink) -> Iterator[None]:
        """Keep the frames that a sink gets within the context, for the next `save`."""
        path = self._path(sink.num_frames, _PACKETS)
        with write_journal(path) as journal, sink.recording(journal):
            yield
        self._sha256s[path.name] = durable.fingerprint(path).sha256

    def save(self, num_frames: int, state: Any) -> None:
        """Mark the frames so far as finished, with the state after them."""
        path = self._path(num_frames, _STATE)
        with durable.replacing(path) as temporary, durable.appending(temporary) as file:
            for piece in snapshots.dump(state, self._constants):
                file.write(piece)
        files = {**self._sha256s, path.name: durable.fingerprint(path).sha256}
        self._is_empty = False
        durable.write_json(self.folder / _INDEX, {"job": self._job, "frames": num_frames, "files": files})
        self._num_saved = num_frames
        for earlier in set(self.folder.glob(f"*{_STATE}")) - {path}:
            durable.operations.remove(earlier)

    def _path(self, frame: int, suffix: str) -> Path:
        return self.folder / f"{frame:08d}{suffix}"


def write_street(steps: DriveSteps, checkpoints: Checkpoints, destination: Destination) -> None:
    """Write a street and its annotations, from the last checkpoint on. They appear together with its record."""
    main, annotations = steps.inputs.template, destination.annotations
    written_size = main.size

    def lay_out(frame: Translated) -> np.ndarray:
        nonlocal written_size
        picture = destination.lay_out(frame)
        written_size = picture.shape[0], picture.shape[1]
        return picture

    with ExitStack() as opened:
        sink = opened.enter_context(destination.sink)
        state = checkpoints.load()
        annotator = annotations and AnnotationWriter(
            checkpoints.folder / _ANNOTATIONS, steps.session.library.class_names, main, destination.annotation_options
        )
        if state is not None:
            steps.state, annotated, written_size = state
            log.info("%s: resuming after frame %d of %d", sink.name, steps.num_done, steps.num_frames)
            sink.replay(checkpoints.packets(), written_size)
            if annotator:
                annotator.state = annotated

        with reporting(sink.name, steps.num_frames, destination.report, steps.num_done) as update:

            def write_part(length: int | None) -> None:
                frames = pipeline.run(steps.of_part(length))
                listeners = (annotator.write if annotator else None, destination.on_frame)
                write_frames(frames, sink, lay_out=lay_out, report=lambda _: update(steps.num_done), listeners=listeners)

            *lengths, rest = steps.part_lengths()
            for length in lengths:
                with checkpoints.recording(sink):
                    write_part(length)
                checkpoints.save(steps.num_done, (steps.state, annotator and annotator.state, written_size))
            write_part(rest)

        with durable.together():
            if annotator and annotations:
                annotator.publish(annotations)
            opened.close()
            destination.record(steps.num_done, checkpoints.num_resumed)


def _hash_job(inputs: Inputs, settings: Any) -> str:
    """Hash all that the frames depend on. That includes the source code, since snapshots hold the attributes of its classes."""
    table = table_beside(inputs.main)
    description = [settings, metadata.version("av"), table and table[1].to_dict(), *map(_identify, inputs.sources)]
    digest = hashlib.sha256(json.dumps(description, default=str).encode())
    for package in ("streets", "inference", "media"):
        for file in sorted(Path(vidgen.__file__).with_name(package).rglob("*.py")):
            digest.update(file.read_bytes())
    return digest.hexdigest()


def _identify(source: FrameSource) -> list[Any]:
    """Describe files by their names, sizes and times, and a pipe or arrays by their content."""
    content: list[Any]
    if source.paths:
        content = [(str(file.resolve()), file.stat().st_size, file.stat().st_mtime_ns) for file in source.paths]
    elif source.origin is not None:
        content = [durable.fingerprint(source.origin.path).sha256]
    else:
        content = [hashlib.sha256(frame.pixels.tobytes()).hexdigest() for frame in source]
    first_frame = hashlib.sha256(next(iter(source)).pixels.tobytes()).hexdigest()
    return [content, source.num_before, first_frame, source.count(), str(source.frame_rate)]
