"""Printed commands and messages name the very file, whatever it is called."""

import errno
import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from vidgen.app import cli
from vidgen.app.cli.options import as_typed
from vidgen.app.commands.translate import Translate
from vidgen.errors import OutputError, printable
from vidgen.system import durable
from vidgen.system.platforms import quoted

NAMES = ["my `seed` 1.mkv", "\u200fעותק 1.mp4", "it's\n`seed`!\\ $HOME.mp4", os.fsdecode(b"caf\xe9.mp4"), "a\x1b1.mp4", "é b.mp4"]


@pytest.mark.skipif(shutil.which("bash") is None, reason="needs bash")
@pytest.mark.parametrize("name", NAMES, ids=ascii)
def test_a_printed_name_is_the_name_when_it_is_pasted(name: str) -> None:
    word = printable(as_typed(Translate, quoted(Path(name))))
    assert subprocess.run(["bash", "-c", f"printf %s {word}"], capture_output=True, check=True).stdout == os.fsencode(name)


@pytest.mark.parametrize("name", ["-a.mp4", "@a.mp4"])
def test_a_file_is_not_taken_for_an_option_or_a_list(name: str) -> None:
    assert shlex.split(quoted(Path(name))) == [f"./{name}"]


def test_a_message_keeps_the_backticks_of_a_name(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["deflicker", str(tmp_path / "my `strength` 1.mp4")]) == 2
    assert "my `strength` 1.mp4: not found" in capsys.readouterr().err


@pytest.mark.parametrize(("number", "cause"), [(errno.EFBIG, "larger than its file system"), (errno.EDQUOT, "quota")])
def test_a_limit_is_not_called_a_full_disk(tmp_path: Path, number: int, cause: str) -> None:
    output = durable.Output(tmp_path, "numbered", r"(\d+)\.png", "out/%d.png")
    with pytest.raises(OutputError, match=rf"^out/%d\.png: .*{cause}") as caught, durable.replacing_output(output):
        raise OSError(number, os.strerror(number))
    assert "space" not in f"{caught.value} {caught.value.hint}"
