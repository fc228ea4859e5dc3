"""`vidgen data`: check, preview, import and pack data sets.

torch is imported only to read a training configuration.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field

from vidgen.app.commands.functions import call
from vidgen.errors import InputError, OutputError, PartialFailure
from vidgen.media import labels, paths
from vidgen.models.conditions.settings import FileInput
from vidgen.system import durable
from vidgen.system.config import load
from vidgen.system.tasks import Argument, Count, Option, Overwrite, Sets, Task, Unused
from vidgen.training.data import inspection, layouts, shards
from vidgen.training.data.inspection import Inspection
from vidgen.training.data.preview import write_preview
from vidgen.training.data.sequences import location, match_sequences, paths_of
from vidgen.training.data.settings import DataSettings, source_settings
from vidgen.training.survey.folders import find_layouts

_MAX_LISTED = 20


class Checked(Task):
    """A data set, read by a configuration or by the names of its folders."""

    root: Annotated[Path, Argument("ROOT")]
    config: Path | None = None
    set: Sets = ()

    def unused(self) -> Unused:
        """Changes to a configuration that is not given."""
        if self.config is None:
            yield "without `config`", ("set",)

    def reads(self) -> list[Path]:
        """List the label tables that the configuration or `set` names."""
        if self.config is None:
            return []
        settings = _configured(self.root, self.config, self.set)
        parts = [settings, *(source_settings(settings, source) for source in settings.sources.values())]
        tables = [part.condition.labels.table for part in parts if part.condition.labels is not None]
        return [file for table in filter(None, tables) for file in (Path(table), self.root / table) if file.is_file()]


class CheckData(Checked):
    """Check a data set by reading every file as in training.

    Lists all problems. Without --config, folder names determine the contents: images, labels, instances and further images.
    """

    examples = "vidgen data check datasets/street --write-labels classes.json"

    config: Path | None = None
    """Also check the data section of this configuration."""
    write_labels: Annotated[Path | None, Option("FILE", reads=False)] = None
    """Write a label table with all label values found."""
    overwrite: Overwrite = False

    def check(self) -> None:
        """Check that no file of 'vidgen label' is overwritten."""
        if self.write_labels is not None and not self.overwrite and labels.describes_label_maps(self.write_labels):
            raise OutputError(
                f"{paths.display(self.write_labels)}: is not a label table; it describes label maps written by 'vidgen label'",
                hint=f"choose another file, such as {paths.display(self.write_labels.with_name('classes.json'))}",
            )

    def places(self) -> list[durable.Output]:
        """The label table."""
        return [] if self.write_labels is None else [durable.Output(self.write_labels)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Inspect the data set.

        Returns:
            the interpretation; for each role, sequences, frames, sizes, and label values with their share; faults, which training
            refuses, and notes on things that training accepts but that may still be wrong. For a root with splits, "parts" holds
            this for each.
        """
        if self.config is None:
            found = [inspection.inspect_layout(layout) for layout in find_layouts(self.root)]
        else:
            found = [inspection.inspect(_configured(self.root, self.config, self.set), is_guess=False)]
        report = _as_dict(found[0]) if len(found) == 1 else {"root": str(self.root), "parts": [_as_dict(part) for part in found]}
        table = next((part.table for part in found if part.table is not None), None)
        if self.write_labels is not None and table is not None:
            durable.write_json(self.write_labels, table.to_dict())
            report["labels_written"] = str(self.write_labels)
        return report

    def to_text(self, result: Mapping[str, Any]) -> str:
        """An overview as text, followed by faults and notes."""
        return as_text(result)

    def enforce(self, result: Mapping[str, Any]) -> None:
        """Fail if there are faults."""
        enforce(result)


def check(root: Path, **options: Any) -> dict[str, Any]:
    """See `CheckData`."""
    return call(CheckData, root=root, **options)


def _configured(root: Path, config: Path, sets: Sequence[str]) -> DataSettings:
    from vidgen.training import settings as run_settings

    settings: DataSettings = load(config, run_settings.run_schema(), sets, {"data.root": str(root)}).data
    return settings


def enforce(report: Mapping[str, Any]) -> None:
    """Fail if a data set has faults.

    Raises:
        PartialFailure: `check` found faults.
    """
    count = sum(len(part["faults"]) for part in report.get("parts", [report]))
    if count:
        raise PartialFailure(f"{report['root']}: {count} {'fault' if count == 1 else 'faults'}; training would refuse this data")


def as_text(report: Mapping[str, Any]) -> str:
    """An overview as text, followed by faults and notes."""
    return "\n\n".join(_part_as_text(part) for part in report.get("parts", [report])) + (
        f"\nlabels_written  {report['labels_written']}" if "labels_written" in report else ""
    )


def _part_as_text(part: Mapping[str, Any]) -> str:
    lines = [f"root     {part['root']}", f"read as  {' '.join(part['read_as'])}"]
    lines += [f"training translates {part['translates']}"] if "translates" in part else []
    for role in part["roles"]:
        sizes = ", ".join(role["sizes"][:4]) + (f" and {len(role['sizes']) - 4} more" if len(role["sizes"]) > 4 else "")
        lines.append(f"{role['role']}: {role['holds']}, {role['sequences']} sequences, {role['frames']} frames, {sizes}")
        lines += [f"  {share:>8}  {name}" for name, share in role.get("classes", {}).items()]
    for title, entries in (("notes", part["notes"]), ("faults", part["faults"])):
        lines.append(f"{title}: {len(entries) or 'none'}")
        lines += [f"  {entry}" for entry in entries[:_MAX_LISTED]]
        lines += [f"  and {len(entries) - _MAX_LISTED} more"] if len(entries) > _MAX_LISTED else []
    return "\n".join(lines)


def _as_dict(found: Inspection) -> dict[str, Any]:
    roles = []
    for role in found.roles:
        entry: dict[str, Any] = {
            "role": role.name,
            "holds": role.kind,
            "sequences": len(role.sources),
            "frames": role.num_frames,
            "sizes": inspection.sizes_of(role),
        }
        total = sum(role.pixels.values())
        if total and found.table is not None:
            order = ["ignored", *found.table.names]
            entry["classes"] = {
                name: f"{100 * role.pixels[name] / total:.2f} %" for name in dict.fromkeys(order) if name in role.pixels
            }
        roles.append(entry)
    return {
        "root": str(found.settings.root),
        "read_as": inspection.described(found.settings),
        **({"translates": found.translates} if found.translates else {}),
        "roles": roles,
        "notes": found.notes,
        "faults": found.faults,
    }


class PackData(Checked):
    """Pack a data set into tar shards for training.

    Use the folder instead of the data set: data.root=shards. Training gives identical losses. The shards also work with webdataset.
    """

    examples = "vidgen data pack datasets/street -o shards"

    out: Annotated[Path, Option(also="-o")]
    """New folder for the shards and their index."""
    config: Path | None = None
    """Pack only the files used by the data section of this configuration."""
    max_megabytes: Annotated[float, Field(gt=0)] = 512.0
    """Approximate maximum size of a shard."""
    overwrite: Overwrite = False

    def places(self) -> list[durable.Output]:
        """The folder."""
        return [durable.Output(self.out, "folder")]

    def reads(self) -> list[Path]:
        """The data set."""
        return [self.root, *super().reads()]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write shards with an index; see `vidgen.training.data.shards`.

        Raises:
            InputError: training would refuse the data.
        """
        if self.config is None:
            found = [layout.data for layout in find_layouts(self.root)]
            if len(found) > 1 and found[0].flow is None:
                names = ", ".join(str(part.root) for part in found)
                apart = len({part.root for part in found}) > 1
                hint = f"pack each separately: {names}" if apart else "select the folders with a configuration"
                raise InputError(f"{paths.display(self.root)}: contains several data sets", hint=hint)
            settings = found[0]
        else:
            settings = _configured(self.root, self.config, self.set)
        if shards.is_packed(self.root):
            raise InputError(f"{paths.display(self.root)}: already packed")
        if settings.flow is not None:
            raise InputError(
                f"{paths.display(self.root)}: has ground-truth flow, which shards cannot hold", hint="train on the folder as it is"
            )
        roles: dict[str, dict[str, str | Path]] = {}
        for part in (settings, *(source_settings(settings, source) for source in settings.sources.values())):
            found_part = match_sequences(part)
            if found_part.faults:
                raise found_part.faults[0]
            maps, folder = found_part.sequences[0].labels, part.condition.labels and part.condition.labels.folder
            if folder == part.target and maps is not None and maps.paths != found_part.sequences[0].target.paths:
                raise InputError(
                    f"{paths.display(part.root / part.target)}: holds photos and their masks, but shards need separate folders",
                    hint="move the masks to a folder of their own",
                )
            for role in (FileInput("target", "picture", part.target), *part.condition.file_inputs):
                if role.folder is not None and role.folder not in roles:
                    roles[role.folder] = {name: location(part, role, path) for name, path in paths_of(part, role).items()}
        held = settings.model_dump(mode="json", include={"target", "condition", "pairs", "direction"})
        counts = shards.pack(self.root, roles, held, self.places()[0], max_bytes=round(self.max_megabytes * 2**20))
        return {"shards_written": str(self.out), **counts}


def pack(root: Path, out: Path, **options: Any) -> dict[str, Any]:
    """See `PackData`."""
    return call(PackData, root=root, out=out, **options)


class PreviewData(Task):
    """Draw a contact sheet, with label maps in color."""

    examples = "vidgen data preview datasets/street -o preview.png"

    root: Annotated[Path, Argument("ROOT")]
    out: Annotated[Path, Option(also="-o")]
    """Image to write (.png)."""
    num_columns: Count = 4
    """Frames per sequence."""
    edge_maps: bool = False
    """Show the steps from images to edge maps."""
    overwrite: Overwrite = False

    def places(self) -> list[durable.Output]:
        """The sheet."""
        return [durable.Output(self.out)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the sheet."""
        return {"preview": str(self.out), "rows": write_preview(self.root, self.out, self.num_columns, of_edge_maps=self.edge_maps)}


def preview(root: Path, out: Path, **options: Any) -> dict[str, Any]:
    """See `PreviewData`."""
    return call(PreviewData, root=root, out=out, **options)


class ImportData(Task):
    """Convert a well-known data set for training.

    NAME is cityscapes, cityscapes_sequence (snippets of 30 frames), camvid, kitti, bdd100k, carla, ade20k, coco_stuff, voc,
    mapillary, facades (pairs joined in one image, as for pix2pix) or openpose (keypoints with their frames or video). Also writes
    label tables and prints the settings for training.
    """

    examples = "vidgen data import cityscapes downloads/cityscapes -o datasets/cityscapes"

    name: Annotated[
        Literal[
            "cityscapes",
            "cityscapes_sequence",
            "camvid",
            "kitti",
            "bdd100k",
            "carla",
            "ade20k",
            "coco_stuff",
            "voc",
            "mapillary",
            "facades",
            "openpose",
        ],
        Argument("NAME"),
    ]
    folder: Annotated[Path, Argument("FOLDER")]
    out: Annotated[Path, Option(also="-o")]
    """New folder for the data set."""
    copy_: bool = False
    """Copy the files instead of linking them."""
    overwrite: Overwrite = False

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Convert it to the layout for training; see `layouts`.

        Returns:
            root, counts and training settings for each part of the data set.
        """
        found = layouts.read_layout(self.name, self.folder)
        parts = layouts.write_layout(found, self.out, copy=self.copy_, overwrite=self.overwrite)
        return {"data": str(self.out), "files": "copies" if self.copy_ else "links", "parts": parts}
