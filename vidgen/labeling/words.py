"""What people type to name objects: `dog` is one dog; `dogs`, `all dogs` and `people` are every one."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

from vidgen.errors import ConfigError, InputError
from vidgen.labeling.overpainting import BACKGROUND

_EVERY = ("all", "every", "each", "both", "any")
_ARTICLES = ("the", "a", "an", "of")
_AFTER_NOUN = re.compile(r"in|on|at|of|with|without|from|near|behind|under|by|that|who|wearing|holding|riding|carrying")
"""Words that end the noun of a phrase, as in `men in red`."""
_IRREGULAR = {
    **dict.fromkeys(("people", "everyone", "everybody", "passersby", "passers-by"), "person"),
    "children": "child",
    "feet": "foot",
    "geese": "goose",
    "mice": "mouse",
    "teeth": "tooth",
    "buses": "bus",
    "knives": "knife",
    "leaves": "leaf",
    "wolves": "wolf",
    "calves": "calf",
    "ties": "tie",
    "cookies": "cookie",
    "skis": "ski",
    "taxis": "taxi",
}
_ENDINGS = ((r"men$", "man"), (r"(?<=[^aeiou])ies$", "y"), (r"(?<=ss|sh|ch)es$|(?<=x)es$", ""), (r"(?<![sui])s$", ""))
"""Of plurals, and what takes their place in the singular."""
_PAIRS = ("glasses", "sunglasses", "headphones", "jeans", "pants", "scissors", "shorts", "stairs", "trousers")
"""Plurals whose singular is another thing."""
_SINGULARS = ("lens", "canvas", "gas", "ramen", "specimen")
_FORBIDDEN = ":@+,"
"""These separate the name of an object from what follows it in an option."""


class NotFoundError(InputError):
    """No frame that was searched shows a named object."""


@dataclass(frozen=True)
class Query:
    """Something to find.

    Attributes:
        name: as it was typed, which becomes the name of its class.
        phrase: in the singular, for the detector.
        is_plural: whether every such object is meant.
    """

    name: str
    phrase: str
    is_plural: bool

    @property
    def key(self) -> str:
        """The same for all names that mean the same."""
        return f"every {self.phrase}" if self.is_plural else self.phrase

    @property
    def noun(self) -> str:
        """The word of the phrase that says what kind of thing it is."""
        words = self.phrase.split()
        return words[_place_of_noun(words)]

    @classmethod
    def parse(cls, text: str) -> Query:
        """Read a few English words.

        Example:
            >>> Query.parse("all red buses"), Query.parse("the man with dogs").is_plural
            (Query(name='all red buses', phrase='red bus', is_plural=True), False)

        Raises:
            ConfigError: they name no object.
        """
        words = text.lower().replace("_", " ").split()
        says_every = bool(words) and words[0] in _EVERY
        while words and words[0] in (*_EVERY, *_ARTICLES):
            words.pop(0)
        if not any(map(str.isalpha, "".join(words))) or set(text) & set(_FORBIDDEN):
            raise ConfigError(f"{text!r}: expected the name of one kind of object in English, such as 'dog' or 'all red cars'")
        if words == [BACKGROUND]:
            raise ConfigError(f"{text}: is the name of what lies around the objects", hint="name the objects in front of it")
        noun = _place_of_noun(words)
        singular = _singular(words[noun])
        is_plural = says_every or singular != words[noun] or singular in _PAIRS
        words[noun] = singular
        return cls(text.strip(), " ".join(words), is_plural)


def class_named(text: str, names: Sequence[str]) -> int | None:
    """The class that some words mean, whatever their case and articles; None if there is none.

    In the maps of a scene, `cars` also means the class `car`. A tracked object of that name is only one of the cars.
    """
    if text in names:
        return names.index(text)
    if (wanted := _meaning(text)) is None:
        return None
    phrase, is_plural = wanted
    meanings = [_meaning(name) for name in names]
    accepted = [wanted] if BACKGROUND in names else [wanted, (phrase, not is_plural)]
    return next((meanings.index(meaning) for meaning in accepted if meaning in meanings), None)


def single_names(names: Sequence[str], known: Sequence[str]) -> list[str]:
    """Each object of some names such as `horse+rider`. The name of a known class stays whole."""
    return [part for name in names for part in ([name] if name in known else map(str.strip, name.split("+")))]


def _meaning(text: str) -> tuple[str, bool] | None:
    try:
        query = Query.parse(text)
    except ConfigError:
        return None
    return query.phrase, query.is_plural


def _place_of_noun(words: Sequence[str]) -> int:
    return next((place - 1 for place, word in enumerate(words) if place and _AFTER_NOUN.fullmatch(word)), len(words) - 1)


def _singular(noun: str) -> str:
    if noun in (*_PAIRS, *_SINGULARS):
        return noun
    if noun in _IRREGULAR:
        return _IRREGULAR[noun]
    return next((re.sub(ending, other, noun) for ending, other in _ENDINGS if re.search(ending, noun)), noun)
