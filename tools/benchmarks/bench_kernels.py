"""The share of CPU time that each family of kernels saves, by switching it off. A family must save 5 % of some command.

    python tools/benchmarks/bench_kernels.py [WORKLOAD ...]

All variants of a workload take turns, on one thread in fp32, so that other load affects them equally. Startup is not counted.
"""

from __future__ import annotations

import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import numpy as np

import vidgen
from flow.engines import Dis
from vidgen.data.street import Street, write_clip
from vidgen.media import labels
from vidgen.models import translators
from vidgen.models.runtime import limit_threads
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import ModelCard
from vidgen.system import heap
from vidgen.training.recorder import Recorder


def never(*_: object, **__: object) -> bool:
    """Replaces the condition under which a kernel is used."""
    return False


NO_COMPILER = SimpleNamespace(suit=never, fit=never)
SEARCH = Dis()._search
OPENCV_FLOW = {"kernels.dis._estimate": lambda first, second, _: SEARCH(first, second).transpose(2, 0, 1)}
SWITCHES: dict[str, dict[str, object]] = {
    "none": {},
    "Winograd": {"kernels.winograd.pays": never, "networks.trainable_convolution.TrainableWinograd._pays": never},
    "bottleneck": {"networks.efficientnet.compiler": NO_COMPILER},
    "label borders": {"networks.fast_convolution.ByBorders.applies": never},
    "warps": {"networks.warps.compiler": NO_COMPILER, "networks.tiled_noise.compiler": NO_COMPILER},
    "embedding": {"networks.compact_embedding.compiler": NO_COMPILER},
    "surfaces": {"networks.planes.compiler": NO_COMPILER, "vid2vid.blocks.neural_textures.compiler": NO_COMPILER},
    "optical flow": OPENCV_FLOW,
    "all": {"kernels.machine_code.is_wanted": never, **OPENCV_FLOW},
}
Times = dict[str, list[float]]


@contextmanager
def without(family: str) -> Iterator[None]:
    """A context in which torch does the work of a family."""
    with ExitStack() as stack:
        for target, value in SWITCHES[family].items():
            stack.enter_context(patch(f"vidgen.{target}", value))
        yield


def translation(model: str | Path, size: tuple[int, int], num_frames: int, families: list[str], _: Path) -> Times:
    """Seconds of each frame after the first two, which compile."""
    sessions, times = {}, {family: [] for family in families}
    for frame in Street(1, *size).frames(num_frames + 2):
        for family in families:
            with without(family):
                if family not in sessions:
                    sessions[family] = vidgen.load(model, device="cpu", precision="fp32").session(size, work_size="input")
                started = time.process_time()
                sessions[family].step(frame.labels)
                times[family].append(time.process_time() - started)
    return {family: seconds[2:] for family, seconds in times.items()}


def published(families: list[str], folder: Path) -> Times:
    """The generator of the vid2vid paper at a quarter of its width, with random weights."""
    module, size = translators.find("vid2vid"), (128, 256)
    config = module.Config(num_labels=35, first_frame="zeros", generator={"base_channels": 32}).for_use()
    card = ModelCard(config, {"labels": {"num_classes": 35}}, labels.plain(35), size)
    (folder / "model.safetensors").write_bytes(pack(module.build(config, {}).state_dict(), card.metadata()))
    return translation(folder / "model.safetensors", size, 5, families, folder)


def training(families: list[str], folder: Path) -> Times:
    """Seconds of the first updates of `vidgen train CLIP`."""
    write_clip(folder / "data", Street(1, 144, 256), 12)
    ends, switch = [], ExitStack()

    def step_done(*_: object) -> bool:
        switch.close()
        switch.enter_context(without(families[len(ends) % len(families)]))
        ends.append(time.process_time())
        return False

    sets = [f"data.root={folder / 'data'}", "data.target=images", "data.condition.labels.folder=labels", "data.workers=0"]
    sets.append("data.cache_mb=0")  # crops, which most updates use, have no cached flow
    with switch, patch.object(Recorder, "step_done", step_done):
        vidgen.train(
            "vid2vid/one_clip_lean", folder / "run", sets=sets, steps=8 * len(families) + 1, precision="fp32", device="cpu"
        )
    return {family: np.diff(ends)[index :: len(families)].tolist()[1:] for index, family in enumerate(families)}


WORKLOADS: dict[str, tuple[Callable[[list[str], Path], Times], list[str]]] = {
    "compact": (partial(translation, "any", (272, 480), 14), ["Winograd", "warps", "embedding"]),
    "street": (partial(translation, "street", (512, 1024), 14), ["Winograd", "warps", "surfaces"]),
    "published": (published, ["Winograd", "label borders"]),
    "training": (training, ["Winograd", "bottleneck", "optical flow"]),
}

if __name__ == "__main__":
    heap.keep_freed_memory()
    limit_threads(1)
    for name in sys.argv[1:] or WORKLOADS:
        measure, used = WORKLOADS[name]
        with tempfile.TemporaryDirectory() as temporary:
            found = measure(["none", *used, "all"], Path(temporary))
        base = found.pop("none")
        saved = ", ".join(f"{family} {1 - np.median(np.divide(base, seconds)):.0%}" for family, seconds in found.items())
        print(f"{name}: {1000 * np.median(base):.0f} ms; saved by {saved}", flush=True)
