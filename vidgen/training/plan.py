"""The plan of a training: its final settings, and the reason for each choice. Needs no torch.

`plan` opens no clip and no model, and writes nothing. All that it knows about them is in its arguments.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from vidgen.models.runtime import Precision
from vidgen.models.translators.settings import ModelConfig
from vidgen.training import settings as run_settings
from vidgen.training.recipes import LENGTH_KEYS, Recipe, recipe_for
from vidgen.training.settings import RunSettings
from vidgen.training.survey import Survey
from vidgen.training.survey.doubts import Doubt


@dataclass(frozen=True)
class Request:
    """The options of `train` that shape a run, and the memory of its GPU, if it has one."""

    sets: Sequence[str] = ()
    steps: int | None = None
    precision: Precision | None = None
    init: Path | None = None
    texture: bool = False
    has_time_limit: bool = False
    gpu_bytes: int | None = None

    @property
    def changes(self) -> list[str]:
        """All `key=value` changes to the configuration."""
        options = {"train.max_steps": self.steps, "train.precision": self.precision}
        return [*self.sets, *(f"{key}={value}" for key, value in options.items() if value is not None)]

    @property
    def initial_weights(self) -> Path | None:
        """The model to start from, if `init` or `sets` name one."""
        values = {key.strip(): value.strip() for key, _, value in (assignment.partition("=") for assignment in self.sets)}
        named = values.get("train.init", "null")
        return self.init or (None if named == "null" else Path(named))


@dataclass(frozen=True)
class InitialModel:
    """The model that a run starts from, and the height of the frames that it was trained on."""

    config: ModelConfig
    rows: int


@dataclass(frozen=True)
class Configuration:
    """A configuration file, read with the request's changes.

    Attributes:
        included: its name if it comes with vidgen.
    """

    settings: RunSettings
    included: str | None = None


@dataclass(frozen=True)
class Origin:
    """The configuration that a run was started from: its name if it is an included one, and the keys that it stated."""

    included: str | None = None
    keys: tuple[str, ...] = ()


@dataclass(frozen=True)
class EarlierRun:
    """The run with a checkpoint that the folder holds already, unless it is to be overwritten."""

    settings: RunSettings
    file: Path
    origin: Origin = Origin()


@dataclass(frozen=True)
class Plan:
    """A training that only remains to be run.

    Attributes:
        settings: final, but for what is counted or measured: the number of classes, and the length that a time limit allows.
        is_new: whether a run starts. Otherwise it resumes, and keeps its schedule.
        reasons: of a new run on clips, what was chosen and why, a line each.
        warnings: what may not be as the user meant it.
        faults: why the data must not be learned like this.
        origin: what a later call is compared with, to tell the changes of the user.
    """

    settings: RunSettings
    is_new: bool
    reasons: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    faults: tuple[Doubt, ...] = ()
    origin: Origin = Origin()


def plan(
    subject: Survey | Recipe | Configuration,
    request: Request,
    initial: InitialModel | None = None,
    earlier: EarlierRun | None = None,
) -> Plan:
    """Decide everything about a training.

    Args:
        subject: the data to learn from, a recipe that was chosen for them, or a configuration.
        earlier: a run to resume. Nothing is decided again for it.

    Raises:
        ConfigError, InputError: the options or the initial model do not suit the data.
    """
    if earlier is not None:
        return Plan(_resumed(earlier, subject, request, initial), is_new=False)
    if isinstance(subject, Configuration):
        origin = Origin(subject.included, tuple(run_settings.stated_keys(subject.settings)))
        return Plan(_completed(subject.settings, request), is_new=True, origin=origin)
    recipe = final_recipe(subject, request, initial)
    settings = _completed(recipe.settings(request.changes), request)
    if not recipe.material:
        return Plan(settings, is_new=True)
    is_redirected = any(
        change.partition("=")[0].strip() == "data.target" for change in request.sets
    )  # the user has said what is learned
    warnings = tuple(replace(recipe, direction_doubt=None).warnings(settings))
    return Plan(settings, True, recipe.reasons(settings), warnings, () if is_redirected else recipe.faults)


def _completed(settings: RunSettings, request: Request) -> RunSettings:
    if request.steps is not None:
        settings = settings.with_train(schedule_steps=request.steps)
    return run_settings.with_given_network(settings if request.init is None else settings.with_train(init=str(request.init)))


def _resumed(
    earlier: EarlierRun, subject: Survey | Recipe | Configuration, request: Request, initial: InitialModel | None
) -> RunSettings:
    """Return the stored settings with the user's changes. Whether the run can take those is checked when it is restored."""
    if isinstance(subject, Configuration):
        given = subject.settings
        if subject.included is not None and subject.included == earlier.origin.included:  # only vidgen changes that file
            settings = run_settings.load_run_config(earlier.file, request.changes)
        else:
            stated = {*run_settings.stated_keys(given), *earlier.origin.keys}
            # A key that is newer than the run may have come from an included configuration that this one extends.
            changeable = {
                *run_settings.stated_keys(earlier.settings),
                *(change.partition("=")[0].strip() for change in request.sets),
            }
            settings = run_settings.with_values_of(earlier.settings, given, stated & changeable)
        settings = settings.with_train(**{key: getattr(given.train, key) for key in LENGTH_KEYS})
    else:
        settings = _recipe(subject, request, initial).as_started(earlier.settings, earlier.file).settings(request.changes)
    if request.has_time_limit:
        return settings.with_train(stretch=earlier.settings.train.stretch, stretch_from=earlier.settings.train.stretch_from)
    return settings


def final_recipe(subject: Survey | Recipe, request: Request, initial: InitialModel | None = None) -> Recipe:
    """Return the recipe of a new run on some data."""
    recipe = _recipe(subject, request, initial)
    full = recipe.with_full_generator()
    if full == recipe:
        return recipe
    models = (recipe.settings(request.changes).model, None if initial is None else initial.config)
    return recipe if all("labeled_clips" in each.recipes() for each in models if each is not None) else full


def _recipe(subject: Survey | Recipe, request: Request, initial: InitialModel | None) -> Recipe:
    if isinstance(subject, Recipe):
        return subject
    model, rows = (None, None) if initial is None else (initial.config, initial.rows)
    return recipe_for(subject, texture=request.texture, initial=model, rows=rows, sets=request.sets, gpu_bytes=request.gpu_bytes)
