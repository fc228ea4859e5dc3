"""What commands answer to people."""

from vidgen.app.commands.answers import labels, run, written_video


def test_an_answer_is_the_result_what_it_is_and_what_to_do_next() -> None:
    written = {"output": "out.mp4", "frames": 90, "size": [180, 320], "seconds": 61.2, "model": "runs/a", "backend": {}}
    assert written_video(written) == "out.mp4\n90 frames of 320x180, made in 1m 01s"
    assert written_video({"output": "photo.mp4", "frames": 1, "size": "64x48"}) == "photo.mp4\n1 frame of 64x48"
    maps = {"output": "a.labels.mkv", "frames": 9, "classes": ["sky", "bird"], "confidence": 0.957, "guess": "a.paint/4.png"}
    assert labels(maps) == ("a.labels.mkv\n9 frames, 2 classes (sky, bird)\nto improve it, correct a.paint/4.png and add it")
    ended = {"run": "runs/my bird", "steps": 5, "of_steps": 5, "minutes": 0.5, "ended": "complete"}
    assert run(ended) == "runs/my bird\n5 of 5 steps in 30s; complete\nuse it: vidgen translate 'runs/my bird' INPUT"


def test_answers_tell_stored_footage_from_the_work_of_the_network() -> None:
    written = {"output": "out.mp4", "frames": 9, "footage_share": 0.934, "reference_frames": False}
    assert written_video(written).endswith(
        "\n93 % of the pixels are copied from the model's stored footage; --no-footage leaves that out"
    )
    assert "takes texture from real frames" in written_video(written | {"footage_share": 0, "reference_frames": True})
    scores = {"frames": 8, "held_out": True, "psnr": 18.14, "steadiness": 69.2, "real_steadiness": 96.9}
    ended = {"run": "run", "steps": 5, "of_steps": 5, "minutes": 0.5, "ended": "complete", "network": scores}
    assert "on 8 held-out frames, the network alone has a PSNR of 18.1 dB and a steadiness of 69 (the real frames have 97)" in run(
        ended
    )
    assert "on 8 training frames" in run(ended | {"network": scores | {"held_out": False, "steadiness": None}})


def test_results_of_several_inputs_and_dry_runs_have_lines_of_their_own() -> None:
    assert written_video({"done": 3, "output": "results"}) is None
    assert labels({"done": 3}) is None
    assert run({"run": "runs/a", "memory_mb": 5}) is None
