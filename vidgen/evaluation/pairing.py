"""Finds the prompt of each video in the file names of several models.

Programs write a prompt with spaces, underscores or hyphens, cut it off at some length, and add the model's name, the time, the
rank of a process and a seed.
"""

import functools
import logging
import operator
import re
import string
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence

log = logging.getLogger(__name__)

MIN_CUT_CHARACTERS = 30
"""From which a prompt that is the beginning of another one may have been cut off. Wan keeps 50, and most programs 100."""

_DATE_AND_TIME = r"20\d\d[-_.]?[01]\d[-_.]?[0-3]\d([-_T ]?[0-2]\d([-_.:]?[0-5]\d){1,2})?"
_UNIX_TIME = r"1[6-9]\d{8}(\d{3})?"
_TIME = re.compile(rf"(?<!\d)({_DATE_AND_TIME}|{_UNIX_TIME})(?!\d)")
_RANK_OR_SEED = re.compile(r"(?<![^\W_])(rank|seed)[-_=]?\d+(?![^\W_])")
_WORD = re.compile(rf"[^\s{re.escape(string.punctuation)}]+")
_SEED = re.compile(r"0|[1-9]\d*")
"""A number with leading zeros counts prompts instead."""

Words = Mapping[str, list[str]]
"""The words of each name of a folder."""
Prompts = Mapping[str, str]
"""The prompt of each name of a folder."""


def group_by_prompt(folders: Sequence[Collection[str]]) -> dict[str, list[list[str]]]:
    """List the names of each folder for each prompt that all models were given. Several names are several seeds."""
    has_spaces = any(" " in name for names in folders for name in names)
    readings = (_with_cuts([_without_seeds(words, has_spaces=has_spaces) for words in each]) for each in _readings(folders))
    prompts = max(readings, key=lambda reading: len(_shared(reading)))
    groups: dict[str, list[list[str]]] = {prompt: [[] for _ in folders] for prompt in _given(prompts)}
    for index, folder in enumerate(prompts):
        for name, prompt in folder.items():
            if prompt in groups:
                groups[prompt][index].append(name)
    for prompt, group in groups.items():
        if len(names := dict.fromkeys(name for names in group for name in names)) > 1:
            log.info("videos are paired by their prompts, such as %r for %s", prompt, ", ".join(list(names)[:4]))
            break
    return groups


def _readings(folders: Sequence[Collection[str]]) -> Iterator[Sequence[Words]]:
    """Yield the words of all names: whole, without times, and then without the names of the models, in two ways."""
    yield [
        {name: _words(_TIME.sub(lambda time: " t" + re.sub(r"\D", "", time[0]) + " ", name)) for name in each} for each in folders
    ]
    timeless = [{name: _words(_TIME.sub(" ", name)) for name in each} for each in folders]
    yield timeless
    # A model's name is in all of its files. Another model has those words in none, or, if a prompt holds one, not in all.
    for in_folder in (_in_any, _in_all):
        common = functools.reduce(operator.and_, map(in_folder, timeless))
        # All folders lose such a word, or else it would matter which of two is taken from svi_boat_svi.
        of_models = {word for words in timeless for word in _in_all(words) - common}
        yield [_without(words, [word for word in _in_all(words).elements() if word in of_models]) for words in timeless]


def _words(name: str) -> list[str]:
    plain = name.casefold().replace("'", "")
    return _WORD.findall(_RANK_OR_SEED.sub(" ", plain)) or _WORD.findall(plain) or [name]


def _in_all(names: Words) -> Counter[str]:
    return functools.reduce(operator.and_, map(Counter, names.values()))


def _in_any(names: Words) -> Counter[str]:
    return functools.reduce(operator.or_, map(Counter, names.values()))


def _without(names: Words, unwanted: Sequence[str]) -> Words:
    rests = {name: list(words) for name, words in names.items()}
    for rest in rests.values():
        for word in unwanted:
            rest.remove(word)
    return rests


def _without_seeds(names: Words, *, has_spaces: bool) -> Prompts:
    """Join the words of each name, but not a number that ends most names. After one stem, as in clip_1, it counts prompts."""
    stems = {name: _stem(words) for name, words in names.items()}
    numbered = [stem for stem in stems.values() if stem]
    is_sentence = has_spaces and any(stem.count(" ") > 1 for stem in numbered)
    are_seeds = 2 * len(numbered) > len(names) and (len(set(numbered)) > 1 or is_sentence)
    return {name: (are_seeds and stems[name]) or " ".join(words) for name, words in names.items() if words}


def _stem(words: Sequence[str]) -> str:
    """Give the words before a number that may be a seed; nothing if there is none. Self Forcing adds the kind of its weights."""
    *stem, last = (words[:-1] if words[-1:] in (["ema"], ["regular"], ["lora"]) else words) or [""]
    return " ".join(stem) if _SEED.fullmatch(last) else ""


def _with_cuts(folders: Sequence[Prompts]) -> list[Prompts]:
    """Cut off each prompt that not all folders have, where another folder has cut it off."""
    unshared = {prompt for folder in folders for prompt in folder.values()}.difference(_shared(folders))
    beginnings = sorted((prompt for prompt in unshared if len(prompt) >= MIN_CUT_CHARACTERS), key=len)
    shortest = {prompt: next(filter(prompt.startswith, beginnings)) for prompt in beginnings}

    def cut(folder: Prompts) -> Prompts:
        counts = Counter(shortest.get(prompt) for prompt in set(folder.values()))
        unique = {prompt: beginning for prompt, beginning in shortest.items() if counts[beginning] == 1}
        return {name: unique.get(prompt, prompt) for name, prompt in folder.items()}

    return list(map(cut, folders))


def _given(folders: Sequence[Prompts]) -> list[str]:
    """List the prompts that all folders have, and those at which a model has failed to write a video.

    That is so if most of the other models have one. But a model that lacks half of those prompts was given only a part of them,
    and one that has a prompt of its own may only have spelled it differently.
    """
    owned = [dict.fromkeys(folder.values()) for folder in folders]
    counts = Counter(prompt for own in owned for prompt in own)
    usual = [prompt for prompt, count in counts.items() if 2 * count >= len(folders)]
    excused = [own for own in owned if 1 in map(counts.get, own) or 2 * len(own) <= len(usual)]
    return [prompt for prompt in usual if all(prompt in own for own in excused)] if _shared(folders) else []


def _shared(folders: Sequence[Prompts]) -> list[str]:
    first, *others = (dict.fromkeys(folder.values()) for folder in folders)
    return [prompt for prompt in first if all(prompt in other for other in others)]
