"""Lets a child process answer on its standard output, although libraries and start-up scripts print there too."""

import os
import sys
from typing import IO

_MARK = b"\0vidgen answers\n"


def open_answers() -> IO[bytes]:
    """In the child, reserve the standard output for answers. Whatever is printed from now on goes to the standard error."""
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    os.write(answers.fileno(), _MARK)
    return answers


def skip_to_answers(pipe: IO[bytes]) -> None:
    """In the parent, read past all that the child printed before `open_answers`, or to the end if it has died."""
    for line in pipe:
        if line.endswith(_MARK):
            return
