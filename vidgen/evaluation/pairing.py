"""Pairs the videos of two models whose file names also hold the model's name, or the time at which each was made."""

import functools
import logging
import operator
import re
from collections import Counter
from collections.abc import Iterable, Mapping

log = logging.getLogger(__name__)

_DATE_AND_TIME = r"20\d\d[-_.]?[01]\d[-_.]?[0-3]\d([-_T ]?[0-2]\d([-_.:]?[0-5]\d){1,2})?"
_UNIX_TIME = r"1[6-9]\d{8}(\d{3})?"
_TIME = re.compile(rf"(?<!\d)({_DATE_AND_TIME}|{_UNIX_TIME})(?!\d)")

Words = Mapping[str, list[str]]
"""The words of each name, without times."""


def pair_names(first: Iterable[str], second: Iterable[str]) -> dict[str, str]:
    """Map names to their partners: equal ones if there are any. A name that fits several has none."""
    ours, theirs = ({name: re.findall(r"[^-_/\s]+", _TIME.sub(" ", name)) for name in names} for names in (first, second))
    if equal := {name: name for name in ours if name in theirs}:
        return equal
    # A model's name is in all of its files. The other model has those words in none, or, if a prompt holds one, not in all.
    by_absence = _pairs(ours, _in_all(ours) - _in_any(theirs), theirs, _in_all(theirs) - _in_any(ours))
    by_rarity = _pairs(ours, _in_all(ours) - _in_all(theirs), theirs, _in_all(theirs) - _in_all(ours))
    if pairs := max(by_absence, by_rarity, key=len):
        log.info(
            "videos are paired by file name, ignoring time stamps and model names, such as %s with %s", *next(iter(pairs.items()))
        )
    return pairs


def _in_all(names: Words) -> Counter[str]:
    return functools.reduce(operator.and_, map(Counter, names.values()))


def _in_any(names: Words) -> Counter[str]:
    return functools.reduce(operator.or_, map(Counter, names.values()))


def _pairs(ours: Words, our_model: Counter[str], theirs: Words, their_model: Counter[str]) -> dict[str, str]:
    partners = _by_other_words(theirs, their_model)
    return {name: partners[words] for words, name in _by_other_words(ours, our_model).items() if words in partners}


def _by_other_words(names: Words, model: Counter[str]) -> dict[tuple[str, ...], str]:
    rests = {name: _without(words, model) for name, words in names.items()}
    counts = Counter(rests.values())
    return {rest: name for name, rest in rests.items() if rest and counts[rest] == 1}


def _without(words: list[str], unwanted: Counter[str]) -> tuple[str, ...]:
    rest = list(words)
    for word in unwanted.elements():
        rest.remove(word)
    return tuple(rest)
