"""Entry point of the program `vidgen`, and of `python -m vidgen`."""

from typing import NoReturn

from vidgen.system.tuning import run_and_exit


def run() -> NoReturn:
    """Run the command line, and exit."""
    run_and_exit(_main)


def _main() -> int:
    from vidgen.app.cli import main  # only now, so that the exit handlers of all libraries run before the exit

    return main()


if __name__ == "__main__":
    run()
