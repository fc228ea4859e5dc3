"""Routes that make a street of label maps or of a drive: `vidgen translate`, after `vidgen label --street` for a drive."""

from pathlib import Path
from typing import Any, Literal, Self

from fastapi import FastAPI
from pydantic import Field, field_validator, model_validator

from vidgen.app.studio import archives
from vidgen.app.studio.drafts import Draft
from vidgen.app.studio.edits import Document
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Project, canvas_size
from vidgen.app.studio.reels import find_reel
from vidgen.app.studio.results import Word, new_result, option, results_of
from vidgen.app.studio.state import Studio
from vidgen.app.studio.vehicles import Place, VehiclePaint, check_vehicle
from vidgen.errors import ConfigError, InputError
from vidgen.inference.annotation_options import AnnotationFormat
from vidgen.inference.model import Model, Options
from vidgen.media import labels
from vidgen.media.imaging.weather import NO_WEATHER, Weather
from vidgen.media.label_names import is_street
from vidgen.streets.looks import street_like
from vidgen.streets.translation.model import STREET
from vidgen.system import durable, progress
from vidgen.types import DaylightName

OWN_LOOK = "clip"
_ANNOTATIONS = "annotations"
_MAX_PAINTS = 50
_ONLY_OF_STREET = ("keeps_frames", "like")


class StreetSettings(Document):
    """The options of `vidgen translate` for a street model."""

    model: Literal["street-hd", "street"] = "street"
    paints: list[VehiclePaint] = Field(default_factory=list, max_length=_MAX_PAINTS)
    """The model street cannot paint, but keeps them for a return to street-hd."""
    seed: int = Field(default=0, ge=0, lt=2**31)
    light: DaylightName | None = None
    weather: str | None = Field(default=None, max_length=40)
    annotations: bool = False
    annotation_format: AnnotationFormat | None = None
    keeps_frames: bool = False
    """Whether a drive keeps its own frames."""
    like: str | None = Field(default=None, max_length=200)
    """The id of a file of the project, or `OWN_LOOK` for its drive."""
    num_frames: int | None = Field(default=None, ge=1)
    """Only so many, from the start."""
    label_encoding: str | None = None

    @model_validator(mode="after")
    def _suits_model(self) -> Self:
        if self.model != STREET and (name := next((name for name in _ONLY_OF_STREET if getattr(self, name)), None)):
            raise ValueError(f"only the model street has the setting {name}")
        return self

    @field_validator("weather")
    @classmethod
    def _is_weather(cls, text: str | None) -> str | None:
        try:
            return None if text is None else str(Weather.parse(text))
        except ConfigError as error:
            raise ValueError(str(error).rpartition(": ")[2]) from None

    @field_validator("label_encoding")
    @classmethod
    def _is_included(cls, name: str | None) -> str | None:
        if name is not None and name not in labels.NAMES:
            raise ValueError(f"expected one of {', '.join(labels.NAMES)}")
        return name


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.get("/api/tables")
    def list_tables() -> list[str]:
        """The included label tables that can show a street."""
        return sorted(name for name in labels.NAMES if is_street(labels.named(name).names))

    @app.post("/api/projects/{name}/reels/{reel}/vehicle")
    def find_vehicle(name: str, reel: str, click: Place) -> list[Place]:
        """The `places` of a paint, for a click on the canvas of a reel of label maps."""
        project = studio.projects.get(name)
        found = find_reel(project, reel)
        if found.kind == "pictures":
            raise InputError(f"{found.title}: holds footage, not label maps")
        maps = studio.clip(found.path, found.kind, reader="vehicles")
        scale = max(maps.size) / max(canvas_size(maps.size))
        place = Place(x=int(click.x * scale), y=int(click.y * scale), frame=click.frame)
        check_vehicle(place, maps)
        return [place]

    @app.post("/api/projects/{name}/street")
    def make_street(name: str, body: StreetSettings) -> dict[str, Any]:
        """Start a street; the `draft` of its job has the frames that are made."""
        project = studio.projects.get(name)
        clip = studio.clip_of(project)
        if body.keeps_frames and project.details().has_maps:
            raise ConfigError(f"{project.id}: keeping the original frames needs camera footage, but this clip contains label maps")
        look = None if body.like is None else clip.path if body.like == OWN_LOOK else project.file(body.like)
        num_frames = min(body.num_frames or clip.num_frames, clip.num_frames)

        def work(job: Job) -> None:
            job.draft = lambda: {"settings": body.model_dump()}
            if project.details().has_maps:
                maps = "clip", clip.path, project.instances
            else:
                maps = _segmentation(studio, project, job, num_frames)
            _translate(studio, project, job, body, *maps, look=look, num_frames=num_frames)

        return studio.jobs.start(project.id, "street", work)


def _cut(num_frames: int, num_available: int) -> list[Word]:
    return option("end", f"{num_frames}f") if num_frames < num_available else []


def _segmentation(studio: Studio, project: Project, job: Job, num_frames: int) -> tuple[str, Path, Path]:
    """The reel, the label maps and the instance maps of a drive's first frames. It is labeled unless a result has them."""
    for result in results_of(project):
        if result.record.kind == "labels" and studio.clip(result.path, "maps").num_frames >= num_frames:
            return result.id, result.path, result.path.with_suffix(".instances.mkv")
    clip = studio.clip_of(project)
    command = ["label", clip.path, "--street", *_cut(num_frames, clip.num_frames)]
    with new_result(project, job, "labels", ".mkv") as (path, record):
        record([*command, "-o"])
        job.call([*command, "--instances", instances := path.with_suffix(".instances.mkv"), "-o", path])
    project.update(is_drive=True)
    return path.stem, path, instances


def _translate(
    studio: Studio,
    project: Project,
    job: Job,
    settings: StreetSettings,
    reel: str,
    maps: Path,
    instances: Path,
    *,
    look: Path | None,
    num_frames: int,
) -> None:
    """Do what the command does, but in this process, so that each frame can be shown at once."""
    frames = studio.clip_of(project).path if settings.keeps_frames else None
    cut = _cut(num_frames, (studio.clip_of(project) if frames else studio.clip(maps, "maps")).num_frames)
    reel = "clip" if frames else reel
    annotation_format = settings.annotation_format if settings.annotations else None
    given_instances = instances if instances.is_file() else None
    options = {
        "instances": given_instances,
        "label-encoding": settings.label_encoding,
        "frames": frames,
        "like": look,
        "light": settings.light,
        "weather": settings.weather or (NO_WEATHER if frames else None),
        "annotations": _ANNOTATIONS if settings.annotations else None,
        "annotation-format": annotation_format,
        "seed": settings.seed or None,
        "backend": "torch",
    }
    words = [word for name, value in options.items() if value is not None for word in option(name, value)]
    paints = () if settings.model == STREET else tuple(paint.option for paint in settings.paints)
    missed: set[str] = set()
    covered: set[str] = set()

    def command() -> list[str | Path]:
        painting = [word for text in paints if text not in missed | covered for word in option("paint", text)]
        return ["translate", settings.model, maps, *words, *painting, *cut, "-o"]

    model = Model.load(settings.model, threads=studio.threads)
    if look is not None:
        model = street_like(look, model=model)
    inputs = model.open(maps, instances=given_instances, frames=frames, end=f"{num_frames}f" if cut else None)
    table = None if settings.label_encoding is None else labels.named(settings.label_encoding)
    chosen = Options(
        seed=settings.seed,
        table=table,
        light=settings.light,
        weather=settings.weather,
        paints=paints,
        on_missed_paint=missed.add,
        on_covered_paint=covered.add,
    )
    translation = model.translate(inputs, options=chosen)
    draft = Draft(inputs.main.size, float(inputs.main.frame_rate), num_frames)
    job.draft = lambda: {**studio.drafts.keep(draft).describe(), "before": reel, "settings": settings.model_dump()}

    with (
        new_result(project, job, "street", before=reel, settings=settings.model_dump()) as (path, record),
        durable.scratch_folder(path.parent) as scratch,  # a street that is stopped here is not continued
        progress.task("making the street", num_frames) as update,
    ):

        def report(num_done: int) -> None:
            if num_done == 1:  # the table fits
                project.update(label_encoding=settings.label_encoding)
            update(num_done)

        record(command())
        annotations = scratch / _ANNOTATIONS if settings.annotations else None
        translation.save(
            scratch / path.name,
            report=report,
            allow_loss=job.allows_loss,
            annotations=annotations,
            annotation_format=annotation_format or (),
            on_frame=lambda frame: draft.add(frame.pixels),
        )
        if unseen := missed | covered:  # the page would list them as painted, and the command would refuse a miss
            shown = [paint for paint in settings.paints if paint.option not in unseen]
            record(command(), settings=settings.model_copy(update={"paints": shown}).model_dump())
        if annotations is not None:
            _write_archive(annotations, path.with_suffix(".annotations.zip"))
        with durable.replacing(path) as temporary:
            durable.operations.replace(scratch / path.name, temporary)
    unpainted = [paint for paint in settings.paints if paint.option in missed]
    job.result = {**job.result, "unpainted": [paint.model_dump() for paint in unpainted]}


def _write_archive(folder: Path, path: Path) -> None:
    with durable.replacing(path) as temporary, durable.appending(temporary) as file:
        for part in archives.packed(folder):
            file.write(part)
