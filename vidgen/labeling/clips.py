"""Label maps of a whole clip from names, clicks, boxes or painted frames.

A few objects are tracked by SAM (`objects`). Scenes of many classes are learned by a small head (`head`, `teacher`, `propagation`),
and so are objects when SAM is not at hand.
"""

import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any, get_args

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.labeling import writing
from vidgen.labeling.finding import Finds, open_search, outline_named, track_named
from vidgen.labeling.head import DeferredHead, FrameFeatures, Lesson, TrainedHead, train_head
from vidgen.labeling.objects import TrackedObjects, outlined
from vidgen.labeling.outlines import Outliner
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.labeling.painted import (
    PaintedFrame,
    frame_label,
    output_table,
    present_classes,
    read_painted,
    warn_of_misfits,
)
from vidgen.labeling.parts import find_parts
from vidgen.labeling.places import output_places
from vidgen.labeling.previews import Masks, preview
from vidgen.labeling.prompts import Method, Prompt, background_of, shows_objects, typed_prompts, with_classes
from vidgen.labeling.propagation import SceneLabeler
from vidgen.labeling.runs import Runs, extend, runs_of
from vidgen.labeling.search import Search
from vidgen.labeling.teacher import Teacher
from vidgen.labeling.words import Query, parse_queries
from vidgen.labeling.writing import LabeledFrame, overlay
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, open_source
from vidgen.media.label_reports import SEARCH_VERSION
from vidgen.media.labels import LabelTable
from vidgen.media.places import labels_beside
from vidgen.models.weights import hub
from vidgen.models.weights.devices import on_device
from vidgen.system import durable

__all__ = ["LabeledFrame", "Labeling", "label", "learn", "overlay"]

log = logging.getLogger(__name__)

_LOST = 0.6
"""Score below which an object counts as lost."""
_HEAD_FRAMES = 6
"""The head that is saved with tracked objects learns from this many frames, besides one for each class."""


@dataclass
class Labeling:
    """A clip with everything needed to label it; see `label`.

    Attributes:
        source: the clip.
        parts: the frames of each scene.
        painted: the painted frames, by index.
        heads: the one that labels each part.
        head: the one that learned from all painted frames.
        table: meaning of the classes, and their ids in files.
        painted_table: meaning of the painted ids or colors.
        teacher: the weights that the heads have learned from, besides the painted frames.
        background: the class around the objects; None for a scene.
        tracked: the objects, if SAM tracks them in place of the heads.
        lost: for the name of each object, the first and last index of each run of frames in which it is probably lost or out of
            view, among those labeled so far.
        finds: what was found by name.
        has_picture: whether `picture` shows them. It has sharp frames of the clip.
    """

    source: FrameSource
    parts: list[range]
    painted: Mapping[int, PaintedFrame]
    heads: list[TrainedHead]
    head: TrainedHead
    table: LabelTable
    features: FrameFeatures
    _confidences: list[float] = field(default_factory=list)
    painted_table: LabelTable | None = None
    teacher: Path | None = None
    background: int | None = None
    tracked: TrackedObjects | None = None
    lost: dict[str, Runs] = field(default_factory=dict)
    finds: Finds | None = None
    has_picture: bool = True

    def __iter__(self) -> Iterator[LabeledFrame]:
        """Label the clip, frame by frame.

        Raises:
            InputError: a frame cannot be read.
        """
        self._confidences.clear()
        self.lost = {}
        frames = enumerate(self.source)
        for part, head in zip(self.parts, self.heads, strict=True):
            labeler = self.tracked or SceneLabeler(self.source, part, self.painted, head, self.features)
            for index, frame in frames:
                result = labeler.label(index, frame)
                self._record(result)
                yield result
                if index + 1 == part.stop and part is not self.parts[-1]:
                    break

    def _record(self, frame: LabeledFrame) -> None:
        objects = [] if self.background is None else [number for number in self.head.classes if number != self.background]
        scores = {self.table.names[number]: frame.scores.get(number, 0) for number in objects}
        self._confidences.append(float(np.mean(list(scores.values()) or frame.confidence)))
        for name in (name for name, score in scores.items() if score < _LOST):
            extend(self.lost.setdefault(name, []), frame.index)

    @property
    def confidences(self) -> list[float]:
        """Of each frame labeled so far: the mean score of its objects, or in a scene the mean confidence of its pixels."""
        return list(self._confidences)

    @property
    def picture(self) -> np.ndarray | None:
        """Of what was found by name, uint8 [h,w,3]."""
        return self.finds.picture if self.finds is not None and self.has_picture else None

    def values(self, classes: np.ndarray) -> np.ndarray:
        """Classes as their ids in label files, uint8 or uint16."""
        assert self.table.values is not None
        stored = np.array(self.table.values, np.uint16 if max(self.table.values) > 255 else np.uint8)
        ids: np.ndarray = stored[classes]
        return ids

    def suggestions(self, count: int) -> list[int]:
        """Frames that would help most if painted: the least confident ones, apart from each other and from those already painted.

        Raises:
            InputError: the clip has not been labeled yet.
        """
        if not self._confidences:
            raise InputError(f"{self.source.name}: label the clip before asking which frames to paint")
        doubt = 1 - np.array(self._confidences)
        places = np.arange(len(doubt))
        spread = max(1.0, len(doubt) / (2 * (count + len(self.painted) + 1)))
        for index in self.painted:
            doubt = doubt * (1 - np.exp(-np.square((places - index) / spread) / 2))
        chosen: list[int] = []
        for _ in range(min(count, len(doubt) - len(self.painted))):
            best = int(doubt.argmax())
            chosen.append(best)
            doubt = doubt * (1 - np.exp(-np.square((places - best) / spread) / 2))
        return chosen

    def save(self, path: str | Path | None = None, *, overwrite: bool = False) -> dict[str, Any]:
        """Label the clip and write the label maps, with their table and the head beside them.

        Args:
            path: a folder of PNG files, or an .mkv file; by default next to the clip, where training finds them.

        Raises:
            OutputError: they exist, or cannot be written.
        """
        if path is None and not self.source.paths:
            raise InputError(f"{self.source.name}: is not a file, so its label maps cannot be saved next to it", hint="give a path")
        clip = self.source.paths[0] if len(self.source.paths) == 1 else self.source.paths[0].parent
        out = labels_beside(clip) if path is None else path
        with durable.claim(
            output_places(out, has_finds=self.finds is not None), inputs=self.source.paths, overwrite=overwrite
        ) as claim:
            return writing.save(self, out, claim=claim)

    def frame_label(self, index: int) -> str:
        """The display name of a frame: the name of its image, or its number."""
        return frame_label(self.source, index)

    def summary(self) -> dict[str, Any]:
        """A summary as plain values."""
        return {
            "frames": len(self._confidences),
            "painted": [self.frame_label(index) for index in sorted(self.painted)],
            "classes": [self.table.names[value] for value in self.head.classes],
            "cuts": [self.frame_label(part.start) for part in self.parts[1:]],
            "confidence": float(np.mean(self._confidences)) if self._confidences else None,
            "method": self.tracked.method if self.tracked else "dinov2" if self.teacher else "head",
            "lost": self.lost,
            **(self._described(self.finds) if self.finds else {}),
            **({"teacher": str(self.teacher)} if self.teacher else {}),
        }

    def _described(self, finds: Finds) -> dict[str, Any]:
        found = [
            {"name": one.name, "frame": self.frame_label(one.index), "score": round(one.score, 2), "box": list(map(round, one.box))}
            for one in finds.detections
        ]
        overlooked = {name: runs_of(frames) for name, frames in finds.overlooked.items()}
        return {"found": found, "overlooked": overlooked, "boxes": finds.boxes, "search_version": SEARCH_VERSION}


def label(
    clip: str | Path,
    painted: Sequence[str | Path] = (),
    *,
    head: Path | str | None = None,
    table: LabelTable | None = None,
    weights: Path | None = None,
    start: str | None = None,
    end: str | None = None,
    frame_rate: Fraction = FOLDER_FRAME_RATE,
    seed: int = 0,
    at: Sequence[str] = (),
    teacher: Path | str | None = None,
    clicks: Sequence[str] = (),
    outside: Sequence[str] = (),
    boxes: Sequence[str] = (),
    method: Method = "auto",
    find: str | Sequence[str] = (),
    device: str = "auto",
) -> Labeling:
    """Label a clip from names, clicks, boxes or painted frames, or with a saved head; then iterate over the result.

    Args:
        clip: a video or folder of images.
        painted: label maps of some of its frames: PNG files of ids or colors; see `vidgen.labeling.painted.read_painted`.
        head: file of a head that learned from painted frames, of this clip or another one. Painted frames given with it follow
            the motion, but do not change the head.
        table: meaning of their values; None for one class for every id or color that occurs.
        weights: file of EfficientNet-Lite0, for a head on its features in place of those of ResNet-18.
        start, end: as for `vidgen.media.frames.open_source`.
        at: the time of each painted frame, such as 12.4s; by default taken from its name.
        teacher: folder or file of DINOv2, in place of the downloaded one; chooses the method `dinov2` for painted frames.
        clicks, outside: points on an object and beside it, such as `car:410,220@0f`.
        boxes: around an object, such as `car:300,100,620,290@1.5s`.
        method: `sam` tracks objects, `dinov2` teaches a head, and `head` needs only ResNet-18. `auto` takes the first for
            objects, the second for scenes, and the third if their download fails, except for clicks.
        find: objects by their English names: `dog` is the most prominent one, `dogs` and `all red cars` are every one.
        device: of the pretrained networks, such as `cuda`.

    Raises:
        InputError: the clip or a painted frame cannot be used, or a named object is not in the clip.
        ConfigError: the options contradict each other.
        CheckpointError: the file of the head or of the teacher is something else, or a download failed.

    Example:
        >>> labeling = vidgen.label("drive.mp4", ["12.png"])  # doctest: +SKIP
        >>> for frame in labeling:  # doctest: +SKIP
        ...     print(frame.index, labeling.values(frame.classes).shape, frame.confidence.mean())
    """
    if not (painted or clicks or outside or boxes or find) and head is None:
        raise InputError(
            f"{clip}: no painted frame, clicked object or saved segmentation head to label it with",
            hint="click an object, or paint one frame",
        )
    source = open_source(clip, start=start, end=end, frame_rate=frame_rate)
    typed = typed_prompts(source, clicks, outside, boxes)
    queries = parse_queries([find] if isinstance(find, str) else find)
    with on_device(device):
        if head is None:
            found, known = read_painted(painted, source, table, at=at) if painted else ([], with_classes(table, ()))
            return learn(
                source, found, known, weights=weights, seed=seed, teacher=teacher, typed=typed, method=method, queries=queries
            )
        if typed or queries:
            raise ConfigError("clicks, boxes and finding by name cannot be used with a saved segmentation head")
        features = FrameFeatures.of_head(Path(head), weights)
        loaded = TrainedHead.load(Path(head), features)
        found, known = read_painted(painted, source, table or loaded.table, at=at) if painted else ([], table or loaded.table)
        return learn(source, found, known, features=features, head=loaded)


def learn(
    source: FrameSource,
    found: Sequence[PaintedFrame],
    known: LabelTable,
    *,
    head: TrainedHead | None = None,
    features: FrameFeatures | None = None,
    weights: Path | None = None,
    seed: int = 0,
    teacher: Path | str | None = None,
    typed: Sequence[Prompt] = (),
    method: Method = "auto",
    queries: Sequence[Query] = (),
    search: Search | None = None,
) -> Labeling:
    """Like `label`, from painted frames and prompts that have already been read.

    Args:
        search: for the queries, if several calls share their detections.

    Raises:
        InputError, ConfigError, CheckpointError: like `label`.
    """
    if method not in get_args(Method):
        raise ConfigError(f"method: {method!r}; expected one of {', '.join(get_args(Method))}")
    if queries and method not in ("auto", "sam"):
        raise ConfigError(f"objects that are found by name are tracked by SAM, not by the method {method}")
    method = "sam" if queries else method
    search = (search or open_search(source, queries)) if queries else None
    features = features or FrameFeatures.load(weights)
    warn_of_misfits(found, source)
    if head is not None:
        return _applied(head, source, found, known, features)
    if method == "auto" and teacher is not None and not typed:
        method = "dinov2"

    known, background = _with_objects(found, known, [*typed, *queries], is_asked=method == "sam")
    table = output_table(known)
    complete = [item.index for item in found if item.is_complete]
    sam = None
    has_only_boxes = bool(queries) and all(query.uses_boxes for query in queries) and not (found or typed)
    if background is not None and not has_only_boxes:
        outliner = _outliner(method)
        found = list(outlined(outliner, source, found, typed, table, background))
        sam = outliner.sam
    consulted = _teacher(method, teacher, features, is_scene=background is None)
    teach = _Trainer(source, table, features, seed, consulted)
    parts = find_parts(source)
    if not queries:
        _warn_of_bare_scenes(source, parts, found, is_tracked=sam is not None)

    tracked = finds = None
    if (sam is not None or has_only_boxes) and background is not None:
        tracked = TrackedObjects(sam, source, parts, found, table, background, complete)
        finds = None if search is None else track_named(tracked, search, queries, source, parts, table)
        head = teach.from_tracks(tracked, background, parts)
        heads: list[TrainedHead] = [head] * len(parts)
    else:
        head = teach(found, range(parts[-1].stop))
        by_part = {part: [item for item in found if item.index in part] for part in parts}
        heads = [head if len(own) in (0, len(found)) else teach(own, part) for part, own in by_part.items()]
    return Labeling(
        source,
        parts,
        {item.index: item for item in found},
        heads,
        head,
        table,
        features,
        painted_table=known,
        teacher=consulted.file if consulted else None,
        background=background,
        tracked=tracked,
        finds=finds,
    )


def _applied(
    head: TrainedHead, source: FrameSource, painted: Sequence[PaintedFrame], known: LabelTable, features: FrameFeatures
) -> Labeling:
    """A clip that a saved head labels."""
    _check_head_knows(head, painted)
    parts = find_parts(source)
    given = {item.index: item for item in painted}
    heads = [head] * len(parts)
    background = background_of((), known)
    return Labeling(source, parts, given, heads, head, output_table(known), features, painted_table=known, background=background)


def _teacher(method: Method, weights: Path | str | None, features: FrameFeatures, *, is_scene: bool) -> Teacher | None:
    if method == "dinov2":
        return Teacher(features, Path(weights) if weights else None)
    if method == "auto" and is_scene and hub.find(hub.DINOV2, otherwise="learning without it"):
        return Teacher(features)
    return None


def _warn_of_bare_scenes(source: FrameSource, parts: Sequence[range], painted: Sequence[PaintedFrame], *, is_tracked: bool) -> None:
    fate = "it is all background" if is_tracked else "its labels come from what the other scenes show"
    for part in parts:
        if not any(item.index in part for item in painted):
            first, last = frame_label(source, part[0]), frame_label(source, part[-1])
            log.warning("%s: no frame of the scene from %s to %s is painted or clicked; %s", source.name, first, last, fate)


def first_outlines(
    source: FrameSource,
    queries: Sequence[Query] = (),
    typed: Sequence[Prompt] = (),
    painted: Sequence[PaintedFrame] = (),
    table: LabelTable | None = None,
    method: Method = "auto",
) -> np.ndarray:
    """A picture, uint8 [h,w,3], of the outlines from which `learn` would start, with rulers. Nothing is tracked or trained.

    Raises:
        InputError, CheckpointError: like `label`.
    """
    shown: Masks = outline_named(source, queries) if queries else {}
    if typed or painted:
        table, background = _with_objects(painted, with_classes(table, ()), typed, is_asked=method == "sam" or bool(queries))
        if background is not None:
            painted = list(outlined(_outliner(method), source, painted, typed, table, background))
        for item in painted:
            numbers = set(present_classes([item])) - {background}
            shown.setdefault(item.index, {}).update({table.names[number]: item.classes == number for number in sorted(numbers)})
    return preview(source, shown)


def _outliner(method: Method) -> Outliner:
    if method == "auto":
        return replace(Outliner.load(), clicks_need_sam=True)
    return Outliner(hub.load(hub.SAM) if method == "sam" else None)


def _with_objects(
    painted: Sequence[PaintedFrame], table: LabelTable, typed: Sequence[Prompt | Query], *, is_asked: bool
) -> tuple[LabelTable, int | None]:
    """The table with the classes that objects need, and its background; None if a scene was painted."""
    background, classes = background_of(painted, table), present_classes(painted)
    # A single class beside unpainted pixels is an object, or it would fill the frame.
    if is_asked or typed or (len(classes) == 1 and not any(item.is_complete for item in painted)):
        table = with_classes(table, [BACKGROUND] * (background is None) + [prompt.name for prompt in typed])
        return table, table.names.index(BACKGROUND) if background is None else background
    are_objects = background is not None and len(classes) > 1 and all(shows_objects(item, table, background) for item in painted)
    return table, background if are_objects else None


def _check_head_knows(head: TrainedHead, painted: Sequence[PaintedFrame]) -> None:
    unknown = sorted(set(present_classes(painted)) - set(head.classes))
    if unknown:
        raise InputError(
            f"{painted[0].name}: the saved segmentation head was not trained on the class {head.table.names[unknown[0]]}",
            hint="leave out the saved head to train one on these frames",
        )


@dataclass(frozen=True)
class _Trainer:
    """Trains heads on painted frames of a clip."""

    source: FrameSource
    table: LabelTable
    features: FrameFeatures
    seed: int
    teacher: Teacher | None

    def __call__(self, painted: Sequence[PaintedFrame], scene: range) -> TrainedHead:
        frames = {item.index: (self.source.read(item.index, item.index + 1)[0].pixels, item.classes) for item in painted}
        lessons = self.teacher.lessons(frames, self.source, scene, self.table, self.seed) if self.teacher else ()
        return train_head(list(frames.values()), self.table, self.features, seed=self.seed, lessons=lessons)

    def from_tracks(self, tracked: TrackedObjects, background: int, parts: Sequence[range]) -> DeferredHead:
        """A head for other clips, from some frames in which the objects were tracked."""
        starts = tracked.first_frames
        classes = tuple(sorted({background, *starts}))
        scene = next(part for part in parts if min(starts.values(), default=0) in part)
        indices = sorted({*starts.values(), *scene[:: -max(1, len(scene) // _HEAD_FRAMES)]})

        def lessons() -> list[Lesson]:
            frames = (tracked.label(index, self.source.read(index, index + 1)[0]) for index in indices)
            return [(frame.pixels, np.searchsorted(classes, frame.classes).astype(np.int16)) for frame in frames]

        return DeferredHead(lessons, classes, self.table, self.features, self.seed)
