"""The models, photo textures and fonts that are taken from Debian's packages, and their credits."""

import functools
import subprocess
import zipfile
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from PIL import Image, ImageFont

from street_library.mesh import linear

PACKAGES = ("sweethome3d-furniture", "fonts-dejavu-core", "fonts-dejavu-extra")
LICENSES = {
    "BlendSwap-CC-0": "CC0 1.0",
    "BlendSwap-CC-BY": "CC BY 3.0",
    "KatorLegaz": "CC BY 3.0 US, (c) 2003-2008 Andrew Kator and Jennifer Legaz",
    "Reallusion": "CC BY 3.0 US, (c) 2008-2016 Reallusion",
    "Scopia": "CC BY 3.0, (c) Emmanuel Puybaret / eTeks and Scopia Visual Interfaces Systems",
}
"""The furniture libraries of Sweet Home 3D."""


@dataclass(frozen=True)
class Entry:
    """A model in the catalog of a furniture library. `size_m` is its width, depth and height."""

    library: str
    creator: str
    category: str
    model: Path
    icon: Path
    size_m: tuple[float, ...]


class Assets:
    """The unpacked packages in a folder. They are downloaded, but not installed, on first use."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        if not (folder / "complete").exists():
            self._fetch()

    def _fetch(self) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["apt-get", "download", *PACKAGES], cwd=self._folder, check=True)
        for package in self._folder.glob("*.deb"):
            subprocess.run(["dpkg", "--extract", package, self._folder], check=True)
        for library in LICENSES:
            with zipfile.ZipFile(self._folder / f"usr/share/sweethome3d/furniture/{library}.sh3f") as archive:
                archive.extractall(self._folder / library)
        (self._folder / "complete").touch()

    @functools.cached_property
    def catalog(self) -> dict[str, Entry]:
        """Every model by its name, such as "Scopia/van"."""
        entries = {}
        for library in LICENSES:
            folder = self._folder / library
            for fields in catalog_records((folder / "PluginFurnitureCatalog.properties").read_text("latin-1")):
                model = folder / fields["model"].lstrip("/")
                icon = folder / fields["icon"].lstrip("/")
                size_m = tuple(float(fields[side]) / 100 for side in ("width", "depth", "height"))
                entries[f"{library}/{model.stem}"] = Entry(library, fields["creator"], fields["category"], model, icon, size_m)
        return entries

    def photo(self, model: str, file: str) -> np.ndarray:
        """A texture of a model, in linear colors float32 [H,W,3]."""
        return linear(Image.open(self.catalog[model].model.with_name(file)).convert("RGB"))

    def font(self, name: str, size_px: int) -> ImageFont.FreeTypeFont:
        """A DejaVu font, such as "Sans-Bold"."""
        return ImageFont.truetype(self._folder / f"usr/share/fonts/truetype/dejavu/DejaVu{name}.ttf", size_px)


def catalog_records(properties: str) -> list[dict[str, str]]:
    """The fields of each model in a catalog, whose lines are `field#number=value`."""
    records: dict[str, dict[str, str]] = {}
    for line in properties.splitlines():
        key, _, value = line.partition("=")
        field, _, number = key.partition("#")
        if field and number.isdigit():
            records.setdefault(number, {})[field] = value.strip()
    return list(records.values())
