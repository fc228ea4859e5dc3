"""The credits of everything in the pictures that is not procedural."""

from collections.abc import Collection

from street_library.artwork import goods
from street_library.assets import LICENSES, Assets

_HEADER = """\
The street library is rendered by tools/street_library. Streets, buildings, plants, signs, traffic lights, poles and the tram are
procedural. The models and textures below come from the furniture libraries of Sweet Home 3D (https://www.sweethome3d.com), in
Debian's package sweethome3d-furniture. They were resized, repainted, posed and rendered.

Licenses: https://creativecommons.org/licenses/by/3.0/ (CC BY 3.0), https://creativecommons.org/licenses/by/3.0/us/ (CC BY 3.0 US),
https://creativecommons.org/publicdomain/zero/1.0/ (CC0 1.0).
"""
_FONTS = """\
Lettering is set in DejaVu (https://dejavu-fonts.github.io): Bitstream Vera license, (c) 2003 Bitstream, Inc.; the changes of DejaVu
are in the public domain. Makers' badges on vehicles are the trademarks of their owners.
"""


def attribution(assets: Assets, models: Collection[str]) -> str:
    """The text of credits.txt, for the named models and the goods in the shop windows."""
    paragraphs = [_HEADER]
    for library, terms in LICENSES.items():
        names = sorted({name for name in models if assets.catalog[name].library == library})
        lines = [f"  {name.split('/')[1]}, by {assets.catalog[name].creator}\n" for name in names]
        creators = sorted({entry.creator for entry in goods(assets) if entry.library == library})
        lines += [f"  pictures of household goods in the shop windows, by {creator}\n" for creator in creators]
        if lines:
            paragraphs.append(f"{library}: {terms}\n" + "".join(lines))
    return "\n".join([*paragraphs, _FONTS])
