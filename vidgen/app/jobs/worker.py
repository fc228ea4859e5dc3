"""A worker process: reads its work and then clips from standard input, and answers on standard output, one line each.

It ends when its input does, which also happens when the process that started it is killed.
"""

import json
import logging
import os
import queue
import signal
import threading
import time
from types import FrameType
from typing import IO, Any, NoReturn

from vidgen.app.jobs.clips import Clip
from vidgen.app.jobs.engines import Work, attempt, reason_of
from vidgen.errors import VidgenError
from vidgen.system import platforms, tuning
from vidgen.system.answers import open_answers

_LAST_SECONDS = 5.0


def main() -> None:
    """Work until the input ends."""
    tuning.tune_process()
    answers = open_answers()
    signal.signal(signal.SIGTERM, _stop)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    orders: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
    threading.Thread(target=_listen, args=(platforms.take_input(), orders), daemon=True).start()

    def answer(value: dict[str, Any]) -> None:
        answers.write(json.dumps(value, default=str).encode() + b"\n")
        answers.flush()

    first = orders.get()
    logging.basicConfig(level=logging.ERROR, format="%(levelname)s: %(message)s")
    try:
        task = Work(first["task"], first["options"]).open()
    except Exception as error:
        hint = error.hint if isinstance(error, VidgenError) else None
        answer({"error": {"kind": type(error).__name__, "message": reason_of(error), "hint": hint}})
        return
    answer({"ready": os.getpid()})
    while True:
        answer(attempt(task, Clip(**orders.get())))


def _listen(lines: IO[bytes], orders: queue.SimpleQueue[dict[str, Any]]) -> None:
    for line in lines:
        orders.put(json.loads(line))
    platforms.signal_self(signal.SIGTERM)
    time.sleep(_LAST_SECONDS)
    os._exit(1)


def _stop(number: int, frame: FrameType | None) -> NoReturn:
    raise SystemExit(0)


if __name__ == "__main__":
    try:
        main()
    finally:
        os._exit(0)  # the listening thread never releases the input
