"""A configuration that extends another one."""

from pathlib import Path

import pytest

from vidgen import config
from vidgen.errors import ConfigError
from vidgen.training.settings import load_run_config


def write(path: Path, text: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def test_sections_are_merged_and_everything_else_is_replaced(tmp_path: Path) -> None:
    write(tmp_path / "bases/first.yaml", "a: {b: 1, c: {d: 2, e: 3}}\nlist: [{x: 1, y: 2}, 3]\ngone: {f: 4}")
    write(tmp_path / "bases/second.yaml", "extends: first.yaml\na: {c: {d: 5}}\ngone: null")
    last = write(tmp_path / "last.yaml", "extends: bases/second.yaml\nlist: [{x: 6}]")
    assert config.read(last, ["a.b=7"]).data == {"a": {"b": 7, "c": {"d": 5, "e": 3}}, "list": [{"x": 6}], "gone": None}


def test_an_included_recipe_is_extended_by_its_name_as_by_set(tmp_path: Path) -> None:
    mine = write(tmp_path / "mine.yaml", "extends: vid2vid/one_clip_lean\nmodel: {generator: {size: small}}\ndata: {root: 2024}")
    settings = load_run_config(mine, [])
    assert settings == load_run_config(Path("vid2vid/one_clip_lean"), ["model.generator.size=small", "data.root=2024"])
    assert "extends" not in config.dump(settings)


def test_an_inherited_value_keeps_its_place_and_its_text(tmp_path: Path) -> None:
    write(tmp_path / "base.yaml", "model: {kind: vid2vid}\ndata:\n  root: 007\n  width: wide")
    with pytest.raises(ConfigError, match=r"base\.yaml:4:10: data\.width"):
        load_run_config(write(tmp_path / "mine.yaml", "extends: base.yaml\ndata: {height: 64}"), [])
    assert load_run_config(tmp_path / "mine.yaml", ["data.width=64"]).data.root.name == "007"


@pytest.mark.parametrize(
    ("base", "message"),
    [
        ("vid2vid/oneclip", "neither an included configuration nor a .yaml file"),
        ("absent.yaml", "absent.yaml: no such file"),
        ("[a.yaml, b.yaml]", "expected the name of one configuration"),
        ("mine.yaml", "leads back to this file"),
    ],
)
def test_a_base_that_cannot_be_used_is_refused_with_its_line(tmp_path: Path, base: str, message: str) -> None:
    with pytest.raises(ConfigError, match=f"mine.yaml:1:10: extends: .*{message}"):
        config.read(write(tmp_path / "mine.yaml", f"extends: {base}"))
