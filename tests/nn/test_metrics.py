"""The metrics behave like other torchmetrics inside models, checkpoints and collections."""

from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import load_file, save_file

from tests.evaluation.test_findings import pan
from tests.evaluation.test_protocols import pair
from vidgen.errors import InputError
from vidgen.evaluation import evaluate
from vidgen.media.imaging.pixels import to_tensor

pytestmark = pytest.mark.long  # importing torchmetrics takes seconds

NOISY, CLEAN = (to_tensor(frames)[None] for frames in pair(3, 64, 64))


def psnr(**options: Any) -> Any:
    from vidgen.nn.metrics import VideoMetric

    return VideoMetric("psnr", **options)


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float16])
def test_sums_keep_their_precision_in_a_model_of_another_dtype(dtype: torch.dtype) -> None:
    expected = psnr()(NOISY, CLEAN).item()
    model = torch.nn.ModuleDict({"metric": psnr()})
    model["metric"].update(NOISY, CLEAN)
    model.to(dtype).type(dtype)
    model["metric"].update(NOISY, CLEAN)
    assert model["metric"].compute().item() == pytest.approx(expected)
    model["metric"].reset()
    assert model["metric"](NOISY, CLEAN).item() == pytest.approx(expected)
    assert psnr()(NOISY.to(dtype), CLEAN.to(dtype)).item() == pytest.approx(expected, abs=0.05)


def test_sums_follow_the_device_and_set_dtype() -> None:
    assert psnr().to("meta", torch.bfloat16).device.type == "meta"
    assert psnr().set_dtype(torch.float64)(NOISY, CLEAN).dtype == torch.float64


def test_a_metric_that_is_built_under_another_default_dtype_sums_in_float32() -> None:
    torch.set_default_dtype(torch.bfloat16)
    try:
        metric = psnr()
    finally:
        torch.set_default_dtype(torch.float32)
    assert metric(NOISY, CLEAN) == psnr()(NOISY, CLEAN)


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_sums_go_on_after_safetensors(dtype: torch.dtype, tmp_path: Path) -> None:
    first, second = psnr(), psnr()
    first.persistent(True)
    first.update(NOISY, CLEAN)
    save_file({name: state.to(dtype) for name, state in first.state_dict().items()}, tmp_path / "sums.safetensors")
    second.load_state_dict(load_file(tmp_path / "sums.safetensors"))
    for metric in first, second:
        metric.update(NOISY / 2, CLEAN)
    assert second.compute().dtype == torch.float32
    assert second.compute().item() == pytest.approx(first.compute().item(), abs=0.05)


@pytest.mark.parametrize("other", [{"options": {"fps": 10}}, {"value_range": (-2, 2)}])
def test_a_collection_keeps_metrics_apart_that_agree_on_the_first_batch(other: dict[str, Any]) -> None:
    from torchmetrics import MetricCollection

    together = MetricCollection({"plain": psnr(), "other": psnr(**other)}).clone()
    alone = psnr(**other)
    for batch in (CLEAN, CLEAN), (NOISY, CLEAN):
        together.update(*batch)
        alone.update(*batch)
    assert together.compute()["other"] == alone.compute() != together.compute()["plain"]


def test_the_look_distance_pools_the_frames_of_all_batches(real_weights: None) -> None:
    from vidgen.nn.metrics import LookDistance

    metric = LookDistance().to(torch.bfloat16)
    metric.update(NOISY[:, :1])
    assert metric.compute().isnan()
    with pytest.raises(InputError):
        metric.update(NOISY[:, :1], CLEAN * torch.nan)
    metric.update([NOISY[0, 1:2]], CLEAN[:, :2])
    report = evaluate(NOISY[0, :2], target=CLEAN[0, :2], metrics="look_distance", value_range=(-1, 1), layout="TCHW")
    assert metric.compute().item() == pytest.approx(report["look_distance"], rel=1e-3)


def test_a_mean_does_not_leave_out_frozen_clips() -> None:
    from vidgen.nn.metrics import Steadiness

    moving = to_tensor(pan(8))
    metric = Steadiness()
    with pytest.raises(InputError, match=r"no steadiness for clip 1 \(.*\), clip 2 "):
        metric.update([moving, moving[:1].expand_as(moving), moving[:1].expand_as(moving)])
    metric.update([moving])
    assert metric.compute() == Steadiness()([moving])
