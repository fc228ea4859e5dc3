"""Signals, processes, open files and shell words, which work differently on Windows."""

from __future__ import annotations

import errno
import os
import re
import shlex
import signal
import sys
import threading
from collections.abc import Callable, Mapping
from typing import IO, TYPE_CHECKING, Any

from vidgen.errors import printable

if TYPE_CHECKING:
    from subprocess import Popen

LOCKS_OPEN_FILES = sys.platform == "win32"
"""Whether a file can neither be replaced nor removed while any program has it open."""

OWN_GROUP: dict[str, Any] = {"start_new_session": True}
"""Arguments of `Popen` for a child that Ctrl-C does not reach."""
if sys.platform == "win32":
    import _winapi

    OWN_GROUP = {"creationflags": _winapi.CREATE_NEW_PROCESS_GROUP}

_CAN_SEND_INTERRUPTS = sys.platform != "win32"
_BY_INPUT = "_VIDGEN_INTERRUPT_BY_INPUT"


def quoted(text: str | os.PathLike[str]) -> str:
    """A word for a command that the user may paste into a shell. `shlex.quote` alone does not serve cmd.exe or PowerShell.

    The word is printable, and holds nothing that the command line takes for a parameter in backticks. A `Path` that would be taken
    for an option or a list gets `./` in front.
    """
    word = os.fspath(text)
    if isinstance(text, os.PathLike) and word.startswith(("-", "@")) and word != "-":
        word = f"./{word}"
    return _quoted_for_windows(word) if sys.platform == "win32" else _quoted_for_posix(word)


def _quoted_for_posix(word: str) -> str:
    if printable(word) == word:
        return shlex.quote(word).replace("`", "`''")
    return "$'" + _escaped(word, "\\'`!", lambda letter: "".join(f"\\x{byte:02x}" for byte in os.fsencode(letter))) + "'"


def _escaped(word: str, special: str, escape: Callable[[str], str]) -> str:
    return "".join(escape(letter) if letter in special or printable(letter) != letter else letter for letter in word)


def _quoted_for_windows(word: str) -> str:
    if printable(word) != word or "`" in word:  # only PowerShell can spell these
        return '"' + _escaped(word, '$`"“”„', lambda letter: f"$([char]::ConvertFromUtf32({ord(letter)}))") + '"'
    if re.fullmatch(r"[\w+:./\\-]+", word):
        return word
    if re.search(r'[$"%!]|\\$', word):  # special even in double quotes; only PowerShell can take these
        return "'" + re.sub("(['‘’‚‛])", r"\1\1", word) + "'"
    return f'"{word}"'


def is_closed_pipe(error: Exception) -> bool:
    """Whether an error means that nobody reads the output any more. Windows only reports an invalid argument."""
    if sys.platform == "win32" and isinstance(error, OSError) and error.errno == errno.EINVAL:
        try:
            _winapi.WriteFile(_winapi.GetStdHandle(_winapi.STD_OUTPUT_HANDLE), b"")
        except BrokenPipeError:
            return True
        except OSError:
            return False
    return isinstance(error, BrokenPipeError)


def is_running(process: int) -> bool:
    """Whether a process of this number may exist."""
    import psutil  # every command loads this module, and few ask

    return psutil.pid_exists(process)


def signal_self(number: int) -> None:
    """Have the main thread handle a signal, from any thread."""
    if sys.platform == "win32":
        signal.raise_signal(number)
    else:
        os.kill(os.getpid(), number)


def take_input() -> IO[bytes]:
    """Standard input, for a thread to wait on. On Windows, loading a library can hang while the original is being read."""
    taken = os.fdopen(os.dup(sys.stdin.fileno()), "rb")
    with open(os.devnull, "rb") as nothing:
        os.dup2(nothing.fileno(), sys.stdin.fileno())
    return taken


def interruptible(environment: Mapping[str, str]) -> dict[str, Any]:
    """Arguments of `Popen` for a child that Ctrl-C does not reach, but `interrupt` does."""
    import subprocess  # every command loads this module, and few start a child

    if _CAN_SEND_INTERRUPTS:
        return {"stdin": subprocess.DEVNULL, "env": environment, **OWN_GROUP}
    return {"stdin": subprocess.PIPE, "env": {**environment, _BY_INPUT: "1"}, **OWN_GROUP}


def interrupt(child: Popen[str]) -> None:
    """Like Ctrl-C, for an `interruptible` child that calls `hear_interrupts`."""
    if child.stdin is None:
        child.send_signal(signal.SIGINT)
    else:
        child.stdin.close()


def hear_interrupts() -> None:
    """If the parent cannot send Ctrl-C, treat the end of the input as one."""

    def wait(pipe: IO[bytes]) -> None:
        os.read(pipe.fileno(), 1)
        signal_self(signal.SIGINT)

    if os.environ.pop(_BY_INPUT, None):
        threading.Thread(target=wait, args=(take_input(),), name="vidgen-interrupts", daemon=True).start()
