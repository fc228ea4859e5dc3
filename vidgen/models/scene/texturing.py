"""Real pixels for the frames that a network draws from bare label maps, from the footage that its model keeps.

A map of the clip gives its frame. An edit of one is inferred, and goes to the renderer. Anything else gets texture patches and
exemplars; on a street, the nearest kept frame lies over them, carried along by the camera that the maps tell.
"""

import copy
from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.areas import connected_to, values_of
from vidgen.media.imaging.conditions import is_same_shape, resize_labels
from vidgen.media.imaging.masks import blurred, feathered, grown
from vidgen.media.imaging.motion import fine_flow, resized_flow, stays_inside, warp
from vidgen.media.labels import LabelTable
from vidgen.models.geometry.egomotion import EgoMotion, Geometry
from vidgen.models.scene import matching
from vidgen.models.scene.compositing import FADE_PER_FRAME, length, over, resized
from vidgen.models.scene.compositor import Compositor, with_generated
from vidgen.models.scene.edits import Edit, ObjectEdit
from vidgen.models.scene.exemplars import Exemplars, Track
from vidgen.models.scene.footage import Footage
from vidgen.models.scene.layers import arranged_maps
from vidgen.models.scene.patches import Patch, Patches

_CLASS_RIM_PIXELS = 2
"""Patches fade out over this distance from the border of their class. Pixels are those of the label maps."""
_SLIVER_PIXELS = 1.5
"""Half the width of what rounding leaves along the borders of a moved object."""
_WARM_UP_FRAMES = 8
"""Of the footage, from which the camera gets its speed."""
_CARRY_BLUR_PIXELS = 2
_MAX_STRETCH = 1.8
"""Factor by which carried pixels may grow before they look blurred."""
_MIN_CARRIED_SHARE = 0.1
"""When less of a carried frame is left, it is dropped."""


@dataclass(frozen=True)
class _Carried:
    """A kept frame, the flow from the current one into it, and the alpha that is left of it; both at the size of the maps."""

    index: int
    flow: np.ndarray
    alpha: np.ndarray


@dataclass(frozen=True)
class Texturer:
    """Follows one video. Make one with `of`; each step returns the next, so that a session can be copied.

    Attributes:
        index: the kept frame that the last map showed.
        edited: the classes whose objects have been edited so far.
        drawn: the network's last frame at the size of the maps, if any of it was used.
    """

    footage: Footage
    names: Sequence[str]
    compositor: Compositor
    exemplars: Exemplars
    textures: Patches
    index: int | None = None
    edited: tuple[int, ...] = ()
    drawn: np.ndarray | None = None
    tracks: Sequence[Track] | None = None
    patches: Sequence[Patch] = ()
    motion: EgoMotion | None = None
    carried: _Carried | None = None

    @classmethod
    def of(cls, footage: Footage | None, size: tuple[int, int], table: LabelTable | None) -> Texturer | None:
        """One for frames of this (height, width); None without footage of that shape."""
        if footage is None or table is None or not is_same_shape(size, footage.keyframe(0).shape):
            return None
        return cls(footage, table.names, Compositor(footage.scene(size)), Exemplars(footage), Patches(footage))

    def restarted(self) -> Texturer:
        """One for another video."""
        return Texturer(self.footage, self.names, self.compositor, self.exemplars, self.textures)

    def step(self, drawn: np.ndarray, labels: np.ndarray, unedited: np.ndarray | None = None) -> tuple[np.ndarray, Texturer]:
        """The network's frame, uint8 [H,W,3], with real pixels.

        Args:
            labels, unedited: its map, int, at any size; and the map that was edited into it, if that is known.
        """
        labels = self._stored(labels)
        index = matching.identical_frame(self.footage, labels if unedited is None else self._stored(unedited), self.index)
        if index is None:
            index = matching.edited_frame(self.footage, self.compositor.scene.layout, labels, self.index)
        return self._unfilmed(drawn, labels) if index is None else self._filmed(index, drawn, labels)

    def synthesize(
        self, drawn: np.ndarray, labels: np.ndarray, needed: np.ndarray, flow: np.ndarray | None = None
    ) -> tuple[np.ndarray, Texturer]:
        """The network's frame with patches and exemplars in a mask. Without a flow, patches follow what the network draws."""
        labels = self._stored(labels)
        needed = resize_labels(needed, self.footage.size)
        small = resized(drawn, labels.shape)
        frame = drawn.copy()
        patches = self._advected_patches(small, labels, flow)
        shown: list[Patch] = []
        for label in values_of(labels[needed]).tolist():
            if not self.exemplars.of_class(label):
                area = (labels == label) & needed
                lasting = [patch for patch in patches if patch.label == label]
                new = list(self.textures.added(lasting, small, label, area, opacity=FADE_PER_FRAME if lasting else 1))
                alpha = 1 - feathered(~area, _CLASS_RIM_PIXELS)
                for patch in new + lasting:
                    self.textures.draw(frame, drawn, patch, alpha)
                    shown.append(patch)
        tracks = self.exemplars.tracked(labels, needed, self.tracks)
        for track in tracks:
            self.exemplars.draw(frame, track)
        return frame, replace(self, drawn=small, tracks=tracks, patches=shown)

    def _advected_patches(self, drawn: np.ndarray, labels: np.ndarray, flow: np.ndarray | None) -> list[Patch]:
        if self.drawn is None or not self.patches:
            return []
        return list(self.textures.advected(self.patches, labels, fine_flow(drawn, self.drawn) if flow is None else flow))

    def _stored(self, labels: np.ndarray) -> np.ndarray:
        return resize_labels(labels.astype(np.uint8), self.footage.size)

    def _filmed(self, index: int, drawn: np.ndarray, labels: np.ndarray) -> tuple[np.ndarray, Texturer]:
        scene = self.compositor.scene
        if np.array_equal(labels, self.footage.labels(index)):
            return self.footage.frame(index, scene.size), replace(self.restarted(), index=index, edited=self.edited)
        filmed = scene.maps(index).labels
        wanted = resize_labels(labels, scene.size)
        arrangement = matching.inferred_arrangement(filmed, wanted, scene.layout)
        objects = np.any([arrangement.hole, *(layer.mask for layer in arrangement.layers)], axis=0)
        edited = tuple(sorted({*self.edited, *values_of(filmed[objects]).tolist()}))
        frame = self.compositor.composite(index, Edit([ObjectEdit(edited)]), arrangement)
        # The plate knows better than a map which scenery an object hid, and slivers along borders are only rounding.
        unfilmed = wanted != arranged_maps(scene, arrangement, index).labels
        unfilmed &= ~arrangement.hole | np.isin(wanted, [*scene.layout.subjects, *edited])
        unfilmed = connected_to(grown(unfilmed, -_SLIVER_PIXELS * len(wanted) / len(labels)), unfilmed)
        generated, after = self.synthesize(drawn, labels, unfilmed)
        after = replace(after, index=index, edited=edited, motion=None, carried=None)
        return with_generated(frame, generated, wanted, unfilmed), after

    def _unfilmed(self, drawn: np.ndarray, labels: np.ndarray) -> tuple[np.ndarray, Texturer]:
        motion, carried = (copy.deepcopy(self.motion), self.carried) if self.motion else self._start(labels)
        geometry = motion.step(labels) if motion else None
        before = self.restarted() if geometry and geometry.is_cut else self
        frame, after = before.synthesize(drawn, labels, np.ones(labels.shape, bool), geometry.flow if geometry else None)
        carried = self._carry(carried, geometry, labels) if carried and geometry and not geometry.is_cut else None
        if carried:
            size = self.compositor.scene.size
            real = warp(self.footage.frame(carried.index, size), resized_flow(carried.flow, size), cv2.INTER_CUBIC)
            frame = over(frame, real, resized(carried.alpha, size))
        return frame, replace(after, index=None, motion=motion, carried=carried)

    def _start(self, labels: np.ndarray) -> tuple[EgoMotion | None, _Carried | None]:
        """The camera of a street, as it arrives at the nearest kept frame, and that frame."""
        motion = EgoMotion.of(self.names)
        if motion is None or (index := matching.similar_frame(self.footage, labels)) is None:
            return motion, None
        for earlier in range(max(0, index - _WARM_UP_FRAMES), index + 1):
            motion.step(self.footage.labels(earlier))
        return motion, _Carried(index, np.zeros((*labels.shape, 2), np.float32), np.ones(labels.shape, np.float32))

    def _carry(self, carried: _Carried, geometry: Geometry, labels: np.ndarray) -> _Carried | None:
        """The kept frame one step on. It fades on traffic and where it is stretched, and gives way where it has another class."""
        flow = geometry.flow + warp(carried.flow, geometry.flow)
        agrees = (warp(self.footage.labels(carried.index), flow, cv2.INTER_NEAREST) == labels) & stays_inside(flow)
        is_worn = (strain_of(blurred(flow, _CARRY_BLUR_PIXELS)) > 1 - 1 / _MAX_STRETCH) | ~geometry.static
        faded = warp(carried.alpha, geometry.flow) - FADE_PER_FRAME * blurred(is_worn, _CARRY_BLUR_PIXELS)
        # The ceiling is 1 where three quarters of the surroundings agree, and 0 where one quarter does.
        ceiling = 2 * blurred(agrees, _CARRY_BLUR_PIXELS) - 0.5
        alpha = np.minimum(faded, ceiling).clip(min=0)
        return _Carried(carried.index, flow, alpha) if alpha.mean() >= _MIN_CARRIED_SHARE else None


def strain_of(flow: np.ndarray) -> np.ndarray:
    """max(|d flow / dx|, |d flow / dy|), [h,w]. It is 1 - 1 / factor where things have grown by a factor."""
    down, across = np.gradient(flow, axis=(0, 1))
    return np.maximum(length(down), length(across))
