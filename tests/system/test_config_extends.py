"""A configuration that extends another one."""

from pathlib import Path

import pytest

from vidgen.errors import ConfigError
from vidgen.system import config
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


PAIRED = "extends: vid2vid/one_clip\nmodel:\n  num_input_frames: 2\n  generator: {kind: paired}"


def test_another_kind_leaves_out_the_inherited_keys_that_it_lacks(tmp_path: Path) -> None:
    settings = load_run_config(write(tmp_path / "paired.yaml", PAIRED), [])
    assert (settings.model.generator.kind, settings.model.losses.l1_weight) == ("paired", 4)
    assert load_run_config(write(tmp_path / "further.yaml", "extends: paired.yaml"), []) == settings
    assert load_run_config(Path("vid2vid/one_clip"), ["model.generator.kind=paired", "model.num_input_frames=2"]) == settings


def test_another_kind_keeps_the_inherited_keys_that_it_has(tmp_path: Path) -> None:
    write(tmp_path / "base.yaml", "extends: vid2vid/street\nmodel: {generator: {max_generated: 0.5}}")
    compact = load_run_config(write(tmp_path / "mine.yaml", "extends: base.yaml\nmodel: {generator: {kind: compact}}"), [])
    assert compact.model.generator.max_generated == 0.5


def test_the_kind_of_the_model_can_change(tmp_path: Path) -> None:
    mine = write(tmp_path / "mine.yaml", "extends: vid2vid/street\nmodel: {kind: pix2pixhd}")
    assert load_run_config(mine, []).model.kind == "pix2pixhd"


def test_an_unknown_key_beside_the_new_kind_is_still_an_error(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"^\S*mine\.yaml:4:29: model\.generator\.lean: unknown key.*$"):
        load_run_config(write(tmp_path / "mine.yaml", PAIRED.replace("paired", "paired, lean: true")), [])
    with pytest.raises(ConfigError, match=r"--set model\.generator\.lean=true: .*unknown key"):
        load_run_config(Path("vid2vid/one_clip"), ["model.generator.lean=true", "model.generator.kind=paired"])


def test_a_section_whose_keys_are_commented_out_changes_nothing(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    text = "extends: vid2vid/one_clip\nmodel:\n  features:\n    # gan_weight: 1\ntrain:\n\n# for later\n#  seed: 1\n"
    assert load_run_config(write(tmp_path / "mine.yaml", text), []) == load_run_config(Path("vid2vid/one_clip"), [])
    (warning,) = caplog.messages
    assert "mine.yaml:3:3: model.features: is empty, so its inherited values hold" in warning


def test_a_key_without_anything_is_null_as_programs_write_it(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    text = "extends: vid2vid/one_clip\nmodel:\n  features:\n\n# The data\ndata: {root: a}\n"
    assert load_run_config(write(tmp_path / "mine.yaml", text), []).model.features is None
    assert "model.features: is empty, so this section is turned off" in caplog.text
    with pytest.raises(ConfigError, match="train: expected a section"):
        load_run_config(write(tmp_path / "mine.yaml", "extends: vid2vid/one_clip\ntrain:\n"), [])


def test_an_empty_section_without_a_base_is_not_turned_off_silently(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    text = "model:\n  kind: vid2vid\n  features:\n    # gan_weight: 1\n  losses:\n    # l1_weight: 1\ndata: {root: a}\n"
    assert load_run_config(write(tmp_path / "mine.yaml", text), []).model.features is None
    (warning,) = caplog.messages
    assert "model.features: is empty, so this section is turned off" in warning


@pytest.mark.parametrize("rule", ["max_generated: 0.3", "max_generated: 0.25", "foreground_labels: [1]", "layered: false"])
def test_a_file_whose_keys_have_left_its_recipe_extends_the_earlier_one(tmp_path: Path, rule: str, caplog) -> None:
    mine = write(tmp_path / "mine.yaml", f"extends: vid2vid/one_clip_lean\nmodel: {{generator: {{{rule}}}}}")
    model = load_run_config(write(tmp_path / "more.yaml", f"extends: {mine.name}"), []).model
    assert (model.generator.kind, model.generator.past_enlargement, model.schedules[0].epochs) == ("compact", 1.2, 840)
    assert "fit only the vid2vid/one_clip_lean of vidgen 0.4" in caplog.text


def test_a_file_that_fits_no_version_of_its_recipe_gets_the_errors_of_the_newest(tmp_path: Path) -> None:
    mine = write(tmp_path / "mine.yaml", "extends: vid2vid/one_clip_lean\nmodel: {generator: {min_generatd: 0.1}}")
    with pytest.raises(ConfigError, match="did you mean 'min_generated'"):
        load_run_config(mine, [])


@pytest.mark.parametrize(("name", "kind"), [("gan_finish", "driving"), ("canvas", "canvas"), ("world", "compact")])
def test_a_recipe_that_is_no_longer_listed_is_still_extended(tmp_path: Path, name: str, kind: str) -> None:
    assert f"vid2vid/street_{name}" not in config.shipped()
    assert load_run_config(write(tmp_path / "mine.yaml", f"extends: vid2vid/street_{name}"), []).model.generator.kind == kind
