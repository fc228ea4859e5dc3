"""`vidgen study`: create a perceptual study and summarize its answers."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field

from vidgen.app.commands.functions import call
from vidgen.errors import ConfigError, printable
from vidgen.system import durable
from vidgen.system.config import parse_duration
from vidgen.system.tasks import Argument, FolderRate, Option, Overwrite, PageMegabytes, Seed, Source, Task

UNLIMITED = "unlimited"


class Build(Task):
    """Create a page with questions about generated images or clips.

    Each INPUT is the output of one method: a folder of images or clips, one image, or one clip. Versions of a scene have the
    same name; samples add a number (car-1.png). The page works offline: participants open it, answer with the arrow keys, and save
    a file of answers. 'study.html#participant=NAME' sets the participant, whose name determines the order.
    """

    examples = "vidgen study ours=results/ours theirs=results/theirs --real real -o study.html --num-trials 40"

    inputs: Annotated[tuple[Source, ...], Argument("[METHOD=]INPUT..."), Field(min_length=1)]
    out: Annotated[Path, Option(also="-o")] = Path("study.html")
    """HTML page to write."""
    kind: Literal["paired", "unpaired", "preference"] = "paired"
    """Which of two is real, whether one is real, or which of two methods people prefer."""
    real: Annotated[Source | None, Option("INPUT")] = None
    """The real images or clips."""
    title: Annotated[str | None, Option("TEXT")] = None
    """Title of the page."""
    prompt: Annotated[str | None, Option("TEXT")] = None
    """The question.  [default: by kind]"""
    exposure: Annotated[str | None, Option("DURATION|unlimited")] = None
    """How long stimuli are shown.  [default: 1s for images, unlimited for clips and preferences]"""
    num_trials: Annotated[int, Field(ge=1, le=1000)] = 50
    """Questions per participant."""
    num_checks: Annotated[int, Field(ge=0, le=100)] = 5
    """Attention checks per participant, in addition."""
    max_height: Annotated[int, Field(ge=32)] = 480
    """Maximum height of images and clips."""
    max_megabytes: PageMegabytes = 30.0
    fps: FolderRate = None
    seed: Seed = 0
    overwrite: Overwrite = False

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the page and describe its questions.

        Raises:
            ConfigError: two methods have the same name, or an option does not fit.
        """
        from vidgen.app.commands.inputs import named_input
        from vidgen.app.pages.study import write_study
        from vidgen.media import paths

        methods: dict[str, str] = {}
        for text in self.inputs:
            name, path = named_input(text)
            name = name or printable(Path(paths.split_cut(paths.expanded(path))[0]).stem or str(path))
            if name in methods:
                raise ConfigError(f"{name}: this name is used for two methods", hint="give them names, as in ours=PATH")
            methods[name] = str(path)
        study, notes = write_study(
            methods,
            self.real,
            self.out,
            kind=self.kind,
            title=self.title,
            prompt=self.prompt,
            exposure_seconds=None if self.exposure in (None, UNLIMITED) else parse_duration(str(self.exposure)),
            is_unlimited=self.exposure == UNLIMITED,
            num_trials=self.num_trials,
            num_checks=self.num_checks,
            seed=self.seed,
            fps=self.fps,
            max_height=self.max_height,
            max_megabytes=self.max_megabytes,
            overwrite=self.overwrite,
        )
        return {
            "page": str(self.out),
            "megabytes": round(self.out.stat().st_size / 1e6, 2),
            "asks": study.prompt,
            "methods": [method.name for method in study.methods],
            "trials": study.num_trials,
            "checks": len(study.checks),
            "questions": len(study.questions),
            "notes": notes,
        }


class Score(Task):
    """Summarize the answers to a study.

    ANSWERS are files saved by participants, or folders of them.

    Reports confusion with bootstrap intervals, or preference with a two-sided binomial test; agreement between people (Fleiss'
    kappa); and the correlation of the answers with every metric in the scores. Participants who fail attention checks are excluded.
    """

    examples = "vidgen study score answers --csv answers.csv"

    inputs: Annotated[tuple[Path, ...], Argument("ANSWERS..."), Field(min_length=1)]
    scores: Annotated[tuple[Source, ...], Option("[METHOD=]SCORES")] = ()
    """Scores of 'vidgen evaluate --json', or a folder of them, to correlate with the answers; repeatable."""
    max_failed_checks: Annotated[int, Field(ge=0)] = 0
    """Exclude participants with more failed attention checks."""
    csv: Annotated[Path | None, Option(reads=False)] = None
    """Write one row per answer."""
    seed: Seed = 0
    overwrite: Overwrite = False

    def places(self) -> list[durable.Output]:
        """The table of answers."""
        return [] if self.csv is None else [durable.Output(self.csv)]

    def reads(self) -> list[Path]:
        """The answers and scores in folders."""
        from vidgen.app.commands.inputs import named_input

        places = [*self.inputs, *(named_input(text)[1] for text in self.scores)]
        return [file for place in places for file in place.rglob("*.json")]

    def run(self, claim: durable.Claim) -> Any:
        """Summarize the answers of several people.

        Raises:
            InputError: a file is invalid or belongs to another study.
        """
        from vidgen.app.commands.inputs import named_input
        from vidgen.evaluation.study import read_all
        from vidgen.evaluation.study_scores import answers_csv, score

        answers = read_all(self.inputs)
        named = [named_input(text) for text in self.scores]
        result = score(answers, named, max_failed_checks=self.max_failed_checks, seed=self.seed)
        if self.csv is not None:
            durable.write_text(self.csv, answers_csv(answers, max_failed_checks=self.max_failed_checks))
        return result

    def to_json(self, result: Any) -> Any:
        """The complete summary."""
        return result.to_dict()

    def to_text(self, result: Any) -> str:
        """Tables."""
        return str(result.table())


def build(inputs: Sequence[str], out: Path, **options: Any) -> dict[str, Any]:
    """Write the page of a study; `options` are those of `Build`."""
    return call(Build, inputs=inputs, out=out, **options)


def score(inputs: Sequence[Path], **options: Any) -> Any:
    """Summarize the answers of several people; `options` are those of `Score`."""
    return call(Score, inputs=inputs, **options)
