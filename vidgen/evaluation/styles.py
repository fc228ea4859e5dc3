"""Images and videos painted in given styles: which style each has, and whether it shows."""

import json
from pathlib import Path

import numpy as np
import torch

from vidgen.errors import InputError
from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.styles import style_retrieval, style_vectors
from vidgen.media import decoding, images, paths
from vidgen.media.frames import open_source, sidecar_path


def measure_styles(result: str | Path, styles: str | Path) -> Score:
    """`style_retrieval` of the results at `result` among the images at `styles`.

    A result's own style is the one named in the JSON file beside it, or else the one whose name ends the result's own name
    (lines-sunset.png has the style sunset.jpg). For videos, the middle frame counts.

    Raises:
        InputError: there are no results or styles, or nothing says which style a result has.
    """
    known = {path.stem: path for path in _files(Path(styles), videos=False)}
    made = _files(Path(result), videos=True)
    names = list(known)
    own = torch.tensor([names.index(_style_of(path, names)) for path in made])
    results, wanted = (style_vectors([as_tensor(_image(path)) for path in group]) for group in (made, known.values()))
    return style_retrieval(results, wanted, own)


def _files(where: Path, *, videos: bool) -> list[Path]:
    if not where.exists():
        raise paths.missing(where)
    entries = paths.list_folder(where) if where.is_dir() else [where]
    found = [entry for entry in entries if images.is_image(entry) or (videos and decoding.is_video(entry))]
    if not found:
        raise InputError(f"{paths.display(where)}: has no {'results' if videos else 'style images'}")
    return found


def _style_of(path: Path, names: list[str]) -> str:
    beside = sidecar_path(path)
    if beside.is_file():
        try:
            told = Path(str(json.loads(beside.read_text(encoding="utf-8")).get("style", ""))).stem
        except ValueError, AttributeError:
            told = ""
        if told in names:
            return told
    fitting = [name for name in names if path.stem.endswith(f"-{name}")]
    if not fitting:
        raise InputError(
            f"{paths.display(path)}: unknown style; the styles are {paths.few(names)}",
            hint="end its name with that of its style (lines-sunset.png), or name the style in the JSON file beside it",
        )
    return max(fitting, key=len)


def _image(path: Path) -> np.ndarray:
    source = open_source(path)
    place = source.count() // 2
    return source.read(place, place + 1)[0].pixels
