"""Make the included model `street` from a rendered library and a trained generator.

    python tools/building/pack_street.py data/library runs/street -o vidgen/models/weights/shipped/street.safetensors

The library is the result of tools/street_library, and the run one of configs/vid2vid/street_enhancer.yaml. Only the run's
generator is taken. An earlier result in place of the library keeps its own, for a new generator. The model skips its learned
textures and its learned flow, which add nothing measurable.
"""

import argparse
import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import torch

from vidgen.media import images, labels
from vidgen.media.label_names import standard_name
from vidgen.media.label_roles import roles_of
from vidgen.models.geometry.depth import vanishing_point
from vidgen.models.weights import files
from vidgen.models.weights.model_file import read_card, start_from
from vidgen.models.weights.sharing import write_slim
from vidgen.streets.library.library_file import Cutout, Photo, pack

JPEG_QUALITY = 88
CAMVID, CITYSCAPES = labels.named("camvid"), labels.named("cityscapes")
ADDED = ("terrain", "traffic light", "truck", "bus", "train", "motorcycle", "bicycle", "wall")
TABLE = labels.LabelTable(
    (*CAMVID.names, *ADDED, "lane marking", "ego vehicle"),
    (*CAMVID.colors, *(CITYSCAPES.colors[CITYSCAPES.names.index(name)] for name in ADDED), (255, 255, 255), (120, 10, 10)),
    tuple(range(len(CAMVID.names) + len(ADDED) + 2)),
)
"""CamVid's classes keep their ids, so that label maps of CamVid need no table."""


def photos(library: Path) -> Iterator[Photo]:
    """The stills that give the light and the sky. They are all seen by one camera, and so have one horizon."""
    paths = sorted((library / "stills" / "images").iterdir())
    maps = [images.read_labels(library / "stills" / "labels" / path.name).astype(np.uint8) for path in paths]
    horizon = float(np.median([vanishing_point(roles_of(TABLE.names)[one])[1] for one in maps]))
    for path, classes in zip(paths, maps, strict=True):
        yield Photo(images.read_image(path), classes, horizon=horizon)


def cutouts(library: Path) -> Iterator[Cutout]:
    """The objects, from every side."""
    for entry in json.loads((library / "objects" / "index.json").read_text()):
        pixels = images.read_layer(library / "objects" / entry["file"])
        yield Cutout(pixels, TABLE.names.index(entry["class"]), entry["identity"], entry["heading"])


def library_content(library: Path) -> bytes:
    """That of a folder of renderings, or of a model."""
    if library.is_file():
        return files.read_weights(library).tensors["library.content"].numpy().tobytes()
    return pack(photos(library), TABLE.names, cutouts(library), JPEG_QUALITY, is_rendered=True)


def main() -> None:
    """Write the model."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("library", type=Path)
    parser.add_argument("run", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    trained, weights, file = read_card(options.run)
    in_front = {standard_name(trained.table.names[label]) for label in trained.model.generator.foreground_labels}
    foreground = tuple(label for label, name in enumerate(TABLE.names) if standard_name(name) in in_front)
    generator = trained.model.generator.model_copy(update={"foreground_labels": foreground, "plain": True})
    model = trained.model.model_copy(update={"num_labels": TABLE.num_classes, "generator": generator}).for_use()
    card = replace(trained, model=model, table=TABLE)
    torch.manual_seed(0)  # for pixels without a class, whose vector is not taken over
    translator = card.build()
    start_from(translator, card, weights, file)
    translator.library.fill(library_content(options.library))
    write_slim(options.out, card, files.Weights(translator.state_dict(), {}), options.out)


if __name__ == "__main__":
    main()
