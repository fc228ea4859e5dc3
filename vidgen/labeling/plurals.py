"""The singulars of English nouns."""

import re

_IRREGULAR = {
    **dict.fromkeys(("everyone", "everybody", "passersby", "passers-by", "folks"), "person"),
    "cacti": "cactus",
    "cattle": "cow",
    "feet": "foot",
    "geese": "goose",
    "mice": "mouse",
    "oxen": "ox",
    "teeth": "tooth",
}
_ENDINGS = (
    (r"peoples?$", "person"),
    (r"children$", "child"),
    (r"men$", "man"),
    (r"(kni|wi)ves$", r"\1fe"),
    (r"(lea|loa|wol|[ch]al|el|scar|dwar|hoo|thie)ves$", r"\1f"),
    (r"(tomato|potato|mango|hero|volcano|mosquito|buffalo|flamingo|domino|torpedo)es$", r"\1"),
    (r"(bus|cactus|octopus|walrus|lens|canvas|iris)es$", r"\1"),
    (r"(^[pt]ie|(?:neck|bow)tie|magpie|beanie|cookie|hoodie|collie|brownie|movie|selfie|smoothie|zombie|goalie)s$", r"\1"),
    (r"(ski|taxi|kiwi|bikini|corgi|emu|menu|^axe|stache)s$", r"\1"),
    (r"(?<=[^aeiou])ies$", "y"),
    (r"(ss|sh|ch|x)es$", r"\1"),
    (r"(?<![sui'])s$", ""),
)
"""Of plurals, and what takes their place in the singular. The first that fits counts."""
_PAIRS = ("glasses", "sunglasses", "headphones", "jeans", "pants", "scissors", "shorts", "stairs", "trousers", "clothes")
"""Plurals whose singular is another thing."""
_SINGULARS = ("lens", "canvas", "gas", "ramen", "specimen", "abdomen", "rhinoceros", "thermos")


def singular(noun: str) -> str:
    """Return the singular of a noun in lower case.

    Example:
        >>> singular("scarves"), singular("gloves"), singular("bus")
        ('scarf', 'glove', 'bus')
    """
    if noun in (*_PAIRS, *_SINGULARS):
        return noun
    if noun in _IRREGULAR:
        return _IRREGULAR[noun]
    return next((re.sub(ending, other, noun) for ending, other in _ENDINGS if re.search(ending, noun)), noun)


def is_plural(noun: str) -> bool:
    """Whether a noun in lower case is a plural."""
    return noun in _PAIRS or singular(noun) != noun
