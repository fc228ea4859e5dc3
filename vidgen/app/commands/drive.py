"""`vidgen data drive`: label maps for those who have none."""

from collections.abc import Mapping
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from vidgen.app.commands.frame_sizes import FrameSize, rows_and_columns
from vidgen.app.commands.functions import call
from vidgen.errors import ConfigError
from vidgen.media.frames import open_sink, output_place
from vidgen.media.places import scene_path, table_path
from vidgen.system import durable, progress
from vidgen.system.platforms import quoted
from vidgen.system.tasks import Option, Overwrite, Seed, Task, Unused

_MAX_SECONDS = 24 * 3600
_PAIR_SIZE = "512x256"
_MAX_DRIVES = 10_000


class GenerateDrive(Task):
    """Generate the label and instance maps of a drive.

    It has vehicles, people, cyclists, signs and lights, in Cityscapes' colors. 'vidgen translate street-hd' makes a video of it.
    """

    examples = "vidgen data drive -o bends.mkv --road bends --seconds 1 --size 256x128"

    out: Annotated[Path, Option(also="-o")]
    """Label maps to write: a .mkv file or a folder. With --pairs, the folder of the data set."""
    instances: Annotated[Path | None, Option(reads=False)] = None
    """Instance maps to write.  [default: NAME.instances.mkv beside NAME.mkv]"""
    seconds: Annotated[float, Field(gt=0, le=_MAX_SECONDS)] = 10.0
    """Length of the drive."""
    road: Literal["town", "country", "bends", "junctions", "turns", "residential", "avenue", "highway"] = "town"
    """Kind of road. At junctions, the car waits for cross traffic. On an avenue or a highway, it changes lanes."""
    traffic: Literal["none", "light", "normal", "jam"] = "normal"
    """Density of vehicles and people."""
    side: Literal["right", "left"] = "right"
    """Side on which traffic drives."""
    speed: Annotated[float | None, Field(ge=0, le=60)] = None
    """Speed of the car in meters a second.  [default: that of the traffic]"""
    fov: Annotated[float | None, Field(ge=10, le=150)] = None
    """Horizontal field of view of the camera in degrees.  [default: about 58]"""
    camera_height: Annotated[float, Field(ge=0.3, le=10)] = 1.35
    """Height of the camera above the road in meters."""
    size: Annotated[FrameSize, Option("WxH")] = "1024x512"
    """Frame size."""
    fps: Annotated[float, Field(ge=1, le=120)] = 25.0
    """Frame rate."""
    pairs: Annotated[int | None, Field(ge=2, le=_MAX_DRIVES), Option("N", several="never")] = None
    """Render a training set of N drives instead: frames, labels, instances, flow and occlusion. By default, each has 33 frames of
    512x256, and its own road, traffic, camera, speed and frame rate. The same command resumes it."""
    maps: Annotated[Path | None, Option("FOLDER", several="never")] = None
    """With --pairs: also render a street for each video or folder of label maps in this folder."""
    plain_facades: Annotated[bool, Option(several="never")] = False
    """With --pairs: give all houses one of three similar facades, which a small network learns sooner."""
    truth: Annotated[bool, Option(several="never")] = False
    """With --pairs: also write what street-hd learns from: depth, camera motion, whole boxes, styles and places on objects. This
    takes about 40 seconds and 30 MB for each drive."""
    seed: Seed = 0
    overwrite: Overwrite = False

    @model_validator(mode="after")
    def _stops_for_cross_traffic(self) -> GenerateDrive:
        if self.speed and self.road == "junctions" and self.traffic != "none":
            raise ConfigError(
                f"at a steady `speed` of {self.speed:g}, the car would run into the cross traffic of junctions",
                hint="leave out `speed`, or choose another `road`, such as turns",
            )
        return self

    def unused(self) -> Unused:
        """The options of a single drive, or those of a data set."""
        if self.pairs is None:
            yield "without `pairs`", ("maps", "plain_facades", "truth")
        else:
            yield "with `pairs`", ("instances", "overwrite")

    def places(self) -> list[durable.Output]:
        """Both maps, the label table and the scene file."""
        if self.pairs is not None:
            return []
        maps = [output_place(place, kind="labels") for place in (self.out, self._instances())]
        return [*maps, durable.Output(table_path(self.out)), durable.Output(scene_path(self.out))]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write one drive, or a data set."""
        return self._write_maps(claim) if self.pairs is None else self._write_pairs(self.pairs)

    def _drive_fields(self) -> dict[str, Any]:
        """Return the options that were given as the fields of a `Drive`, which has the same defaults."""
        from vidgen.models.geometry.pinhole import focal_length_of

        fields = self._given("road", "traffic", "side", "speed", "fps")
        if self._given("camera_height"):
            fields["height_m"] = self.camera_height
        if self.fov is not None:
            fields["focal_length"] = focal_length_of(self.fov)
        return fields

    def _given(self, *names: str) -> dict[str, Any]:
        return self.model_dump(include=set(names), exclude_unset=True, exclude_none=True)

    def _write_pairs(self, num_drives: int) -> dict[str, Any]:
        """Render the drives that the data set lacks."""
        from vidgen.data.rendered import writing
        from vidgen.data.rendered.facades import with_plain_facades
        from vidgen.data.rendered.shots import GeneratedShot
        from vidgen.data.rendered.truth import files as truth_files
        from vidgen.inference.model import load
        from vidgen.training.data import rendered_drives as files

        root, street = self.out.expanduser(), load("street", device="cpu")
        assert street.table is not None
        given = self._given("seconds", "road", "traffic", "side", "speed", "fov", "camera_height", "size", "fps")
        options = {"seed": self.seed, "size": _PAIR_SIZE, "plain_facades": self.plain_facades, **given}
        library = with_plain_facades(street.library) if self.plain_facades else street.library
        size = rows_and_columns(options["size"])
        choose = partial(GeneratedShot.choose, self.seed, size=size, seconds=given.get("seconds"), fixed=self._drive_fields())
        generated = {f"drive-{number:04}": choose(number) for number in range(num_drives)}
        labeled = {} if self.maps is None else writing.labeled_shots(self.maps.expanduser(), street.table, size, self.seed)

        # The folder itself is not claimed, since its finished drives are kept.
        with durable.claim([root / files.DESCRIPTION], overwrite=True):
            files.begin(root, options)
            counts = writing.complete(root, [generated, labeled], library, street.table)
            if self.truth:
                counts |= truth_files.complete(root, num_drives, self.seed, self._drive_fields(), street.library)
            return {"root": str(self.out), **counts}

    def _write_maps(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the maps, a frame at a time."""
        from vidgen.data.drives import TABLE, Drive
        from vidgen.data.drives.scene_file import write_scene

        num_frames, rate = max(1, round(self.seconds * self.fps)), Fraction(self.fps).limit_denominator(1001)
        generated = Drive(self.seed, size=rows_and_columns(self.size), **self._drive_fields())
        frames = generated.frames(num_frames)
        opened = partial(open_sink, time_base=1 / rate, frame_rate=rate, kind="labels", overwrite=self.overwrite, claim=claim)
        with durable.together():
            with opened(self.out) as labels, opened(self._instances()) as instances:
                for number, frame in enumerate(progress.follow(frames, "driving", num_frames)):
                    labels.write(TABLE.colorize(frame.labels), number)
                    instances.write(frame.instances, number)
            durable.write_json(table_path(self.out), TABLE.by_color.to_dict())
            write_scene(generated, self.out.expanduser(), self._instances().expanduser())
        return {
            "labels": str(self.out),
            "instances": str(self._instances()),
            "scene": str(scene_path(self.out)),
            "frames": num_frames,
        }

    def to_text(self, result: Mapping[str, Any]) -> str:
        """What was written, and the command that makes a street of it."""
        if self.pairs is not None:
            return (
                f"The data set has {result['frames']} frames. Of its drives, {result['train']} are for training and"
                f" {result['val']} for validation. To train on it:\nvidgen train {quoted(self.out)} --time-limit 1h"
            )
        rate = "" if self.out.suffix.lower() == ".mkv" else f" --fps {self.fps:g}"
        return (
            f"Wrote {result['frames']} frames. To make a video of them:\n"
            f"vidgen translate street-hd {quoted(self.out)} --instances {quoted(self._instances())}{rate} -o street.mp4"
        )

    def _instances(self) -> Path:
        out = self.out.resolve() if self.out.name in ("", "..") else self.out
        mark = ".instances" if out.suffix else "-instances"
        return self.instances or out.parent / f"{out.stem}{mark}{out.suffix}"


def drive(out: Path | str, **options: Any) -> dict[str, Any]:
    """See `GenerateDrive`."""
    return call(GenerateDrive, out=out, **options)
