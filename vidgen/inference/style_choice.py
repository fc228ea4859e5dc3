"""Styles for the objects of a scene: chosen, taken from a reference, or random."""

import logging
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from vidgen.errors import ConfigError
from vidgen.inference.model import Model
from vidgen.inference.styles import ObjectFeatures, StyleAssignment, Styles, gather
from vidgen.media.frames import open_source

log = logging.getLogger(__name__)

FILE = "styles.safetensors"
"""Name of the styles file in the run folder or next to the weights, if no other file is given."""


def choose_style(
    model: Model,
    *,
    styles: Path | None = None,
    chosen: Sequence[str] = (),
    reference: Sequence[str] | None = None,
    seed: int = 0,
) -> StyleAssignment | None:
    """The styles of a scene's objects, for models with a feature encoder; None for others.

    Args:
        styles: file of `vidgen styles`; by default one beside the model, if there is one.
        chosen: `CLASS=STYLE`; objects of other classes get a random style, which depends on the seed and their id.
        reference: an image, its label map and (for models that read it) its instance map: objects of other classes take
            the style of the object with the same id there, or else the mean of their class.

    Raises:
        ConfigError: the model has no encoder, a choice is not valid, or there is no such style.
    """
    if not model.num_style_channels or model.table is None:
        if styles is not None or chosen or reference:
            raise ConfigError(f"{model.path}: this model has no feature encoder, so its objects have no styles to choose")
        return None
    path = styles or styles_beside(model.path)
    known = None if path is None else Styles.read(path)
    if known is not None and known.num_channels != model.num_style_channels:
        wanted = model.num_style_channels
        raise ConfigError(
            f"{path}: its style vectors have {known.num_channels} channels, but this model's encoder returns {wanted}"
        )
    if known is None and not reference:
        log.warning("there are no styles for this model, so all objects get the neutral one; create some with: vidgen styles")
    classes: dict[int, np.ndarray] = {}
    for text in chosen:
        name, _, number = text.rpartition("=")
        if name not in model.table.names or not number.isdecimal():
            raise ConfigError(f"`style` {text}: expected CLASS=STYLE, such as car=3; classes: {', '.join(model.table.names)}")
        label = model.table.names.index(name)
        classes[label] = style_of(known, label, int(number))
    objects = [item for item in (_of_reference(model, reference) if reference else []) if item.label not in classes]
    for label, rows in gather(objects).items():
        classes[label] = np.average(rows[:, :-1], axis=0, weights=rows[:, -1]).astype(np.float32)
    return StyleAssignment(model.num_style_channels, known, {item.number: item.vector for item in objects}, classes, seed)


def style_of(known: Styles | None, label: int, number: int) -> np.ndarray:
    """Features of one style of a class.

    Raises:
        ConfigError: there is no such style, or no styles at all.
    """
    if known is None:
        raise ConfigError(
            f"style {number}: no styles are known", hint="create them with: vidgen styles MODEL DATA -o styles.safetensors"
        )
    return known.one(label, number)


def _of_reference(model: Model, reference: Sequence[str]) -> list[ObjectFeatures]:
    image, *maps = (
        open_source(where, kind="labels" if index else "pictures").read(0, 1)[0] for index, where in enumerate(reference)
    )
    return model.reference_features(image, *maps)


def styles_beside(weights: Path) -> Path | None:
    """The styles file in a run folder (whose weights are in checkpoints/step-N/), or next to a weights file."""
    places = (weights.parents[2] / FILE if len(weights.parents) > 2 else None, weights.with_suffix(".styles.safetensors"))
    return next((place for place in places if place is not None and place.is_file()), None)
