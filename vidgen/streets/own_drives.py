"""A filmed drive without label maps, opened for another weather. It is labeled once, and its maps are kept in the cache."""

import logging
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import filelock

from vidgen.errors import ConfigError, InputError
from vidgen.inference.backends.choice import cache_folder
from vidgen.inference.model import Inputs, Model
from vidgen.media import paths
from vidgen.media.depth import open_depth
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, open_source, sidecar_path
from vidgen.streets.looks import drop_oldest, footage_key, street_model
from vidgen.system import durable

log = logging.getLogger(__name__)


def open_drive(
    footage: str | Path,
    *,
    model: Model | None = None,
    start: str | None = None,
    end: str | None = None,
    frame_rate: Fraction | None = None,
    depth: str | Path | None = None,
    keep_plans: bool = False,
    allow_truncated: bool = False,
) -> Inputs:
    """Label a filmed drive, and open it so that a street model keeps its frames. Keywords are those of `StreetModel.open`.

    Example:
        >>> vidgen.load("street").translate(vidgen.open_drive("drive.mp4"), weather="rain").save("rain.mp4")  # doctest: +SKIP

    Raises:
        InputError: it cannot be read, or shows no street.
        ConfigError: the model is no street model.
    """
    if paths.is_standard_input(footage):
        raise ConfigError("street footage cannot come from a pipe, since it is read again after labeling", hint="save it to a file")
    street = street_model(model, "frames")
    frames = open_source(footage, start=start, end=end, frame_rate=frame_rate or FOLDER_FRAME_RATE, allow_truncated=allow_truncated)
    depth_maps = None if depth is None else open_depth(depth, start=start, end=end, frame_rate=frames.frame_rate)
    folder = cache_folder() / "drives" / footage_key([Path(footage)], [start, end, str(frames.frame_rate)])
    labels, instances = folder / "labels.mkv", folder / "instances.mkv"
    try:
        with filelock.FileLock(folder / "labeling.lock"):  # workers that make other weathers of this drive wait
            if all(path.is_file() for path in (labels, instances, sidecar_path(labels))):
                log.info("%s: using its label maps in %s", frames.name, paths.display(folder))
            else:
                log.warning("%s: is footage, not label maps, so it is labeled first", frames.name)
                _label(frames, labels, instances)
                drop_oldest(folder.parent.glob("[!.]*"))
    except OSError as error:
        raise durable.describe_write_failure(error, folder) from error
    inputs = street.open(labels, instances=instances, frames=frames, depth=depth_maps, keep_plans=keep_plans)
    return replace(inputs, is_labeled_footage=True)


def _label(source: FrameSource, labels: Path, instances: Path) -> None:
    from vidgen.labeling.places import output_places
    from vidgen.labeling.street import StreetLabeler, drives

    try:
        drive = drives.Drive(source, StreetLabeler())
    except InputError as error:
        raise InputError(str(error)) from error  # its hint is about options of labeling
    with durable.claim(output_places(labels, instances=str(instances), has_head=False), overwrite=True) as claim:
        drives.save(drive, labels, instances=str(instances), claim=claim)
