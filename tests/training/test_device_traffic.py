"""A step on a GPU must not wait for it. These tests count what crosses between the CPU and a simulated GPU."""

import math
import traceback
from collections import Counter
from pathlib import Path
from types import SimpleNamespace

import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

import vidgen
from tests import simulated_gpu, tiny
from tests.training.test_loop import Numbers
from vidgen.models.networks.features import Vgg16Features
from vidgen.models.runtime import Runtime
from vidgen.training.data.streams import Streams
from vidgen.training.loop import LoopSettings, Trainer
from vidgen.types import Batch, Condition, Stage

pytestmark = pytest.mark.gpu

PACKAGES = Path(vidgen.__file__).parent
DATA = ["data.root=data", "data.condition.labels={num_classes: 4}", "data.width=64", "data.height=64", "data.frames=null"]
DATA += [
    "train.stretch=1e-6",
    "train.batch_size=2",
    "train.micro_batch_size=2",
    "train.sample_every_steps=0",
    "train.precision=bf16",
]
RECIPES = {
    "vid2vid/street_photos_gpu": [
        "model.generator.channels=[8, 8, 8]",
        "model.generator.feature_networks=[vgg16]",
        "model.discriminators.base_channels=4",
        "model.schedules.0.clip_frames=2",
        "train.pretrained={vgg16: vgg16.pth}",
    ],
    "vid2vid/street": [
        "data.condition.instances=labels",
        "model.generator.base_channels=4",
        "model.generator.num_blocks=1",
        "model.generator.foreground_labels=[1]",
        "model.discriminators.base_channels=4",
        "model.discriminators.num_layers=2",
        "model.schedules=[{epochs: 1, decay_epochs: 0, clip_frames: 7, window_frames: 4, max_window_frames: 4}]",
        "model.losses.perceptual_weight=0",
        "train.ema_decay=0.99",
    ],
}


class Traffic(TorchDispatchMode):
    """Counts the operations that read from the GPU, and those that need values from the CPU, by the lines that call them."""

    def __init__(self):
        super().__init__()
        self.reads, self.uploads, self.uploaded_bytes = Counter(), Counter(), 0

    def __torch_dispatch__(self, operation, types, args=(), kwargs=None):
        result = operation(*args, **(kwargs or {}))
        given, made = ([leaf for leaf in tree_leaves(each) if isinstance(leaf, torch.Tensor)] for each in (args, result))
        is_on_gpu = any(not tensor.is_cpu for tensor in given)
        if is_on_gpu and (any(tensor.is_cpu for tensor in made) or _depends_on_values(operation, given)):
            self.reads[_caller()] += 1
        is_copy = operation.overloadpacket in (torch.ops.aten._to_copy, torch.ops.aten.copy_)
        if any(not tensor.is_cpu for tensor in made):
            for tensor in (tensor for tensor in given if tensor.is_cpu and (tensor.ndim or is_copy)):
                self.uploads[_caller()] += 1
                self.uploaded_bytes += tensor.nbytes
        return result


def _caller():
    frame = next(frame for frame in reversed(traceback.extract_stack()) if Path(frame.filename).is_relative_to(PACKAGES))
    return f"{Path(frame.filename).name}:{frame.lineno}"


def _depends_on_values(operation, given):
    """Whether it returns a number, or a tensor whose shape only the values tell."""
    if operation.overloadpacket is torch.ops.aten.index:
        return any(index.dtype == torch.bool for index in given[1:])
    return bool({torch.Tag.data_dependent_output, torch.Tag.dynamic_output_shape} & set(operation.tags))


def _watched(monkeypatch, owner, name):
    calls, method = [], getattr(owner, name)

    def watched(*arguments, **options):
        with Traffic() as traffic:
            calls.append(traffic)
            return method(*arguments, **options)

    monkeypatch.setattr(owner, name, watched)
    return calls


@pytest.fixture
def train(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tiny.write_data(tmp_path / "data", 2, num_frames=10)
    torch.save(Vgg16Features().state_dict(), "vgg16.pth")
    return lambda recipe: vidgen.train(Path(recipe), "run", sets=[*DATA, *RECIPES[recipe]], device=simulated_gpu.install())


@pytest.mark.parametrize("recipe", RECIPES)
def test_the_updates_of_a_step_can_be_one_graph_and_their_losses_are_read_once(train, recipe, monkeypatch):
    updates, steps = _watched(monkeypatch, Trainer, "_updates"), _watched(monkeypatch, Trainer, "_step")
    stages, begin = [], Trainer.begin_stage
    monkeypatch.setattr(Trainer, "begin_stage", lambda self, index: (stages.append(self.stages[index]), begin(self, index)))
    assert train(recipe)["steps"] == len(updates)
    assert all(stage.is_capturable for stage in stages)
    assert [place for each in updates for place in (*each.reads, *each.uploads)] == []
    assert [each.reads.total() for each in steps] == [1] * len(steps)


def test_streams_are_cut_on_the_device_from_a_few_numbers(train, monkeypatch):
    batches = _watched(monkeypatch, Streams, "batch")
    train("vid2vid/street_photos_gpu")
    assert not any(each.reads for each in batches)
    assert 0 < max(each.uploads.total() for each in batches) <= 5
    assert batches[-1].uploaded_bytes < 3 * 64 * 64  # less than one frame


@pytest.mark.parametrize("optimizer", ["adam", "muon"])
def test_a_gpu_skips_a_diverged_update_by_itself(optimizer):
    runtime = Runtime(torch.device(simulated_gpu.install()), use_bf16=False)
    translator = Numbers()
    translator.generator.kernel = torch.nn.Parameter(torch.ones(24, 24, 1, 1))
    translator.losses = lambda phase, step, batch, *_: {phase.name: sum(map(torch.sum, phase.parameters())) * batch.target.mean()}
    settings = LoopSettings(0, None, None, max_nonfinite_steps=1, max_steps=None, optimizer=optimizer)
    trainer, weights = Trainer(runtime.prepare(translator), [Stage("numbers", 3, 0.1, 0.1)], settings, {}, runtime), []

    def step_done(record, _):
        weights.append((record.skipped_updates, [parameter.sum().item() for parameter in translator.parameters()]))

    frames = [torch.full((1, 1, 3, 2, 2), value) for value in (1.0, math.nan, 1.0)]
    trainer.run(
        lambda step: [(range(1), Batch(Condition(frames=frames[step]), frames[step]))], SimpleNamespace(step_done=step_done)
    )
    skips, (before, skipped, after) = zip(*weights, strict=True)
    assert skips == (0, 2, 0)
    assert skipped == before
    assert all(later < earlier for later, earlier in zip(after, before, strict=True))
