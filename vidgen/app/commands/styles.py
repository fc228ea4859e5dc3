"""`vidgen styles`: find typical styles of each class in a data set."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from vidgen.errors import ConfigError
from vidgen.system import durable, progress
from vidgen.system.tasks import Argument, Compute, Count, Option, Overwrite, Seed

if TYPE_CHECKING:
    from vidgen.inference.model import Model
    from vidgen.inference.styles import ObjectFeatures
    from vidgen.training.data.settings import DataSettings


class StylesOfClasses(Compute):
    """Cluster the styles of each class in a data set.

    For models with a feature encoder (pix2pixHD).
    """

    examples = "vidgen styles runs/city datasets/city -o runs/city/styles.safetensors"

    model: Annotated[Path, Argument("MODEL")]
    data: Annotated[Path, Argument("DATA")]
    out: Annotated[Path, Option(also="-o")]
    """File to write (.safetensors); found automatically in the run folder."""
    num_styles: Count = 10
    """Maximum number of styles per class."""
    seed: Seed = 0
    overwrite: Overwrite = False

    def places(self) -> list[durable.Output]:
        """The file."""
        return [durable.Output(self.out)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Find the styles in the images of a data set with the layout of the model's training data.

        Returns:
            the number of styles and of objects per class.
        """
        from vidgen.app.commands.inputs import load_model
        from vidgen.inference.styles import Styles, cluster, gather

        loaded = load_model(self.model, self)
        gathered = gather(_objects(loaded, self.data))
        found = Styles(cluster(gathered, self.num_styles, seed=self.seed), {"model_sha256": loaded.sha256, "data": str(self.data)})
        found.write(self.out)
        names = loaded.table.names if loaded.table else ()
        counts = {
            names[label] if names else str(label): f"{len(centers)} styles of {len(gathered[label])} objects"
            for label, centers in found.centers.items()
        }
        return {"output": str(self.out), "channels": found.num_channels, "classes": counts}


def _objects(loaded: Model, data: Path) -> Iterator[ObjectFeatures]:
    """The features of every object of every image of the data set."""
    from vidgen.training.data.clips import Clips
    from vidgen.training.data.sequences import find_sequences

    if not loaded.num_style_channels or loaded.table is None:
        raise ConfigError(f"{loaded.path}: this model has no feature encoder and thus no styles")
    whole = _data_settings(loaded, data)
    sequences = find_sequences(whole)
    clips = Clips(whole, sequences, loaded.table, seed=0, size_multiple=loaded.translator.size_multiple, flow=None)
    for index, sequence in enumerate(sequences):
        for frame in progress.follow(range(sequence.num_frames), f"reading {sequence.name}", sequence.num_frames):
            batch = clips.excerpt(index, frame, 1, 0)
            yield from loaded.object_features(batch.target, batch.condition)


def _data_settings(loaded: Model, data: Path) -> DataSettings:
    """Settings for reading the data set: those of the model's run if available, otherwise stills or sequences of its size."""
    from vidgen.media import images
    from vidgen.training import settings as run_settings
    from vidgen.training.data.settings import DataSettings

    config = loaded.path.parents[2] / "config.yaml" if len(loaded.path.parents) > 2 else None
    if config is None or not config.is_file():
        height, width = loaded.trained_size
        target = data / DataSettings.model_fields["target"].default
        pairs: Literal["stills", "sequences"] = "stills" if any(map(images.is_image, target.glob("*"))) else "sequences"
        return DataSettings(root=data, condition=loaded.condition, pairs=pairs, width=width, height=height)
    trained = run_settings.load_run_config(config, []).data
    changes: dict[str, Any] = {"root": data, "crop_width": None, "crop_height": None}
    if data.resolve() != trained.root.resolve():
        changes |= {"sequences": None, "frames": None}
    return trained.model_copy(update=changes)
