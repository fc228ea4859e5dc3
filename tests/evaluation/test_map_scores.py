"""The scores of label maps, depth and mattes: known values, the values of the authors' programs, and findings."""

import json
import math
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.maps import BOX, HEIGHT, POLE, STRAY, WALL, WIDTH, depth_of, panning, true_flow, write_flows, write_frames
from vidgen.app import cli
from vidgen.errors import ConfigError, InputError
from vidgen.evaluation import answer, evaluate_maps, read_reports
from vidgen.evaluation.map_scores.labels import warp_as_vspw

FOOTAGE, IDS = panning()
DEPTH, ALPHA = depth_of(IDS), (IDS == BOX).astype(np.float32)


@pytest.fixture(autouse=True)
def _workplace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def flows():
    return write_flows(Path("flow"), true_flow())


@pytest.fixture
def run(capsys):
    def run(*words):
        assert cli.main(["--json", "evaluate", *words]) == 0, capsys.readouterr().err
        return json.loads(capsys.readouterr().out)

    return run


def values(document):
    return {key: entry["value"] for key, entry in document["metrics"].items()}


# --- known values ---------------------------------------------------------------------------------------------------------


def test_vspw_reads_class_zero_outside_the_frame():
    flow = np.broadcast_to(np.float32([1.1, 0.01]), (9, 9, 2))
    assert warp_as_vspw(np.tile(np.arange(1, 10), (9, 1)), flow)[4].tolist() == [2, 3, 4, 5, 6, 7, 8, 0, 0]


def test_video_consistency_counts_steady_pixels_even_if_they_are_wrong_and_leaves_out_the_last_window():
    truth = np.zeros((10, 8, 8), np.uint8)
    maps = truth + 1
    maps[0, :2], maps[9] = 2, 3
    report = evaluate_maps(maps, kind="labels", target=truth)
    assert (report["mvc8"], report.metrics["mvc8"].n, report["miou"]) == ((0.75 + 1) / 2, 2, 0)
    assert report.metrics["mvc16"].reason == "needs more than 16 frames"
    assert "VSPW" in report.metrics["mvc8"].follows


def test_255_is_no_class_except_in_a_mask():
    truth = IDS.copy()
    truth[:, :4] = 255
    assert evaluate_maps(IDS, kind="labels", target=truth)["miou"] == 1
    assert evaluate_maps(ALPHA.astype(np.uint8), kind="labels", target=255 * ALPHA.astype(np.uint8))["miou"] == 1
    assert evaluate_maps(0 * IDS, kind="labels", target=255 * ALPHA.astype(np.uint8))["miou"] < 0.5


def test_depth_that_recedes_by_a_known_step(flows):
    report = evaluate_maps(DEPTH + np.float32(0.04 * np.arange(12))[:, None, None], kind="depth", source=FOOTAGE, flow_files=flows)
    assert report["opw"] == pytest.approx(0.04, rel=1e-3)
    assert report["rtc"] == pytest.approx((IDS == WALL).mean(), abs=0.01)  # only the wall is beyond 4 m
    assert not report.findings


@pytest.mark.parametrize("maps", [3 * DEPTH + 1, 3 / DEPTH + 1], ids=["depth", "disparity"])
def test_one_scale_and_shift_cost_nothing(maps):
    poses = np.tile(np.eye(4), (12, 1, 1))
    np.savez("cameras.npz", intrinsics=np.diag([50.0, 50, 1]), poses=poses)
    still, truth = np.repeat(maps[:1], 12, axis=0), np.repeat(DEPTH[:1], 12, axis=0)
    report = evaluate_maps(still, kind="depth", target=truth, cameras="cameras.npz", metrics="all")
    assert (report["abs_rel"], report["tae"], report["tcc"]) == pytest.approx((0, 0, 1), abs=1e-5)
    assert "tcc" in report.verdict.remarks[0]


def test_a_matte_that_alternates():
    truth = np.full((4, 8, 8), 0.5, np.float32)
    report = evaluate_maps(truth + np.float32([0.1, -0.1, 0.1, -0.1])[:, None, None], kind="matte", target=truth)
    assert (report["mad"], report["dtssd"]) == pytest.approx((100, 20 * 3 / 4))


def test_cdc_and_mabd_of_frames_that_share_no_level():
    frames = np.broadcast_to(np.uint8([0, 10, 20, 30, 40])[:, None, None, None], (5, 16, 16, 3))
    report = vidgen.evaluate(frames, target=frames // 2, metrics="cdc,mabd")
    assert (report["cdc"], report["mabd"]) == pytest.approx((math.log(2), 25))


def test_torchmetrics_pool_as_the_command_does(run):
    torch, metrics = pytest.importorskip("torch"), pytest.importorskip("vidgen.nn.metrics", exc_type=ImportError)
    clips = {"a": (IDS[1:], IDS[:-1]), "b": (IDS[:4], IDS[3:7])}
    for name, (maps, truth) in clips.items():
        write_frames(Path("maps", name), maps)
        write_frames(Path("truth", name), truth)
    expected = values(run("maps", "--target", "truth"))
    for name in ("miou", "mvc8"):
        metric = metrics.MapScore(name)
        for maps, truth in clips.values():
            metric.update(torch.from_numpy(maps).long()[None], torch.from_numpy(truth).long()[None])
        assert metric.compute().item() == pytest.approx(expected[name])
    opw = metrics.MapScore("opw")
    opw.update(torch.from_numpy(DEPTH[None, :3]), footage=torch.from_numpy(FOOTAGE[None, :3]).movedim(-1, 2) / 127.5 - 1)
    assert opw.compute().item() == pytest.approx(evaluate_maps(DEPTH[:3], kind="depth", source=FOOTAGE[:3])["opw"])


# --- findings -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("kind", "maps"), [("labels", IDS), ("depth", DEPTH), ("matte", ALPHA)], ids=["labels", "depth", "matte"])
def test_true_maps_have_no_finding_and_frozen_ones_are_not_ranked(kind, maps, flows):
    frozen = np.repeat(maps[:1], 12, axis=0)
    report = evaluate_maps(maps, kind=kind, source=FOOTAGE, flow_files=flows, compare={"frozen": frozen, "again": maps})
    assert not report.findings
    assert [finding.kind for finding in report.compared["frozen"].findings] == ["frozen_map"]
    assert list(report.ranking.left_out) == ["frozen"]
    assert not any("frozen" in names for names in report.ranking.order.values())


def test_a_frozen_map_passes_no_gate_on_its_perfect_video_consistency():
    report = evaluate_maps(np.repeat(IDS[:1], 12, axis=0), kind="labels", target=IDS, fail_if=["mvc8<0.9"])
    assert report["mvc8"] == 1
    assert "stand still" in report.faults[0]
    assert answer(report)[0].startswith("Do not trust")


def test_a_finding_names_the_class_and_the_time(flows):
    maps = IDS.copy()
    maps[6][IDS[6] == POLE] = WALL
    (finding,) = evaluate_maps(maps, kind="labels", flow_files=flows, labels="cityscapes", assumed_fps=10).findings
    assert (finding.kind, finding.label, finding.start, finding.end) == ("class_flicker", "pole", 0.5, 0.7)


@pytest.mark.parametrize(("kind", "maps"), [("depth", DEPTH), ("matte", ALPHA)], ids=["depth", "matte"])
def test_a_finding_has_the_place(kind, maps, flows):
    maps = maps.copy()
    maps[6, :20, 80:] += 0.9
    (finding,) = evaluate_maps(maps, kind=kind, source=FOOTAGE, flow_files=flows).findings
    assert finding.kind == f"{kind}_flicker"
    assert finding.box == pytest.approx([80, 0, WIDTH, 20], abs=3)
    assert finding.worst_frame in (5, 6)


# --- gates ----------------------------------------------------------------------------------------------------------------


def test_a_gate_on_findings_needs_the_flow():
    with pytest.raises(ConfigError, match="needs the footage"):
        evaluate_maps(IDS, kind="labels", target=IDS, fail_on_findings=True)


@pytest.mark.parametrize(("kind", "maps"), [("labels", IDS), ("depth", DEPTH), ("matte", ALPHA)], ids=["labels", "depth", "matte"])
def test_a_gate_passes_a_cut_but_no_frames_that_cannot_be_followed(kind, maps, flows):
    def unchecked(dark):
        footage = FOOTAGE.copy()
        footage[dark] = 0
        return evaluate_maps(maps, kind=kind, source=footage, flow_files=flows, fail_on_findings=True).unchecked

    assert not unchecked(np.s_[6:])
    assert unchecked(np.s_[6::2]) == ["the search for flicker covers only 6 of 12 frames"]


def test_two_depth_maps_are_too_few_to_pass_a_gate_on_flicker():
    report = evaluate_maps(DEPTH[:2], kind="depth", source=FOOTAGE[:2], fail_on_findings=True)
    assert report.faults == report.unchecked == ["the search for flicker covers only 0 of 2 frames"]


def test_a_score_that_leaves_out_frames_passes_no_gate(flows):
    maps = DEPTH.copy()
    maps[8:] = np.nan
    report = evaluate_maps(maps, kind="depth", source=FOOTAGE, flow_files=flows, fail_if=["opw>0.5"])
    assert report.unchecked == ["opw covers only 8 of 12 frames"]


def test_a_pooled_score_that_leaves_out_a_clip_passes_no_gate():
    for name, maps in {"long": IDS, "short": IDS[:4]}.items():
        write_frames(Path("maps", name), maps)
    report = evaluate_maps("maps", kind="labels", target="maps", fail_if=["mvc8<0.9", "miou<0.9"])
    assert report.faults == ["mvc8 covers only 0 of 4 frames of short"]


# --- the command ----------------------------------------------------------------------------------------------------------


def test_label_maps_are_never_scored_as_pictures(run):
    maps, footage = write_frames(Path("maps"), IDS[:3, ::2, ::2]), write_frames(Path("footage"), FOOTAGE[:3])
    document = run(maps, "--source", footage)
    assert list(document["metrics"]) == ["tc", "frozen_maps"]
    assert (document["maps"]["kind"], document["provenance"]["size"]) == ("labels", [HEIGHT // 2, WIDTH // 2])
    assert vidgen.evaluate(maps, source=footage)["tc"] == values(document)["tc"]
    with pytest.raises(ConfigError, match="need the footage"):
        vidgen.evaluate(maps)
    assert "frame_diff" in run(maps, "--kind", "pictures", "--metrics", "frame_diff")["metrics"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"source": FOOTAGE[:9]}, "3 frames of the footage are missing"),
        ({"source": FOOTAGE, "metrics": "mvc8"}, "needs the true maps"),
        ({"target": IDS, "metrics": "tc"}, "needs the footage"),
        ({"target": IDS, "metrics": "psnr"}, "is no score of"),
        ({"source": FOOTAGE.transpose(0, 2, 1, 3)}, "turned"),
        ({"flow_files": "."}, "has 0 flow files, but the 12 maps"),
    ],
)
def test_an_error_says_what_is_missing(options, message):
    with pytest.raises((InputError, ConfigError), match=message):
        evaluate_maps(IDS, kind="labels", **options)


@pytest.mark.long
def test_the_page_shows_findings_over_the_footage(flows, run, monkeypatch):
    maps = IDS.copy()
    maps[6, :20, 80:] = STRAY
    np.save("maps.npy", maps)
    monkeypatch.setattr("webbrowser.open", lambda _: True)
    document = run("maps.npy", "--source", write_frames(Path("footage"), FOOTAGE), "--flow-files", flows, "--open")
    page = Path("report.html").read_text(encoding="utf-8")
    assert "flickering class" in page
    assert 'alt="Heat map"' in page
    assert "is not shown" not in page
    Path("scores.json").write_text(json.dumps(document), encoding="utf-8")
    assert read_reports(Path("scores.json"))[None].findings[0].kind == "class_flicker"


def test_each_clip_of_a_batch_gets_its_own_flow_files(run, capsys):
    for name, flow in {"a": true_flow(), "b": -true_flow()}.items():
        write_frames(Path("maps", name), IDS)
        write_flows(Path("flow", name), flow)
    assert cli.main(["evaluate", "maps", "--flow-files", "flow", "-o", "scores"]) == 0, capsys.readouterr().err
    assert cli.main(["evaluate", "maps/a", "--flow-files", "flow/a", "-o", "alone"]) == 0, capsys.readouterr().err
    a, b, alone = (values(json.loads(Path(f"{name}.json").read_bytes()))["tc"] for name in ("scores/a", "scores/b", "alone/a"))
    assert b < 0.7 < a == alone
    assert cli.main(["evaluate", "maps", "--flow-files", "flow/a", "-o", "shared"]) != 0
    assert "each input needs its own" in capsys.readouterr().err


# --- the authors' programs ------------------------------------------------------------------------------------------------


@pytest.fixture
def vectors(data_root):
    """Inputs with the values that the authors' programs gave for them."""
    folder = data_root.parent / "parity" / "maps"
    if not folder.is_dir():
        pytest.skip(f"{folder} is absent")
    return lambda name: {key.rpartition("/")[2]: value[()] for key, value in np.load(folder / f"{name}.npz").items()}


def test_labels_equal_vspw(vectors, run):
    known = vectors("labels")
    for name, (start, stop) in {"a": (0, 20), "b": (3, 14)}.items():
        write_frames(Path("maps", name), known["labels"][start:stop])
        write_frames(Path("truth", name), known["truth"][start:stop])
        write_flows(Path("flow", name), known["flow"][start : stop - 1])
    for clip, suffix in (("/a", ""), ("", "_pooled")):
        scores = values(run(f"maps{clip}", "--target", f"truth{clip}", "--flow-files", f"flow{clip}"))
        expected = [known[key + suffix] for key in ("tc_vspw", "mvc8", "mvc16")]
        assert [scores[key] for key in ("tc", "mvc8", "mvc16")] == pytest.approx(expected, rel=1e-9)


def test_depth_equals_khan_and_nvds(vectors, run):
    known = vectors("depth")
    document = run(
        *(write_frames(Path("maps"), known["depth"]), "--kind", "depth", "--depth-scale", "500", "--metrics", "all"),
        *("--source", write_frames(Path("footage"), known["frames"]), "--target", write_frames(Path("truth"), known["truth"])),
        *("--flow-files", write_flows(Path("flow"), known["flow"])),
        *("--backward-flow-files", write_flows(Path("back"), known["flow_backward"])),
        *("--valid-masks", write_frames(Path("masks"), 255 * known["mask"].astype(np.uint8))),
    )
    for key, name in {"opw": "opw_tcod", "rtc": "rtc", "tcc": "tcc", "opw_nvds": "opw_nvds"}.items():
        assert document["per_frame"][key][1:] == pytest.approx(known[f"{name}_pairs"], rel=1e-3), key
    assert values(document)["opw_nvds"] == pytest.approx(known["opw_nvds"], rel=1e-3)


def test_tae_equals_video_depth_anything(vectors, run):
    known = vectors("tae")
    np.save("maps.npy", known["disparity"].astype(np.float32))
    np.save("masks.npy", known["mask"])
    np.savez("cameras.npz", intrinsics=known["intrinsics"], poses=known["poses"])
    words = ["maps.npy", "--kind", "depth", "--target", write_frames(Path("truth"), known["truth"]), "--cameras", "cameras.npz"]
    words += ["--depth-scale", "100", "--max-depth", "10", "--metrics", "tae"]
    assert values(run(*words))["tae"] == pytest.approx(known["tae"], rel=1e-5)
    assert values(run(*words, "--valid-masks", "masks.npy"))["tae"] == pytest.approx(known["tae_masked"], rel=1e-5)


def test_dtssd_equals_robust_video_matting(vectors, run):
    known = vectors("mattes")
    maps, truth = write_frames(Path("maps"), known["alpha"]), write_frames(Path("truth"), known["truth"])
    assert values(run(maps, "--kind", "matte", "--target", truth))["dtssd"] == pytest.approx(known["dtssd_rvm"], rel=1e-4)


@pytest.mark.long
def test_cdc_and_mabd_equal_their_authors(vectors, run):
    known = vectors("color")
    write_frames(Path("clips/b"), known["frames"][3:14])
    clip, truth = write_frames(Path("clips/a"), known["frames"]), write_frames(Path("truth"), known["truth"])
    scores = values(run(clip, "--target", truth, "--metrics", "cdc,mabd"))
    assert (scores["cdc"], scores["mabd"]) == pytest.approx((known["cdc"], known["mabd_temporal"]), rel=1e-4)
    assert run("clips", "--metrics", "cdc", "--no-consistency")["means"]["cdc"] == pytest.approx(known["cdc_pooled"], rel=1e-4)


def test_an_array_of_millimeters_is_not_taken_for_labels(capsys):
    np.save("depth.npy", (1000 * DEPTH).astype(np.uint16))
    assert cli.main(["evaluate", "depth.npy", "--target", "depth.npy"]) != 0
    assert "add --kind depth" in capsys.readouterr().err


def test_each_stack_of_a_batch_finds_its_truth(run):
    for folder in ("maps", "truth"):
        Path(folder).mkdir()
        for name, scale in (("a", 1), ("b", 0.5)):
            np.save(f"{folder}/{name}.npy", scale * ALPHA)
    run("maps", "--kind", "matte", "--target", "truth", "-o", "scores")
    assert read_reports(Path("scores/b.json"))[None]["mad"] == 0
