"""The command line: builds a task from options and prints its result.

Results go to stdout (a short summary, or one JSON object with `--json`); progress, log and errors go to stderr. Every expected
failure is one line `error: ...` with a hint and an exit code; see `main`. torch is not imported here, so help is fast. Options have
the same meaning in every command; counts are `--num-...`, durations are written like 90s or 1h30m.
"""

from __future__ import annotations

import importlib
import os
import sys
import traceback
from collections.abc import Iterator, Mapping, MutableMapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

import vidgen
from flow.errors import FlowError
from vidgen.app.cli.help import UNLISTED_OPTIONS, option_headings, suggest_line
from vidgen.app.cli.libraries import opencv_fault
from vidgen.app.cli.originals import equivalents
from vidgen.app.cli.screen import Log, Screen, global_options
from vidgen.app.cli.table import ACTIVITIES, HEADINGS, Row, Table
from vidgen.app.commands.answers import summarize
from vidgen.errors import (
    ConfigError,
    DamagedVideoError,
    OutputExistsError,
    PartialFailure,
    Terminated,
    Unfinished,
    VidgenError,
    is_out_of_memory,
)
from vidgen.system.platforms import is_closed_pipe
from vidgen.system.tuning import tune_process

if TYPE_CHECKING:
    from vidgen.system.tasks import Task

__all__ = ["EXIT_INTERRUPTED", "Log", "Screen", "cli", "main", "summarize"]

EXIT_INTERRUPTED = 130


class Commands(MutableMapping[str, click.Command]):
    """The commands of a group by name, loaded on first use."""

    def __init__(self, rows: Mapping[str, Row | Table], words: tuple[str, ...] = ()) -> None:
        self._rows, self._words = rows, words
        self._loaded: dict[str, click.Command] = {}

    def __getitem__(self, name: str) -> click.Command:
        if name not in self._loaded:
            self._loaded[name] = _load((*self._words, name), self._rows[name])
        return self._loaded[name]

    def __setitem__(self, name: str, command: click.Command) -> None:
        self._loaded[name] = command

    def __delitem__(self, name: str) -> None:
        del self._loaded[name]

    def __iter__(self) -> Iterator[str]:
        return iter({**self._rows, **self._loaded})

    def __len__(self) -> int:
        return len({**self._rows, **self._loaded})


def _load(words: tuple[str, ...], row: Row | Table) -> click.Command:
    name = words[-1]
    if isinstance(row, Table):
        return Group(name, {"Commands": row.commands}, words, default=row.default, help=f"{row.help}\n\n{row.details}")
    if not row.task:
        from vidgen.app.cli.completion import completion

        return completion
    from vidgen.app.cli.options import command_for

    module, _, kind = row.task.partition(":")
    task: type[Task] = getattr(importlib.import_module(f"vidgen.app.commands.{module}"), kind)
    command = command_for(name, task, run, ACTIVITIES.get(" ".join(words)))
    if headings := option_headings(" ".join(words)):
        command.group_options(headings)
    for option in command.params:
        if isinstance(option, click.Option) and option.name in UNLISTED_OPTIONS.get(name, ()):
            option.hidden = True
    return command


def run(task: Task) -> Any:
    """Run a task and return its result. With --overwrite, a default output keeps its name instead of getting a number."""
    from vidgen.app.jobs import driver
    from vidgen.media.places import overwriting

    with overwriting(getattr(task, "overwrite", False)):
        return driver.run(task)


class Group(click.Group):
    """A group that lists its commands under headings, in the order of a workflow."""

    def __init__(
        self,
        name: str,
        headings: Mapping[str, Mapping[str, Row | Table]],
        words: tuple[str, ...] = (),
        *,
        default: str | None = None,
        **options: Any,
    ) -> None:
        rows = {word: row for listed in headings.values() for word, row in listed.items()}
        super().__init__(name, commands=Commands(rows, words), **options)
        self.headings, self.default = headings, default

    @property
    def command_class(self) -> type[click.Command]:  # type: ignore[override]
        """The class of commands created by `command`."""
        from vidgen.app.cli.options import Command

        return Command

    def parse_args(self, context: click.Context, arguments: list[str]) -> list[str]:
        """Insert the default command if none is given."""
        words = [word for word in arguments if not word.startswith("-")]
        asks_help = any(word in context.help_option_names for word in arguments)
        if self.default is not None and words and words[0] not in self.commands and not asks_help:
            arguments = [self.default, *arguments]
        return super().parse_args(context, arguments)

    def resolve_command(self, context: click.Context, arguments: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        """Answer the name of a job, such as `blur`, with the line that does it."""
        word = arguments[0]
        if context.parent is None and not context.resilient_parsing and word not in self.commands and (line := suggest_line(word)):
            raise ConfigError(f"No such command {word!r}.", hint=f"try: {line}")
        return super().resolve_command(context, arguments)

    def list_commands(self, context: click.Context) -> list[str]:
        """Command names in the order of the table."""
        return list(self.commands)

    def format_commands(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        """Write a section for each heading, using only the table."""
        width = max(len(name) for rows in self.headings.values() for name in rows)
        for heading, rows in self.headings.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), row.help) for name, row in rows.items()])


cli = Group(
    "vidgen",
    HEADINGS,
    context_settings={"help_option_names": ["-h", "--help"], "auto_envvar_prefix": "VIDGEN", "max_content_width": 110},
    params=global_options(hidden=False),
    help="Turn a video of flat colors, one for each kind of thing (label maps), into a street. Animate a photo. Measure how steady"
    " a video is. All of it runs on your own machine, without a GPU.\n\n"
    "vidgen also edits clips, and trains vid2vid, pix2pixHD and SinGAN. 'vidgen COMMAND -h' shows a command's usual options, and"
    " --help all of them. Each can also be set in the environment: VIDGEN_TRANSLATE_DEVICE=cpu.",
    epilog="\b\nExamples:\n  vidgen demo\n  vidgen translate street-hd demo/segmentation.mkv -o street.mp4\n"
    "  vidgen animate demo/lake.jpg --loop -o loop.mp4\n  vidgen report demo/flicker.mp4 -o report.html",
)
click.version_option(vidgen.__version__, message="%(prog)s %(version)s")(cli)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command line and return the exit code.

    0 success; 1 expected failure or bug; 2 wrong usage, input or configuration; 3 some of several inputs failed; 4 quality gate
    missed; 75 stopped before the end of training, with --requeue; 130 interrupted; 143 terminated. If a command saved its
    state before it was stopped, the message of its `KeyboardInterrupt` or `Terminated` says how to continue.
    """
    if "_VIDGEN_COMPLETE" in os.environ:
        cli.main(prog_name="vidgen")
    for stream in (sys.stdout, sys.stderr):
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(errors="backslashreplace")
    tune_process()
    screen = Screen()
    try:
        with screen.interruptions.heeded():
            code = _run(sys.argv[1:] if arguments is None else list(arguments), screen)
            sys.stdout.flush()
        return code
    except OSError as error:
        if not is_closed_pipe(error):
            raise
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # so that the flush at exit is quiet too
        return 1


def _run(arguments: list[str], screen: Screen) -> int:
    screen.start_log()
    try:
        with cli.make_context("vidgen", arguments, obj=screen) as context:
            cli.invoke(context)
    except click.exceptions.Exit as done:
        return done.exit_code
    except click.exceptions.NoArgsIsHelpError as error:
        click.echo(error.format_message(), err=True)
        return error.exit_code
    except click.NoSuchOption as error:
        hint = _hint_on_original_flags(error, arguments)
        message = error.message if hint else error.format_message()  # the latter suggests similar spellings
        screen.show_error(message, hint=hint or _usage_hint(error))
        return error.exit_code
    except click.ClickException as error:
        screen.show_error(error.format_message(), hint=_usage_hint(error))
        return error.exit_code
    except KeyboardInterrupt as stop:
        screen.show_error(str(stop) or "no further work was done", word="interrupted")
        return EXIT_INTERRUPTED
    except Exception as error:
        if is_closed_pipe(error):
            raise
        if is_out_of_memory(error):
            screen.show_error("out of memory", hint=_MEMORY_HINT)
            return 1
        may_be_bug = isinstance(error, PartialFailure) or not isinstance(error, VidgenError | FlowError)
        if may_be_bug and (fault := opencv_fault(error)):
            screen.show_error(str(fault), hint=fault.hint)
            return getattr(error, "exit_code", 1)
        if isinstance(error, VidgenError | FlowError):
            hint = _hint_for(error, arguments)
            screen.show_error(str(error), hint=hint, word="stopped" if isinstance(error, Terminated | Unfinished) else "error")
            return error.exit_code
        place = traceback.extract_tb(error.__traceback__)[-1]
        message = f"{type(error).__name__} in {Path(place.filename).name}:{place.lineno}: {' '.join(str(error).split())}"
        screen.show_error(message, word="bug", hint="please report it with the output of the same command under --debug")
        return 1
    return 0


# Hints with flags belong here, since the library does not know the command line.
_MEMORY_HINT = "close other programs, raise the memory limit, or use smaller images, smaller batches or fewer --workers"
_DEMO_FOLDER = "demo/"


def _hint_for(error: VidgenError | FlowError, arguments: Sequence[str]) -> str | None:
    if isinstance(error, OutputExistsError):
        return "add --overwrite to replace it, or give this output another name"
    if isinstance(error, DamagedVideoError) and error.hint is None:
        return "with --allow-truncated, animate, deflicker, edit, evaluate, keyframes and translate use the readable frames"
    is_for_demo = any(word.startswith(_DEMO_FOLDER) for word in arguments) and not os.path.exists(_DEMO_FOLDER)
    if is_for_demo and _DEMO_FOLDER in str(error):
        return "make the inputs of the examples first: vidgen demo"
    return error.hint


def _hint_on_original_flags(error: click.NoSuchOption, arguments: Sequence[str]) -> str | None:
    if error.ctx is None or error.ctx.parent is not error.ctx.find_root():
        return None
    command = error.ctx.command
    found = equivalents(command.name or "", arguments, [flag for parameter in command.params for flag in parameter.opts])
    if error.option_name not in found:
        return None
    lines = ["the flags of vid2vid, pix2pixHD and SinGAN have these equivalents:"]
    lines += [f"{flag}: {answer}" for flag, answer in found.items()]
    if command.name == "train" and "--input_name" not in found:
        lines.append("start from a published recipe: vidgen train vid2vid/street, or vidgen train pix2pixhd/street")
    return "\n".join(lines)


def _usage_hint(error: click.ClickException) -> str | None:
    context = error.ctx if isinstance(error, click.UsageError) else None
    return f"'{context.command_path} --help' shows the usage" if context else None
