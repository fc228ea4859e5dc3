"""Checks that two sequences of files, which are read side by side, have matching numbers."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.conversion import log_once


def check_same_numbers(name: str, files: Sequence[Path], other_name: str, other_files: Sequence[Path]) -> None:
    """Check that their numbers match, including gaps. Those of a renumbered sequence get a warning.

    Raises:
        InputError: a numbered file has no partner.
    """
    missing = [
        f"{paths.few([file.name for file in alone], 3)} of {owner}"
        for owner, alone in zip((name, other_name), paths.unpaired(files, other_files), strict=True)
        if alone
    ]
    if missing:
        raise InputError(
            f"{other_name}: its file numbers do not match those of {name}; without a partner: {' and '.join(missing)}",
            hint="remove files without a partner, or renumber both",
        )
    warn_of_shift(files, other_files)


def warn_of_shift(files: Sequence[Path], other_files: Sequence[Path]) -> None:
    """Name the first two files at the same position whose numbers differ."""
    if shifted := paths.first_shifted_pair(files, other_files):
        pair = " with ".join(paths.display(file.name) for file in shifted)
        log_once(logging.WARNING, f"inputs are numbered differently, and are paired in their order: {pair}, and so on")
