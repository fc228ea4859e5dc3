"""Output of commands: results on stdout, log and errors on stderr."""

import json
import logging
import os
import traceback
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import click

from vidgen.app.cli.interruptions import Interruptions
from vidgen.app.commands.answers import summarize
from vidgen.errors import printable_lines


@dataclass
class Screen:
    """Verbosity and format of the output, set by the global options."""

    json: bool = False
    debug: bool = False
    opens: bool = False
    verbosity: int = 0

    has_result: bool = False
    spell: Callable[[str], str] = str
    """Turns the parameters in a message into the options of the running command."""
    interruptions: Interruptions = field(default_factory=Interruptions)

    def show(self, result: Any, text: str | None = None) -> None:
        """Write a command's result to stdout: as one JSON object, or as text with one line per value by default."""
        self.has_result = True
        click.echo(json.dumps(result, indent=2, default=str) if self.json else summarize(result) if text is None else text)
        if self.opens and "output" in result:
            click.launch(str(result["output"]))

    def show_error(self, message: str, *, hint: str | None = None, word: str = "error") -> None:
        """Write an error to stderr, and as a JSON object to stdout with --json if no result was printed."""
        color = False if os.environ.get("NO_COLOR") else None
        message, hint = printable_lines(message), printable_lines(hint or "") or None
        click.echo(f"{click.style(f'{word}:', fg='red', bold=True)} {message}", err=True, color=color)
        if hint:
            click.echo(f"{click.style('hint:', fg='cyan', bold=True)} {hint}", err=True, color=color)
        if self.json and not self.has_result:
            click.echo(json.dumps({"error": message, "hint": hint}))
        if self.debug:
            click.echo(traceback.format_exc(), err=True)

    def start_log(self) -> None:
        """Send the log to stderr with the chosen verbosity."""
        logging.captureWarnings(True)
        logging.basicConfig(handlers=[Log(self)], level=logging.WARNING, format="%(message)s", force=True)
        for chatty in ("py.warnings", "onnxscript"):
            logging.getLogger(chatty).setLevel(logging.WARNING if self.verbosity > 0 else logging.CRITICAL)
        level = {-1: logging.ERROR, 0: logging.INFO, 1: logging.DEBUG}[self.verbosity]
        for package in ("vidgen", "flow"):
            logging.getLogger(package).setLevel(level)


class Log(logging.Handler):
    """Log lines on stderr, above any progress bars."""

    def __init__(self, screen: Screen | None = None) -> None:
        super().__init__()
        self._screen = screen or Screen()
        self._shown: deque[str] = deque(maxlen=1000)

    def emit(self, record: logging.LogRecord) -> None:
        """Write a record; warnings and errors include their level.

        A warning, or a note that is marked with `progress.ONCE`, appears once, however often its file is opened.
        """
        if record.levelno == logging.WARNING or getattr(record, "once", False):
            if record.getMessage() in self._shown:
                return
            self._shown.append(record.getMessage())
        prefix = "" if record.levelno <= logging.INFO else f"{record.levelname.lower()}: "
        click.echo(prefix + printable_lines(self._screen.spell(self.format(record))), err=True)


# --- options accepted before and after every command -----------------------------------------------------------------------


def setting(name: str, value: Any) -> Callable[[click.Context, click.Parameter, Any], None]:
    """A flag callback that sets an attribute of the screen."""

    def callback(context: click.Context, parameter: click.Parameter, given: Any) -> None:
        if given:
            setattr(context.ensure_object(Screen), name, value)

    return callback


def _no_color(context: click.Context, parameter: click.Parameter, given: bool) -> None:
    if given:
        os.environ["NO_COLOR"] = "1"  # `show_error`, rich and child processes read it


def global_options(*, hidden: bool) -> list[click.Parameter]:
    """Global options for the format and verbosity of the output."""

    def flag(*names: str, callback: Any, text: str) -> click.Option:
        return click.Option(names, is_flag=True, expose_value=False, callback=callback, help=text, hidden=hidden)

    return [
        flag("--json", callback=setting("json", True), text="Print the result as one JSON object."),
        flag("-v", "--verbose", callback=setting("verbosity", 1), text="Also log debug messages."),
        flag("-q", "--quiet", callback=setting("verbosity", -1), text="Log errors only."),
        flag("--debug", callback=setting("debug", True), text="Show the traceback of an error."),
        flag("--no-color", callback=_no_color, text="Disable colored output."),
    ]
