"""torchrun, which starts the processes of a training, without its traceback: their own messages are enough."""

import logging
import signal
import sys

from torch.distributed import run
from torch.distributed.elastic.multiprocessing import SignalException
from torch.distributed.elastic.multiprocessing.errors import ChildFailedError


def main() -> int:
    """Run torchrun with the arguments of this program."""
    logging.disable(logging.ERROR)  # only for this process: the others have their own logs
    try:
        run.main(sys.argv[1:])
    except ChildFailedError as error:
        _, failure = error.get_first_failure()
        if failure.exitcode < 0:  # it had no time for a message
            name = signal.Signals(-failure.exitcode).name
            reason = "; the system does that when memory runs out" if name == "SIGKILL" else ""
            print(f"process {failure.local_rank} was killed by {name}{reason}", file=sys.stderr)
        return 1
    except SignalException as error:  # it has passed the signal on, and waited for the processes
        return 128 + error.sigval
    return 0


if __name__ == "__main__":
    sys.exit(main())
