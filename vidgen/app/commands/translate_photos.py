"""`vidgen translate street FOLDER --photos`: a batch with a result for each photo, in a copy of the data set."""

from __future__ import annotations

import json
import logging
import os
import random
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import vidgen
from vidgen.app.jobs.clips import is_copy, names_file
from vidgen.errors import ConfigError, InputError, OutputError, printable
from vidgen.media import images, paths
from vidgen.media.frames import sidecar_path, sidecar_place
from vidgen.media.imaging.label_maps import is_shaded
from vidgen.media.imaging.weather import NO_WEATHER, Weather
from vidgen.media.photo_sets import copying
from vidgen.media.photo_sets.files import DataSet, Name, has_several_sizes
from vidgen.media.photo_sets.roles import Roles, find_roles
from vidgen.system import durable
from vidgen.system.tasks import Compute, Item, Workers
from vidgen.types import DaylightName

if TYPE_CHECKING:
    from vidgen.inference.model import Model
    from vidgen.streets.photos import StreetPhoto

log = logging.getLogger(__name__)

_OPTIONS = {
    *("model", "clips", "out", "photos", "weather", "random_weather", "light", "like", "seed", "num_samples"),
    *("overwrite", "skip_existing", "shard", "checkpoint", "pretrained", "open"),
    *Compute.model_fields,
    *Workers.model_fields,
}
"""The other options of `Translate` are for videos and label maps."""
_RANGE = re.compile(r"(\w+):([\d.]+)-([\d.]+)")


class PhotoTask(Protocol):
    """The part of the command `Translate` that concerns photos."""

    clips: tuple[str, ...]
    out: str | None
    weather: tuple[str, ...]
    random_weather: bool
    light: DaylightName | None
    like: tuple[str, ...]
    seed: int
    num_samples: int
    overwrite: bool
    shard: str | None

    @property
    def clip(self) -> str: ...

    @property
    def output(self) -> str: ...

    def stored(self) -> dict[str, Any]: ...


def check(task: PhotoTask) -> None:
    """Check the options of a task with `photos`."""
    if others := sorted(task.stored().keys() - _OPTIONS):
        raise ConfigError(f"`{others[0]}`: cannot be used with `photos`")
    if not (task.weather or task.light):
        raise ConfigError("`photos`: no effect was chosen, so the photos would not change", hint="choose a `weather` or a `light`")
    if len(task.clips) != 1 or task.out is None or names_file(task.out):
        raise ConfigError("`photos`: needs one folder as input, and another as `out`")
    root, out = (Path(place).expanduser().resolve() for place in (task.clip, task.out))
    if out.is_relative_to(root) or root.is_relative_to(out):
        raise ConfigError(f"`out` {printable(task.out)}: overlaps the folder of the photos", hint="choose a folder beside it")
    for weather in task.weather:
        _with_drawn_strength(weather, random.Random(0))


def can_only_be_photos(task: PhotoTask) -> bool:
    """Tell whether a task asks for weather on a folder of photos that differ in size."""
    try:
        check(task)
        folder = Path(task.clip).expanduser()
        if not (folder.is_dir() and has_several_sizes(folder)):
            return False
        return is_shaded(images.read_image(folder / DataSet(folder).images[0]))
    except ConfigError, InputError:  # reported when it is read as a video
        return False


def items(task: PhotoTask) -> Iterator[Item]:
    """Yield each photo for each copy of the data set, and tell which images are not taken for photos."""
    data_set = DataSet(Path(task.clip).expanduser())
    roles = find_roles(data_set)
    if not roles.photos:
        raise InputError(f"{printable(task.clip)}: holds label maps or masks, but no photo", hint="leave out `photos`")
    _tell_roles(printable(task.clip), roles)
    copies = _copies(task)
    for name in roles.photos:
        for folder, (weathers, seed) in copies.items():
            yield Item(str(data_set.root / name), _drawn_options(name, weathers, seed), str(folder / name))


def _drawn_options(name: Name, weathers: tuple[str, ...], seed: int) -> dict[str, Any]:
    """Draw the seed and the weather of a photo. They depend only on the seed of its data set and on its own name."""
    lots = random.Random(os.fsencode(f"{seed} {name}"))
    return {"seed": lots.getrandbits(32), "weather": [_with_drawn_strength(lots.choice(weathers), lots)]}


def _tell_roles(where: str, roles: Roles) -> None:
    if roles.maps:
        examples = paths.few(sorted({name.parent: str(name) for name in reversed(roles.maps)}.values()))
        log.info("%s: %d images are annotations and get no weather, such as %s", where, len(roles.maps), examples)
    if maps := [str(name) for name in roles.maps if name in roles.doubtful]:
        advice = "if they are photos, move them into a folder named images"
        log.warning("%s: these are taken for masks or depth maps, and get no weather: %s; %s", where, paths.few(maps), advice)
    if photos := [str(name) for name in roles.photos if name in roles.doubtful]:
        log.warning("%s: these are named like annotations, but seem to be photos, and get weather: %s", where, paths.few(photos))


def carry_annotations(task: PhotoTask) -> None:
    """Complete each copy of the data set, and say what became of its files."""
    data_set = DataSet(Path(task.clip).expanduser())
    roles = find_roles(data_set)
    for folder in _copies(task):
        out = Path(task.output, folder).expanduser()
        carried = copying.carry_annotations(data_set, roles.maps, out, overwrite=task.overwrite, has_all_photos=not task.shard)
        written = [name for name in roles.photos if (out / name).is_file()]
        num_unchanged = sum(is_copy(data_set.root / name, out / name) for name in written)
        log.info(
            "%s: photos changed: %d; files copied: %d; annotation files rewritten: %d; files left out: %d",
            printable(out),
            len(written) - num_unchanged,
            carried.num_copied + num_unchanged,
            carried.num_rewritten,
            carried.num_left_out + (0 if task.shard else len(roles.photos) - len(written)),
        )
    if len(roles.photos) == len(data_set.names):
        log.info("%s: has no annotation files; give a folder that contains both photos and annotations", printable(task.clip))


def record_weathers(task: PhotoTask, of_photos: Iterable[PhotoTask]) -> None:
    """Write the weather of each photo beside the result, so that a detector can be scored by weather."""
    out, record = Path(task.output).expanduser(), sidecar_place(task.output)
    weathers = {}
    for one in of_photos:
        is_done = os.path.isfile(one.output) and (stays_clear(one) or not is_copy(one.clip, one.output))
        if is_done or task.shard:
            weathers[Path(one.output).relative_to(out).as_posix()] = one.weather[0]
    durable.check_places([record], overwrite=task.overwrite)
    details = {"vidgen": vidgen.__version__, "input": task.clip, "light": task.light, "seed": task.seed, "weathers": weathers}
    durable.write_json(record.path, details)


def check_weathers(task: PhotoTask, of_skipped: Iterable[PhotoTask]) -> None:
    """Check that the photos which are kept from an earlier job have the weather and the light under which they will be recorded.

    Raises:
        OutputError: the earlier record says otherwise, or nothing.
    """
    out, recorded = Path(task.output).expanduser(), _recorded_weathers(task)
    for one in of_skipped:
        earlier = recorded.get(Path(one.output).relative_to(out).as_posix())
        if earlier != one.weather[0] and not (stays_clear(one) and is_copy(one.clip, one.output)):
            found = "nothing records that it has this weather and light" if earlier is None else f"has the weather {earlier}"
            raise OutputError(
                f"{printable(one.output)}: exists, but {found}; `skip_existing` would pass it off as {one.weather[0]}",
                hint="use `overwrite` instead, or another `out`",
            )


def _recorded_weathers(task: PhotoTask) -> dict[str, str]:
    """Read the record of an earlier job in the same light."""
    try:
        record = json.loads(sidecar_path(task.output).read_bytes())
        return dict(record["weathers"]) if record["light"] == task.light else {}
    except OSError, ValueError, LookupError, TypeError:
        return {}


def stays_clear(task: PhotoTask) -> bool:
    """Tell whether the options of one photo leave it as it is."""
    (weather,) = task.weather
    is_clear = weather == NO_WEATHER or not Weather.parse(weather).strength
    return is_clear and not task.light and not task.like


def _copies(task: PhotoTask) -> dict[str, tuple[tuple[str, ...], int]]:
    """Map the subfolder of each copy of the data set to the weathers that it draws from, and to its seed."""
    weathers = task.weather or (NO_WEATHER,)
    choices = [weathers] if task.random_weather else [(weather,) for weather in dict.fromkeys(weathers)]
    copies = {}
    for choice in choices:
        for sample in range(task.num_samples):
            marks = [choice[0].replace(":", "").replace(".", "_")] if len(choices) > 1 else []
            marks += [str(sample + 1)] if task.num_samples > 1 else []
            copies["-".join(marks)] = choice, task.seed + sample
    return copies


def _with_drawn_strength(text: str, lots: random.Random) -> str:
    """Replace a range of strengths, as in fog:0.2-0.8, by one of them."""
    if (span := _RANGE.fullmatch(text)) is None:
        return text if text == NO_WEATHER else str(Weather.parse(text))
    low, high = (Weather.parse(f"{span[1]}:{end}") for end in (span[2], span[3]))
    return str(Weather(low.kind, round(lots.uniform(low.strength, high.strength), 2)))


class PhotoTranslator:
    """Writes the result of one photo after the other. Consecutive results of a photo share its labels."""

    def __init__(self, model: Model) -> None:
        from vidgen.labeling.street import StreetLabeler
        from vidgen.streets.looks import street_model

        self._model = street_model(model, "photos")
        self._labeler = StreetLabeler()
        self._last: tuple[Path, StreetPhoto] | None = None

    def __call__(self, task: PhotoTask, claim: durable.Claim) -> dict[str, Any]:
        """Write a photo in its weather."""
        file, (weather,) = Path(task.clip), task.weather
        if stays_clear(task):
            durable.write_bytes(Path(task.output), file.read_bytes())
            return {"output": task.output, "photo": task.clip, "copied": True}
        pixels = self._labeled(file).relit(self._model, weather=weather, light=task.light, seed=task.seed)
        durable.write_bytes(Path(task.output), images.encode_like(file, pixels))
        return {"output": task.output, "photo": task.clip, "weather": weather, "light": task.light, "seed": task.seed}

    def _labeled(self, file: Path) -> StreetPhoto:
        from vidgen.labeling.street import shows_street
        from vidgen.streets.photos import StreetPhoto

        if self._last is None or self._last[0] != file:
            self._last = file, StreetPhoto.labeled(images.read_image(file), self._labeler)
            if not shows_street(self._last[1].labels):
                log.warning("%s: no road was detected, so the estimated depth is unreliable", printable(file))
        return self._last[1]
