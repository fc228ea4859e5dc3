"""How well a label table explains some label maps as a street, seen from a vehicle.

Each value of the maps is a region, with a share of the top, middle and bottom third of the frame. Each class has usual shares, and
a probability of being in view. Taking regions as independent, the evidence for a table is, in nats,

    sum over regions r of log(p(r | its class) / p(r | any class))  +  sum over classes of log p(in view or not)

so the difference between two tables is the logarithm of their odds.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from vidgen.media.label_names import UNLABELED, lineage
from vidgen.media.labels import IGNORED, UNKNOWN, LabelTable

_RARE, _FOREIGN = "rare", "foreign"
"""Stand for the other classes of streets, and for all the rest."""
_USUAL = {
    # class: (its share of the top, middle and bottom third), the probability that it is in view
    "sky": ((0.3, 0.03, 0.0001), 0.95),
    "building": ((0.35, 0.3, 0.005), 0.9),
    "tree": ((0.25, 0.15, 0.005), 0.9),
    "terrain": ((0.0003, 0.02, 0.02), 0.4),
    "road": ((0.0001, 0.1, 0.7), 0.999),
    "sidewalk": ((0.0001, 0.04, 0.1), 0.85),
    "lane marking": ((0.0001, 0.005, 0.03), 0.7),
    "ego vehicle": ((0.0001, 0.0001, 0.1), 0.3),
    "car": ((0.002, 0.1, 0.05), 0.9),
    "truck": ((0.005, 0.02, 0.005), 0.2),
    "bus": ((0.005, 0.02, 0.005), 0.15),
    "person": ((0.0002, 0.015, 0.004), 0.6),
    "rider": ((0.0001, 0.005, 0.001), 0.25),
    "bicycle": ((0.0001, 0.005, 0.002), 0.25),
    "pole": ((0.012, 0.015, 0.002), 0.85),
    "sign": ((0.012, 0.01, 0.0002), 0.7),
    "traffic light": ((0.004, 0.002, 0.0001), 0.35),
    "fence": ((0.002, 0.025, 0.003), 0.4),
    "wall": ((0.002, 0.025, 0.003), 0.25),
    UNLABELED: ((0.02, 0.03, 0.03), 0.5),
    _RARE: ((0.005, 0.01, 0.005), 0.08),
    _FOREIGN: ((0.002, 0.004, 0.002), 0.01),
}
_KINDS = tuple(_USUAL)
_SHARES = np.array([shares for shares, _ in _USUAL.values()])
_IN_VIEW = np.array([probability for _, probability in _USUAL.values()])
_NUM_PLACES = 4
"""The place of a region counts as much as that of this many independent pixels."""
_SIZE_SPREAD = 1.0
"""Scale of the Laplace distribution of the logarithm of a region's size."""
_SPECK = 0.002
"""Share of the frame below which a region counts less and less: segmenters scatter stray classes."""
_UNKNOWN_NATS = 5
"""What a table loses for a value that it lacks; a stray id must not choose a wrong table."""
_GROUND = ("road", "sidewalk", "terrain")
_LEAST_ROAD_BELOW, _MOST_MISPLACED, _MOST_FOREIGN = 0.15, 0.1, 0.15
"""Shares in a street: road in the bottom third; ground in the top or sky in the bottom third; foreign classes in all."""


@dataclass(frozen=True)
class Regions:
    """The values of some label maps.

    Attributes:
        values: ids, or colors as 0xRRGGBB, [N].
        shares: of the top, middle and bottom third that each covers, [N,3].
    """

    values: np.ndarray
    shares: np.ndarray

    @staticmethod
    def of(maps: Sequence[np.ndarray]) -> Regions:
        """From maps of ids or packed colors, [H,W] each."""
        values = np.unique(np.concatenate([one.ravel() for one in maps]))
        counts = np.zeros((len(values), 3))
        for one in maps:
            for third, rows in enumerate(np.array_split(one, 3)):
                counts[:, third] += np.bincount(np.searchsorted(values, rows.ravel()), minlength=len(values))
        return Regions(values, counts / counts.sum(0).clip(1))

    @property
    def sizes(self) -> np.ndarray:
        """The share of the frame that each covers, [N]."""
        return self.shares.mean(1)

    @cached_property
    def log_ratios(self) -> np.ndarray:
        """log(p(region | kind) / p(region | any kind)), [N, kinds]."""
        places = (self.shares / self.shares.sum(1, keepdims=True)) @ np.log(_SHARES / _SHARES.sum(1, keepdims=True)).T
        sizes = np.abs(np.log(self.sizes.clip(_SPECK)[:, None] / _SHARES.mean(1)))
        likelihoods = _NUM_PLACES * places - sizes / _SIZE_SPREAD
        ratios: np.ndarray = likelihoods - np.log(np.exp(likelihoods) @ (_IN_VIEW / _IN_VIEW.sum()))[:, None]
        return ratios


class Reading:
    """Regions with the classes that a table gives them.

    Attributes:
        lineages: of each region's class; empty where the table lacks the value.
    """

    def __init__(self, regions: Regions, table: LabelTable) -> None:
        self._regions, self._table = regions, table
        special: dict[int, tuple[str, ...]] = {IGNORED: (UNLABELED,), UNKNOWN: ()}
        classes = table.classes_of(regions.values).tolist()
        self.lineages = [special[index] if index < 0 else lineage(table.names[index]) for index in classes]
        self._kinds = np.array([_kind(names) for names in self.lineages])

    @property
    def num_regions(self) -> int:
        return len(self.lineages)

    @property
    def is_complete(self) -> bool:
        """Whether the table has every value."""
        return all(self.lineages)

    @cached_property
    def evidence(self) -> float:
        """In nats; see the module."""
        regions, kinds = self._regions, self._kinds
        by_region = regions.log_ratios[np.arange(len(kinds)), kinds] + np.log(_IN_VIEW[kinds])
        weights = (regions.sizes / _SPECK).clip(max=1)
        absent = list({_kind(lineage(name)) for name in self._table.names} - set(kinds.tolist()))
        return float(weights @ by_region + np.log1p(-_IN_VIEW[absent]).sum() - _UNKNOWN_NATS * self.lineages.count(()))

    @property
    def objection(self) -> str | None:
        """Why this is no street, in words; None if it may be one."""
        if self._shares_of("road")[2] < _LEAST_ROAD_BELOW:
            return "there is hardly any road at the bottom"
        if self._shares_of("sky")[2] > _MOST_MISPLACED:
            return "there is sky at the bottom"
        if self._shares_of(*_GROUND)[0] > _MOST_MISPLACED:
            return "there is ground at the top"
        if self._regions.sizes[self._kinds == _KINDS.index(_FOREIGN)].sum() > _MOST_FOREIGN:
            return "much of it has classes that streets lack"
        return None

    def disagreement(self, other: Reading) -> float:
        """The share of the frame to which another table gives another kind of class."""
        return float(self._regions.sizes[self._kinds != other._kinds].sum())

    def _shares_of(self, *names: str) -> np.ndarray:
        """Of the three thirds, for some classes with their subclasses."""
        return self._regions.shares[[not set(names).isdisjoint(own) for own in self.lineages]].sum(0)


def _kind(names: tuple[str, ...]) -> int:
    """The row of `_USUAL` for a class with this lineage."""
    if names and names[0] in _USUAL:
        return _KINDS.index(names[0])
    if UNLABELED in names:
        return _KINDS.index(UNLABELED)
    return _KINDS.index(_RARE if len(names) > 1 else _FOREIGN)
