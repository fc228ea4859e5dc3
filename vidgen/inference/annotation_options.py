"""Which further formats the annotations of a street are written in."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, get_args

from vidgen.errors import ConfigError

AnnotationFormat = Literal["yolo", "mot", "cityscapes", "coco"]
FORMATS = get_args(AnnotationFormat)
_MIN_BOX_SIZE = 10


@dataclass(frozen=True)
class AnnotationOptions:
    """Some of `FORMATS`, and the pixels that the longer side of a box must have in them."""

    formats: tuple[str, ...] = ()
    min_box_size: int = _MIN_BOX_SIZE

    @classmethod
    def parse(cls, formats: str | Sequence[str], min_box_size: int | None, *, has_folder: bool) -> AnnotationOptions:
        """Read the options of `Translation.save`.

        Raises:
            ConfigError: a format is unknown, or an option would have no effect.
        """
        names = [name.strip().lower() for name in (formats.split(",") if isinstance(formats, str) else formats)]
        if unknown := [name for name in names if name not in FORMATS]:
            raise ConfigError(f"`annotation_format` {unknown[0]}: expected {', '.join(FORMATS)}")
        if names and not has_folder:
            raise ConfigError(f"`annotation_format` {names[0]}: needs a folder", hint="name one with `annotations`")
        if min_box_size is not None and not set(names) - {"cityscapes"}:
            raise ConfigError("`min_box_size`: only applies to `annotation_format` yolo, mot or coco")
        return cls(tuple(dict.fromkeys(names)), _MIN_BOX_SIZE if min_box_size is None else min_box_size)
