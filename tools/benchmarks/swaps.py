"""Streets in which known vehicles change their paint or their model at a known time; used by object_tables.py."""

import itertools
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np

import vidgen
from vidgen.data.drives import TABLE, Drive
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_roles import NO_CLASS
from vidgen.streets.canvas import Canvas, StreetMaps
from vidgen.streets.drawing.bodywork import _CAR_PAINTS
from vidgen.streets.library import fleet
from vidgen.streets.planning.plan import Vehicle

RATE = 15
NUM_FRAMES = 36
_JAM = Drive(size=(256, 512), fps=RATE, traffic="jam", focal_length=1.1)
DRIVES = {
    "development": [replace(_JAM, seed=1), replace(_JAM, seed=2, speed=4, height_m=2.2), replace(_JAM, seed=3, traffic="normal")],
    "test": [
        replace(_JAM, seed=11, side="left"),
        replace(_JAM, seed=12, road="bends", speed=4, height_m=2.2),
        replace(_JAM, seed=13, traffic="normal"),
        replace(_JAM, seed=14, road="junctions", traffic="normal", height_m=2.2),
    ],
}
MIN_AREA = 0.002
SEEN_FRAMES = 5
"""A car is only swapped if it covers that share of the frame for so long, both before and after."""
FADING_FRAMES = 10
WALL_WIDTH = 0.4
"""Of the frame, which the wall crosses once."""

Swaps = dict[int, range]
"""By the id of a car: the frames from the first that may differ to the first that shows all of its new look."""


class Street(NamedTuple):
    """Frames [T,H,W,3] with the classes of `TABLE` and the lasting ids [T,H,W] that they were meant to show."""

    frames: np.ndarray
    labels: np.ndarray
    ids: np.ndarray
    swaps: Swaps


def streets(drive: Drive) -> Iterator[tuple[str, Street]]:
    """Draw a drive as it is, and with each kind of swap."""
    random = np.random.default_rng(drive.seed)
    draw = _painter(drive)
    plain = draw(lambda car, _: car)
    yield "nothing", plain

    repainted = draw(lambda car, _: _repainted(car)).frames
    yield "paint, at once", _blended(plain, repainted, _random_swaps(plain, 1, random))
    yield "paint, over 0.7 s", _blended(plain, repainted, _random_swaps(plain, FADING_FRAMES, random))
    hidden = _behind_a_wall(plain)
    yield "paint, while hidden", _blended(hidden, repainted, _hidden_swaps(hidden))

    swaps = _random_swaps(plain, 1, random)
    rebuilt = draw(lambda car, frame: _rebuilt(car) if car.identity in swaps and frame >= swaps[car.identity].start else car)
    yield "model, in the same paint", plain._replace(frames=rebuilt.frames, swaps=swaps)


def _painter(drive: Drive) -> Callable[[Callable[[Vehicle, int], Vehicle]], Street]:
    """Plan a drive once. The result draws it, given what becomes of each vehicle in each frame."""
    library = vidgen.load("street").library
    into_library = _lookup(nearest_classes(TABLE.names, library.class_names), NO_CLASS)
    into_table = _lookup(nearest_classes(library.class_names, TABLE.names), 0)
    planning = Canvas(library, look_ahead=NUM_FRAMES, fps=RATE).planning
    maps = enumerate(StreetMaps(into_library[one.labels], one.instances) for one in drive.frames(NUM_FRAMES))
    plans = list(iter(lambda: planning.next_plan(maps), None))

    def draw(change: Callable[[Vehicle, int], Vehicle]) -> Street:
        canvas = Canvas(library, fps=RATE)
        changed = (replace(plan, vehicles=tuple(change(car, frame) for car in plan.vehicles)) for frame, plan in plans)
        layers = [(one.image, into_table[one.labels], one.ids) for one in map(canvas.draw, changed)]
        return Street(*map(np.stack, zip(*layers, strict=True)), swaps={})

    return draw


def _lookup(classes: dict[int, int], default: int) -> np.ndarray:
    return np.array([classes.get(label, default) for label in range(256)], np.uint8)


def _repainted(car: Vehicle) -> Vehicle:
    """Give a car any other paint, however similar. Its paint follows from its identity."""
    count = len(_CAR_PAINTS)
    others = [index for index, paint in enumerate(_CAR_PAINTS) if paint != _CAR_PAINTS[car.identity % count]]
    return replace(car, identity=count * (1000 + car.identity) + int(np.random.default_rng(car.identity).choice(others)))


def _rebuilt(car: Vehicle) -> Vehicle:
    """Give a car another body of the same size."""
    others = [shape for shape in fleet.shapes() if shape.kind == "car" and shape is not car.shape]
    shape = others[car.identity % len(others)]
    return replace(car, shape=shape, scale=car.scale * np.ptp(car.shape.hull_m, axis=0) / np.ptp(shape.hull_m, axis=0))


def _areas(street: Street) -> dict[int, np.ndarray]:
    """Measure the share of each frame that each car covers."""
    ids = street.ids * (street.labels == TABLE.names.index("car"))
    return {car: (ids == car).mean(axis=(1, 2)) for car in np.unique(ids[ids > 0]).tolist()}


def _random_swaps(street: Street, num_frames: int, random: np.random.Generator) -> Swaps:
    swaps = {}
    for car, areas in _areas(street).items():
        is_seen = np.lib.stride_tricks.sliding_window_view(areas >= MIN_AREA, 2 * SEEN_FRAMES + num_frames - 1).all(axis=1)
        if is_seen.any():
            first = SEEN_FRAMES + random.choice(np.flatnonzero(is_seen))
            swaps[car] = range(first, first + num_frames)
    return swaps


def _hidden_swaps(street: Street) -> Swaps:
    swaps = {}
    for car, areas in _areas(street).items():
        seen = np.flatnonzero(areas >= MIN_AREA)
        for before, after in itertools.pairwise(np.flatnonzero(areas)):
            if after > before + 1 and min(sum(seen <= before), sum(seen >= after)) >= SEEN_FRAMES:
                swaps[car] = range(before + 1, after + 1)
    return swaps


def _behind_a_wall(street: Street) -> Street:
    """Let a wall pass in front of everything."""
    frames, labels, ids = street.frames.copy(), street.labels.copy(), street.ids.copy()
    width = labels.shape[2]
    for frame, left in enumerate(np.linspace(-WALL_WIDTH, 1, NUM_FRAMES)):
        wall = np.s_[frame, :, max(0, round(left * width)) : round((left + WALL_WIDTH) * width)]
        frames[wall] = np.roll(street.frames[0, ::-1], round(left * width), axis=1)[wall[1:]]
        labels[wall] = TABLE.names.index("wall")
        ids[wall] = 0
    return Street(frames, labels, ids, {})


def _blended(street: Street, repainted: np.ndarray, swaps: Swaps) -> Street:
    frames = street.frames.copy()
    for car, span in swaps.items():
        places = np.nonzero(street.ids == car)
        shares = ((places[0] + 1 - span.start) / len(span)).clip(0, 1)[:, None]
        frames[places] = (1 - shares) * frames[places] + shares * repainted[places]
    return street._replace(frames=frames, swaps=swaps)
