"""What people type to name objects: `dog` is one dog, `people` are every one, and `two red cars on the left` are two."""

import logging
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from vidgen.errors import ConfigError, InputError
from vidgen.labeling import plurals
from vidgen.labeling.identifiers import FACE, IDENTIFIERS, PLATE, Identifier, identifier_named
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.labeling.qualifiers import COLORS, NEUTRALS, PLACES, SIZES

log = logging.getLogger(__name__)

_EVERY = ("all", "every", "each", "both", "any")
_ARTICLES = ("the", "a", "an", "of")
_CONJUNCTIONS = ("and", "or", "&")
_SEPARATOR = re.compile(r"(,?\s+(?:and/or|and|or|&)\s+|(?<=s)\s*[,/]\s*(?=[a-z]))", re.IGNORECASE)
"""Between two objects: a conjunction, or a comma or slash after a plural."""
_EVERYONE = re.compile(r"\bevery(one|body)'s\b|\bof (every(one|body)?|each|all)\b")
"""It makes a plural of `everyone's face` and `the plate of each car`."""
_NUMBERS = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten")
_AFTER_NOUN = re.compile(
    r"in|on|at|of|to|with|without|from|near|next|beside|between|behind|under|above|below|by|inside|outside|ahead|along|across"
    r"|that|who|which|except|but|not|only|wearing|holding|riding|carrying"
)
"""Words that end the noun of a phrase, as in `men in red`."""
_PARTICIPLE = re.compile(r".*[aeiouy].*ing|parked|seated|dressed|stopped")
_NOUN_IN_ING = re.compile(r"(build|paint|draw|ceil|rail|awn|cloth|earr|duckl|dumpl|pudd|mark|lightn|cross)ing")
_PERSONS = ("person", "man", "woman", "boy", "girl", "child")
_PLACE = f"(?:{'|'.join(PLACES)})"
_PLACE_BEFORE = re.compile(rf"^(?:far )?(?:{_PLACE}[ -])+(?!hats?\b|aged\b)")
_PLACE_AFTER = re.compile(
    rf" (?:on|in|at|to)(?: the)?(?: far)?(?:[ -]{_PLACE})+(?:[ -]hand)?(?: side| half| corner)?"
    r"(?: of the (?:frame|image|picture|screen|video))?$"
)
_PLATE_SPELLINGS = re.compile(rf"\b({'|'.join(PLATE.implied)})-?plate|\b(licen[cs]e|registration) (?:number|tag)(?! plate)")
_FORBIDDEN = ":@+,"
"""These separate the name of an object from what follows it in an option."""


class NotFoundError(InputError):
    """No frame that was searched shows a named object."""


@dataclass(frozen=True)
class Query:
    """Something to find.

    Attributes:
        name: as it was typed, which becomes the name of its class.
        phrase: in the singular and without number and place, for the detector.
        is_plural: whether every such object is meant.
        count: how many are meant otherwise.
        places: where they are in the frame; values of `PLACES`.
        is_obscured: whether it will be blurred or pixelated; None if that is not known.
    """

    name: str
    phrase: str
    is_plural: bool
    count: int = 1
    places: tuple[str, ...] = ()
    is_obscured: bool | None = None

    @classmethod
    def parse(cls, text: str) -> Query:
        """Read a few English words.

        Example:
            >>> Query.parse("all red buses").key, Query.parse("the two men on the left").key
            ('every red bus', '2 left man')

        Raises:
            ConfigError: they name no object.
        """
        words = _words(text)
        says_every = bool(words) and (words[0] in _EVERY or _EVERYONE.search(" ".join(words)) is not None)
        while words and words[0] in (*_EVERY, *_ARTICLES):
            words.pop(0)
        if not any(map(str.isalpha, "".join(words))) or set(text) & set(_FORBIDDEN):
            raise ConfigError(f"{text!r}: expected the name of one kind of object in English, such as 'dog' or 'all red cars'")
        if words == [BACKGROUND]:
            raise ConfigError(
                f"{text}: is a reserved name for everything that is not an object", hint="name the objects in front of it"
            )
        count, words = _split_count(words)
        places, words = _split_places(words)
        noun = _index_of_noun(words)
        is_plural = count is None and (says_every or plurals.is_plural(words[noun]))
        words[noun] = plurals.singular(words[noun])
        return cls(text.strip(), " ".join(words), is_plural, count or 1, places)

    @property
    def key(self) -> str:
        """The same for all names that mean the same."""
        number = ["every"] if self.is_plural else [str(self.count)] if self.count > 1 else []
        return " ".join([*number, *self.places, self.phrase])

    @property
    def noun(self) -> str:
        """The word of the phrase that says what kind of thing it is."""
        return self._around_noun[1]

    @property
    def colors(self) -> list[str]:
        """The colors of which the object must have one."""
        return [] if self.identifier else [word for word in self._around_noun[0] if word in COLORS]

    @property
    def identifier(self) -> Identifier | None:
        """The kind of face or license plate that is meant, if any."""
        before, noun, after = self._around_noun
        owner = [after[_index_of_noun(after)]] if after[:1] == ["of"] else []
        kind = identifier_named(noun, [_stem(word) for word in (*_owner_among(before), *owner)])
        if kind is PLATE and {*PLATE.implied, *PLATE.owners}.isdisjoint(map(_stem, (*before, *after))):  # it may be a dish
            is_on_vehicle = self.is_plural and not (before or after) if self.is_obscured is None else self.is_obscured
            return PLATE if is_on_vehicle else None
        return kind

    @property
    def uses_boxes(self) -> bool:
        """Whether its mask is a widened box. An outline may leave out a part of a face, so it is only for other edits."""
        if self.identifier is None:
            return False
        return self.is_plural or self.identifier in (FACE, PLATE) if self.is_obscured is None else self.is_obscured

    @property
    def unchecked(self) -> str:
        """The words that nothing makes sure of."""
        before, _, after = self._around_noun
        known = (*self.colors, *_ARTICLES, *_CONJUNCTIONS, *_EVERY, *(self.identifier.implied if self.identifier else ()))
        sizes = [place for place in self.places if place in SIZES and self.is_plural]
        says_more = any(_stem(word) not in known for word in after)
        return " ".join([*sizes, *(word for word in before if _stem(word) not in known), *(after if says_more else ())])

    @property
    def _around_noun(self) -> tuple[list[str], str, list[str]]:
        words = self.phrase.split()
        noun = _index_of_noun(words)
        return words[:noun], words[noun], words[noun + 1 :]


def parse_queries(texts: Sequence[str]) -> list[Query]:
    """Read some names. The objects of one such as `faces and plates` share its class."""
    return [replace(Query.parse(part), name=text.strip()) for text in texts for part in _split_conjunctions(text)]


def warn_of_unchecked_words(query: Query) -> None:
    """Say which words of a query may not be obeyed."""
    if query.unchecked and query.identifier:
        log.warning("%s: %r is ignored; any %s matches", query.name, query.unchecked, query.identifier.phrase)
    elif query.unchecked:
        log.warning("%s: %r is only a hint to the detector, and may be ignored; check the result", query.name, query.unchecked)
    if set(query.colors) & set(NEUTRALS):
        log.warning("%s: black, gray, silver and white are told apart only roughly; check the result", query.name)


def class_named(text: str, names: Sequence[str]) -> int | None:
    """The class that some words mean, whatever their case and articles; None if there is none.

    In the maps of a scene, `cars` also means the class `car`. A tracked object of that name is only one of the cars.
    """
    if text in names:
        return names.index(text)
    if (wanted := _meaning(text)) is None:
        return None
    meanings = [_meaning(name) for name in names]
    accepted = [wanted] if BACKGROUND in names else [wanted, replace(wanted, is_plural=not wanted.is_plural)]
    return next((meanings.index(meaning) for meaning in accepted if meaning in meanings), None)


def single_names(names: Sequence[str], known: Sequence[str]) -> list[str]:
    """Split names such as `horse+rider` and `faces and plates` into their objects. The name of a known class stays whole."""
    terms = [term for name in names for term in ([name] if name in known else map(str.strip, name.split("+")))]
    return [part for term in terms for part in ([term] if term in known else _split_conjunctions(term))]


def names_identifier(name: str) -> bool:
    """Whether the name of a class means faces or license plates."""
    query = _meaning(name)
    return query is not None and query.uses_boxes


def names_face(name: str) -> bool:
    """Whether the name of a class means faces or heads."""
    query = _meaning(name)
    return query is not None and query.identifier not in (None, PLATE)


def to_hide(name: str) -> str:
    """The name under which to search for something that is to be hidden.

    Nobody who hides a face or a sign wants a second one to stay sharp, unless a number or a place says so.

    Example:
        >>> [to_hide(name) for name in ("the face", "faces", "left face", "one face", "dog")]
        ['every face', 'faces', 'left face', 'one face', 'every dog']
    """
    if (meaning := _meaning(name)) is None or meaning.is_plural or meaning.places:
        return name
    query = replace(meaning, is_obscured=True)
    has_number = _split_count([word for word in _words(name) if word not in _ARTICLES])[0] is not None
    return name if has_number else f"every {query.phrase}"


def _meaning(text: str) -> Query | None:
    try:
        return replace(Query.parse(text), name="")
    except ConfigError:
        return None


def _words(text: str) -> list[str]:
    plain = text.lower().replace("_", " ").replace("\N{RIGHT SINGLE QUOTATION MARK}", "'")
    return _PLATE_SPELLINGS.sub(r"\1\2 plate", plain).split()


def _stem(word: str) -> str:
    return plurals.singular(re.sub("'s?$", "", word))


def _owner_among(words: list[str]) -> list[str]:
    """Pick the possessive of some words, if there is one: `dog walkers' faces` are not those of dogs."""
    return [word for word in words if word.endswith(("'", "'s"))][-1:] or words


def _split_conjunctions(text: str) -> list[str]:
    """Split at each `and` that joins two objects, unlike those in `black and white dog` and `man with hat and scarf`."""
    first, *rest = _SEPARATOR.split(text.strip())
    parts = [first]
    for conjunction, following in zip(rest[::2], rest[1::2], strict=True):
        before, after = _words(parts[-1]), _words(following)
        joins_adjectives = bool(before and after) and before[-1] in COLORS and after[0] in COLORS
        joins_belongings = not {"with", "wearing", "holding", "carrying", "between"}.isdisjoint(before)
        if joins_adjectives or (joins_belongings and IDENTIFIERS.keys().isdisjoint(map(_stem, after))):
            parts[-1] += conjunction + following
        elif before[:1] in (["every"], ["each"]) and after and after[0] not in (*_EVERY, *_ARTICLES, *_NUMBERS):
            parts.append(f"{before[0]} {following}")
        else:
            parts.append(following)
    # In `left and right cars`, the first place borrows the noun of the second.
    if len(parts) == 2 and re.fullmatch(rf"(the )?{_PLACE}", parts[0].lower()) and (rest := _words(parts[1])):
        parts[0] = " ".join([parts[0], *_split_places(rest)[1]])
    return parts


def _split_count(words: list[str]) -> tuple[int | None, list[str]]:
    """Take the number out of `two dogs`, `2 of the dogs` or `left two dogs`."""
    index = int(words[0] in PLACES)
    rest = words[index + 1 :]
    while rest and rest[0] in _ARTICLES:
        rest.pop(0)
    if not rest or not (words[index] in _NUMBERS or re.fullmatch("[1-9][0-9]?", words[index])):
        return None, words
    count = _NUMBERS.index(words[index]) + 1 if words[index] in _NUMBERS else int(words[index])
    return count, [*words[:index], *rest]


def _split_places(words: list[str]) -> tuple[tuple[str, ...], list[str]]:
    """Take the places out of `top left window` or `car on the right`."""
    text = " ".join(words)
    places: set[str] = set()
    for pattern in (_PLACE_AFTER, _PLACE_BEFORE):
        if (match := pattern.search(text)) and (rest := pattern.sub("", text)):
            places.update(PLACES[word] for word in re.split("[ -]", match[0]) if word in PLACES)
            text = rest
    return tuple(sorted(places)), text.split()


def _index_of_noun(words: Sequence[str]) -> int:
    return next((index - 1 for index in range(1, len(words)) if _follows_noun(words, index)), len(words) - 1)


def _follows_noun(words: Sequence[str], index: int) -> bool:
    """Whether a word begins what is said about the noun, as in `dog running` but not in `red racing car` or `tall building`."""
    previous, word, *rest = words[index - 1 :]
    if _AFTER_NOUN.fullmatch(word):
        return True
    if not _PARTICIPLE.fullmatch(word):
        return False
    if plurals.singular(previous) in _PERSONS or plurals.is_plural(previous):
        return True
    is_before_noun = bool(rest) and rest[0] not in _ARTICLES and not _AFTER_NOUN.fullmatch(rest[0])
    return not (is_before_noun or _NOUN_IN_ING.fullmatch(word))
