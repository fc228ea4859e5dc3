"""What the names of folders and files suggest. Only their pictures can confirm that two of them belong together."""

import itertools
import re
import string
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Literal, NamedTuple

from vidgen.media.paths import clip_name
from vidgen.media.stills import common_end, common_start
from vidgen.training.data.layouts import SPLITS, words_of

Kind = Literal["instances", "labels", "target"]
_KINDS: dict[Kind, set[str]] = {
    "instances": {"instance", "inst", "object"},
    "labels": {"label", "seg", "segmentation", "semantic", "mask", "annotation", "annot", "gt", "gtfine", "id", "class"},
    "target": {"image", "img", "frame", "photo", "rgb", "target", "picture", "real", "video", "leftimg8bit"},
}

GROUND_TRUTH = frozenset({"gt", "groundtruth", "truth"})
_LEANINGS = {
    **dict.fromkeys(("input", "inputs", "before"), -2),
    **dict.fromkeys(("a", "source", "src", "plate", "plates", "lq", "lr", "low", "degraded", "compressed"), -1),
    **dict.fromkeys(("noisy", "blur", "blurry", "blurred", "hazy", "haze", "dark", "gray", "grey", "grayscale", "bw"), -1),
    **dict.fromkeys(("hq", "hr", "high", "clean", "sharp", "reference", "result", "final", "comp", "norain"), 1),
    **dict.fromkeys(("denoised", "deblurred", "dehazed", "restored", "enhanced", "retouched", "corrected", "edited"), 1),
    **dict.fromkeys(("graded", "colorized", "styled", "stylized", "painted"), 1),
    **dict.fromkeys(("target", "targets", "output", "outputs", "after", *GROUND_TRUTH), 2),
}
"""Words of an input are negative, and those of a target positive. One that names the role outweighs one that describes the picture.
Words that may be either, such as original, color and rain, are left out."""
_ROLES_OF_INPUTS = frozenset({"input", "inputs", "source", "src"})
_ROLES_OF_TARGETS = frozenset({"target", "targets", "output", "outputs", *GROUND_TRUTH})
_PAIRING_WORDS = frozenset(
    {*_ROLES_OF_INPUTS, "a", "before", "lq", "lr", "noisy", "gray", "grey", "target", "targets", *GROUND_TRUTH}
)
"""They make a folder the partner of one like `images`. One named `output` or `blurred` may as well hold what was made of it."""
_LETTERS = re.compile(r"[^\W\d_]+")
_LEAST_PAIRED_SHARE = 0.8


class Direction(NamedTuple):
    """Two names, of which the first is the input.

    Attributes:
        words: those that say so; none if the names only stand in alphabetical order.
    """

    source: str
    target: str
    words: tuple[str, ...] = ()

    @property
    def is_named_twice(self) -> bool:
        """Whether both names state their role."""
        return len(self.words) == 2 or self.is_declared

    @property
    def names_both_roles(self) -> bool:
        """Whether the names are those of a model's input and output, unlike `before` and `after`, which any two clips may have."""
        return len(self.words) == 2 and self.words[0] in _ROLES_OF_INPUTS and self.words[1] in _ROLES_OF_TARGETS

    @property
    def is_version(self) -> bool:
        """Whether one name only adds words to the other, as `walk_final` does to `walk`."""
        return not (own_words(self.source, self.target) and own_words(self.target, self.source))

    def only_lies_beside(self, data_set: str) -> bool:
        """Whether one side is a data set such as `images`, and no word makes it part of a pair."""
        if data_set not in (self.source, self.target):
            return False
        return (_PAIRING_WORDS | _words(data_set)).isdisjoint(self.words)

    @property
    def is_declared(self) -> bool:
        """Whether the names follow pix2pix's convention for pairs, as `train_A` and `train_B` do, and say nothing else."""
        return [_words(name) - SPLITS.keys() for name in (self.source, self.target)] == [{"a"}, {"b"}]


def kind_by_name(name: str) -> Kind | None:
    """Return what a folder holds by its name: instance maps, label maps, or real images. Only its first part counts."""
    first = name.partition("/")[0]
    words = {*re.split(r"[^a-z0-9]+", Path(first).stem.lower()), *words_of(first)}
    words |= {word.removesuffix("s") for word in words if len(word) > 3}
    return next((kind for kind, known in _KINDS.items() if words & known), None)


def own_words(name: str, other: str) -> set[str]:
    """Return the words of a name that another one lacks."""
    return _words(name) - _words(other)


def direction_of(first: str, second: str) -> Direction | None:
    """Return which of two names is the input, if a known word in either says so."""
    (leaning, word), (other_leaning, other_word) = _leaning(first, second), _leaning(second, first)
    if leaning > other_leaning:
        return direction_of(second, first)
    words = (word,) * (leaning < 0) + (other_word,) * (other_leaning > 0)
    return None if leaning == other_leaning else Direction(first, second, words)


def directions_among(names: Sequence[str]) -> list[Direction]:
    """Return all pairs of names whose direction is known, the likeliest first: `blur` comes before `blur_gamma`."""
    telling = [name for name in names if _words(name) & _LEANINGS.keys()]
    candidates = dict.fromkeys(direction_of(*pair) for pair in itertools.product(telling, names))

    def rank(pair: Direction) -> tuple[bool, int, bool, int]:
        contrast = _leaning(pair.target, pair.source)[0] - _leaning(pair.source, pair.target)[0]
        has_real_images = "target" in map(kind_by_name, pair[:2])
        return not pair.is_named_twice, -contrast, not has_real_images, len(_words(pair.source)) + len(_words(pair.target))

    return sorted(filter(None, candidates), key=rank)


def two_families(entries: Sequence[Path]) -> tuple[str, str] | None:
    """Return two patterns such as `*_GT.png` and `*_hazy.png`, if most entries come in twos whose names differ in that one word."""
    words_between: dict[tuple[str, str], dict[str, Path]] = {}
    for entry in entries:
        stem = clip_name(entry)
        for word in _LETTERS.finditer(stem):
            words_between.setdefault((stem[: word.start()], stem[word.end() :]), {})[word[0]] = entry
    counts = Counter(tuple(sorted(words)) for words in words_between.values() if len(words) == 2)
    twos = [words for words, count in counts.items() if count > 1 and 2 * count >= _LEAST_PAIRED_SHARE * len(entries)]
    if not twos:
        return None
    words = max(twos, key=lambda words: direction_of(*words) is not None)
    members = {around: found for around, found in words_between.items() if tuple(sorted(found)) == words}
    before, after = (list(parts) for parts in zip(*members, strict=True))
    start = before[0] if len(set(before)) == 1 else f"*{common_end(before)[-1:].strip(string.digits)}"
    end = after[0] if len(set(after)) == 1 else f"{common_start(after)[:1].strip(string.digits)}*"
    first, second = (f"{start}{word}{end}{_suffix([found[word] for found in members.values()])}" for word in words)
    return first, second


def _suffix(entries: Sequence[Path]) -> str:
    suffixes = {entry.suffix if entry.is_file() else "" for entry in entries}
    return suffixes.pop() if len(suffixes) == 1 else ".*"


def _words(name: str) -> set[str]:
    return {word for part in name.split("/") for word in words_of(part)}


def _leaning(name: str, other: str) -> tuple[int, str]:
    """Return how strongly the words that only `name` has speak for a target, and the word that does so most."""
    known = sorted(own_words(name, other) & _LEANINGS.keys())
    return sum(map(_LEANINGS.__getitem__, known)), max(known, key=lambda word: abs(_LEANINGS[word]), default="")
