"""Opens the data of a plan, and builds its networks."""

import logging
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import torch

from flow.engines import Engine, create_engine
from flow.engines import describe as describe_engine
from flow.errors import FlowError
from vidgen.errors import ConfigError, InputError, VidgenError
from vidgen.media.labels import LabelTable
from vidgen.models import translators
from vidgen.models.networks.features import Vgg19Features
from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Networks, Translator
from vidgen.models.weights import checkpoints, pretrained
from vidgen.models.weights.model_file import read_card
from vidgen.system import plugins
from vidgen.system.threads import in_order
from vidgen.training import parallel, preflight, run
from vidgen.training import settings as run_settings
from vidgen.training.data.clips import Clips
from vidgen.training.data.excerpts import excerpts
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.data.reference_flow import CachedFlow, FlowFiles
from vidgen.training.data.rendered_sources import Canvases
from vidgen.training.data.sequences import Sequence as ClipSequence
from vidgen.training.data.sequences import find_classes, find_sequences, find_table, validation_of, with_alignment
from vidgen.training.data.streams import Streams
from vidgen.training.held_out import without_held_out
from vidgen.training.loop import Groups, LoopSettings
from vidgen.training.plan import Plan
from vidgen.training.recorder import sample_batches
from vidgen.training.resuming import check_same_classes
from vidgen.training.run import Folder
from vidgen.training.settings import FlowSettings, RunSettings
from vidgen.training.survey.doubts import refuse_faults
from vidgen.training.survey.pair_checks import Alignment, PairCheck, check_label_maps, check_pairs, has_checked_pairs
from vidgen.training.timing import Pace, TimeLimit, measure
from vidgen.types import Stage

log = logging.getLogger(__name__)

_MEASURING_SECONDS = 20.0
"""Maximum time for measuring the speed of a training without a time limit."""


@dataclass(frozen=True)
class Prepared:
    """All that a training needs.

    Attributes:
        settings: those of the plan, with the numbers that the model takes from the data.
        translator: for a dry run, without values.
        samples: the clips that samples show.
        doubts: what the check of the pairs found and did about it, a line each.
    """

    plan: Plan
    settings: RunSettings
    runtime: Runtime
    table: LabelTable | None
    loaded: pretrained.Loaded
    translator: Translator[Any]
    clips: Clips
    stages: tuple[Stage, ...]
    samples: Clips
    doubts: tuple[str, ...] = ()

    @property
    def networks(self) -> Networks:
        """The pretrained networks, by name."""
        return self.loaded.networks

    @property
    def loop_settings(self) -> LoopSettings:
        """The settings that the trainer reads."""
        train = self.settings.train
        return LoopSettings(
            seed=train.seed,
            ema_decay=train.ema_decay,
            max_grad_norm=train.max_grad_norm,
            max_nonfinite_steps=train.max_nonfinite_steps,
            max_steps=train.max_steps,
            optimizer=train.optimizer,
            muon_momentum=train.muon_momentum,
            accumulate=train.accumulate,
            cuda_graphs=train.cuda_graphs,
        )

    def groups(self, stage: Stage, step: int, progress: float = 0.0) -> Groups:
        """Return this process's clips for one step."""
        count, primer_frames = self.settings.train.batch_size, self.translator.num_primer_frames
        read = partial(self.clips.batch, stage, step, primer_frames=primer_frames, batch_size=count, progress=progress)
        shares = parallel.share_of(count, self.settings.train.micro_batch_size)
        return [(indices, read(indices).map(self.runtime.pinned)) for indices in shares]

    def measure(self, limit: TimeLimit | None = None) -> Pace:
        """Measure the cost of the run's steps here, within a share of the limit or a few seconds."""

        def batches(stage: Stage, steps: Iterable[int]) -> Generator[Groups]:
            return in_order(
                lambda step: self.groups(stage, step), iter(steps), self.settings.data.num_workers(self.runtime.device.type)
            )

        seconds = _MEASURING_SECONDS if limit is None else limit.for_measuring
        parts = self.translator, self.stages, self.loop_settings, self.networks, self.runtime
        return measure(*parts, batches, seconds=seconds, limit=limit)


def prepare(planned: Plan, folder: Folder, runtime: Runtime, *, dry_run: bool, replan: Callable[[Alignment], Plan]) -> Prepared:
    """Check and correct the data of a new run, say what was planned, and build the model and its clips.

    Args:
        replan: gives the plan for corrected pairs. Misaligned ones show another change than the one to learn.

    Raises:
        VidgenError: the data or a pretrained network cannot be used; the message lists all such problems.
    """
    parallel.check_share(planned.settings.train.batch_size, planned.settings.train.micro_batch_size, parallel.world_size())
    refuse_faults(planned.faults)
    with preflight.reporting_all(planned.settings):
        has_stored_flow = planned.settings.train.flow.engine == "folder" and planned.settings.data.paired_video is None
        is_aligned_anew = planned.is_new and has_checked_pairs(planned.settings.data) and not has_stored_flow
        settings, sequences, table = _open_data(planned.settings.with_data(alignment={}) if is_aligned_anew else planned.settings)
        found = _compared(settings, sequences, table) if is_aligned_anew else PairCheck((), {})
        doubts = tuple(refuse_faults(found.doubts))
        if found.alignment:
            planned = replan(found.alignment)
            settings, sequences = planned.settings.with_data(alignment=found.alignment), with_alignment(sequences, found.alignment)
        if planned.is_new:
            preflight.check_label_table(settings, sequences, table)
            _announce(planned, doubts)
        elif table and folder.has_checkpoint and getattr(settings.model, "num_labels", 0) not in (0, table.num_classes):
            check_same_classes(read_card(folder.path)[0].table, table, folder.path)
        size = _size_of(settings, sequences, table)
        settings = run.follow_data(settings, table, size)
        loaded = _pretrained(settings, runtime)
    torch.manual_seed(settings.train.seed)
    translator = _shapes_of(settings, loaded) if dry_run else build(settings, loaded, runtime)
    flow = _flow_engine(settings.train.flow) if translator.needs_flow else None
    learned = without_held_out(settings.data, sequences)
    clips = _training_clips(settings, learned, table, size, translator.size_multiple, flow, runtime, dry_run=dry_run)
    stages = run.stages(settings, clips)
    clips.check(stages, translator.num_primer_frames)
    samples = _sample_clips(settings, clips, translator, is_new=planned.is_new, dry_run=dry_run)
    return Prepared(planned, settings, runtime, table, loaded, translator, clips, stages, samples, doubts)


def build(settings: RunSettings, loaded: pretrained.Loaded, runtime: Runtime) -> Translator[Any]:
    """Return an untrained translator on the run's device."""
    translator = run.build(settings, loaded.networks)
    runtime.prepare(translator)
    return translator


def checks_pairs(settings: RunSettings) -> bool:
    """Whether the data are paired video that is checked before the training, and compared with the results after it."""
    return settings.data.paired_video is not None and settings.data.paired_video.is_checked


def _open_data(settings: RunSettings) -> tuple[RunSettings, list[ClipSequence], LabelTable | None]:
    sequences = find_sequences(settings.data)
    settings = settings.model_copy(update={"data": find_classes(settings.data, sequences)})
    return settings, sequences, find_table(settings.data, sequences)


def _compared(settings: RunSettings, sequences: list[ClipSequence], table: LabelTable | None) -> PairCheck:
    if table is not None:
        return check_label_maps(sequences, table)
    return check_pairs(sequences, may_differ=settings.data.paired_video is None)


def _size_of(settings: RunSettings, sequences: list[ClipSequence], table: LabelTable | None) -> tuple[int, int]:
    return Clips(settings.data, sequences, table, seed=settings.train.seed, size_multiple=1, flow=None).size


def _announce(planned: Plan, doubts: Sequence[str]) -> None:
    if parallel.rank() == 0:
        for reason in planned.reasons:
            log.info("%s", reason)
        for warning in (*planned.warnings, *doubts):
            log.warning("%s", warning)


def _sample_clips(settings: RunSettings, clips: Clips, translator: Translator[Any], *, is_new: bool, dry_run: bool) -> Clips:
    """Return the validation data if there are any with enough frames, or else the clips of the training.

    Raises:
        InputError: a new run has validation data that cannot be read. A run that has begun goes on without them.
    """
    try:
        if settings.train.sample_every_steps and (data := validation_of(run_settings.data_as_learned(settings))):
            sequences = [found for found in find_sequences(data) if found.num_frames > translator.num_past_frames]
            if sequences and not dry_run:
                shown = clips.for_validation(data, sequences)
                sample_batches(shown, settings.train.sample_frames, translator.num_past_frames)
                return shown
    except InputError as error:
        if is_new:
            hint = "mend them, or train without samples: `set` train.sample_every_steps=0"
            raise InputError(f"the validation data cannot be used: {error}", hint=hint) from error
        log.warning("samples show training data, since the validation data cannot be used: %s", error)
    return clips


def _training_clips(
    settings: RunSettings,
    sequences: list[ClipSequence],
    table: LabelTable | None,
    size: tuple[int, int],
    size_multiple: int,
    flow: Engine | None,
    runtime: Runtime,
    *,
    dry_run: bool,
) -> Clips:
    """Prepare the data; for a dry run, no more than a few steps need."""
    data, canvas, seed = run_settings.data_as_learned(settings), settings.data.condition.canvas, settings.train.seed
    if canvas is not None and canvas.library is not None:
        canvas = canvas.model_copy(update={"num_photos": 1, "num_pairs": 1, "num_drills": 0}) if dry_run else canvas
        return plugins.find("canvas clips")(data, canvas, sequences, table, size, seed=seed, size_multiple=size_multiple)
    if data.paired_video is not None:
        return PairedClips(data, sequences, seed=seed, size_multiple=size_multiple)
    canvases: Canvases | None = None
    if canvas is not None and not dry_run:
        canvases = plugins.find("canvases")(canvas, sequences, table, size)
        sequences = sequences if data.condition.has_rough_copies else canvases.training_pairs()
    elif data.max_kept_frames is not None and not dry_run:
        largest = (round(size[0] * data.enlarge), round(size[1] * data.enlarge))
        sequences = excerpts(sequences, largest, max_frames=data.max_kept_frames)
    reference = None if flow is None else _reference_flow(settings, flow, sequences)
    if data.streams is not None and table is not None:
        streams = Streams(data, sequences, table, seed=seed, size_multiple=size_multiple, flow=reference, runtime=runtime)
        if not dry_run:
            streams.load()
        return streams
    return Clips(data, sequences, table, seed=seed, size_multiple=size_multiple, flow=reference, canvases=canvases)


def problems(settings: RunSettings) -> list[VidgenError]:
    """The errors that `train` would raise, without training: in data, label table, pretrained networks, flow engine, and in how the
    model fits the data. The model itself is built without values."""
    found: list[VidgenError] = []
    sequences: list[ClipSequence] = []
    table: LabelTable | None = None
    followed: RunSettings | None = None
    loaded: pretrained.Loaded | None = None
    with _noting(found):
        settings, sequences, table = _open_data(settings)
        followed = run.follow_data(settings, table, _size_of(settings, sequences, table))
    with _noting(found):
        declared = translators.find(settings.model.kind).pretrained(settings.model)
        loaded = pretrained.load(declared, settings.train.pretrained)
    with _noting(found):
        _reference_flow(settings, _flow_engine(settings.train.flow), sequences)
    with _noting(found):
        if settings.train.init is not None:
            checkpoints.find_weights(Path(settings.train.init))
    if followed is not None and loaded is not None:
        with _noting(found):
            translator = _shapes_of(followed, loaded)
            multiple = translator.size_multiple
            clips = Clips(settings.data, sequences, table, seed=settings.train.seed, size_multiple=multiple, flow=None)
            clips.check(run.stages(followed, clips), translator.num_primer_frames)
    return found


@contextmanager
def _noting(found: list[VidgenError]) -> Iterator[None]:
    try:
        yield
    except VidgenError as error:
        found.append(error)


def _shapes_of(settings: RunSettings, loaded: pretrained.Loaded) -> Translator[Any]:
    """The translator without values: on the meta device, which allocates no memory."""
    with torch.device("meta"):
        return run.build(settings, loaded.networks)


def _flow_engine(settings: FlowSettings) -> Engine:
    """The engine that estimates flow between real frames; DIS for frames without flow files.

    Raises:
        ConfigError: its weights are missing or cannot be used.
    """
    if settings.engine == "folder":
        return create_engine("dis")
    try:
        return create_engine(settings.engine, path=settings.weights, sha256=settings.sha256)
    except FlowError as error:
        raise ConfigError(f"train.flow: {error}", hint=error.hint) from error


def _reference_flow(whole: RunSettings, engine: Engine, sequences: Sequence[ClipSequence]) -> Engine | FlowFiles:
    """The source of reference flow for training clips.

    Raises:
        ConfigError: flow files are missing or do not match the sequences.
    """
    data, settings = whole.data, whole.train.flow
    if data.flow is not None:
        return FlowFiles.of_data(data, _lengths(sequences))
    if settings.engine == "folder":
        if settings.weights is None:
            raise ConfigError("train.flow: engine folder needs train.flow.weights, a folder of flow files for each sequence")
        return FlowFiles(settings.weights, _lengths(sequences))
    if settings.cache is None:
        return engine
    return CachedFlow(engine, describe_engine(settings.engine, settings.weights), settings.cache)


def _lengths(sequences: Sequence[ClipSequence]) -> dict[str, int]:
    return {sequence.name: sequence.target.count() for sequence in sequences}


def _pretrained(settings: RunSettings, runtime: Runtime) -> pretrained.Loaded:
    """The pretrained networks that the translator declares, on the run's device."""
    declared = translators.find(settings.model.kind).pretrained(settings.model)
    loaded = pretrained.load(declared, settings.train.pretrained)
    for network in loaded.networks.values():
        if isinstance(network, Vgg19Features):
            network.input_normalization = settings.train.perceptual_input_normalization
        runtime.prepare(network)
    return loaded
