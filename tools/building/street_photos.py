"""Prepare and label the photos and clips of real streets from which vid2vid/street_photos learns.

    python tools/building/street_photos.py SOURCES -o data/street-photos

SOURCES holds the following folders, of which the first three are on GitHub. The generator learns only from the first group, and
its weights take their terms, which the data set's credits.txt names:

    mapillary/     dataset/ of selintoker/GeoGuesserAI at 846b0393
    berlin/        VPR_datasets/Berlin_datasets/ of Harbourr/VisualPlaceRecognitionDatasets at 72b86b9a
    pandaset/      test/data/002/camera/ of scaleapi/pandaset-devkit at 9102b4db
    jaad/          clips of JAAD
    drive.ai/      the stills of the Drive.ai Sample Dataset

The second group teaches the segmenter, so the first one is model-labelled:

    cityscapes/    leftImg8bit/train/ and gtFine/train/ of Cityscapes
    kitti/         training/ of KITTI's semantic set
    camvid/        CamVid in the layout of SegNet, with folders such as train and trainannot
    comma10k/      imgs/ and masks/ of comma10k

It takes about an hour on one core, mostly for DINOv2, which runs on a GPU if there is one. The same command resumes.
"""

import argparse
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import cv2
import numpy as np
from PIL import Image
from street_segmenter import ANNOTATIONS, CLASSES, Segmenter

from vidgen.media import labels
from vidgen.media.frames import open_source
from vidgen.media.images import read_image, read_labels, read_size, write_png
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.models.runtime import Runtime
from vidgen.models.weights import hub
from vidgen.models.weights.devices import on_device
from vidgen.system import durable, progress

_WIDTH = 1024
_SKY_SHARE = 0.3
"""Of the rows that a picture loses to become twice as wide as high. The others are at the bottom, with hoods and text."""
_LEAST_BRIGHTNESS = 70
_SHARPEST_SHARES = {"nyc": 0.55, "tokyo": 0.5, "istanbul": 0.1, "berlin": 0.4}
"""Istanbul's photos mostly show motorways."""
_CLIP_FRAMES = 24
_SIDE_CAMERAS = ("left_camera", "right_camera")
"""They see too much motion for a flow, and give stills."""

_TESTED_ON = ("aachen", "stuttgart", "0016E5")
"""The benchmarks draw these places, so not even the segmenter sees them."""
_OF_CITYSCAPES = {"ego vehicle": "ego vehicle", "static": "unlabeled", "dynamic": "unlabeled", "parking": "road"}
_OF_CITYSCAPES |= {"guard rail": "fence", "bridge": "building", "tunnel": "building"}
_OF_CAMVID = {"building": "any building", "pavement": "sidewalk", "tree": "any plant", "sign": "any sign", "car": "any vehicle"}
_OF_CAMVID |= {"pedestrian": "person", "cyclist": "any cyclist"}
_OF_COMMA = {0x402020: "road", 0xFF0000: "road", 0x808060: "undrivable", 0x00FF66: "movable", 0xCC00FF: "ego vehicle"}
_IDS = {name: index for index, name in enumerate(ANNOTATIONS)}

_MERGED = {"rider": "person", "train": "bus"}
"""The photos show too few of these for the generator to learn them."""
_DRAWN = tuple(name for name in CLASSES if name not in _MERGED)
_DRAWN_IDS = np.array([_DRAWN.index(_MERGED.get(name, name)) for name in CLASSES], np.uint8)
_LEAST_ROAD, _MOST_HOOD = 0.04, 0.15
_TOWN = ("building", "sidewalk", "car", "person")
_LEAST_TOWN = 0.06
"""The share of a still that shows these classes. Without a limit, half of the data would be motorways."""

_CREDITS = """\
The model street-photos learned from these photos and clips, cropped and reduced. A model labelled them.

Photos of Mapillary's contributors (https://www.mapillary.com), CC BY-SA 4.0 (https://creativecommons.org/licenses/by-sa/4.0/).
  The photo mapillary-ID is at https://www.mapillary.com/app/?pKey=ID. Those of Berlin have their names in the Berlin data sets of
  https://github.com/Harbourr/VisualPlaceRecognitionDatasets. Neither source names the photographers.
PandaSet, by Scale AI and Hesai (https://github.com/scaleapi/pandaset-devkit), CC BY 4.0 with the further terms of its license.
JAAD, by Rasouli, Kotseruba and Tsotsos, York University, CC BY 4.0 (https://creativecommons.org/licenses/by/4.0/).
The Drive.ai Sample Dataset, by drive.ai, CC BY 4.0.

"""


# -- collecting -------------------------------------------------------------------------------------------------------------------


def _write_photo(path: Path, image: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.fromarray(image).save(path, quality=82, method=2)


def _framed(image: np.ndarray) -> np.ndarray:
    """Return the part that is twice as wide as high, no larger than the enhancer draws."""
    rows = image.shape[1] // 2
    top = round(_SKY_SHARE * (len(image) - rows))
    part = image[top : top + rows, : 2 * rows]
    return resize_image(part, (_WIDTH // 2, _WIDTH)) if rows > _WIDTH // 2 else part


def _sharpness(photo: Path) -> float:
    """Return the mean absolute Laplacian, or 0 for dark photos, upright ones and panoramas."""
    height, width = read_size(photo)
    if not 1.3 < width / height < 1.8:
        return 0.0
    gray = np.asarray(Image.open(photo).convert("L"))
    return float(np.abs(cv2.Laplacian(gray, cv2.CV_16S)).mean()) if gray.mean() > _LEAST_BRIGHTNESS else 0.0


def _sharpest(photos: Sequence[Path], share: float) -> list[Path]:
    scores = {photo: score for photo in progress.follow(photos, "judging photos", len(photos)) if (score := _sharpness(photo))}
    return sorted(scores, key=scores.__getitem__, reverse=True)[: round(share * len(scores))]


def _stills(sources: Path) -> Iterator[tuple[str, Path]]:
    for city in ("nyc", "tokyo", "istanbul"):
        for photo in _sharpest(sorted((sources / "mapillary").glob(f"**/{city}/*.jpg")), _SHARPEST_SHARES[city]):
            yield f"mapillary-{photo.stem}", photo
    for photo in _sharpest(sorted((sources / "berlin").glob("**/*.jpg")), _SHARPEST_SHARES["berlin"]):
        yield f"{photo.parent.name}-{photo.stem}", photo
    for photo in sorted((sources / "drive.ai").glob("*.jpg")):
        yield f"drive.ai-{photo.stem}", photo
    for camera in _SIDE_CAMERAS:
        for photo in sorted((sources / "pandaset" / camera).glob("*.jpg"))[::4]:
            yield f"pandaset-{camera}-{photo.stem}", photo


def _clips(sources: Path) -> Iterator[tuple[str, Iterator[np.ndarray]]]:
    for clip in sorted((sources / "jaad").glob("*.mp4")):
        yield f"jaad-{clip.stem}", (frame.pixels for frame in open_source(clip).between(0, _CLIP_FRAMES))
    for camera in sorted((sources / "pandaset").iterdir()):
        if camera.name not in _SIDE_CAMERAS:
            yield f"pandaset-{camera.name}", map(read_image, sorted(camera.glob("*.jpg"))[: 2 * _CLIP_FRAMES])


def _annotation_ids(table: str, renamed: Mapping[str, str]) -> np.ndarray:
    """Return the annotation for each id of a table. A class that the segmenter lacks may be anything."""
    names = (renamed.get(name, name if name in CLASSES[:-1] else "anything") for name in labels.named(table).names)
    return np.array([_IDS[name] for name in names], np.uint8)


def _annotated(sources: Path) -> Iterator[tuple[Path, np.ndarray]]:
    """Yield photos with their maps of `ANNOTATIONS`."""
    of_cityscapes, of_camvid = _annotation_ids("cityscapes", _OF_CITYSCAPES), _annotation_ids("camvid", _OF_CAMVID)
    for photo in sorted((sources / "cityscapes/leftImg8bit").glob("*/*/*.png"))[::4]:
        name = photo.name.replace("leftImg8bit", "gtFine_labelIds")
        yield photo, of_cityscapes[read_labels(Path(sources, "cityscapes/gtFine", *photo.parts[-3:-1], name))]
    for photo in sorted((sources / "kitti/training/image_2").glob("*.png")):
        yield photo, of_cityscapes[read_labels(photo.parents[1] / "semantic" / photo.name)]
    for ids in sorted((sources / "camvid").glob("*annot/*.png")):
        yield next(Path(str(ids.parent).removesuffix("annot")).glob(f"{ids.stem}.*")), of_camvid[read_labels(ids)]
    for photo in sorted((sources / "comma10k/imgs").glob("*.png"))[:300]:
        colors = read_image(photo.parents[1] / "masks" / photo.name) @ np.array([1 << 16, 1 << 8, 1])
        yield photo, np.select([colors == color for color in _OF_COMMA], [*map(_IDS.get, _OF_COMMA.values())], _IDS["anything"])


def collect(sources: Path, out: Path) -> None:
    """Write `images`, with a folder for each clip and each still, and the photos that teach the segmenter."""
    for photo, ids in progress.follow(_annotated(sources), "collecting annotated photos"):
        if not photo.name.startswith(_TESTED_ON):
            size = (384, 384 * ids.shape[1] // ids.shape[0]) if len(ids) > 384 else ids.shape
            _write_photo(out / "annotated" / f"{photo.stem}.webp", resize_image(read_image(photo), size))
            write_png(out / "annotated" / f"{photo.stem}.png", resize_labels(ids, size).astype(np.uint8))
    for name, photo in progress.follow(_stills(sources), "collecting photos"):
        _write_photo(out / "collecting" / name / "000.webp", _framed(read_image(photo)))
    for name, frames in progress.follow(_clips(sources), "collecting clips"):
        for index, frame in enumerate(frames):
            _write_photo(out / "collecting" / name / f"{index:03d}.webp", _framed(frame))
    (out / "collecting").rename(out / "images")


# -- labeling ---------------------------------------------------------------------------------------------------------------------


def _shows_a_street(ids: np.ndarray) -> bool:
    shares = dict(zip(CLASSES, np.bincount(ids.ravel(), minlength=len(CLASSES)) / ids.size, strict=True))
    return shares["road"] > _LEAST_ROAD and shares["ego vehicle"] < _MOST_HOOD and sum(map(shares.get, _TOWN)) > _LEAST_TOWN


def label(out: Path, segmenter: Segmenter) -> None:
    """Write `labels`, their table and the credits, and remove the stills that show no town street."""
    photos = sorted((out / "images").glob("*/*.webp"))
    for photo in progress.follow(photos, "labeling", len(photos)):
        if (file := out / "labels" / photo.parent.name / f"{photo.stem}.png").exists():
            continue
        ids = segmenter.label(read_image(photo))
        if len(list(photo.parent.iterdir())) > 1 or _shows_a_street(ids):
            write_png(file, _DRAWN_IDS[ids])
        else:
            shutil.rmtree(photo.parent)
    names = sorted(f"{folder.name}\n" for folder in (out / "images").iterdir())
    durable.write_text(out / "credits.txt", _CREDITS + "".join(names))
    colors = dict(zip(labels.named("cityscapes").names, labels.named("cityscapes").to_dict()["colors"], strict=True))
    colors["ego vehicle"] = [60, 60, 90]
    table = {"names": _DRAWN, "colors": [colors[name] for name in _DRAWN], "values": list(range(len(_DRAWN))), "ignore": [255]}
    durable.write_json(out / "table.json", table)


def main() -> None:
    """Write the data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sources", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--steps", type=int, default=1500, help="of the segmenter's training")
    parser.add_argument("--every", type=int, default=3, help="it learns from one in so many annotated photos")
    parser.add_argument("--rows", type=int, default=18, help="of the patches in which it sees a photo")
    parser.add_argument("--dinov2", type=Path, help="its weights, in place of the published small ones")
    options = parser.parse_args()
    if not (options.out / "images").exists():
        collect(options.sources, options.out)
    if not (options.out / "table.json").exists():
        with on_device("auto"):
            backbone = hub.load_dinov2(options.dinov2 or hub.fetch(hub.DINOV2))
        segmenter = Segmenter(backbone, options.rows, Runtime.choose())
        segmenter.fit(sorted((options.out / "annotated").glob("*.webp"))[:: options.every], options.steps)
        label(options.out, segmenter)


if __name__ == "__main__":
    main()
