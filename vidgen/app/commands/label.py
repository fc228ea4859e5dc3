"""`vidgen label`: label a whole clip from a name, a click, a box or a painted frame, or a drive by itself."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

import numpy as np
from pydantic import Field

from vidgen.app.commands import answers
from vidgen.app.commands.functions import call
from vidgen.errors import ConfigError, printable
from vidgen.labeling.painted import find_table, frame_label, read_map, read_painted, with_earlier_names, with_names
from vidgen.labeling.places import output_places
from vidgen.labeling.previews import preview, write_preview
from vidgen.labeling.prompts import Method, typed_prompts, with_classes
from vidgen.labeling.words import parse_queries
from vidgen.media import images, paths
from vidgen.media import labels as tables
from vidgen.media.frames import files_read, folder_rate, open_source, sidecar_path
from vidgen.media.label_reports import LabelReport
from vidgen.media.labels import LabelTable
from vidgen.media.places import guesses_beside, labels_beside, table_path
from vidgen.models.weights.devices import on_device
from vidgen.system import durable
from vidgen.system.platforms import quoted
from vidgen.system.tasks import (
    ENCODINGS,
    Argument,
    Clips,
    ClipTask,
    Cut,
    Device,
    ImageRate,
    Open,
    Option,
    Seed,
    Source,
    Threads,
    Unused,
    unused_rate,
)

_NOT_FOR_STREETS = (
    "find",
    "preview",
    "click",
    "not_",
    "box",
    "method",
    "names",
    "at",
    "apply",
    "label_encoding",
    "suggest",
    "count",
    "weights",
    "teacher",
)


class Label(Cut, ClipTask):
    """Label a whole clip from a name, a click, a box or a painted frame.

    Name or click an object, or paint over some frames with one color for each class (or ids, with 255 for unknown pixels) and save
    them by frame number. Without any of these, the first frame to paint is written next to the clip. A drive needs only --street.
    With --street or --apply, CLIP may be many clips: a folder, a quoted glob, or @list.txt.
    """

    examples = (
        "vidgen label drive.mp4 --click car:40,40@0f -o car.mkv\n"
        "vidgen label drive.mp4 --preview\n"
        "vidgen label drive.mp4 painted/3.png --overlay overlay.mp4\n"
        "vidgen label drive.mp4 --street --instances objects.mkv\n"
        "vidgen label street.mp4 --apply labels.head.safetensors -o more/"
    )

    clips: Annotated[Clips, Argument("[CLIP]", several="all", decides=False, is_one=True)] = ()
    painted: Annotated[tuple[Source, ...], Argument("[PAINTED]...")] = ()
    out: Annotated[Source | None, Option("PATH", "-o", several="all", decides=False)] = None
    """Label maps: a folder of PNG files, or .mkv. Also writes PATH.table.json (label table) and PATH.head.safetensors. [default:
    next to the clip, where 'vidgen train' finds them]"""
    find: Annotated[tuple[str, ...], Option("WORDS")] = ()
    """Find an object by its English name. 'dog' selects one, while 'dogs' and 'all red cars' select every match; repeatable."""
    preview: Annotated[bool, Option(several="never")] = False
    """Only write a picture of the first outlines next to the clip, with rulers for clicks; nothing is tracked."""
    click: Annotated[tuple[str, ...], Option("NAME:X,Y@TIME", several="never")] = ()
    """A point on an object, in pixels, such as car:410,220@0f; repeatable."""
    not_: Annotated[tuple[str, ...], Option("NAME:X,Y@TIME", several="never")] = ()
    """A point that is not on that object; repeatable."""
    box: Annotated[tuple[str, ...], Option("NAME:L,T,R,B@TIME", several="never")] = ()
    """A box around an object: left, top, right, bottom; repeatable."""
    street: bool = False
    """Label a drive without a prompt: Cityscapes' classes, lane markings and the hood. --instances numbers vehicles and people."""
    method: Method = "auto"
    """sam tracks objects, dinov2 learns scenes, head needs only ResNet-18."""
    names: Annotated[str | None, Option("NAME=COLOR,...")] = None
    """Names of the classes by their color or id, or all in order: wall,wood,bird. Later calls for the same output keep them."""
    at: Annotated[tuple[str, ...], Option("TIME")] = ()
    """Time of a painted frame, such as 12.4s; repeatable. [default: by its name]"""
    open_: Open = False
    apply: Annotated[Path | None, Option("HEAD")] = None
    """Label with a head saved by an earlier call, without training."""
    label_encoding: Annotated[str | None, Option(ENCODINGS)] = None
    """How painted frames encode classes.  [default: auto]"""
    suggest: Annotated[int, Field(ge=0)] = 0
    """Suggest the N most useful frames to paint next."""
    overlay: Annotated[Source | None, Option("PATH", several=".mp4")] = None
    """Also write the frames with a color overlay of the classes."""
    confidence: Annotated[Source | None, Option("PATH", several=".mkv")] = None
    """Also write the confidence of each pixel, 0..255: .mkv or a folder."""
    instances: Annotated[Source | None, Option("PATH", several=".mkv")] = None
    """Also write instance maps with tracked object ids: .mkv or a folder."""
    count: Annotated[str | None, Option("CLASSES")] = None
    """Classes with separate objects in the instance maps. [default: all]"""
    weights: Path | None = None
    """Weights file of EfficientNet-Lite0, to use its features instead of ResNet-18's."""
    teacher: Annotated[Path | None, Option("DINOV2")] = None
    """Folder or file of DINOv2, in place of the downloaded one; chooses that method for painted frames."""
    fps: ImageRate = None
    device: Device = "auto"
    threads: Threads = None
    seed: Seed = 0

    def unused(self) -> Unused:
        """What a preview, or the method, does not take."""
        yield from unused_rate(self.clip)
        if self.preview:
            yield "on a `preview`", ("suggest", "overlay", "confidence", "instances", "weights", "teacher", "seed")
        elif self.method not in ("auto", "dinov2"):
            yield f"with `method` {self.method}", ("teacher",)
        if self.preview and self._only_offers:
            yield "without painted frames", ("names", "at", "label_encoding")

    def several(self, name: str) -> str:
        """Painted frames belong to one clip, unless they only define the classes of a head."""
        return "never" if name == "painted" and self.apply is None else super().several(name)

    def check(self) -> None:
        """Check that there is something to learn from."""
        super().check()
        if self.street:
            self._check_street()
        if self._only_offers and self.out is not None and not self.preview:
            raise ConfigError(
                "no painted frame was given", hint="`find` or `click` an object, paint a frame, or give a saved head with `apply`"
            )
        if self.apply is not None and (self.click or self.not_ or self.box):
            raise ConfigError("clicks and boxes cannot be used with a saved segmentation head", hint="leave out `apply`")
        if self.apply is not None and (self.find or self.preview):
            raise ConfigError(
                f"`{'find' if self.find else 'preview'}` has no effect with a saved segmentation head", hint="leave out `apply`"
            )
        parse_queries(self.find)
        if self.at and not self.painted and (self.click or self.box):
            raise ConfigError(
                "`at` is the time of a painted frame, but none was given",
                hint="add the time to the click or box, as in car:410,220@1.5s",
            )
        if self.count is not None and self.instances is None:
            raise ConfigError("`count` has no effect without instance maps", hint="`instances` objects/")

    def _check_street(self) -> None:
        if self.painted:
            raise ConfigError(
                f"`street` takes no painted frames, found {self.painted[0]}",
                hint="give several drives as a folder or a quoted glob",
            )
        for name in _NOT_FOR_STREETS:
            if getattr(self, name) != self._default(name):
                raise ConfigError(
                    f"`{name.removesuffix('_')}` has no effect with `street`, which has its own classes",
                    hint="leave out one of them",
                )

    def placed(self) -> Label:
        """Set the default output, next to the clip; unchanged earlier results for this clip may be replaced."""
        maps = labels_beside(Path(self.clip))
        is_of_sibling = LabelReport.beside(maps).names_sibling(Path(paths.split_cut(self.clip)[0]))
        is_replaceable = _is_untouched(maps) and not is_of_sibling and not self.preview
        return self.changed(out=maps, overwrite=self.overwrite or is_replaceable)

    def suffix(self, *, picture: bool) -> str:
        """The suffix of lossless label maps."""
        return ".png" if picture else ".mkv"

    @property
    def _only_offers(self) -> bool:
        return self.apply is None and not (self.street or self.find or self.painted or self.click or self.not_ or self.box)

    def places(self) -> list[durable.Output]:
        """Label maps, their companion files, and additional outputs."""
        if self._only_offers or self.preview:
            return []
        extras = {"confidence": self.confidence, "overlay": self.overlay, "instances": self.instances}
        return output_places(self.output, **extras, has_head=not self.street, has_finds=bool(self.find))

    def reads(self) -> list[Path]:
        """Painted frames and the head."""
        return [*(file for where in self.painted for file in files_read(where)), *([self.apply] if self.apply else [])]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Label a clip; see `vidgen.labeling.clips.label`. Without painted frames, write a frame to paint."""
        with on_device(self.device):
            return self._label(claim)

    def _label(self, claim: durable.Claim) -> dict[str, Any]:
        if self._only_offers and self.preview:
            return self._previewed(preview(open_source(self.clip, start=self.start, end=self.end), {}))
        if self._only_offers:
            return _offer(self.clip)
        if self.street:
            return self._label_drive(claim)
        table = _table(self.label_encoding, self.painted)
        cut: dict[str, Any] = {"start": self.start, "end": self.end, "frame_rate": folder_rate(self.fps)}
        if self.apply is None:  # errors in painted frames are reported before torch is loaded
            source = open_source(self.clip, **cut)
            typed = typed_prompts(source, self.click, self.not_, self.box)
            found, read = read_painted(self.painted, source, table, at=self.at) if self.painted else ([], with_classes(table, ()))
            earlier = table_path(self.output)
            if table is None and found and earlier.is_file():
                read = _named_as_before(read, LabelTable.from_file(earlier))
            table = read if self.names is None else with_names(read, self.names)
        from vidgen.labeling import clips, writing
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)
        if self.apply is None:
            assert table is not None
            prompts: dict[str, Any] = {"queries": parse_queries(self.find), "typed": typed, "method": self.method}
            if self.preview:
                return self._previewed(clips.first_outlines(source, painted=found, table=table, **prompts))
            labeling = clips.learn(source, found, table, weights=self.weights, seed=self.seed, teacher=self.teacher, **prompts)
        else:
            options: dict[str, Any] = {"head": self.apply, "table": table, "weights": self.weights, "at": self.at}
            labeling = clips.label(self.clip, self.painted, **options, **cut)
        is_beside = Path(self.output) == labels_beside(Path(self.clip))
        return writing.save(
            labeling,
            self.output,
            confidence=self.confidence,
            overlay_video=self.overlay,
            instances=self.instances,
            counted=None if self.count is None else [name.strip() for name in self.count.split(",")],
            num_suggestions=self.suggest or int(is_beside and bool(self.painted)),
            guesses=guesses_beside(Path(self.clip)) if is_beside else None,
            claim=claim,
        )

    def _previewed(self, picture: np.ndarray) -> dict[str, Any]:
        return {"output": str(write_preview(picture, self.clip, overwrite=self.overwrite))}

    def _label_drive(self, claim: durable.Claim) -> dict[str, Any]:
        source = open_source(self.clip, start=self.start, end=self.end, frame_rate=folder_rate(self.fps))
        from vidgen.labeling.street import StreetLabeler, drives
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)
        drive = drives.Drive(source, StreetLabeler())
        return drives.save(
            drive, self.output, confidence=self.confidence, overlay_video=self.overlay, instances=self.instances, claim=claim
        )

    def to_text(self, result: dict[str, Any]) -> str | None:
        """The label maps, or the frame to paint."""
        return printable(result["output"]) if self.preview else answers.labels(result)


def label_each(inputs: Sequence[str], out: str | None = None, **options: Any) -> dict[str, Any]:
    """Label one or many clips, many with one head; `options` are those of `Label`."""
    return call(Label, clips=inputs, out=out, **options)


def label(clip: str, painted: Sequence[str], out: str, **options: Any) -> dict[str, Any]:
    """Label a clip; as `label_each`."""
    return label_each([clip], out, painted=painted, **options)


def _offer(clip: str) -> dict[str, Any]:
    """Write the first frame to paint: the middle one, which resembles most others."""
    source, folder = open_source(clip), guesses_beside(Path(clip))
    index = source.count() // 2
    name = frame_label(source, index)
    image = folder / f"frame-{name}.png"
    if not image.exists():
        images.write_png(image, source.read(index, index + 1)[0].pixels)
    painted = folder / f"{name}.png"
    return {"paint": str(image), "save_as": str(painted), "next": f"vidgen label {quoted(Path(clip))} {quoted(painted)}"}


def _named_as_before(table: LabelTable, earlier: LabelTable) -> LabelTable:
    """Keep the names of an earlier call. Those of clicked objects say nothing about a painting with other ids."""
    were_clicked = earlier == with_classes(None, earlier.names)
    return (
        table if were_clicked and not {*(table.values or ())} <= {*(earlier.values or ())} else with_earlier_names(table, earlier)
    )


def _is_untouched(labels: Path) -> bool:
    """Whether label maps are unchanged since they were written, so that they can be replaced: their report is newer."""
    report = sidecar_path(labels)
    return labels.is_file() and report.is_file() and labels.stat().st_mtime_ns <= report.stat().st_mtime_ns


def _table(text: str | None, painted: Sequence[str]) -> LabelTable | None:
    """The label table for painted values; None for one class per value."""
    if text is None or text == "auto":
        return None
    if text == "ids":
        files = [file for where in painted for file in files_read(where) if images.is_image(file)]
        return find_table(map(read_map, files))
    return tables.find(text)
