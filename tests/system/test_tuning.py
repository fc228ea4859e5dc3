import subprocess
import sys

PROGRAM = """
import atexit, sys, threading, time
from vidgen.system.tuning import run_and_exit

def program():
    atexit.register(print, "handler")
    threading.Thread(target=lambda: (time.sleep(0.1), print("thread"))).start()
    print("program")
    {end}

run_and_exit(program)
"""


def run(end):
    return subprocess.run([sys.executable, "-E", "-c", PROGRAM.format(end=end)], capture_output=True, text=True, check=False)


def test_the_quick_exit_waits_for_threads_and_handlers_and_keeps_output_and_code():
    done = run("return 4")
    assert (done.returncode, done.stdout.split()) == (4, ["program", "thread", "handler"])


def test_a_program_that_raises_ends_as_usual():
    done = run("raise ValueError('lost')")
    assert done.returncode == 1
    assert "ValueError: lost" in done.stderr
