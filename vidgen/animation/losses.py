"""What a source holds beyond plain colors, which only some kinds of animation keep."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from vidgen.animation.images import InputImage, read_image
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource, open_source
from vidgen.system import file_types

TRANSPARENCY, HIGHLIGHTS = "transparency", "highlights above white"


def held_by(source: Path | str | np.ndarray | InputImage | FrameSource, *, allow_truncated: bool = False) -> list[str]:
    """Return which of `TRANSPARENCY` and `HIGHLIGHTS` an image or a clip has."""
    if isinstance(source, np.ndarray | InputImage):
        opacity = read_image(source).opacity
        return [TRANSPARENCY] if opacity is not None and opacity.min() < 255 else []
    if isinstance(source, Path | str):
        if source == "-" or file_types.is_model(str(source)):
            return []
        source = open_source(str(source), allow_truncated=allow_truncated)
    return [name for name, is_held in ((TRANSPARENCY, source.is_transparent()), (HIGHLIGHTS, source.color.is_float)) if is_held]


def refuse(unkept: Sequence[str], name: str) -> None:
    """Raise an `InputError` if an animation lacks anything of its source."""
    if unkept:
        hint = "accept the loss with `allow_loss`, or name an .mp4 or a .gif as the output"
        raise InputError(f"{name}: this kind of animation would lose its {' and '.join(unkept)}", hint=hint)
