"""Commands as functions with positional arguments, which keep tests short."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from vidgen.app.commands.compare import Compare
from vidgen.app.commands.condition import Condition
from vidgen.app.commands.data import ImportData
from vidgen.app.commands.demo import Demo
from vidgen.app.commands.doctor import Doctor
from vidgen.app.commands.evaluate import ClassScores
from vidgen.app.commands.flow import Estimate, Eval, Train
from vidgen.app.commands.functions import call
from vidgen.app.commands.jobs import Retry
from vidgen.app.commands.live import Live
from vidgen.app.commands.models import ImportModel, SlimModel
from vidgen.app.commands.styles import StylesOfClasses


def compare(inputs: Sequence[str], out: str | Path, **options: Any) -> dict[str, Any]:
    """Compare several videos of the same scene; `options` are those of `Compare`."""
    return call(Compare, inputs=inputs, out=out, **options)


def styles(model: Path, data: Path, output: Path, **options: Any) -> dict[str, Any]:
    """See `StylesOfClasses`."""
    return call(StylesOfClasses, model=model, data=data, out=output, **options)


def retry(folder: Path, **options: Any) -> dict[str, Any]:
    """Rerun the last batch of an output folder for unfinished clips; see `Retry`."""
    return call(Retry, folder=folder, **options)


def estimate_flow(first: str | Path, second: str | Path | None = None, **options: Any) -> dict[str, Any]:
    """See `Estimate`."""
    return call(Estimate, first=first, second=second, **options)


def evaluate_flow(folder: str | Path, *, engine: str = "dis", **options: Any) -> dict[str, Any]:
    """Measure one engine; see `Eval`."""
    result: dict[str, Any] = call(Eval, folder=folder, engine=engine, **options)[engine]
    return result


def train_flow(folder: str | Path, **options: Any) -> dict[str, Any]:
    """See `Train`; `options` may also be fields of `vidgen.training.flow_network.TrainConfig`."""
    own = {name: value for name, value in options.items() if name in Train.options()}
    further = {name: value for name, value in options.items() if name not in own}
    return Train(out=folder, **own).train(**further)


def demo(out: Path | str = Path("demo"), *, minutes: float = 4.0, **options: Any) -> dict[str, Any]:
    """The demo that trains; see `Demo`.

    Args:
        minutes: training time; the schedule is scaled to fit.
    """
    return call(Demo, out=out, time_limit=60 * minutes, **options)


def doctor(folder: Path = Path()) -> dict[str, Any]:
    """See `Doctor`."""
    return call(Doctor, folder=folder)


def import_data(kind: str, folder: Path, out: Path, *, copy: bool = False) -> dict[str, Any]:
    """See `ImportData`."""
    return call(ImportData, name=kind, folder=folder, out=out, copy=copy)


def class_scores(generated: Path, *, real: Path, weights: Sequence[str] = ()) -> dict[str, Any]:
    """Measure folders of generated images of classes; see `ClassScores`."""
    return call(ClassScores, generated=generated, real=real, pretrained=weights)


def import_weights(files: Sequence[str], system: str, output: Path, **options: Any) -> dict[str, Any]:
    """See `ImportModel`."""
    return call(ImportModel, files=files, from_=system, out=output, **options)


def slim(model: Path, output: Path, *, overwrite: bool = False, with_frames: bool = False) -> dict[str, Any]:
    """See `SlimModel`."""
    return call(SlimModel, model=model, out=output, overwrite=overwrite, with_frames=with_frames)


def condition_each(clips: Sequence[str], out: str, **options: Any) -> dict[str, Any]:
    """Draw the conditions of one or many clips; `options` are those of `Condition`."""
    return call(Condition, clips=clips, out=out, **options)


def condition(clip: str, out: str, **options: Any) -> dict[str, Any]:
    """Draw the condition of a clip; as `condition_each`."""
    return condition_each([clip], out, **options)


def live(model: Path, source: str, **options: Any) -> dict[str, Any]:
    """See `Live`; `options` are its own."""
    return call(Live, model=model, source=source, **options)
