"""What is installed: the lock, the console script, the wheel."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
import zipfile
from pathlib import Path

import numpy as np
import pytest
from packaging.requirements import Requirement

import vidgen
from tests import tiny
from tests.conftest import REPOSITORY
from vidgen import errors
from vidgen.app.studio.jobs import Job
from vidgen.media import images
from vidgen.system.shadowing import describe_hidden_flow

PROJECT = tomllib.loads((REPOSITORY / "pyproject.toml").read_text(encoding="utf-8"))["project"]
LOCKED_EXTRAS = ("export", "test", "dev", "docs", "track", "metrics", "cluster")


def tracked(*folders: str) -> list[str]:
    done = subprocess.run(["git", "ls-files", "-z", *folders], cwd=REPOSITORY, capture_output=True, check=False)
    if done.returncode:
        pytest.skip("not a git checkout")
    return [name for name in done.stdout.decode().split("\0") if name and (REPOSITORY / name).exists()]


def test_the_lock_names_no_address_and_hashes_every_package() -> None:
    text = (REPOSITORY / "requirements.lock").read_text(encoding="ascii")
    assert "://" not in text
    entries = re.split(r"\n(?=\S)", text.strip())
    assert len(entries) > 50
    assert [entry for entry in entries if not re.match(r"[\w.-]+==\S+.*\\\n\s+--hash=sha256:[0-9a-f]{64}", entry)] == []


def test_the_lock_holds_every_dependency() -> None:
    locked = set(re.findall(r"(?m)^([\w.-]+)==", (REPOSITORY / "requirements.lock").read_text(encoding="ascii")))
    extras = [name for extra in LOCKED_EXTRAS for name in PROJECT["optional-dependencies"][extra]]
    wanted = {re.split(r"[\[<>=!~ ;]", line)[0].lower() for line in [*PROJECT["dependencies"], *extras]} - {errors.DISTRIBUTION}
    assert wanted <= locked


def test_every_dependency_has_a_lower_bound_that_the_lock_meets() -> None:
    locked = re.findall(r"(?m)^([\w.-]+)==(\S+)", (REPOSITORY / "requirements.lock").read_text(encoding="ascii"))
    for needed in map(Requirement, PROJECT["dependencies"]):
        assert ">=" in str(needed.specifier), needed
        assert all(version in needed.specifier for name, version in locked if name == needed.name), needed


@pytest.mark.parametrize("file", ["flow.py", "flow/__init__.py"])
def test_a_module_of_the_user_that_hides_flow_is_named(tmp_path: Path, file: str) -> None:
    (tmp_path / file).parent.mkdir(exist_ok=True)
    (tmp_path / file).write_text("raise SystemExit('it was run')")
    environment = {**os.environ, "PYTHONPATH": str(REPOSITORY)}
    line = [sys.executable, "-c", "import vidgen"]
    done = subprocess.run(line, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True, timeout=300)
    assert f"{tmp_path / Path(file).parts[0]} hides the package 'flow'" in done.stderr
    assert describe_hidden_flow() is None


@pytest.mark.long
def test_a_flow_py_in_the_working_folder_does_not_reach_child_processes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("flow.py").write_text("raise SystemExit('it was run')")
    job = Job("list")
    job.call(["config", "list"])
    assert "vid2vid/street" in job.result


@pytest.mark.long
def test_what_a_start_up_script_prints_does_not_hide_a_childs_result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "sitecustomize.py").write_text("import atexit; print('[INFO] {ready', end=''); atexit.register(print, '{done}')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    job = Job("list")
    job.call(["config", "list"])
    assert "vid2vid/street" in job.result


def test_the_console_script_gives_the_version() -> None:
    script = Path(sys.executable).with_name("vidgen")
    for line in ([script], [sys.executable, "-m", "vidgen"]):
        done = subprocess.run([*line, "--version"], capture_output=True, text=True, check=True, timeout=300)
        assert done.stdout == f"vidgen {vidgen.__version__}\n"


@pytest.mark.parametrize("arguments", [["--help"], ["translate", "--help"], ["config"], ["nonsense"], ["completion", "bash"]])
def test_help_and_usage_load_nothing_slow(arguments: list[str]) -> None:
    settings = "{'pydantic'}" if len(arguments) == 1 else "set()"  # which the options of one command are read from
    code = (
        "import sys; from vidgen.app.cli import main; main(sys.argv[1:]);"
        "slow = {'torch', 'torchvision', 'kornia', 'numpy', 'av', 'cv2', 'PIL', 'rich', 'jinja2'};"
        f"slow = (slow | {settings}) & set(sys.modules);"
        "sys.exit(f'loaded {slow}' if slow else 0)"
    )
    done = subprocess.run([sys.executable, "-c", code, *arguments], capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stderr


WITHOUT_TORCH = {
    "config list": "vid2vid/street",
    "config show tiny.yaml": "batch_size",
    "config check tiny.yaml --settings-only": "vid2vid",
    "config new mine.yaml --model singan": "mine.yaml",
    "models list": "pix2pixhd",
    "data check data": "faults",
    "data preview data -o sheet.png": "sheet.png",
    "data import facades halves -o ours": "drawings",
    "report run -o runs.html": "runs.html",
    "compare a=data/images/clip0 b=data/images/clip1 -o page.html": "page.html",
}
"""Commands, and something that each prints."""
RUN_EACH = """
import sys
from vidgen.app.cli import main
for line in sys.argv[1:]:
    assert main(line.split()) == 0, f"{line} failed"
    assert "torch" not in sys.modules, f"{line} loaded torch"
    print("<end>", flush=True)
"""


@pytest.mark.long
def test_commands_that_need_no_torch_do_not_load_it(tmp_path: Path) -> None:
    tiny.write_data(tmp_path / "data", 2, 3)
    images.write_png(tmp_path / "halves" / "train" / "1.png", np.zeros((32, 64, 3), np.uint8))
    tiny.write_config(tmp_path, tmp_path / "data")
    (tmp_path / "run").mkdir()
    losses = '{"step": 1, "stage": "a", "learning_rate": 0.1, "losses": {"l1": 1.0}}\n'
    (tmp_path / "run" / "metrics.jsonl").write_text(losses)
    command = [sys.executable, "-c", RUN_EACH, *WITHOUT_TORCH]
    environment = {"PYTHONPATH": str(REPOSITORY), **os.environ}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stderr
    for (line, expected), printed in zip(WITHOUT_TORCH.items(), done.stdout.split("<end>")[:-1], strict=True):
        assert expected in printed, line


@pytest.mark.long
def test_the_wheel_holds_both_packages_with_their_data_and_nothing_else(tmp_path: Path) -> None:
    packaged, configs = tracked("vidgen", "flow"), tracked("configs")
    for name in [*packaged, *configs, "pyproject.toml", "setup.py", "MANIFEST.in", "README.md", "LICENSE"]:
        (tmp_path / "source" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(REPOSITORY / name, tmp_path / "source" / name)
    code = f"from setuptools import build_meta; print(build_meta.build_wheel({str(tmp_path)!r}))"
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path / "source", capture_output=True, text=True, check=True, timeout=120
    )
    with zipfile.ZipFile(tmp_path / done.stdout.splitlines()[-1]) as wheel:
        names = {name for name in wheel.namelist() if ".dist-info/" not in name}
        about = {name.partition("/")[2]: wheel.read(name).decode() for name in wheel.namelist() if ".dist-info/" in name}
        wheel.extractall(tmp_path / "installed")
    assert names == {*packaged, *(f"vidgen/{name}" for name in configs)}
    assert {"vidgen/py.typed", "flow/py.typed"} <= names
    assert "vidgen = vidgen.__main__:run" in about["entry_points.txt"]
    assert f"Name: {errors.DISTRIBUTION}\n" in about["METADATA"]
    assert f"Version: {vidgen.__version__}\n" in about["METADATA"]
    line = [sys.executable, "-m", "vidgen", "config", "list", "--json"]
    environment = {**os.environ, "PYTHONPATH": str(tmp_path / "installed")}
    listed = subprocess.run(line, cwd=tmp_path, env=environment, capture_output=True, check=True, timeout=300).stdout
    assert {f"configs/{name}.yaml" for name in json.loads(listed)} == {name for name in configs if "/earlier/" not in name}


def test_every_line_that_installs_an_extra_names_our_own_package() -> None:
    """The name of the package to import belongs to another project where pip looks."""
    extras = PROJECT["optional-dependencies"]
    named = []
    for name in tracked():
        path = REPOSITORY / name
        if path.suffix in (".py", ".md", ".yaml", ".yml", ".toml", ".ipynb") and path != Path(__file__):
            named += re.findall(r"pip install [^\n`]*?([\w-]+)\[([\w,-]+)\]", path.read_text(encoding="utf-8"))
    assert {package for package, _ in named} <= {errors.DISTRIBUTION}
    assert {extra for _, text in named for extra in text.split(",")} <= set(extras)
    used = re.findall(r'install_hint\("(\w+)"\)', "".join(path.read_text() for path in (REPOSITORY / "vidgen").rglob("*.py")))
    assert used
    assert set(used) <= set(extras)


def test_set_up_needs_only_a_posix_shell() -> None:
    script = REPOSITORY / "tools" / "bootstrap"
    assert script.read_text(encoding="ascii").startswith("#!/bin/sh\n")
    subprocess.run(["sh", "-n", str(script)], check=True, timeout=300)


def test_set_up_refuses_another_python_in_one_line(tmp_path: Path) -> None:
    for name in (".python-version", "requirements.lock", "pyproject.toml", "setup.py", "tools/bootstrap"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copyfile(REPOSITORY / name, tmp_path / name)
    (tmp_path / "old").write_text("#!/bin/sh\nexit 1\n")
    (tmp_path / "old").chmod(0o755)
    done = subprocess.run(
        ["sh", str(tmp_path / "tools" / "bootstrap")],
        capture_output=True,
        text=True,
        check=False,
        timeout=300,
        env={"PATH": "/usr/bin:/bin", "PYTHON": str(tmp_path / "old")},
    )
    assert done.returncode == 1
    assert done.stderr.startswith("error: a checkout needs Python 3.14, which ")
    assert len(done.stderr.splitlines()) == 1
    assert not (tmp_path / ".venv").exists()


def test_a_checkout_on_windows_changes_no_line_ending() -> None:
    line = ["git", "check-attr", "-z", "--stdin", "text"]
    said = subprocess.check_output(line, input="\0".join(tracked()), cwd=REPOSITORY, text=True)
    assert set(said.split("\0")[2::3]) == {"unset"}


@pytest.mark.parametrize(
    ("installer", "start"), [("pip", "pip install"), ("uv", f"uv pip install --python {shlex.quote(sys.executable)}")]
)
def test_the_hint_for_an_extra_installs_its_libraries_where_vidgen_is(
    installer: str, start: str, tmp_path: Path, monkeypatch
) -> None:
    about = tmp_path / "vidgen_toolkit-1.dist-info"
    about.mkdir()
    required = ["torch>=2", 'onnx>=1; extra == "export"', 'ray<3,>=2; extra == "cluster"', 'onnxscript; extra == "export"']
    (about / "METADATA").write_text("".join(f"Requires-Dist: {line}\n" for line in required))
    (about / "INSTALLER").write_text(f"{installer}\n")
    monkeypatch.syspath_prepend(tmp_path)
    assert errors.install_hint("export") == f"{start} 'onnx>=1' onnxscript"
