"""Pairs of street frames with exact flow, to train and evaluate flow estimators: as images, label maps and line art."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path

import numpy as np

from flow.files import read_flow
from flow.synthetic import KnownPair
from vidgen.data.street import CLASSES, Street, StreetFrame
from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.imaging.conditions import canny_edges
from vidgen.media.sampling import spread_over
from vidgen.system import progress
from vidgen.training.data import rendered_drives

_MOST_RENDERED_PAIRS = 1000
"""They are held in memory: 1.4 GB at 512x256."""
_FIRST_HELD_OUT_SEED, _HELD_OUT_SIZE = 100_000, (256, 512)
_FIRST_FRAME, _PAIRS_PER_STREET = 40, 2
_PALETTE = np.array([color for _, color in CLASSES], np.uint8)


def _as_lines(frame: StreetFrame) -> np.ndarray:
    return np.repeat(canny_edges(frame.image)[..., None], 3, axis=2)


LOOKS: dict[str, Callable[[StreetFrame], np.ndarray]] = {
    "frames": lambda frame: frame.image,
    "labels": lambda frame: _PALETTE[frame.labels],
    "lines": _as_lines,
}
"""Name -> a frame as an image, uint8 [H,W,3]: itself, its label map in the colors of the classes, its Canny edges."""


def street_pairs(
    street: Street, start: int, num_pairs: int, looks: Sequence[str] = tuple(LOOKS)
) -> Iterator[tuple[str, KnownPair]]:
    """Consecutive frames of a street with the flow of the later into the earlier.

    Args:
        street: what to render.
        start: number of the first frame that is an earlier one.
        num_pairs: how many pairs of frames, each in all `looks`.
        looks: keys of `LOOKS`.

    Yields:
        (look, pair); the looks of a pair share their flow, float16.
    """
    before: StreetFrame | None = None
    for frame in street.frames(num_pairs + 1, start):
        if before is not None:
            flow, visible = frame.flow.astype(np.float16), ~frame.occluded
            for look in looks:
                yield look, KnownPair(LOOKS[look](frame), LOOKS[look](before), flow, visible)
        before = frame


def rendered_pairs(root: Path) -> list[KnownPair]:
    """Read pairs of consecutive frames from all over the training split of a data set of rendered drives.

    Raises:
        InputError: the folder holds no such data set, or a frame cannot be read.
    """
    split = root / "train"
    flow_files = sorted(split.glob("flow/*/[0-9]*.png"))
    if rendered_drives.options_of(root) is None or not flow_files:
        raise InputError(
            f"{paths.display(root)}: holds no rendered drives", hint="render some: vidgen data drive --pairs 30 -o FOLDER"
        )

    def read(flow_file: Path) -> KnownPair:
        drive, number = flow_file.parent.name, int(flow_file.stem)
        now, before = (images.read_image(split / "images" / drive / f"{each:05}.png") for each in (number, number - 1))
        is_visible = images.read_labels(split / "occlusion" / drive / flow_file.name) == 0
        return KnownPair(now, before, read_flow(flow_file)[0].permute(1, 2, 0).numpy().astype(np.float16), is_visible)

    chosen = spread_over(flow_files, _MOST_RENDERED_PAIRS)
    return [read(file) for file in progress.follow(chosen, f"reading {paths.display(root)}", len(chosen))]


def training_streets(num_streets: int, min_height: int, min_width: int) -> Iterable[Street]:
    """Streets of many kinds for training: small and large, slow and fast, driving, standing and backing.

    Their seeds are 0, 1, ... `num_streets` - 1.
    """
    for seed in range(num_streets):
        random = np.random.default_rng(seed)
        scale = random.choice([1.0, 1.5, 2.0])
        height = max(min_height, round(128 * scale))
        speed = [0.0, -4.0, -8.0, -12.0, None, None, None, None][random.integers(8)]
        yield Street(
            seed,
            height,
            max(min_width, 2 * height),
            fps=int(random.choice([8, 12, 12, 24])),
            variety=random.uniform(0.2, 0.9),
            speed=speed,
        )


def held_out_pairs(num_streets: int) -> Iterator[tuple[str, KnownPair]]:
    """Yield `street_pairs` of streets that no training has seen."""
    for number in range(num_streets):
        yield from street_pairs(Street(_FIRST_HELD_OUT_SEED + number, *_HELD_OUT_SIZE), _FIRST_FRAME, _PAIRS_PER_STREET)
