"""`vidgen translate` of a folder whose images differ in size, as KITTI's do. Each is translated alone, and all are one data set."""

import json
import logging
import re
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Protocol, Self

from vidgen.errors import ConfigError, InputError, printable
from vidgen.media import images, paths
from vidgen.media.frames import open_source, output_place, sidecar_place
from vidgen.media.photo_sets.files import has_several_sizes
from vidgen.streets.annotations.formats import coco_lines, link_or_copy, write_lines
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

_PARTNERS = ("frames", "instances", "depth", "unedited")
"""These options may name a folder with a file for each image."""
_COCO_FILES = ("coco.json", "coco/annotations.json")
_CAMERAS = "cameras.jsonl"


class StillsTask(Protocol):
    """The part of the command `Translate` that concerns such a folder."""

    input: tuple[str, ...]
    annotations: Path | None
    annotation_format: tuple[str, ...]
    start: Any
    end: Any

    @property
    def clip(self) -> str: ...

    @property
    def output(self) -> str: ...

    def changed(self, **options: Any) -> Self: ...

    def places(self) -> list[durable.Output]: ...


def are_stills(task: StillsTask) -> bool:
    """Tell whether a task reads a folder of images that cannot be one video, and writes a folder."""
    folder = Path(task.clip).expanduser()
    return folder.is_dir() and output_place(task.output).kind == "folder" and has_several_sizes(folder)


def translate_stills[Task: StillsTask](task: Task, translate: Callable[[Task, durable.Claim], dict[str, Any]]) -> dict[str, Any]:
    """Fill the claimed outputs of a task with the result of each image, and return the content of their JSON file.

    Raises:
        ConfigError: the annotations are wanted as a sequence.
        InputError: an image has no partner.
    """
    if "mot" in task.annotation_format:
        problem = f"`annotation_format` mot: is for videos, but the images in {printable(task.clip)} differ in size"
        raise ConfigError(problem, hint="use `annotation_format` yolo, coco or cityscapes")
    log.info("%s: its images differ in size, so they are translated one by one", printable(task.clip))
    stills = open_source(task.clip, start=task.start, end=task.end).paths
    options = _options_of_each(task, stills)
    with tempfile.TemporaryDirectory(prefix="vidgen-stills-") as folder:
        scratch, results = Path(folder), []
        for still, own in progress.follow(zip(stills, options, strict=True), "translating images", len(stills)):
            truth = task.annotations and scratch / "truth" / still.stem
            one = task.changed(**own, out=str(scratch / f"{still.stem}.png"), annotations=truth, start=None, end=None)
            with durable.claim(one.places()) as claim:
                results.append(translate(one, claim))
        details = {key: value for key, value in results[0].items() if key != "output"}
        details |= {"input": task.clip, "frames": len(stills), "seconds": round(sum(result["seconds"] for result in results), 3)}
        details |= {} if task.annotations is None else {"annotations": str(task.annotations)}
        with durable.together():
            with durable.replacing_output(output_place(task.output)) as out:
                for still in stills:
                    link_or_copy(scratch / f"{still.stem}.png", out / f"{still.stem}.png")
            if task.annotations is not None:
                with durable.replacing_output(durable.Output(task.annotations.expanduser(), "folder")) as out:
                    _join_annotations([scratch / "truth" / still.stem for still in stills], out)
            durable.write_json(sidecar_place(task.output).path, details)
    return {"output": task.output, **details}


def _options_of_each(task: StillsTask, stills: Sequence[Path]) -> list[dict[str, Any]]:
    """List the files of each image by option."""
    if len({still.stem for still in stills}) < len(stills):
        raise InputError(f"{printable(task.clip)}: two of its images differ only in their suffix, so their results would collide")
    options: list[dict[str, Any]] = [{"clips": (str(still),), "input": []} for still in stills]
    for name in filter(lambda name: getattr(task, name), _PARTNERS):
        for own, partner in zip(options, _partners(getattr(task, name), stills), strict=True):
            own[name] = partner
    for name, _, where in (entry.partition("=") for entry in task.input):
        for own, partner in zip(options, _partners(where, stills), strict=True):
            own["input"].append(f"{name}={partner}")
    return options


def _partners(where: str, stills: Sequence[Path]) -> Iterator[str]:
    """Yield the file in a folder that has the name of each image, or else its numbers."""

    def numbers_of(file: Path) -> tuple[str, ...]:
        return tuple(re.findall(r"\d+(?!bit)", file.stem))

    files = [
        file for file in paths.list_folder(Path(where).expanduser()) if images.is_image(file) or file.suffix in (".npy", ".npz")
    ]
    by_name, by_numbers = {file.stem: file for file in files}, {numbers_of(file): file for file in files}
    are_numbered = len(by_numbers) == len(files) and () not in by_numbers
    for still in stills:
        partner = by_name.get(still.stem) or (by_numbers.get(numbers_of(still)) if are_numbered else None)
        if partner is None:
            raise InputError(f"{printable(where)}: has no file with the name or the numbers of {printable(still.name)}")
        yield str(partner)


def _join_annotations(folders: Sequence[Path], out: Path) -> None:
    """Make one data set of the annotations of single images. Each folder is named after its image."""
    cameras = []
    for shot, folder in enumerate(folders):
        camera = json.loads((folder / _CAMERAS).read_bytes())
        cameras.append(json.dumps(camera | {"file_name": f"{folder.name}.png", "shot": shot}))
        for file in filter(Path.is_file, folder.glob("*/**/*")):
            path = file.relative_to(folder)
            path = path.with_stem(folder.name) if path.stem == Path(camera["file_name"]).stem else path
            if path.as_posix() not in _COCO_FILES and not (out / path).exists():  # all have the same data.yaml
                link_or_copy(file, out / path)
    write_lines(out / _CAMERAS, cameras)
    for name in _COCO_FILES:
        if (folders[0] / name).is_file():
            write_lines(out / name, _joined_coco({folder.name: folder / name for folder in folders}))


def _joined_coco(files: dict[str, Path]) -> Iterator[str]:
    """Return the lines of one COCO file for those of single images. No track goes on from one image to the next."""
    head: dict[str, Any] = {"videos": [], "images": []}
    annotations: list[dict[str, Any]] = []
    for number, (stem, file) in enumerate(files.items(), 1):
        content = json.loads(file.read_bytes())
        own = content.pop("annotations")
        head["videos"].append(content["videos"][0] | {"id": number, "name": stem})
        head["images"].append(content["images"][0] | {"id": number, "video_id": number, "file_name": f"{stem}.png"})
        head = content | head
        first = len(annotations) + 1
        annotations += [one | {"id": place, "track_id": place, "image_id": number} for place, one in enumerate(own, first)]
    return coco_lines(head, annotations)
