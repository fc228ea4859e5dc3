"""Converts a task to a click command: fields become options or arguments, with their docstrings as help."""

import functools
import inspect
import logging
import math
import os
import re
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, Literal, Union, get_args, get_origin

import click
from pydantic.fields import FieldInfo

from vidgen.app.cli.help import USUAL_HEADING
from vidgen.app.cli.progress import display
from vidgen.app.cli.screen import Screen, global_options
from vidgen.app.commands.answers import summarize
from vidgen.errors import VidgenError
from vidgen.media.paths import expanded
from vidgen.system.progress import shown_on
from vidgen.system.tasks import Argument, Duration, Task

log = logging.getLogger(__name__)

_PARAMETER = re.compile(r"`\w+`")

_OPTIONS_OF_PARAMETERS = {
    "class_name": "class",
    "compiled": "compile",
    "further": "input",
    "inverted": "invert",
    "labels": "label_encoding",
    "weights": "pretrained",
}
"""The options that set the parameters which the Python interface, and so its messages, call otherwise."""

_NUM_SHORT_EXAMPLES = 3


class FilePath(click.Path):
    """A path that expands a leading `~` even if the shell does not, as in --out=~/clip."""

    def convert(self, value: Any, parameter: click.Parameter | None, context: click.Context | None) -> Path:
        """Expand and convert."""
        return Path(expanded(Path(str(super().convert(value, parameter, context)))))


class Count(click.IntRange):
    """A whole number within limits."""

    name = "n"

    def convert(self, value: Any, parameter: click.Parameter | None, context: click.Context | None) -> int:
        """Parse the number. Click's own message would call it by its name in the help."""
        try:
            number = int(value)
        except ValueError:
            self.fail(f"{value!r} is not a whole number.", parameter, context)
        return int(super().convert(number, parameter, context))


class Number(click.FloatRange):
    """A finite number within limits; click accepts nan and infinities if a side is open."""

    name = "number"

    def convert(self, value: Any, parameter: click.Parameter | None, context: click.Context | None) -> float:
        """Parse the number."""
        number = float(super().convert(value, parameter, context))
        if not math.isfinite(number):
            self.fail(f"{value} is not a finite number.", parameter, context)
        return number


class Option(click.Option):
    """An option with an environment variable named after it, such as VIDGEN_TRANSLATE_LABEL_ENCODING."""

    def resolve_envvar_value(self, ctx: click.Context) -> str | None:
        """Look the value up."""
        words = max(self.opts, key=len).lstrip("-").replace("-", "_").upper()
        return os.environ.get(f"{ctx.auto_envvar_prefix}_{words}") or None


def is_given(context: click.Context, parameter: click.Parameter) -> bool:
    """Whether the user set a parameter, on the command line or in the environment."""
    given = (click.core.ParameterSource.COMMANDLINE, click.core.ParameterSource.ENVIRONMENT)
    return parameter.name is not None and context.get_parameter_source(parameter.name) in given


# --- commands -------------------------------------------------------------------------------------------------------------


class Command(click.Command):
    """A command with an example and options grouped by section."""

    def __init__(self, name: str, *, example: str, **options: Any) -> None:
        super().__init__(name, **options)
        self.examples = example.splitlines()
        self.headings: Mapping[str, str] = {}
        self.params += global_options(hidden=True)

    def parse_args(self, context: click.Context, args: list[str]) -> list[str]:
        """Parse the command line, where several values may follow one `--set`."""
        takes_values = any("--set" in parameter.opts for parameter in self.params)
        return super().parse_args(context, _set_each(args) if takes_values else args)

    def invoke(self, context: click.Context) -> None:
        """Run the command with logging and progress on stderr, and print its result."""
        screen = context.ensure_object(Screen)
        screen.start_log()
        with shown_on(screen.interruptions.noticed_by(display())):
            result = super().invoke(context)
        if result is not None:
            self.show(screen, result)

    def show(self, screen: Screen, result: Any) -> None:
        """Print a result."""
        screen.show(result)

    def group_options(self, headings: Mapping[str, str]) -> None:
        """Put options under headings, ahead of their sections'. From then on, `-h` shows only the usual ones."""
        self.headings = {**headings, **{name: heading for name, heading in self.headings.items() if name not in headings}}
        flag: dict[str, Any] = {"is_flag": True, "is_eager": True, "expose_value": False, "allow_from_autoenv": False}
        self.params.append(click.Option(["-h"], callback=self._show_short_help, help="Show only the usual options.", **flag))

    def _show_short_help(self, context: click.Context, _: click.Parameter, is_asked: bool) -> None:
        if not is_asked or context.resilient_parsing:
            return
        formatter = context.make_formatter()
        self.format_usage(context, formatter)
        self.format_help_text(context, formatter)
        with formatter.section(USUAL_HEADING):
            formatter.write_dl(self._help_by_heading(context)[USUAL_HEADING])
        _write_examples(self.examples[:_NUM_SHORT_EXAMPLES], formatter)
        formatter.write(f"\n'{context.command_path} --help' shows all options.")
        click.echo(formatter.getvalue())
        context.exit()

    def format_options(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        """Write all options, in groups."""
        for heading, records in self._help_by_heading(context).items():
            with formatter.section(heading):
                formatter.write_dl(records)

    def format_epilog(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        """Write all examples."""
        _write_examples(self.examples, formatter)

    def _help_by_heading(self, context: click.Context) -> dict[str, list[tuple[str, str]]]:
        options = [parameter for parameter in self.get_params(context) if isinstance(parameter, click.Option)]
        records = {option.name: record for option in options if (record := option.get_help_record(context))}
        groups: dict[str, list[tuple[str, str]]] = {}
        for name, heading in self.headings.items():
            if name in records:
                groups.setdefault(heading, []).append(records.pop(name))
        others = list(records.values())
        return {**groups, "Other options": others} if USUAL_HEADING in groups else {"Options": others, **groups}


def _write_examples(lines: Sequence[str], formatter: click.HelpFormatter) -> None:
    """Write command lines without wrapping them, so that they can be copied."""
    with formatter.section("Example" if len(lines) == 1 else "Examples"):
        formatter.write("".join(f"  {line}\n" for line in lines))


def _set_each(args: Sequence[str]) -> list[str]:
    """`--set a=1 b=2` as `--set a=1 --set b=2`."""
    each: list[str] = []
    for arg in args:
        if len(each) > 1 and each[-2] == "--set" and re.match(r"[\w.]+=", arg):
            each.append("--set")
        each.append(arg)
    return each


def command_for(name: str, kind: type[Task], run: Callable[[Task], Any], activity: str | None = None) -> Command:
    """Create a command that builds and runs a task. It announces its `activity` unless it can start at once."""
    fields = kind.options()

    def fill_in(**values: Any) -> None:
        given = {word: value for word, value in values.items() if value is not None}
        context = click.get_current_context()
        screen = context.ensure_object(Screen)
        spell = functools.partial(as_typed, kind, given=str(given))
        try:
            task = kind(**given)
            # Click fills in the defaults, but a task may need to know what the user has set, as it does in Python.
            task.model_fields_set.difference_update(option.name for option in parameters if not is_given(context, option))
            if not screen.json and sys.stdout.isatty():
                task = task.for_terminal()
            screen.spell = spell
            if activity and "torch" not in sys.modules and "RANK" not in os.environ:
                log.info("%s ...", activity)
            result = run(task)
            screen.opens = getattr(task, "open_", False)
            value = task.to_json(result)
            if value is not None:
                text = task.to_text(result)
                screen.show(value, spell(summarize(value) if text is None else text))
            task.enforce(result)
        except VidgenError as error:
            error.args, error.hint = (spell(str(error)),), error.hint and _followable(spell(error.hint), str(given))
            raise

    parameters = [_parameter(kind, word, field) for word, field in fields.items()]
    if not {"overwrite", "out"} & fields.keys():  # it replaces nothing, and a script may give -y to every command
        parameters.append(click.Option(["-y", "--overwrite"], is_flag=True, hidden=True, expose_value=False))
    command = Command(name, example=kind.examples, callback=fill_in, help=kind.__doc__, params=parameters)
    command.headings = dict(_headings(kind, fields))
    return command


def as_typed(kind: type[Task], message: str, given: str = "") -> str:
    """Replace parameter names in backticks with the command's options, except those that occur in what the user has `given`."""
    names = {name.removesuffix("_"): name.removesuffix("_") for name in kind.options()}
    others = {name: option for name, option in _OPTIONS_OF_PARAMETERS.items() if option in names}
    for name, option in (others | names).items():
        if f"`{name}`" not in given:
            message = message.replace(f"`{name}`", f"--{option.replace('_', '-')}")
    return message


def _followable(hint: str, given: str) -> str | None:
    """Leave out the parts of a hint that still name a parameter. The running command has no option for it."""

    def is_followable(part: str) -> bool:
        return all(name in given for name in _PARAMETER.findall(part))

    lines = (list(filter(is_followable, line.split("; "))) for line in hint.splitlines())
    return "\n".join("; ".join(parts).removeprefix("or ") for parts in lines if parts) or None


def _headings(kind: type[Task], fields: Mapping[str, FieldInfo]) -> Iterator[tuple[str, str]]:
    if vars(kind).get("heading", "") is None:
        return
    for name in fields:
        owner: Any = next(base for base in kind.__mro__ if name in inspect.get_annotations(base))
        if owner is not kind and "heading" in vars(owner) and owner.heading is not None:
            yield name.removesuffix("_"), owner.heading


def _parameter(kind: type[Task], name: str, field: FieldInfo) -> click.Parameter:
    typed, about = name.removesuffix("_"), kind.option(name)
    shape, metadata = _shape(field.annotation, field.metadata)
    parts = get_args(shape) if get_origin(shape) is tuple else ()
    is_many = len(parts) == 2 and parts[1] is Ellipsis
    required, default = field.is_required(), field.get_default(call_default_factory=True)
    if isinstance(about, Argument):
        value = _type(*_shape(parts[0], ())) if parts else _type(shape, metadata)
        return click.Argument(
            [typed], type=value, nargs=-1 if is_many and not about.is_one else 1, required=required, metavar=about.metavar
        )
    spelling = f"--{typed.replace('_', '-')}"
    given: dict[str, Any] = {"help": " ".join((field.description or "").splitlines()), "metavar": about.metavar}
    if shape is bool:
        names = f"{spelling}/--no-{spelling[2:]}" if default is None else spelling
        given |= {"is_flag": True, "default": default}
    else:
        names = spelling
        given |= {"type": _type(*_shape(parts[0], ())) if parts else _type(shape, metadata), "multiple": is_many}
        given |= {"nargs": len(parts)} if parts and not is_many else {}
        is_shown = default not in (None, (), "") and not required
        given |= {"default": default, "show_default": True} if is_shown else {}
    also = [] if about.also is None else [about.also]
    return Option([*also, names, typed] if len("".join(also)) < 3 else [names, *also, typed], required=required, **given)


def _shape(annotation: Any, metadata: Sequence[Any]) -> tuple[Any, Sequence[Any]]:
    """A type without `None`, and its annotations."""
    if get_origin(annotation) is Annotated:
        inner, *further = get_args(annotation)
        return _shape(inner, [*further, *metadata])
    if get_origin(annotation) is Union:
        (inner,) = (part for part in get_args(annotation) if part is not type(None))
        return _shape(inner, metadata)
    return annotation, metadata


_DURATION = get_args(Duration)[1]


def _type(kind: Any, metadata: Sequence[Any]) -> click.ParamType[Any]:
    """The click type; text is passed on for the task to parse."""
    if get_origin(kind) is Literal:
        return click.Choice([str(choice) for choice in get_args(kind)])
    if kind is Path:
        return FilePath(path_type=Path)
    if _DURATION in metadata:
        return _Duration()
    if kind not in (int, float):
        return click.STRING
    bounds = {name: _bound(metadata, name) for name in ("ge", "gt", "le", "lt")}
    low, high = (bounds["ge"] if bounds["gt"] is None else bounds["gt"]), (bounds["le"] if bounds["lt"] is None else bounds["lt"])
    number = Count if kind is int else Number
    return number(min=low, max=high, min_open=bounds["gt"] is not None, max_open=bounds["lt"] is not None)


def _bound(metadata: Sequence[Any], name: str) -> Any:
    limits = (limit for item in metadata for limit in (item, *getattr(item, "metadata", ())))
    return next((getattr(limit, name) for limit in limits if getattr(limit, name, None) is not None), None)


class _Duration(click.ParamType):  # type: ignore[type-arg]  # generic from click 8.3 on
    """Text parsed by the task."""

    name = "duration"
