"""Which lines of the log the command line repeats."""

import logging

from vidgen.app.cli.screen import Log
from vidgen.system.progress import ONCE


def test_warnings_and_notes_about_an_input_appear_once(capsys):
    log = logging.Logger("a command")
    log.addHandler(Log())
    for _ in range(2):
        log.info("read as cityscapes", extra=ONCE)
        log.warning("is dark")
        log.info("a worker died")
    assert capsys.readouterr().err.splitlines() == ["read as cityscapes", "warning: is dark", "a worker died", "a worker died"]
