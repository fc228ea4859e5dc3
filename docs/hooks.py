"""Generated pages of the documentation: the commands, the configurations, the original programs' flags, and the changelog."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

REPOSITORY = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(REPOSITORY))

from vidgen.app import cli  # noqa: E402
from vidgen.app.cli import originals  # noqa: E402
from vidgen.app.cli.options import Command  # noqa: E402
from vidgen.app.commands import catalog  # noqa: E402


def on_page_markdown(markdown: str, page: Any, config: Any, files: Any) -> str:
    """Fill the places that are marked with `<!-- generated: NAME -->`."""
    return re.sub(r"<!-- generated: (\w+) -->", lambda match: _GENERATORS[match[1]](), markdown)


def commands() -> str:
    """Every command with its usage, options and examples."""
    return "\n\n".join(_command(("vidgen", *words), command) for words, command in _walk(cli.cli))


def configurations() -> str:
    """The shipped configurations, by name, with their descriptions."""
    rows = [f"| `{name}` | {text} |" for name, text in catalog.configurations().items()]
    return "\n".join(["| name | description |", "|---|---|", *rows])


def translators() -> str:
    """The translators with their papers."""
    rows = [f"| `{name}` | {about['about']} | {about['paper']} |" for name, about in catalog.translators().items()]
    return "\n".join(["| name | what it is | paper |", "|---|---|---|", *rows])


def flags() -> str:
    """The flags of the original programs, with the answers that the command line gives to them."""
    parts = []
    for title, table in (("train.py", originals.TRAINING), ("test.py", originals.TESTING), ("SinGAN's scripts", originals.SINGAN)):
        answers = {flag: answer.replace("{}", "X").replace("[", "\\[") for flag, answer in table.items()}
        rows = [f"| `{flag}` | {_cell(answer)} |" for flag, answer in answers.items()]
        parts += [f"### Flags of {title}", "\n".join(["| flag | in vidgen |", "|---|---|", *rows])]
    return "\n\n".join(parts)


def changelog() -> str:
    """CHANGELOG.md, without its title and with links relative to the site."""
    return (REPOSITORY / "CHANGELOG.md").read_text(encoding="utf-8").partition("\n")[2].replace("](docs/", "](")


_GENERATORS = {generator.__name__: generator for generator in (commands, configurations, translators, flags, changelog)}


def _walk(group: click.Group, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    for name, command in group.commands.items():
        if command.hidden:
            continue
        yield (*path, name), command
        if isinstance(command, click.Group):
            yield from _walk(command, (*path, name))


def _command(words: tuple[str, ...], command: click.Command) -> str:
    context = click.Context(command, info_name=" ".join(words))
    usage = " ".join([*words, *command.collect_usage_pieces(context)])
    help_text = re.sub(r"'(vidgen [^']*)'", r"`\1`", command.help or "")
    parts = [f"{'#' * len(words)} {' '.join(words[1:])}", f"```text\n{usage}\n```", _prose(help_text)]
    if isinstance(command, Command):
        parts.append("```sh\n" + "\n".join(command.examples) + "\n```")
        rows = [record for parameter in command.get_params(context) if (record := _record(parameter, context))]
        options = [f"| `{_cell(names)}` | {_cell(text)} |" for names, text in rows]
        parts.append("\n".join(["| option | meaning |", "|---|---|", *options]))
    return "\n\n".join(parts)


def _record(parameter: click.Parameter, context: click.Context) -> tuple[str, str] | None:
    return parameter.get_help_record(context) if isinstance(parameter, click.Option) else None


def _prose(text: str) -> str:
    """A help text as Markdown; what follows a `\\b` keeps its lines."""
    blocks = re.split(r"\n\n", text)
    return "\n\n".join(f"```text\n{block[2:]}\n```" if block.startswith("\b\n") else " ".join(block.split()) for block in blocks)


def _cell(text: str) -> str:
    return text.replace("|", "\\|").replace("\n", " ")
