"""Entry point for `python -m vidgen`."""

import sys

from vidgen.app.cli import main

if __name__ == "__main__":
    sys.exit(main())
