"""The plan of a training: its final settings, and the reason for each choice. Needs no torch.

`plan` opens no clip and no model, and writes nothing. All that it knows about them is in its arguments.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from vidgen.models.runtime import Precision
from vidgen.models.translators.settings import ModelConfig
from vidgen.training import settings as run_settings
from vidgen.training.recipes import Recipe, recipe_for
from vidgen.training.settings import RunSettings
from vidgen.training.survey import Survey


@dataclass(frozen=True)
class Request:
    """The options of `train` that shape a run."""

    sets: Sequence[str] = ()
    steps: int | None = None
    precision: Precision | None = None
    init: Path | None = None
    texture: bool = False
    has_time_limit: bool = False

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
class EarlierRun:
    """The run that the folder holds already, unless it is to be overwritten."""

    settings: RunSettings
    file: Path
    has_checkpoint: bool


@dataclass(frozen=True)
class Plan:
    """A training that only remains to be run.

    Attributes:
        settings: final, but for what is counted or measured: the number of classes, and the length that a time limit allows.
        is_new: whether a run starts. Otherwise it resumes, and keeps its schedule.
        reasons: of a new run on clips, what was chosen and why, a line each.
        warnings: what may not be as the user meant it.
        reminders: the warnings to repeat when the training has ended.
    """

    settings: RunSettings
    is_new: bool
    reasons: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    reminders: tuple[str, ...] = ()


def plan(
    subject: Survey | Recipe | RunSettings, request: Request, initial: InitialModel | None = None, earlier: EarlierRun | None = None
) -> Plan:
    """Decide everything about a training.

    Args:
        subject: the data to learn from, a recipe that was chosen for them, or a configuration with the request's changes.

    Raises:
        ConfigError, InputError: the options or the initial model do not suit the data.
    """
    is_new = earlier is None or (request.has_time_limit and not earlier.has_checkpoint)
    if isinstance(subject, RunSettings):
        recipe, settings = None, subject
    else:
        recipe = final_recipe(subject, request, initial, earlier)
        settings = recipe.settings(request.changes)
    if request.init is not None:
        settings = settings.with_train(init=str(request.init))
    settings = run_settings.with_given_network(settings)
    if earlier is not None and not is_new:
        return Plan(_as_started(settings, earlier.settings, request, keeps_fit=recipe is not None), is_new)
    if recipe is None or not recipe.material:
        return Plan(settings, is_new)
    reminders = tuple(filter(None, [recipe.direction_doubt]))
    return Plan(settings, is_new, recipe.reasons(settings), tuple(recipe.warnings(settings)), reminders)


def final_recipe(
    subject: Survey | Recipe, request: Request, initial: InitialModel | None = None, earlier: EarlierRun | None = None
) -> Recipe:
    """Return the recipe for some data. A run on them that has a checkpoint keeps its own."""
    model, rows = (None, None) if initial is None else (initial.config, initial.rows)
    recipe = subject
    if isinstance(recipe, Survey):
        recipe = recipe_for(recipe, texture=request.texture, initial=model, rows=rows, sets=request.sets)
    if earlier is not None and earlier.has_checkpoint:
        recipe = recipe.as_started(earlier.settings, earlier.file)
    full = recipe.with_full_generator()
    if full == recipe:
        return recipe
    models = (recipe.settings(request.changes).model, model, None if earlier is None else earlier.settings.model)
    return recipe if all("labeled_clips" in each.recipes() for each in models if each is not None) else full


def _as_started(settings: RunSettings, before: RunSettings, request: Request, *, keeps_fit: bool) -> RunSettings:
    """Return the settings for resuming a run, which may have begun with other defaults."""
    model, data = (
        run_settings.as_started(getattr(settings, part), getattr(before, part), request.sets) for part in ("model", "data")
    )
    if keeps_fit:  # earlier versions chose to crop
        data = data.model_copy(update={"fit": before.data.fit})
    settings = settings.model_copy(update={"model": model, "data": data})
    if request.has_time_limit:
        return settings.with_train(stretch=before.train.stretch, stretch_from=before.train.stretch_from)
    return settings
