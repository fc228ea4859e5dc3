"""The clean plate: a frame without some objects and their shadows.

Its hole is found (`foreground`), and each cell of it is filled from the first of these that shows it (`views`):

1. the frames before and after, within the shot;
2. frames from all over the clip, if the camera stays in place (`tripod`);
3. the plates of its anchors, which hand on what they found or invented;
4. nothing: the rest is inpainted.

Anchors depend on each other as hierarchical B-frames do, so a plate is the same in whichever order frames are asked for.
"""

import functools
from collections.abc import Iterator

import numpy as np

from vidgen.media.imaging.masks import blurred, feathered, grown
from vidgen.models.scene.compositing import over, resized
from vidgen.models.scene.edits import Selection
from vidgen.models.scene.foreground import Foreground
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.shadows import shade_between
from vidgen.models.scene.store import REACH_FRAMES, Scene
from vidgen.models.scene.views import View, Views, blended, coverage

_ANCHOR_SPACING_FRAMES = 8
"""Between the plates that hand on pixels, a power of two. Each handing on blurs a little."""
_CACHED_ANCHORS = 8
_HOLE_RIM_CELLS = 1.5
"""A plate is made this far beyond what it replaces, which leaves room for a soft edge."""
_SOURCE_OVERLAP_CELLS = 2.0
"""By how much a source reaches under the better one before it."""


def anchors_of(index: int) -> list[int]:
    """The frames from whose plates that of a frame may take pixels. They can lie beyond the end of the clip.

    Example:
        >>> [anchors_of(index) for index in (0, 64, 32, 48, 40, 43)]
        [[], [0], [0, 64], [32, 64], [32, 48], [40, 48]]
    """
    if index % REACH_FRAMES == 0:
        return [0] if index else []
    span = _ANCHOR_SPACING_FRAMES
    while index % span == 0:
        span *= 2
    before = index - index % span
    return [before, before + span]


class Plate:
    """The background behind a selection. `grow` and `shadows` are those of an `Edit`; without `traces`, none are looked for.

    Attributes:
        frame: the plate of a frame, uint8 [H,W,3]. It is only meant for the hole; see `alpha`.
    """

    def __init__(self, scene: Scene, selection: Selection, grow: float = 0, shadows: bool = True, traces: bool = True) -> None:
        self._scene = scene
        self.foreground = Foreground(scene, selection, grow, shadows, has_traces=shadows and traces)
        self._views = Views(scene, self.foreground)
        self._anchor = functools.lru_cache(_CACHED_ANCHORS)(self._filled)
        self.frame = functools.lru_cache(1)(self._frame)

    def alpha(self, index: int, mask: np.ndarray) -> np.ndarray:
        """Where the plate replaces the selected objects in a mask, with their margin and shadow; float32 [H,W]."""
        cells = self.foreground.removed(index) & self.foreground.nearest_to(index, mask)
        alpha = resized(feathered(cells, 1), mask.shape)
        is_subject = np.isin(self._scene.maps(index).labels, self._scene.layout.subjects, kind="sort")
        alpha[is_subject | self.foreground.selected(index)] = 0
        alpha[mask] = 1
        return alpha

    def shade(self, index: int, mask: np.ndarray) -> np.ndarray | None:
        """The share of the light that the selected objects in a mask take from each pixel, float32 [H,W]; None if no shadow."""
        shadow = self.foreground.shadow(index) & self.foreground.nearest_to(index, mask)
        if not shadow.any():
            return None
        visible = ~grown(self.foreground.selected(index), self.foreground.margin_pixels)
        half_cell_pixels = len(mask) / len(shadow) / 2
        shade = shade_between(self._scene.frame(index), self.frame(index), visible, half_cell_pixels)
        return shade * resized(blurred(shadow, 1), mask.shape)

    def _frame(self, index: int) -> np.ndarray:
        self._views.prepare(index)
        is_anchor = index % _ANCHOR_SPACING_FRAMES == 0
        return self._anchor(index) if is_anchor else self._filled(index)

    def _filled(self, index: int) -> np.ndarray:
        """The four steps. Only the third asks for other plates, and only if something is still missing."""
        frame = self._scene.neighbor(index)
        hole = grown(self.foreground.removed(index), _HOLE_RIM_CELLS)
        missing = hole
        best_first: list[list[View]] = []
        for source in (self._views.near, self._distant_views, self._anchor_views):
            if missing.any():
                views = list(source(index, hole & grown(missing, _SOURCE_OVERLAP_CELLS)))
                missing = missing & (coverage(views, hole) < 1)
                best_first.append(views)
        for views in reversed(best_first):
            frame = blended(frame, views, hole)
        if missing.any():
            frame = self._invented(frame, index, resized(missing, self._scene.size) > 0)
        return frame

    def _distant_views(self, index: int, hole: np.ndarray) -> Iterator[View]:
        """Only the top anchors look so far, and hand on what they find."""
        if index % REACH_FRAMES == 0:
            yield from self._views.distant(index, hole)

    def _anchor_views(self, index: int, hole: np.ndarray) -> Iterator[View]:
        for anchor in anchors_of(index):
            if link := self._views.link(index, anchor):
                yield self._views.of_plate(index, hole, link, self._anchor(anchor))

    def _invented(self, frame: np.ndarray, index: int, missing: np.ndarray) -> np.ndarray:
        """A frame inpainted from its scenery. Subjects that go on behind the selection are inpainted from themselves."""
        labels = self._scene.maps(index).labels
        selected = self.foreground.selected(index)
        frame = inpainted(frame, missing, usable=selected | ~np.isin(labels, self._scene.layout.subjects))
        for visible, hidden in self._scene.layout.behind(labels, selected):
            frame = over(frame, inpainted(self._scene.neighbor(index), hidden, visible), missing & (hidden | visible))
        return frame
