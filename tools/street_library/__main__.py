"""Render what is not yet kept in the work folder, then develop all renderings into the library."""

import argparse
import functools
import json
import zlib
from collections.abc import Callable
from pathlib import Path

import bpy
import numpy as np
from PIL import Image

from street_library import artwork, cutouts, develop, elevations, figures, fleet, grounds, signs, sky
from street_library.assets import Assets
from street_library.attribution import attribution
from street_library.stage import Stage
from street_library.streets import PLANS, STILL, SURROUNDINGS, Street
from street_library.supplies import PHOTOS, Supplies

_STILL_SAMPLES, _PANORAMA_SAMPLES = 3, 6
_CUTOUT_SAMPLES = 8
_ELEVATION_SAMPLES = 3
_NUM_POSTERS = 5
_PANORAMA_WIDTH_PX = 768
_BEHIND_CAMERA_M = 4
"""How much of a street is built behind the camera, to shade what is in view."""

Arrays = dict[str, np.ndarray]


class Renderings:
    """Linear renderings, each made once and kept in a folder."""

    def __init__(self, work: Path) -> None:
        self.assets = Assets(work / "assets")
        self._folder = work / "renderings"
        self._folder.mkdir(exist_ok=True)

    def _kept(self, name: str, render: Callable[[], Arrays]) -> Arrays:
        file = self._folder / f"{name}.npz"
        if not file.exists():
            unfinished = self._folder / "unfinished.npz"
            np.savez(unfinished, **render())
            unfinished.rename(file)
        with np.load(file) as arrays:
            return dict(arrays)

    @functools.cached_property
    def _supplies(self) -> Supplies:
        return Supplies(self.assets)

    def still(self, number: int) -> Arrays:
        """The passes of a street whose plan and seed follow from its number."""

        def render() -> Arrays:
            stage = Stage(sky.daylight(), self._folder)
            Street(PLANS[number % len(PLANS)], -_BEHIND_CAMERA_M, stage, self._supplies, np.random.default_rng(number)).build()
            return stage.render(STILL, _STILL_SAMPLES, trusts_guides=True)

        return self._kept(f"street{number:02}", render)

    def panorama(self) -> np.ndarray:
        """The street that lights the cutouts and is mirrored in them."""

        def render() -> Arrays:
            stage = Stage(sky.daylight(), self._folder)
            Street(SURROUNDINGS, -SURROUNDINGS.length_m, stage, self._supplies, np.random.default_rng(0)).build()
            return {"color": stage.panorama(_PANORAMA_WIDTH_PX, _PANORAMA_SAMPLES)}

        return self._kept("panorama", render)["color"]

    def elevation(self, elevation: elevations.Elevation) -> Arrays:
        """The passes of an elevation, whose seed follows from its name."""

        def render() -> Arrays:
            turn_px = 0 if elevation.slant else _PANORAMA_WIDTH_PX // 8  # or windows would mirror the sky above the road
            stage = Stage(np.roll(self.panorama(), turn_px, axis=1), self._folder)
            elevations.add_ground(stage)
            elevation.build(stage, self._supplies, np.random.default_rng(zlib.crc32(elevation.name.encode())))
            return stage.render(elevation.view, _ELEVATION_SAMPLES, trusts_guides=True)

        return self._kept(elevation.name, render)

    def views(self, subject: cutouts.Subject) -> Arrays:
        """See `cutouts.render_views`."""
        return self._kept(
            subject.name, lambda: cutouts.render_views(subject, Stage(self.panorama(), self._folder), _CUTOUT_SAMPLES)
        )


def write_objects(renderings: Renderings, folder: Path) -> None:
    """Write the cutouts and their index."""
    folder.mkdir(parents=True, exist_ok=True)
    index = []
    for identity, subject in enumerate(cutouts.subjects(renderings.assets)):
        views = renderings.views(subject)
        for heading in subject.headings:
            file = f"{subject.name}_{heading:03}.png"
            Image.fromarray(develop.cutout(views[str(heading)])).save(folder / file)
            record = {"file": file, "class": subject.label.class_name, "identity": identity, "heading": heading}
            record["height_m"] = round(float(views["height_m"]), 2)
            index.append(record)
    (folder / "index.json").write_text(json.dumps(index, indent=1) + "\n")


def write_stills(renderings: Renderings, count: int, folder: Path) -> None:
    """Write the stills and their label maps, at half the size of their renderings."""
    stills = [develop.halve(renderings.still(number)) for number in range(count)]
    gains = develop.class_gains(stills, develop.MEDIANS)
    for number, passes in enumerate(stills):
        maps = {
            "images": develop.still(passes, gains, STILL.center_px[1] / 2, np.random.default_rng(number)),
            "labels": develop.still_labels(passes),
        }
        for kind, pixels in maps.items():
            (folder / kind).mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(folder / kind / f"street{number:02}.png")


def write_surfaces(renderings: Renderings, folder: Path) -> None:
    """Write the textures that all street models share."""
    folder.mkdir(parents=True, exist_ok=True)

    def write(name: str, pixels: np.ndarray, quality: int = 85) -> None:
        Image.fromarray(pixels).save(folder / f"{name}.jpg", quality=quality, optimize=True)

    for name, factors in grounds.grounds():
        write(name, develop.ground(factors))
    rng = np.random.default_rng(0)
    posters = [artwork.poster(renderings.assets, rng, scale=4) for _ in range(_NUM_POSTERS)]
    for kind, pictures in {"poster": posters, "board": signs.boards(renderings.assets), "beacon": [signs.beacon()]}.items():
        for number, picture in enumerate(pictures):
            write(f"{kind}-{number}", develop.artwork(np.asarray(picture)))
    rendered = {one.name: develop.below_the_sky(renderings.elevation(one)) for one in elevations.elevations()}
    gains = develop.class_gains(list(rendered.values()), develop.MEDIANS)
    for name, passes in rendered.items():
        write(name, develop.elevation(passes, gains))
        if name.startswith(("house", "office")):
            write(f"material-{name}", develop.material(passes), quality=70)


def main() -> None:
    """Build the library."""
    parser = argparse.ArgumentParser(prog="sh tools/street_library/build", description=__doc__)
    parser.add_argument("output", type=Path, help="folder of the library")
    parser.add_argument("work", type=Path, help="folder of the assets and renderings")
    parser.add_argument("--stills", type=int, default=24, help="how many streets to render")
    parser.add_argument(
        "--only", choices=("objects", "stills", "surfaces", "fleet", "figures"), help="leave the other parts as they are"
    )
    parser.add_argument("--threads", type=int, help="default: one for each CPU")
    options = parser.parse_args()
    if options.stills < 1:
        parser.error(f"--stills is {options.stills}; expected at least 1")
    if options.threads:
        bpy.context.scene.render.threads_mode = "FIXED"
        bpy.context.scene.render.threads = options.threads

    options.output.mkdir(parents=True, exist_ok=True)
    renderings = Renderings(options.work.resolve())
    if options.only in (None, "objects"):
        write_objects(renderings, options.output / "objects")
    if options.only in (None, "stills"):
        write_stills(renderings, options.stills, options.output / "stills")
    if options.only in (None, "surfaces"):
        write_surfaces(renderings, options.output / "surfaces")
    if options.only in (None, "fleet"):
        fleet.write(renderings.assets, renderings.panorama(), options.output / "meshes")
    if options.only in (None, "figures"):
        figures.write(renderings.assets, options.output / "meshes")
    models = [one.model for one in (*fleet.BODIES, *figures.PEOPLE, *figures.MOUNTS) if one.model]
    models += [model for model, _ in PHOTOS.values()]
    (options.output / "credits.txt").write_text(attribution(renderings.assets, models))


if __name__ == "__main__":
    main()
