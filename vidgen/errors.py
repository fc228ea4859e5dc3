"""Errors for users. Each becomes one line on stderr and an exit code; any other exception is a bug.

A message states the location (file and key), the value found, and the expected one; `hint` suggests the next step.
"""

import os
import re
import shlex
import sys
import unicodedata

from flow.errors import FlowError

DISTRIBUTION = "vidgen-toolkit"
"""Name of the distribution for pip; the package and the command are named vidgen."""


_NO_MEMORY = (
    "out of memory",
    "cannot allocate memory",
    "can't allocate memory",
    "unable to allocate",
    "insufficient memory",
    "bad_alloc",
)
_RESERVE = 256 << 20
"""With less than this many bytes to spare, memory counts as used up."""


def is_memory_short() -> bool:
    """Whether this process can hardly get more memory, as under `ulimit -v`. The memory that it asks for is not touched."""
    try:
        bytes(_RESERVE)
    except MemoryError:
        return True
    return False


def is_out_of_memory(error: BaseException) -> bool:
    """Whether an error that was just caught should be reported as a lack of memory.

    Some libraries, such as x264 and oneDNN, give no reason. A file that could not be read for lack of memory is not to blame,
    unless there is plenty: a damaged one can ask for any amount.
    """
    if isinstance(error, InputError | CheckpointError | FlowError):
        return _says_no_memory(error.__cause__) and is_memory_short()
    return not isinstance(error, VidgenError) and (_says_no_memory(error) or is_memory_short())


def _says_no_memory(error: BaseException | None) -> bool:
    chain: list[BaseException] = []
    while error is not None and error not in chain:  # `raise error from error` makes it its own cause
        chain.append(error)
        error = error.__cause__ or error.__context__
    return any(isinstance(link, MemoryError) or words in str(link).lower() for link in chain for words in _NO_MEMORY)


def install_hint(extra: str) -> str:
    """The command that adds the libraries of an optional extra, such as "track", to this environment; see pyproject.toml.

    It does not name vidgen, which no registry has. An environment that uv has made has no pip.
    """
    from importlib import metadata

    try:
        installed = metadata.distribution(DISTRIBUTION)
    except metadata.PackageNotFoundError:  # run from a source tree
        return f"pip install '.[{extra}]'"
    libraries = re.findall(rf"(?m)^(.+?) *; extra == .{extra}.$", "\n".join(installed.requires or ()))
    is_of_uv = (installed.read_text("INSTALLER") or "").strip() == "uv"
    return shlex.join([*(["uv", "pip", "install", "--python", sys.executable] if is_of_uv else ["pip", "install"]), *libraries])


class VidgenError(Exception):
    """Base of all expected errors. `exit_code` is returned by the command line."""

    exit_code = 1

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        super().__init__(message)
        self.hint = hint


class InputError(VidgenError):
    """An input file, folder, video, image or label map is invalid."""

    exit_code = 2


class LossyLabelsError(InputError):
    """Label maps are stored in a format that changes their values."""


class DamagedVideoError(InputError):
    """A video is truncated or has damaged frames; earlier frames are intact."""


class ConfigError(VidgenError):
    """A configuration file, one of its values or a combination of options is invalid."""

    exit_code = 2


class OutputError(VidgenError):
    """An output cannot be written: its path is taken, or the disk is full or read-only."""


class OutputExistsError(OutputError):
    """An output exists; callers may allow overwriting."""


class BusyError(OutputError):
    """Another process or job is writing to the same path."""


class CheckpointError(VidgenError):
    """Weights or a run folder are missing, damaged, unsafe, or belong to another model."""


class TrainingError(VidgenError):
    """Training cannot continue: losses stay non-finite, or the device ran out of memory."""


class MissingExtraError(VidgenError):
    """An optional dependency is not installed; the hint has the command to install it, see `install_hint`."""


class QualityGateError(VidgenError):
    """A score fails a limit set by the user."""

    exit_code = 4


class PartialFailure(VidgenError):
    """Some of several inputs failed; the others are finished."""

    exit_code = 3


class Terminated(VidgenError):
    """The process was terminated (SIGTERM) after saving its state."""

    exit_code = 143


class Unfinished(VidgenError):
    """Training stopped early and was saved; the same command resumes it. For schedulers that restart it."""

    exit_code = 75


def printable(text: str | os.PathLike[str]) -> str:
    """Make external text (names, values from files) safe for a terminal and keep it on one line.

    Control characters, line ends and invisible marks that change the direction or order of text become escapes such as
    `\\x1b`, bytes that are not UTF-8 become `\\xNN`; everything else is unchanged.
    """
    decoded = os.fspath(text)
    if decoded.isascii() and decoded.isprintable():
        return decoded
    return "".join(character if _is_harmless(character) else _escape(character) for character in decoded)


def printable_lines(text: str) -> str:
    """`printable` for messages with several lines; further lines are indented so that they do not look like new messages."""
    first, *others = (printable(line) for line in text.split("\n"))
    return "\n".join([first, *(line if line.startswith(" ") or not line else f"  {line}" for line in others)])


def _is_harmless(character: str) -> bool:
    # Joiners within words and emoji are format characters too, but harmless.
    return unicodedata.category(character) not in ("Cc", "Cf", "Cs", "Zl", "Zp") or character in "\u200c\u200d\u00ad"


def _escape(character: str) -> str:
    if "\udc80" <= character <= "\udcff":  # a byte of a name that is not UTF-8; JSON may contain other surrogates
        return f"\\x{ord(character) - 0xDC00:02x}"
    return character.encode("unicode_escape", "surrogatepass").decode("ascii")
