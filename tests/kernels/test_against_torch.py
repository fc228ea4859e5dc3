"""Every kernel gives the result of the torch code that it replaces, within its arrays and on any number of threads."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch
from torch import nn

from vidgen.kernels import compiler, language, lookups, sampling, winograd
from vidgen.networks import fast_convolution, planes
from vidgen.networks.compact import CompactGenerator, LabelWindow
from vidgen.networks.compact_embedding import Embedding
from vidgen.networks.encoding import IdWindow
from vidgen.networks.tiled_noise import NOISE_SIDE, warped_noise
from vidgen.networks.warps import warp_bicubic, warp_bilinear, warp_nearest
from vidgen.types import SurfaceKind
from vidgen.vid2vid.blocks.anchor import Anchor
from vidgen.vid2vid.blocks.neural_textures import NeuralTextures

pytestmark = [
    pytest.mark.skipif(not compiler.is_supported(), reason="kernels need AVX2, on Linux or Windows"),
    pytest.mark.usefixtures("checked_kernels"),
]
any_size = pytest.mark.parametrize("size", [(8, 16), (21, 43)])
WARPS = [warp_nearest, warp_bilinear, warp_bicubic]


@pytest.fixture
def compare(monkeypatch):
    launch, launches = compiler._launcher(), []
    monkeypatch.setattr(compiler, "_launcher", lambda: lambda *words: launches.append(launch(*words)))
    torch.manual_seed(0)

    def check(function, *arguments, atol=5e-5, same_bits=True):
        launches.clear()
        with torch.no_grad():
            expected = function(*arguments)
        assert not launches
        with torch.inference_mode():
            found = function(*arguments)
            torch.set_num_threads(3)
            torch.testing.assert_close(function(*arguments), found, atol=0 if same_bits else atol, rtol=0, equal_nan=True)
            torch.set_num_threads(1)
        assert launches
        torch.testing.assert_close(found, expected, atol=atol, rtol=0, equal_nan=True)

    return check


@any_size
@pytest.mark.parametrize("warp", WARPS)
def test_images_are_warped_within_the_frame_and_beyond(compare, warp, size):
    image, flow = torch.rand(2, 4, *size) * 2 - 1, (24 * torch.randn(2, 2, *size)).round() / 4 + 0.1
    compare(warp, image[:, 1:], flow)
    compare(warp, image, flow / 8)
    compare(warp, image[:, 1:].to(memory_format=torch.channels_last), flow.to(memory_format=torch.channels_last))


@pytest.mark.parametrize("wrong", [torch.nan, torch.inf, -torch.inf, 1e30, -3e9])
def test_a_flow_that_has_diverged_reads_nothing_outside_the_image(compare, wrong):
    flow = torch.where(torch.rand(1, 2, 9, 11) < 0.3, wrong, 0.25)
    for warp in WARPS:
        compare(warp, torch.rand(1, 3, 9, 11), flow)
    assert sampling.noise(torch.ones(2, 64, 64), flow).eq(1).all()


@any_size
@pytest.mark.parametrize("factor", [2, 4])
def test_planes_are_enlarged(compare, factor, size):
    compare(planes.enlarge, torch.rand(2, 3, *size), factor)


@any_size
def test_the_past_is_clamped_to_its_new_neighbors(compare, size):
    compare(planes.clamp_to_neighbors, torch.randn(2, 3, *size), torch.rand(2, 3, *size))


@any_size
def test_learned_textures_repeat_and_fade_on_every_kind_of_surface(compare, size):
    rows, columns = torch.meshgrid(*(torch.linspace(-1, 1, side) for side in size), indexing="ij")
    kinds = torch.randint(min(SurfaceKind), max(SurfaceKind) + 1, size).float()
    near, far = (torch.stack([reach_m * columns**3, reach_m * rows + 1.9, kinds]) for reach_m in (0.1, 3.0))
    compare(NeuralTextures(), torch.stack([near, far]), atol=2e-4)


@pytest.mark.parametrize("wrong", [torch.nan, torch.inf, -1e30, 3e9])
def test_surfaces_that_have_diverged_read_nothing_outside_the_textures(wrong):
    surfaces = torch.where(torch.rand(1, 3, 9, 11) < 0.3, wrong, 2.0)
    with torch.inference_mode():
        assert NeuralTextures()(surfaces).shape[2:] == (9, 11)


def test_an_anchor_blends_its_pixels_with_the_previous_frame(compare):
    previous, flow = torch.rand(2, 3, 9, 11), torch.randn(2, 2, 9, 11)
    anchor = Anchor.none(previous.flip(1))._replace(flow=flow.flip(2), known=torch.randn(2, 1, 9, 11).clamp(0, 1))
    compare(anchor.fetch, previous, flow)


def test_noise_repeats_and_travels(compare):
    tile, flow = torch.randn(2, NOISE_SIDE, NOISE_SIDE), 50 * torch.randn(2, 2, 70, 75)
    compare(warped_noise, tile, flow, (3, 5), atol=1e-3)


@any_size
@pytest.mark.parametrize("is_heavy", [False, True])
@pytest.mark.parametrize("slope", [0, 0.2, 1])
def test_a_convolution_adds_and_activates(compare, monkeypatch, size, is_heavy, slope):
    monkeypatch.setattr(winograd, "_HEAVY_BYTES", 0 if is_heavy else 1 << 30)
    monkeypatch.setattr(winograd, "_SHARED_TILES", 24)
    fast_convolution.accelerate(conv := nn.Conv2d(43, 51, 3, padding=1))
    plus = torch.randn(2, 51, *size)
    compare(lambda x: fast_convolution.convolved(conv, x, plus=plus, slope=slope), torch.randn(2, 43, *size), same_bits=False)
    convolve, x = conv.prepare(*size), torch.randn(*size, 43)
    alone = convolve(x)
    torch.set_num_threads(3)
    assert torch.equal(convolve(x), alone)


@pytest.mark.parametrize(("num_labels", "num_extras", "width", "num_blocks"), [(5, 0, 24, 0), (5, 2, 11, 1), (0, 3, 4, 0)])
def test_a_lean_generator_embeds_its_condition_while_reading_it(compare, num_labels, num_extras, width, num_blocks):
    network = CompactGenerator(num_labels, num_extras, widths=(8, width, 8, 8, 8), num_blocks=(0, num_blocks, 1, 0, 0), lean=True)
    for layer in (network.embedding, network.tail.read):
        nn.init.normal_(layer.bias)
    extras = torch.randn(2, num_extras, 32, 48) if num_extras else None
    window = LabelWindow(torch.randint(-1, num_labels, (2, 1, 32, 48)), extras) if num_labels else extras
    compare(lambda: network(window), same_bits=False)


@pytest.mark.parametrize("side", [2, 4])
def test_labels_are_embedded_and_pooled(compare, side):
    compare(Embedding(5, 0, 12, 3).pooled, LabelWindow(torch.randint(-1, 5, (2, 3, 12, 20))), side)


def test_an_id_beyond_its_table_is_refused_even_without_checks_of_indices(monkeypatch):
    monkeypatch.setattr("vidgen.kernels.machine_code.CHECKS_BOUNDS", False)
    with pytest.raises(IndexError):
        lookups.pooled(torch.full((1, 1, 2, 2), 3), torch.ones(3, 8), 2)


@pytest.mark.parametrize("size", [(8, 16), (21, 131)])
def test_ids_and_other_planes_are_convolved_at_their_borders(compare, size):
    fast_convolution.accelerate(conv := nn.Conv2d(2 * 41, 12, 7, padding=3, padding_mode="reflect"))
    planes = torch.cat([torch.randint(-1, 42, (2, 2, 1, *size)), torch.randn(2, 2, 1, *size).relu()], dim=2)
    compare(fast_convolution.convolve_window, conv, IdWindow(planes.flatten(1, 2), 2, 40))


def test_tensors_that_do_not_fit_are_refused_even_without_checks_of_indices(monkeypatch):
    monkeypatch.setattr("vidgen.kernels.machine_code.CHECKS_BOUNDS", False)
    frame = torch.zeros(1, 8, 20, 20)
    for call in (
        lambda: sampling.nearest(frame, frame[:, :2, 1:]),
        lambda: sampling.nearest(frame[..., :7], frame[:, :2, :, :7]),
    ):
        with pytest.raises(IndexError, match="do not fit together"):
            call()
    with pytest.raises(TypeError, match="float32"):
        sampling.nearest(frame.half(), frame[:, :2])


@pytest.mark.parametrize("start", [-1, 3])
def test_an_index_outside_its_array_is_noticed(start):
    @compiler.Kernel
    def fill(row, start):
        for _ in language.shared(1):
            row[language.Span(start)] = 1

    fill(row := torch.zeros(10), 2)
    with pytest.raises(IndexError, match="fill"):
        fill(row, start)
    assert row.tolist() == [0] * 2 + [1] * 8


def test_python_cannot_branch_on_a_value():
    with pytest.raises(TypeError, match="use when"):
        compiler.Kernel(lambda row: row[0] > 0 or None)(torch.zeros(1))


def test_several_threads_can_use_one_layer():
    fast_convolution.accelerate(conv := nn.Conv2d(48, 48, 3, padding=1))
    inputs, run = torch.randn(12, 1, 48, 40, 40), torch.inference_mode()(conv.forward)
    with ThreadPoolExecutor(4) as pool:
        torch.testing.assert_close(list(pool.map(run, inputs)), [conv(x) for x in inputs], atol=5e-5, rtol=0)


def test_kernels_can_be_turned_off(monkeypatch):
    monkeypatch.setenv("VIDGEN_KERNELS", "0")
    fast_convolution.accelerate(conv := nn.Conv2d(48, 48, 3, padding=1))
    with torch.inference_mode():
        assert not compiler.suit(torch.zeros(1, 3, 200, 200))
    assert type(conv) is fast_convolution.Packed


@pytest.mark.long
def test_without_llvm_a_model_draws_the_same_frames_after_one_warning(tmp_path):
    script = """
import sys, numpy, vidgen
if sys.argv[2:]:
    sys.modules["llvmlite"] = None
session = vidgen.load("street-world", device="cpu", precision="fp32", backend="torch").session((128, 256))
labels = numpy.random.RandomState(0).randint(6, size=(4, 8), dtype="uint8").repeat(32, 0).repeat(32, 1)
numpy.save(sys.argv[1], [session.step(numpy.roll(labels, shift, 1)) for shift in range(3)])
"""
    said = [
        subprocess.run([sys.executable, "-c", script, tmp_path / name, *more], capture_output=True, text=True, check=True).stderr
        for name, *more in (["with.npy"], ["without.npy", "without"])
    ]
    assert [text.count("kernels are not available") for text in said] == [0, 1]
    assert np.abs(np.load(tmp_path / "with.npy").astype(int) - np.load(tmp_path / "without.npy")).mean() < 0.02
