"""`vidgen train`: train a model on your own clips, or from a configuration."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

from pydantic import Field

from vidgen.errors import ConfigError, OutputError, printable
from vidgen.system import durable
from vidgen.system.config import find as find_configuration
from vidgen.system.platforms import quoted
from vidgen.system.tasks import Argument, Compute, Count, Duration, Option, Overwrite, Sets, Unused, WithFrames

_PARAMETERS = {"set": "sets", "time_limit": "time_limit_seconds", "stop_after": "stop_after_seconds"}
"""The options that `vidgen.train` calls otherwise."""
_ALSO_FOR_STREETS = {"config", "out", "street", "with_frames", "overwrite", "device", "precision", "threads"}


class Train(Compute):
    """Train a model on your own clips, or from a configuration file.

    For a CLIP, or a FOLDER of clips or frames, all settings are chosen automatically, and label maps from 'vidgen label' are used.
    A FOLDER with two versions of the same frames, such as input and target, is paired video: the model learns to translate them.
    CONFIG is a YAML file or the name of an included configuration ('vidgen config list').
    """

    examples = (
        "vidgen train drive.mp4\nvidgen train street.yaml -o runs/street --time-limit 2h\nvidgen train -o runs/street --resume"
    )

    config: Annotated[Path | None, Argument("[CLIP|FOLDER|CONFIG]")] = None
    out: Annotated[Path | None, Option(also="-o")] = None
    """Run folder.  [default: runs/NAME]"""
    target: Annotated[Path | None, Option("CLIP")] = None
    """Learn to translate CLIP into this clip, which has the same frames as they should look."""
    upscale: Annotated[Annotated[int, Field(ge=2, le=4)] | None, Option("FACTOR")] = None
    """Learn to enlarge footage 2, 3 or 4 times, from a reduced copy of CLIP. A target that is larger than CLIP needs no option."""
    texture: bool = False
    """For paired video: also draw texture that the input lacks, such as brush strokes. It trains more slowly."""
    street: bool = False
    """Keep the look of a drive, or of a folder of photos, as a street model. It needs no label maps, and takes a minute. The
    file holds stills, so it needs --with-frames. With --time-limit or --steps, a run fine-tunes its generator on that footage."""
    with_frames: WithFrames = False
    set: Sets = ()
    resume: bool = False
    """Continue from the latest checkpoint in the run folder."""
    steps: Count | None = None
    """Scale the schedule of a new run to this many steps; stop a resumed run after so many in total."""
    time_limit: Duration | None = None
    """Scale the schedule of a new run to this time, such as 5m, 2h; stop a resumed run after it."""
    stop_after: Duration | None = None
    """Save and stop after this time; the same command continues."""
    devices: Count = 1
    """Number of processes (distributed data parallel)."""
    hosts: Count = 1
    """Number of machines; run this command on each."""
    rendezvous: Annotated[str | None, Option("HOST:PORT")] = None
    """Rendezvous address: one of the machines and a free port."""
    restarts: Annotated[int, Field(ge=0)] = 0
    """How often to restart all processes if one fails."""
    requeue: bool = False
    """Exit with code 75 if training stops before its end, for job schedulers."""
    dry_run: bool = False
    """Print the size of the network, steps, memory and time; do not train."""
    init: Annotated[Path | None, Option("MODEL")] = None
    """Start from the weights of this model."""
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """What belongs to several processes, or to paired video."""
        if self.street:
            yield "with `street`", ("target", "upscale", "texture")
        if not self._only_keeps_look:
            yield "on a run folder, which always keeps its frames", ("with_frames",)
        if self.hosts == 1:
            yield "without `hosts`", ("rendezvous",)
        if self.hosts == self.devices == 1:
            yield "without `devices` or `hosts`", ("restarts",)

    def check(self) -> None:
        """Check the input before torch is loaded."""
        from vidgen.app.commands.inputs import check_training

        if not self.street:
            check_training(self.config)
            return self._check_configuration()
        if self.config is None:
            raise ConfigError("`street`: needs a driving video, or a folder of photos of streets")
        if self.dry_run:
            raise ConfigError("`dry_run`: cannot be used with `street`, since the footage has to be labeled first")
        for_training = sorted(self.stored().keys() - _ALSO_FOR_STREETS)
        if for_training and self._only_keeps_look:
            raise ConfigError(
                f"`{for_training[0]}`: has no effect, since `street` alone trains no network", hint="add `time_limit` 10m"
            )
        if self._only_keeps_look and not self.with_frames:
            raise ConfigError(
                f"`street`: the model holds stills of {printable(self.config)}, and anyone who has the file could see that footage",
                hint="add `with_frames` to agree, or use the look without a file: "
                f"vidgen translate street LABELS --like {quoted(self.config)}",
            )
        return None

    def _check_configuration(self) -> None:
        if self.config is not None and find_configuration(self.config).suffix in (".yaml", ".yml") and not self.config.is_dir():
            from vidgen.training.preflight import check_configuration

            check_configuration(self.config, self.set)

    @property
    def _only_keeps_look(self) -> bool:
        return self.street and self.time_limit is None and self.steps is None and not self.resume

    @property
    def _street_out(self) -> Path:
        assert self.config is not None
        return self.out or Path("runs") / self.config.resolve().stem

    def places(self) -> list[durable.Output]:
        """A street model; a training locks its own folder."""
        return [durable.Output(self._street_file)] if self._only_keeps_look else []

    @property
    def _street_file(self) -> Path:
        from vidgen.models.weights.checkpoints import LOOK

        out = self._street_out
        return out if out.suffix == ".safetensors" else out / LOOK

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Train; see `vidgen.training.train`."""
        if self._only_keeps_look:
            return self._keep_look()
        options = {
            _PARAMETERS.get(name, name): value for name, value in self if name not in ("street", "with_frames", "config", "out")
        }
        if self.street and self.config is not None:
            from vidgen.app.commands.train_street import fine_tune

            return fine_tune(self.config, self._street_out, **options)
        from vidgen.training.train import train

        return train(config=self.config, out=self.out, **options)

    def _keep_look(self) -> dict[str, Any]:
        from vidgen.app.commands.inputs import load_model
        from vidgen.models.weights.checkpoints import LOOK, shipped
        from vidgen.streets import looks
        from vidgen.streets.translation.model import STREET

        assert self.config is not None
        file = self._street_file
        if (file.parent / "checkpoints").exists() and file.name == LOOK:
            raise OutputError(f"{file.parent}: holds a training run", hint="choose another `out`")
        model = looks.street_like(self.config, model=looks.street_model(load_model(shipped()[STREET], self), "street"))
        looks.save_model(model, file, with_frames=self.with_frames)
        return {"model": str(file.parent if file.name == LOOK else file), "stills": len(model.library.file.photos)}

    def to_text(self, result: Mapping[str, Any]) -> str | None:
        """The run, or for a dry run, a line for each value and each stage."""
        from vidgen.app.commands import answers

        if self._only_keeps_look:
            model = Path(result["model"])
            return f"{printable(model)}\nthe style of {result['stills']} stills\nuse it: vidgen translate {quoted(model)} LABELS"
        return answers.plan(result) if "stages" in result else answers.run(result)
