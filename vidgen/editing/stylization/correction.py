"""Learns a correction of color or light from a few corrected frames, with the generator for paired video.

The generator first learns from the key frames alone. Its results for the frames around them, improved by the propagated key
frames, then serve as the targets of a second training. That teaches it further poses, and what to keep of the previous frame.
"""

from __future__ import annotations

import bisect
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.editing.stylization.detail import DetailMap, fit_detail
from vidgen.editing.stylization.keyframes import Keys
from vidgen.editing.stylization.look import trained_in
from vidgen.editing.stylization.propagation import propagated
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource
from vidgen.media.images import write_png
from vidgen.media.sampling import spread_over
from vidgen.media.sources import ArraySource
from vidgen.system import progress
from vidgen.training import recipes

if TYPE_CHECKING:
    from vidgen.inference.model import Model

NUM_STEPS = 500
_STEPS_OF_RECIPE = 2500
_FIRST_SHARE = 0.7
"""Of the steps or the time, for the key frames alone."""
_OF_BOTH_TRAININGS = (
    "model.num_input_frames=2",
    "data.max_kept_frames=null",
    "data.paired_video.num_held_out=0",
    "data.paired_video.is_checked=false",
)
_FIRST_TRAINING = ("model.generator.steadying_share=0", "data.pairs=stills")
_SECOND_TRAINING = ("model.generator.steadying_share=0.08", "model.schedules.0.learning_rate=2e-3")
_NUM_NEIGHBORS = 5
"""So many frames before and after a key frame teach steadiness."""
_MOST_TAUGHT_PIXELS = 4 * 1920 * 1080
"""Limits how many key frames' neighbors do so, by the pixels of those key frames."""
_CROP, _SIZE_MULTIPLE = 96, 16


def keeps_detail(source: FrameSource, keys: Keys) -> bool:
    """Tell whether all key frames are whole images that show the clip's own detail, as after colorizing or grading."""
    return all(key.shape[2] == 3 for key in keys.values()) and _detail_map(source, keys).is_correction


class CorrectedClip:
    """A clip with some corrected frames.

    Args:
        cuts: the indices at which scenes begin, in order.
        load: opens a model file.

    Raises:
        InputError: a key frame is a transparent layer.
    """

    def __init__(self, source: FrameSource, keys: Keys, cuts: Sequence[int], load: Callable[[Path], Model]) -> None:
        if any(key.shape[2] == 4 for key in keys.values()):
            raise InputError("a correction needs whole frames, but a key frame is transparent", hint="use `method` strokes")
        self._source, self._keys, self._cuts, self._load = source, keys, cuts, load
        self._detail_map = _detail_map(source, keys).matrix

    def learned(self, workspace: Path, *, steps: int, time_limit_seconds: float | None, **options: Any) -> Path:
        """Learn the correction in a folder, and return its model file there; `options` are the seed and those of `train`."""
        crop = min(_CROP, min(self._source.size) // _SIZE_MULTIPLE * _SIZE_MULTIPLE)

        def train(recipe: recipes.Recipe, folder: Path, share: float, *sets: str, init: Path | None = None) -> Path:
            length = f"train.stretch={share * steps / _STEPS_OF_RECIPE}"
            limit = None if time_limit_seconds is None else share * time_limit_seconds
            given = {"crop": crop, "init": init, "time_limit_seconds": limit, **options}
            return trained_in(folder, recipe, [*_OF_BOTH_TRAININGS, length, *sets], **given)

        stretches = self._stretches()
        first, second = workspace / "keys", workspace / "neighbors"
        for number, (index, key) in enumerate(self._keys.items()):
            _write_pair(first, f"{number}.png", self._source.read(index, index + 1)[0].pixels, key)
        chosen = recipes.choose(first / "frames", target=first / "styled")
        recipe = recipes.Recipe(chosen.name, chosen.configuration, chosen.values)  # without words about hidden folders
        model = train(recipe, first, _FIRST_SHARE if stretches else 1, *_FIRST_TRAINING)
        if not stretches:
            return model
        self._write_neighbors(second, stretches, self._load(model))
        return train(recipe, second, 1 - _FIRST_SHARE, *_SECOND_TRAINING, init=model)

    def frames(self, model: Path) -> Iterator[np.ndarray]:
        """Correct the whole clip with a learned model and the propagated key frames."""
        return self._propagated(self._source, self._keys, self._load(model), self._cuts)

    def _propagated(self, source: FrameSource, keys: Keys, model: Model, cuts: Sequence[int] = ()) -> Iterator[np.ndarray]:
        def draw_alone(frame: np.ndarray) -> np.ndarray:
            return model.session(source.size).step(frame)

        return propagated(source, keys, model.session(source.size).step, cuts, draw_alone=draw_alone, detail_map=self._detail_map)

    def _stretches(self) -> list[range]:
        """Return the frames around key frames, within their scenes, where they are enough to learn motion from."""
        bounds = [0, *self._cuts, self._source.count()]
        stretches = []
        for index in self._keys:
            scene = bisect.bisect(bounds, index)
            stretch = range(max(bounds[scene - 1], index - _NUM_NEIGHBORS), min(bounds[scene], index + _NUM_NEIGHBORS + 1))
            if len(stretch) >= recipes.MIN_FRAMES and stretch not in stretches:
                stretches.append(stretch)
        height, width = self._source.size
        return spread_over(stretches, max(1, _MOST_TAUGHT_PIXELS // (height * width)))

    def _write_neighbors(self, folder: Path, stretches: Sequence[range], model: Model) -> None:
        """Write each stretch as a pair of clips. A key frame outside of them becomes a still clip, so that it is not forgotten."""
        for number, stretch in enumerate(progress.follow(stretches, "correcting the key frames' neighbors", len(stretches))):
            frames = [frame.pixels for frame in self._source.between(stretch.start, stretch.stop)]
            keys = {index - stretch.start: key for index, key in self._keys.items() if index in stretch}
            corrected = self._propagated(ArraySource(frames, name=self._source.name), keys, model)
            for time, pair in enumerate(zip(frames, corrected, strict=True)):
                _write_pair(folder, f"stretch-{number}/{time}.png", *pair)
        for index, key in self._keys.items():
            if not any(index in stretch for stretch in stretches):
                frame = self._source.read(index, index + 1)[0].pixels
                for time in range(recipes.MIN_FRAMES):
                    _write_pair(folder, f"still-{index}/{time}.png", frame, key)


def _write_pair(folder: Path, name: str, given: np.ndarray, wanted: np.ndarray) -> None:
    write_png(folder / "frames" / name, given)
    write_png(folder / "styled" / name, wanted)


def _detail_map(source: FrameSource, keys: Keys) -> DetailMap:
    return fit_detail((source.read(index, index + 1)[0].pixels, key) for index, key in keys.items())
