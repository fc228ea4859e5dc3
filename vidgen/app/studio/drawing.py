"""Renders maps while people draw: the latest map of each page, in turn."""

import asyncio
import copy
import threading
from collections import OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from pydantic import BaseModel, ConfigDict, Field

from vidgen.app.studio.projects import UNKNOWN
from vidgen.errors import InputError
from vidgen.inference.model import Model
from vidgen.inference.session import Session
from vidgen.inference.style_choice import style_of, styles_beside
from vidgen.inference.styles import StyleAssignment, Styles
from vidgen.media.images import encode_jpeg
from vidgen.media.imaging.outlines import outlines
from vidgen.media.labels import LabelTable, plain

_JPEG_QUALITY = 92


class DrawOptions(BaseModel):
    """Rendering options of a page.

    Attributes:
        seed: of the noise, for models that have any, and of styles that nobody chose.
        styles: the number of the style for each class of the model, for models with styles.
        class_name: what is drawn, for models of sketches that know classes.
        reference: id of a style image, for models that take one.
    """

    model_config = ConfigDict(extra="forbid")

    seed: int = Field(default=0, ge=0, lt=2**31)
    styles: dict[int, int] = Field(default_factory=dict, max_length=1000)
    class_name: str | None = Field(default=None, max_length=200)
    reference: str | None = Field(default=None, max_length=64)


@dataclass
class _Request:
    ids: np.ndarray
    frame: int | None
    options: DrawOptions
    answer: asyncio.Future[bytes | None]


@dataclass
class _Past:
    """The video of a page: sessions before and after its latest frame."""

    frame: int
    size: tuple[int, ...]
    options: DrawOptions
    before: Session | None
    after: Session


DRAWING = LabelTable(("paper", "line"), ((255, 255, 255), (20, 20, 20)), (0, 1), (UNKNOWN,))
"""The palette for models that read drawings."""


class Renderer:
    """Renders maps with one model, in a separate thread: label maps, or drawings for models that read those.

    Each page has at most one map in the queue: a newer one replaces it, and the older one resolves to None. A page that draws
    quickly thus gets images of its latest map, and every page gets its turn. Images of consecutive frames are one video: the
    model continues from its own last frame.

    Args:
        classes: names of the ids that the maps hold; None for the model's own classes in their order.

    Attributes:
        references: style images by their id, uint8 [H,W,3].

    Raises:
        InputError: the model reads something else, or shares no class with `classes`.
    """

    def __init__(self, model: Model, classes: Sequence[str] | None = None) -> None:
        per_frame = [item for item in model.inputs if item.per_frame and item.kind != "instances"]
        if len(per_frame) != 1:
            raise InputError(
                f"{model.path.name}: not supported here; the model must read exactly one drawing or label map per frame"
            )
        self.model = model
        self.table: LabelTable = model.table or DRAWING
        self.references: OrderedDict[str, np.ndarray] = OrderedDict()
        sketch = model.condition.sketch
        self._ink = np.array(DRAWING.colors, np.uint8)[:: -1 if sketch is not None and sketch.polarity == "light" else 1]
        self._style_input = next((item.name for item in model.inputs if not item.per_frame), None)
        self.styles = _styles_of(model)
        self._lookup = _lookup(classes or self.table.names, self.table)
        self._has_instances = any(item.name == "instances" for item in model.inputs)
        self._pasts: dict[str, _Past] = {}
        self._waiting: OrderedDict[str, _Request] = OrderedDict()
        self._changed = threading.Condition()
        self._is_closed = False
        self._thread = threading.Thread(target=self._work, name="vidgen-studio-renderer", daemon=True)
        self._thread.start()

    def draw(
        self, page: str, ids: np.ndarray, options: DrawOptions | None = None, frame: int | None = None
    ) -> asyncio.Future[bytes | None]:
        """The image of a map as a JPEG file, once it is rendered; None if a newer map of the same page replaced it.

        Args:
            page: the page that sent the map.
            ids: uint8 [H,W], classes; 255 is unpainted. Or the frame of a camera, uint8 [H,W,3].
            frame: its number in a clip; None for a single image.
        """
        answer: asyncio.Future[bytes | None] = asyncio.get_running_loop().create_future()
        with self._changed:
            older = self._waiting.get(page)
            self._waiting[page] = _Request(ids, frame, options or DrawOptions(), answer)
            self._changed.notify()
        if older is not None:
            _answer(older.answer, None)
        return answer

    @property
    def class_names(self) -> tuple[str, ...]:
        """The classes that the model can draw; empty for models without classes of images."""
        classes = self.model.condition.classes
        return () if classes is None else tuple(classes.names)

    @property
    def takes_reference(self) -> bool:
        """Whether the model needs a style image."""
        return self._style_input is not None

    def forget(self, page: str) -> None:
        """Drop everything about a page that has disconnected."""
        with self._changed:
            self._pasts.pop(page, None)
            older = self._waiting.pop(page, None)
        if older is not None:
            _answer(older.answer, None)

    def close(self) -> None:
        """End the thread; queued maps resolve to None."""
        with self._changed:
            self._is_closed = True
            waiting, self._waiting = list(self._waiting.values()), OrderedDict()
            self._changed.notify()
        for request in waiting:
            _answer(request.answer, None)
        self._thread.join(10)

    def render(
        self, ids: np.ndarray, options: DrawOptions | None = None, past: Session | None = None
    ) -> tuple[np.ndarray, Session]:
        """The image of a map, uint8 [H,W,3], and the session that continues after it.

        Args:
            past: the session of the frame before; it stays as it is.

        Raises:
            InputError: the map is smaller than the model can draw, or a style image is missing.
            ConfigError: there is no such style.
        """
        options = options or DrawOptions()
        reads_labels = self.model.table is not None
        if past is None:
            session = self.model.session(
                (ids.shape[0], ids.shape[1]),
                seed=options.seed,
                table=plain(self.table.num_classes, (UNKNOWN,)) if reads_labels else None,
                style=self._style(options),
                class_name=options.class_name or next(iter(self.class_names), None),
            )
        else:
            session = copy.copy(past)
        further: dict[str, np.ndarray] = {}
        if self._style_input is not None:
            if options.reference is None or options.reference not in self.references:
                raise InputError("this model takes its colors from an image; choose one below")
            further[self._style_input] = self.references[options.reference]
        if ids.ndim == 3:
            if reads_labels:
                raise InputError("this model reads label maps, not the frames of a camera")
            if self.model.inputs[0].kind not in ("sketch", "lines"):
                return session.step(ids, **further), session
            ids = outlines(ids)
        if self.model.condition.sketch is not None and not (ids == 1).any():
            return self._ink[np.zeros(ids.shape, int)], session  # nothing is drawn yet
        if not reads_labels:
            return session.step(self._ink[np.where(ids == 1, 1, 0)], **further), session
        classes = self._lookup[ids]
        if self._has_instances:
            further["instances"] = classes.astype(np.uint16)
        return session.step(classes, **further), session

    def _work(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._waiting or self._is_closed)
                if self._is_closed:
                    return
                page, request = self._waiting.popitem(last=False)
                past = self._pasts.get(page)
            try:
                pixels = self._next(page, past, request)
                _answer(request.answer, encode_jpeg(pixels, _JPEG_QUALITY))
            except Exception as error:  # reported to the page; the next map is still drawn
                _answer(request.answer, error)

    def _next(self, page: str, past: _Past | None, request: _Request) -> np.ndarray:
        if request.frame is None:
            return self.render(request.ids, request.options)[0]
        before = None
        if past is not None and (past.size, past.options) == (request.ids.shape, request.options):
            before = {past.frame: past.before, past.frame + 1: past.after}.get(request.frame)
        pixels, after = self.render(request.ids, request.options, before)
        self._pasts[page] = _Past(request.frame, request.ids.shape, request.options, before, after)
        return pixels

    def _style(self, options: DrawOptions) -> StyleAssignment | None:
        if not self.model.num_style_channels:
            return None
        chosen = {label: style_of(self.styles, label, style) for label, style in options.styles.items()}
        return StyleAssignment(self.model.num_style_channels, self.styles, of_class=chosen, seed=options.seed)


def _styles_of(model: Model) -> Styles | None:
    path = styles_beside(model.path) if model.num_style_channels else None
    return None if path is None else Styles.read(path)


def _lookup(names: Sequence[str], table: LabelTable) -> np.ndarray:
    """The model's class of each id of the page, uint8 [256]; classes unknown to the model stay unpainted."""
    known = {name.casefold(): number for number, name in enumerate(table.names)}
    lookup = np.full(256, UNKNOWN, np.uint8)
    for number, name in enumerate(names):
        lookup[number] = known.get(name.casefold(), UNKNOWN)
    if (lookup == UNKNOWN).all():
        raise InputError(f"the model knows none of these classes; it knows {', '.join(table.names)}")
    return lookup


def _answer(future: asyncio.Future[bytes | None], value: bytes | Exception | None) -> None:
    """Resolve a future from any thread, unless the page has disconnected."""

    def settle() -> None:
        if future.done():
            return
        if isinstance(value, Exception):
            future.set_exception(value)
        else:
            future.set_result(value)

    try:
        future.get_loop().call_soon_threadsafe(settle)
    except RuntimeError:  # the server has ended
        return
