"""`vidgen completion`: print a shell completion script for commands and options."""

import click
from click.shell_completion import get_completion_class

from vidgen.app.cli.options import Command
from vidgen.app.cli.screen import Screen


def _complete(shell: str) -> None:
    maker = get_completion_class(shell)
    assert maker is not None
    context = click.get_current_context()
    script = maker(context.find_root().command, {}, "vidgen", "_VIDGEN_COMPLETE").source()
    context.ensure_object(Screen).show({"shell": shell, "script": script}, script)


completion = Command(
    "completion",
    example='eval "$(vidgen completion bash)"',
    help="Print the shell completion script.",
    callback=_complete,
    params=[click.Argument(["shell"], type=click.Choice(["bash", "zsh", "fish"]))],
)
