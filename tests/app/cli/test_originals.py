"""The flags and scripts of vid2vid, pix2pixHD and SinGAN are answered with equivalents that exist."""

import re

import pytest

from vidgen.app.cli import cli, main
from vidgen.app.cli.originals import SINGAN, TESTING, TRAINING


@pytest.mark.parametrize(
    ("line", "answers"),
    [
        ("train --dataroot city --fg --ngf=32", ["--set data.root=city", "--fg: not needed", "generator.base_channels=32"]),
        ("translate --ngf 32 --how_many 9", ["--ngf: not needed", "--end 9f"]),
        ("super-resolve a.png --sr_factor", ["--factor VALUE"]),
        ("test --name city", ["vidgen translate"]),
        ("SR.py", ["vidgen super-resolve"]),
    ],
)
def test_every_flag_of_a_line_is_answered(line: str, answers: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert main(line.split()) == 2
    said = capsys.readouterr().err
    assert [answer for answer in answers if answer not in said] == []
    assert "Did you mean" not in said


@pytest.mark.parametrize(("table", "commands"), [(TRAINING, "train"), (TESTING, "translate"), (SINGAN, "sample super-resolve")])
def test_suggested_options_exist(table: dict[str, str], commands: str) -> None:
    options = {flag for name in commands.split() for parameter in cli.commands[name].params for flag in parameter.opts}
    assert set(re.findall(r"--[\w-]+", " ".join(table.values()))) <= options | table.keys()
