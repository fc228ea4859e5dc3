"""`vidgen config`: check, print and create configuration files, and print their JSON schema."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

from vidgen.errors import ConfigError
from vidgen.system import config, durable
from vidgen.system.platforms import quoted
from vidgen.system.tasks import Argument, Option, Overwrite, Sets, Task

_HEADER = """\
# vidgen train {file} -o {run}
# Commented lines show the defaults. Check the file with: vidgen config check {file}
"""


class ListConfigurations(Task):
    """List the included configurations.

    'vidgen train NAME' trains one of them.
    """

    examples = "vidgen config list"

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Read their descriptions."""
        from vidgen.app.commands import catalog

        return dict(catalog.configurations())

    def to_text(self, result: Mapping[str, Any]) -> str:
        """Those to start with come first."""
        from vidgen.app.commands import catalog

        return catalog.as_text(catalog.configuration_sections(result))


class CheckConfiguration(Task):
    """Validate a configuration file and list every error.

    Reports everything that 'vidgen train' would refuse: wrong settings, missing or unpaired data, missing weights files.
    """

    examples = "vidgen config check street.yaml --set train.batch_size=2"

    file: Annotated[Path, Argument("FILE")]
    set: Sets = ()
    settings_only: bool = False
    """Do not check data and weights files."""

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Check that training can start.

        Raises:
            ConfigError: it cannot; one line per problem, as in training.
        """
        from vidgen.training import settings as run_settings

        settings = run_settings.load_run_config(self.file, list(self.set))
        if not self.settings_only:
            from vidgen.training import preflight

            found = preflight.find_problems(settings)
            names_other_files = settings.train.init is not None or settings.train.flow != run_settings.FlowSettings()
            if not (found and preflight.lacks_files(settings)) or names_other_files:
                from vidgen.training.preparation import problems  # which needs torch

                found += problems(settings)
            if found:
                raise preflight.joined(found)
        return {"file": str(self.file), "valid": True, "model": settings.model.kind, "data": str(settings.data.root)}


class ShowConfiguration(Task):
    """Print all settings, with inherited ones and defaults.

    FILE is a configuration file, the name of an included one, a run folder or a weights file.
    """

    examples = "vidgen config show vid2vid/street"

    file: Annotated[Path, Argument("FILE")]
    set: Sets = ()

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Every setting of the file, or those used to train a run or weights file."""
        from vidgen.training import settings as run_settings

        if not (self.file.is_dir() or self.file.suffix == ".safetensors"):
            return run_settings.load_run_config(self.file, list(self.set)).model_dump(mode="json")
        if self.set:
            raise ConfigError(f"`set` {self.set[0]}: {self.file} is already trained; its settings cannot be changed")
        if self.file.is_dir() and (self.file / "config.yaml").is_file():
            return run_settings.load_run_config(self.file / "config.yaml", []).model_dump(mode="json")
        from vidgen.models.weights.model_file import read_card  # which needs torch

        card, _, _ = read_card(self.file)
        return {"model": card.model.model_dump(mode="json"), "data": {"condition": dict(card.condition)}}

    def to_text(self, result: dict[str, Any]) -> str:
        """The result as a configuration file."""
        return config.to_yaml(result).rstrip()


class NewConfiguration(Task):
    """Write a commented configuration template."""

    examples = "vidgen config new mine.yaml --model vid2vid"

    file: Annotated[Path, Argument("FILE", reads=False)]
    model: Annotated[str, Option("NAME")] = "vid2vid"
    """Translator; 'vidgen models list' lists them."""
    overwrite: Overwrite = False

    @property
    def path(self) -> Path:
        """The file, which is YAML."""
        if self.file.name in ("", ".."):
            hint = f"add a file name, such as {self.file / 'mine.yaml'}"
            raise ConfigError(f"{self.file}: expected the name of a configuration file, found a folder", hint=hint)
        return self.file if self.file.suffix in (".yaml", ".yml") else self.file.with_name(f"{self.file.name}.yaml")

    def places(self) -> list[durable.Output]:
        """The file."""
        return [durable.Output(self.path)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write every setting with its description, commented out unless required."""
        from vidgen.models import translators
        from vidgen.models.translators.settings import ConditionalConfig
        from vidgen.models.translators.settings.clip_cascade import SingleClipConfig
        from vidgen.training import settings as run_settings

        module = translators.declared(self.model, "`model`")
        model: dict[str, Any] = {"kind": self.model}
        if any(item.because == "model.losses.perceptual_weight" for item in module.pretrained(module.Config())):
            model["losses"] = {"perceptual_weight": 0, "l1_weight": 10}  # trains without external weights
        data: dict[str, Any] = {"root": "path/to/data"}
        if not module.Config.needs_pairs:
            data |= {"target": "trainB", "condition": {"pictures": ["trainA"]}, "pairs": "stills", "unpaired": True}
            data |= {"width": 256, "height": 192}
        elif issubclass(module.Config, ConditionalConfig):
            data["condition"] = {"labels": {"table": "cityscapes"}}
            if self.model == "sims":
                data["condition"]["canvas"] = {"num_photos": 400}
        else:
            data |= {"target": "clip.mp4" if issubclass(module.Config, SingleClipConfig) else "image.png", "flip": False}
        given = {"model": model, "data": data}
        file, run = quoted(self.path), quoted(f"runs/{self.path.stem}")
        text = _HEADER.format(file=file, run=run) + config.template(run_settings.run_schema(), given)
        durable.write_text(self.path, text)
        return {"file": str(self.path), "next": f"set data.root, then: vidgen train {file} -o {run}"}


class Schema(Task):
    """Print the JSON schema, for completion in editors."""

    examples = "vidgen config schema > vidgen.schema.json"

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """The schema of a run's configuration."""
        from vidgen.training import settings as run_settings

        schema = run_settings.run_schema().model_json_schema()
        about = "An included configuration or a YAML file, whose values hold wherever this file states none."
        schema["properties"][config.EXTENDS] = {"type": "string", "description": about}
        return schema

    def to_text(self, result: dict[str, Any]) -> str:
        """The schema as JSON."""
        return json.dumps(result, indent=2)
