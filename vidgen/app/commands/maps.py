"""What `evaluate` and `deflicker` share for label maps, depth and mattes."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal, Self

import pydantic

from vidgen.errors import ConfigError, printable
from vidgen.system.tasks import ClipTask, Option, Source, Task

if TYPE_CHECKING:
    from vidgen.media.layers import MapKind

log = logging.getLogger(__name__)

Positive = Annotated[float, pydantic.Field(gt=0, allow_inf_nan=False)]


class KindTask(ClipTask):
    """A command whose clips are pictures or maps."""

    kind: Annotated[Literal["pictures", "labels", "depth", "matte"] | None, Option(several="all")] = None
    """What the input holds.  [default: labels for lossless label maps, or else pictures]"""

    @property
    def map_kind(self) -> MapKind | None:
        """The kind, unless the clips are pictures."""
        return None if self.kind is None or self.kind == "pictures" else self.kind

    def for_inputs(self) -> Self:
        """Recognize label maps."""
        from vidgen.media.maps import are_label_maps, seem_to_be_depth

        if self.kind is not None or not self.clips:
            return self
        if not are_label_maps(self.clip):
            if Path(self.clip).suffix.lower() in (".npy", ".npz") and Path(self.clip).is_file():
                raise ConfigError(
                    f"{printable(self.clip)}: cannot tell what this array holds", hint="add `kind` depth, matte or labels"
                )
            if seem_to_be_depth(self.clip):
                hint = "add `kind` depth, matte or pictures"
                raise ConfigError(f"{printable(self.clip)}: is gray of more than 8 bits, which may be maps or pictures", hint=hint)
            return self
        log.info("%s: read as label maps; if they are pictures, add `kind` pictures", printable(self.clip))
        return self.changed(kind="labels")

    def clips_at(self, where: str) -> list[Path] | None:
        """Maps may be arrays and floats too."""
        from vidgen.media.maps import list_maps

        return None if self.map_kind is None else list_maps(where)


class MapInputs(Task):
    """Further inputs for the scores of maps."""

    flow_files: Annotated[Path | None, Option("FOLDER", several="each", contents=("**/*.flo",))] = None
    """Use this flow: a .flo file for each pair of frames, from the earlier into the later."""
    backward_flow_files: Annotated[Path | None, Option("FOLDER", several="each", contents=("**/*.flo",))] = None
    """The same from the later into the earlier, for opw_nvds."""
    target_encoding: Annotated[str | None, Option("TABLE")] = None
    """The label table of --target, if its classes are numbered in another way than those of the maps."""
    depth_scale: Positive | None = None
    """Steps per meter of depth in whole numbers, such as 1000 for millimeters."""
    max_depth: Positive | None = None
    """Leave out true depth from here on, in abs_rel and tae."""
    valid_masks: Annotated[Source | None, Option("INPUT", several="each")] = None
    """Masks of the pixels that count in opw, rtc, tcc and tae."""
    cameras: Annotated[Path | None, Option("FILE", several="each")] = None
    """True cameras for tae: an .npz with intrinsics, and poses from camera to world."""
