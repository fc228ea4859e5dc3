"""Each protocol gives the value of an independent computation, and scores say how they were measured."""

import json
from itertools import pairwise
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from flow.engines import estimate
from tests.evaluation.test_measure import save
from tests.tiny_networks import clip_tensors, dino_tensors, filled, i3d_tensors
from vidgen.app.cli import main
from vidgen.errors import ConfigError, VidgenError
from vidgen.evaluation import evaluate
from vidgen.evaluation.metrics.backbones import ClipTransformer, DinoTransformer
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.networks import WeightsFile
from vidgen.evaluation.ranking import protocol_means
from vidgen.evaluation.report import MetricValue
from vidgen.media.imaging.pixels import to_tensor


def pair(num_frames: int, height: int = 56, width: int = 90) -> tuple[np.ndarray, np.ndarray]:
    """Return a noisy pan and the clean one."""
    random = np.random.default_rng(0)
    texture = cv2.resize(random.uniform(30, 220, (16, 32, 3)), (width + 2 * num_frames, height))
    clean = np.stack([texture[:, 2 * step : 2 * step + width] for step in range(num_frames)])
    return (clean + random.uniform(-20, 20, clean.shape)).astype(np.uint8), clean.astype(np.uint8)


@pytest.mark.long
def test_full_size_equals_scikit_image_even_with_a_black_frame() -> None:
    from skimage.metrics import peak_signal_noise_ratio, structural_similarity

    noisy, clean = pair(3, 401, 61)
    noisy[0], clean[0] = 1, 0
    report = evaluate(noisy, target=clean, protocol="full-size")
    settings = {"channel_axis": 2, "gaussian_weights": True, "use_sample_covariance": False}
    similarities = [structural_similarity(*frames, **settings) for frames in zip(clean, noisy, strict=True)]
    assert report["psnr"] == pytest.approx(np.mean(list(map(peak_signal_noise_ratio, clean, noisy, strict=True))), abs=1e-4)
    assert report["ssim"] == pytest.approx(np.mean(similarities), abs=1e-4)
    assert "Measured at 61x401, the full size." in report.table()


def test_fidelity_is_that_of_the_full_frames_however_small_the_other_inputs_are() -> None:
    noisy, clean = pair(2, 320, 200)
    names = ["psnr", "ssim", "ssim_luma", "ms_ssim", "tpsnr", "tssim"]
    full = evaluate(noisy, target=clean, metrics=names, eval_height=None)
    assert full["psnr"] == pytest.approx(np.mean(list(map(cv2.PSNR, noisy, clean, strict=True))), abs=1e-4)
    for options in {}, {"eval_height": 32}, {"source": clean[:, ::4, ::4]}:
        report = evaluate(noisy, target=clean, metrics=names, **options)
        assert [report[name] for name in names] == pytest.approx([full[name] for name in names])
        assert "PSNR and SSIM are measured at 200x320, the full size." in report.method()
    halved = evaluate(noisy, target=clean[:, ::2, ::2], metrics="psnr", eval_height=32)
    assert "PSNR and SSIM are measured at 100x160, the size of the target." in halved.method()


@pytest.mark.long
def test_a_stored_psnr_of_reduced_frames_is_not_ranked_with_one_of_full_frames(tmp_path: Path) -> None:
    noisy, clean = pair(2)
    report = evaluate(noisy, target=clean, metrics="psnr", eval_height=28)
    report.save(tmp_path / "new.json")
    stored = report.to_dict()
    del stored["provenance"]["fidelity_size"]
    (tmp_path / "old.json").write_text(json.dumps(stored))
    assert main(["report", str(tmp_path / "old.json"), str(tmp_path / "new.json"), "-o", str(tmp_path / "page.html")]) == 0
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert [text for text in ("cannot be compared", "[28, 44] / [56, 90]", "Scaling has raised") if text not in page] == []


def test_lai_has_the_published_mask_whatever_is_cached(tmp_path: Path) -> None:
    noisy, clean = pair(2)
    first, second = to_tensor(clean).split(1)
    forward, backward = (estimate(*images)[0].permute(1, 2, 0).numpy() for images in ((first, second), (second, first)))
    places = np.float32(np.dstack(np.meshgrid(range(90), range(56))) + forward)

    def warped(image: np.ndarray) -> np.ndarray:
        return cv2.remap(np.float32(image), places, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)

    def squared(vectors: np.ndarray) -> np.ndarray:
        return np.square(vectors).sum(axis=2)

    returns = squared(forward + warped(backward)) <= 0.01 * (squared(forward) + squared(warped(backward))) + 0.5
    gradient = sum(squared(np.diff(forward, axis=axis, append=forward.take([-1], axis))) for axis in (0, 1))
    mask = returns & (gradient <= 0.01 * squared(forward) + 0.002)
    expected = pytest.approx(np.square((warped(noisy[1]) - noisy[0]) / 255)[mask].mean(), rel=0.002)
    assert evaluate(noisy, source=clean, metrics="warp_error", cache=tmp_path)["warp_error@1"] != expected
    report = evaluate(noisy, source=clean, protocol="lai", cache=tmp_path)
    assert report["warp_error@1"] == expected
    assert "from dis, not from FlowNet2" in report.table()


def test_tof_leaves_out_the_border_and_the_ends() -> None:
    def flows(frames: np.ndarray) -> np.ndarray:
        grays = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames[2:-2]]
        return np.stack([cv2.calcOpticalFlowFarneback(*both, None, 0.5, 3, 15, 3, 5, 1.2, 0) for both in pairwise(grays)])

    noisy, clean = pair(7)
    report = evaluate(noisy, target=clean, protocol="tecogan", cache=None)
    assert report["tof_farneback"] == pytest.approx(np.linalg.norm(flows(noisy) - flows(clean), axis=3)[:, 12:44, 13:77].mean())
    assert "tLP was not computed; for the paper's, give https://" in report.table()


@pytest.mark.long
@pytest.mark.parametrize(("rows", "columns"), [(0, 3), (3, 0), (8, 38)])
def test_tecogan_crops_a_larger_result(rows: int, columns: int, caplog: pytest.LogCaptureFixture) -> None:
    noisy, clean = pair(6)
    larger = np.pad(noisy, ((0, 0), (0, rows), (0, columns), (0, 0)))
    report = evaluate(larger, target=clean, protocol="tecogan", compare={"exact": noisy}, cache=None)
    assert report["tof_farneback"] == report.compared["exact"]["tof_farneback"]
    assert f"cropped from {90 + columns}x{56 + rows}" in report.table()
    assert ("only the top left 90x56 pixels" in caplog.text) == (columns > 3)


@pytest.mark.long
def test_tlp_leaves_out_the_same_and_names_another_network(tmp_path: Path) -> None:
    from torchvision import models

    save_file(filled(models.squeezenet1_1()).state_dict(), tmp_path / "net.safetensors")
    options: dict[str, Any] = {"weights": {"lpips": WeightsFile(tmp_path / "net.safetensors")}, "cache": None}
    noisy, clean = pair(7)
    part = np.s_[2:-2, 12:44, 13:77]
    report = evaluate(noisy, target=clean, protocol="tecogan", **options)
    assert report["tlp"] == pytest.approx(evaluate(noisy[part], target=clean[part], metrics="tlp", **options)["tlp"], rel=1e-3)
    assert "tLP uses squeezenet1_1" in report.table()


@pytest.mark.long
def test_the_fid_of_vid2vid_does_not_use_the_logits(tmp_path: Path) -> None:
    noisy, clean = pair(32, 32, 32)
    (tmp_path / "real").mkdir()
    save(tmp_path / "real/clip", list(clean))
    options: dict[str, Any] = {"reference_set": tmp_path / "real", "protocol": "vid2vid"}
    with pytest.raises(ConfigError, match=r"\(i3d_pretrained_400.pt\)") as caught:
        evaluate(noisy, **options)
    assert "https://" in caught.value.hint
    tensors = i3d_tensors(2)
    tensors["logits.conv3d.weight"] = torch.zeros_like(tensors["logits.conv3d.weight"])
    save_file(tensors, tmp_path / "i3d.safetensors")
    options["weights"] = {"i3d": WeightsFile(tmp_path / "i3d.safetensors")}
    assert evaluate(noisy // 4, **options)["video_fid"] > 100 * abs(evaluate(clean, **options)["video_fid"])


def test_vbench_measures_flickering_at_full_size_and_names_what_it_lacks() -> None:
    noisy, _ = pair(3, 400, 40)
    report = evaluate(noisy, protocol="vbench")
    assert list(report.metrics) == ["vbench_temporal_flickering"]
    assert report["vbench_temporal_flickering"] == pytest.approx(1 - np.abs(np.diff(noisy.astype(int), axis=0)).mean() / 255)
    wanted = ("dino_vitbase16_pretrain.pth", "ViT-B-32.pt", "motion smoothness, dynamic degree")
    assert [text for text in wanted if text not in report.table()] == []


@pytest.mark.long
def test_vbench_compares_each_frame_with_the_previous_and_the_first_even_across_a_cut(tmp_path: Path) -> None:
    frames, _ = pair(4)
    frames[2:] = 255 - frames[2:, ::-1]
    tensors = {"dino": dino_tensors(64, 1, 16), "clip": clip_tensors(64, 1, 32, 16)}
    for name, values in tensors.items():
        save_file(values, tmp_path / f"{name}.safetensors")
    report = evaluate(frames, protocol="vbench", weights={name: WeightsFile(tmp_path / f"{name}.safetensors") for name in tensors})
    for name, build in (("dino", DinoTransformer), ("clip", ClipTransformer)):
        features = torch.cat([build(tensors[name])(frame[None] / 2 + 0.5) for frame in to_tensor(frames)])
        cosines = torch.stack([torch.cosine_similarity(features[1:], other) for other in (features[:-1], features[:1])])
        assert report[f"{name}_consistency"] == pytest.approx(cosines.clamp(min=0).mean().item(), abs=1e-5)
    assert "was not computed" not in report.table()


@pytest.mark.long
def test_folders_get_the_means_of_a_protocol(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for model, name, step in (("old", "a", 51), ("old", "b", 102), ("new", "a", 0), ("new", "b", 51)):
        (tmp_path / model).mkdir(exist_ok=True)
        save(tmp_path / model / name, [np.full((32, 32, 3), level, np.uint8) for level in (0, step)])
    line = ["evaluate", "--protocol", "vbench", str(tmp_path / "old")]
    assert main(line) == 0
    assert "Mean of all videos: vbench_temporal_flickering 0.7\n" in capsys.readouterr().out
    assert main([*line, str(tmp_path / "new"), "--json"]) == 0
    means = json.loads(capsys.readouterr().out)["means"]
    assert [means[model]["vbench_temporal_flickering"] for model in ("old", "new")] == pytest.approx([0.7, 0.9])


def test_vbench_averages_its_consistencies_over_frames_and_its_flickering_over_videos() -> None:
    report = evaluate(np.zeros((2, 32, 32, 3), np.uint8), protocol="vbench")
    keys = "vbench_temporal_flickering", "dino_consistency", "clip_consistency"
    long, short = (
        report.model_copy(update={"metrics": {key: MetricValue.of(key, score) for key in keys}})
        for score in (Score(1.0, count=9), Score(0.5, count=1))
    )
    assert protocol_means([long, short]) == pytest.approx(dict(zip(keys, (0.75, 0.95, 0.95), strict=True)))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"protocol": "lai"}, "needs `source`"),
        ({"protocol": "other"}, "expected one of full-size"),
        ({"protocol": "tecogan"}, "at least 6 frames"),
        ({"protocol": "tecogan", "flow": "learned", "eval_height": 32}, "leave out `eval_height`, `flow`"),
        ({"protocol": "tecogan", "target": pair(2, 53, 93)[1]}, "the output is 90x56 and the target is 93x53"),
        ({"protocol": "full-size", "target": pair(2, 28, 45)[1]}, "the output is 90x56 and the target is 45x28"),
    ],
)
def test_what_contradicts_a_protocol_is_refused(options: dict[str, Any], message: str) -> None:
    noisy, clean = pair(2)
    with pytest.raises(VidgenError, match=message):
        evaluate(noisy, **{"target": clean, "cache": None, **options})


@pytest.mark.long
def test_text_json_and_page_say_how_they_were_measured(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for name, frames in zip(("noisy", "clean"), pair(2), strict=True):
        save(tmp_path / name, list(frames))
    line = ["evaluate", "noisy", "--source", "clean"]
    scaled = [*line, "--metrics", "warp_error", "--eval-height", "28"]
    sentence = "Measured at 44x28, scaled down from 90x56, with the flow of the source by dis"
    assert main(scaled) == 0
    assert sentence in capsys.readouterr().out
    for name, words in (("scaled.json", scaled), ("lai.json", [*line, "--protocol", "lai"])):
        assert main([*words, "--json"]) == 0
        Path(name).write_text(capsys.readouterr().out)
    assert json.loads(Path("scaled.json").read_text())["provenance"]["own_size"] == [56, 90]
    assert main(["report", "scaled.json", "lai.json", "-o", "page.html"]) == 0
    page = Path("page.html").read_text(encoding="utf-8")
    assert [text for text in (sentence, "FlowNet2", "protocol: none / lai") if text not in page] == []
