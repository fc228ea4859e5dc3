"""The compact generator: what it promises about sizes, the past, labels and statistics."""

from dataclasses import fields

import pytest
import torch
from torch import Tensor
from torch.utils.flop_counter import FlopCounterMode

from flow.warp import warp
from vidgen.models.networks.compact import CompactGenerator, LabelWindow, default_blocks, default_widths
from vidgen.models.networks.compact_layers import coordinates, sharpened, space_to_depth
from vidgen.models.networks.encoding import one_hot
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators import vid2vid
from vidgen.models.vid2vid.blocks.agreement import agreement
from vidgen.models.vid2vid.blocks.anchor import Anchor, color_likeness
from vidgen.models.vid2vid.generators.compact import ClipGenerator, PastRules
from vidgen.models.vid2vid.recurrence import Composition, compose
from vidgen.models.vid2vid.settings.compact import CompactSettings

SMALL = {"widths": (8, 8, 16, 16, 16), "num_blocks": (0, 1, 1, 1, 1), "modulation_channels": 8, "embedding_channels": 6}


class ComposingGenerator(ClipGenerator):
    """Returns finished frames, and keeps the anchor of the last one."""

    def forward(self, *inputs, **options) -> Composition:
        drawing = super().forward(*inputs, **options)
        self.anchor = Anchor.in_memory(drawing.memory)
        return compose(drawing, raw_only=options.get("raw_only"))


def video_generator(**changes: object) -> ComposingGenerator:
    torch.manual_seed(0)
    rules = PastRules(**{item.name: changes.pop(item.name) for item in fields(PastRules) if item.name in changes})
    return ComposingGenerator(5, 1, rules=rules, **{"num_condition_frames": 2, "num_past_frames": 2, **SMALL, **changes})


def labels_of(*shape: int) -> Tensor:
    return torch.randint(-1, 5, shape, generator=torch.Generator().manual_seed(3))


def window(num_samples: int = 2, height: int = 32, width: int = 48) -> tuple[Tensor, LabelWindow]:
    """The same condition window as dense channels and as label ids."""
    labels = labels_of(num_samples, 2, height, width)
    extras = torch.rand(num_samples, 2, 1, height, width, generator=torch.Generator().manual_seed(4))
    dense = torch.cat([one_hot(labels, 5), extras], dim=2).flatten(1, 2)
    return dense, LabelWindow(labels, extras.flatten(1, 2))


def past_of(num_samples: int = 2, height: int = 32, width: int = 48) -> Tensor:
    return torch.rand(num_samples, 6, height, width, generator=torch.Generator().manual_seed(5)) * 2 - 1


def raw_only(*values: bool) -> Tensor:
    return torch.tensor(values).view(-1, 1, 1, 1)


def test_the_frame_is_the_blend_of_raw_and_warped_past() -> None:
    _, ids = window()
    generator = video_generator()
    with torch.no_grad():
        generator.flow_branch.head.bias[3] = -100.0  # no sharpening
        generator.tail.head.weight[3:] = 0  # no repair
    result = generator(ids, past_of(), raw_only=raw_only(False, False))
    assert result.flow is not None
    assert result.mask is not None
    expected = result.raw * result.mask + warp_bicubic(past_of()[:, -3:], result.flow) * (1 - result.mask)
    torch.testing.assert_close(result.frame, expected)
    assert result.frame.abs().max() <= 1
    assert result.flow.shape == (2, 2, 32, 48)


def test_label_ids_give_the_same_image_as_their_one_hot_channels() -> None:
    dense, ids = window()
    generator = CompactGenerator(5, 1, num_condition_frames=2, **SMALL)  # type: ignore[arg-type]
    torch.testing.assert_close(generator(dense), generator(ids), atol=1e-4, rtol=0)


def test_without_a_past_its_pixels_do_not_matter() -> None:
    _, ids = window()
    generator = video_generator()
    first, second = (generator(ids, past, raw_only=raw_only(True, True)) for past in (past_of(), torch.zeros_like(past_of())))
    torch.testing.assert_close(first.frame, second.frame)
    torch.testing.assert_close(first.frame, first.raw)


def test_flow_learns_even_where_frames_are_drawn_without_a_past() -> None:
    _, ids = window()
    generator = video_generator()
    result = generator(ids, past_of(), raw_only=raw_only(True, True))
    assert result.flow is not None
    result.flow.square().sum().backward()
    gradient = generator.flow_branch.stem.weight.grad
    assert gradient is not None
    assert gradient.abs().sum() > 0


def test_samples_of_a_batch_do_not_influence_each_other() -> None:
    _, ids = window()
    generator = video_generator()
    both = generator(ids, past_of(), raw_only=raw_only(False, True))
    for index, known in enumerate((False, True)):
        part = slice(index, index + 1)
        alone = generator(LabelWindow(ids.labels[part], ids.extras[part]), past_of()[part], raw_only=raw_only(known))
        torch.testing.assert_close(both.frame[part], alone.frame, atol=1e-4, rtol=0)


def test_train_and_eval_mode_are_one_function_and_no_buffer_changes() -> None:
    _, ids = window()
    generator = video_generator()
    assert "noise" not in generator.state_dict()
    in_training = generator.train()(ids, past_of()).frame
    assert torch.equal(in_training, generator.eval()(ids, past_of()).frame)


def test_noise_varies_flat_surfaces_stays_put_and_moves_when_told() -> None:
    torch.manual_seed(0)
    generator = CompactGenerator(2, **SMALL)  # type: ignore[arg-type]
    flat = one_hot(torch.zeros(1, 32, 32, dtype=torch.int64), 2)
    frame = generator(flat)
    assert torch.equal(frame, generator(flat))
    assert not torch.allclose(frame, generator(flat, noise_shift=(3, 5)))
    tile = frame[..., 8:16, 8:16]
    assert not torch.allclose(tile, frame[..., 16:24, 16:24], atol=1e-4)


def test_sharpening_leaves_flat_surfaces_alone_and_amplifies_detail() -> None:
    flat = torch.full((1, 3, 8, 8), 0.4)
    torch.testing.assert_close(sharpened(flat, torch.ones(1, 1, 8, 8)), flat)
    dot = torch.zeros(1, 3, 9, 9)
    dot[..., 4, 4] = 0.5
    assert sharpened(dot, torch.full((1, 1, 9, 9), 0.5))[0, 0, 4, 4].item() == pytest.approx(0.5 + 0.5 * (0.5 - 0.5 / 9))


def test_where_labels_agree_little_is_generated_anew_and_elsewhere_all() -> None:
    labels = torch.zeros(1, 2, 32, 32, dtype=torch.int64)
    labels[:, 1, :, 16:] = 1
    ids = LabelWindow(labels, torch.zeros(1, 2, 32, 32))
    generator = video_generator(max_generated=0.25)
    torch.nn.init.zeros_(generator.flow_branch.head.weight)
    mask = generator(ids, past_of(1, 32, 32)).mask
    assert mask is not None
    assert mask[..., :14].max() <= 0.25
    assert mask[..., 14].max() < mask[..., 15].min() < 1
    assert mask[..., 16:].min() == 1


def test_a_past_of_other_colors_is_believed_less_and_texture_of_the_same_color_as_before() -> None:
    drawn = torch.zeros(1, 3, 32, 48)
    past = drawn.clone()
    past[..., 24:] = 0.4
    believed = color_likeness(past, drawn, 0.2)
    torch.testing.assert_close(believed[..., :14], torch.ones(1, 1, 32, 14))
    torch.testing.assert_close(believed[..., 34:], torch.full((1, 1, 32, 14), 0.0183), atol=1e-3, rtol=0)
    texture = torch.where((torch.arange(32)[:, None] + torch.arange(48)) % 2 == 0, 0.5, -0.5).expand(1, 3, 32, 48)
    torch.testing.assert_close(color_likeness(texture, drawn, 0.2), torch.ones(1, 1, 32, 48))


def test_a_tolerance_lifts_the_bound_only_where_the_past_has_other_colors() -> None:
    labels = torch.zeros(1, 2, 32, 48, dtype=torch.int64)
    ids = LabelWindow(labels, torch.zeros(1, 2, 32, 48))
    generators = [video_generator(max_generated=0.1, tolerance=tolerance) for tolerance in (None, 0.05, 2.0)]
    for generator in generators:
        torch.nn.init.zeros_(generator.flow_branch.head.weight)
    bound, strict, lenient = (generator(ids, past_of(1)).mask for generator in generators)
    assert bound is not None
    assert bound.max() <= 0.1
    assert strict is not None
    assert (strict >= bound).all()
    assert strict.max() > 0.9
    assert lenient is not None
    assert ((lenient >= bound) & (lenient < 0.3)).all()


@pytest.mark.parametrize("forgets", [False, True])
def test_the_rim_of_a_replaced_object_does_not_come_back_if_the_anchor_forgets(monkeypatch, forgets: bool) -> None:
    generator = video_generator(max_generated=0.0, anchor_frames=8, tolerance=0.2, anchor_forgets=forgets)
    for layer in (generator.flow_branch.head, generator.tail.head):  # nothing moves, and everything is drawn gray
        torch.nn.init.zeros_(layer.weight)
    monkeypatch.setattr("vidgen.models.vid2vid.generators.compact.correction", lambda flow, *_: torch.zeros_like(flow))
    labels, frame, anchor = torch.zeros(1, 2, 32, 48, dtype=torch.int64), torch.zeros(1, 3, 32, 48), None
    labels[:, 0, :, :22], frame[..., :24] = 1, 0.8  # it is two pixels wider than its label
    for window in (labels, 0 * labels):
        result = generator(LabelWindow(window, torch.zeros(1, 2, 32, 48)), frame.repeat(1, 2, 1, 1), anchor=anchor)
        frame, anchor = result.frame, generator.anchor
    assert frame.abs().max() < 0.05 if forgets else frame.abs().max() > 0.15


def test_texture_that_is_shown_larger_than_it_was_drawn_is_drawn_anew() -> None:
    ids = LabelWindow(torch.zeros(1, 2, 32, 48, dtype=torch.int64), torch.zeros(1, 2, 32, 48))
    generator = video_generator(max_generated=0.1, max_enlargement=1.2)
    torch.nn.init.zeros_(generator.flow_branch.head.weight)
    past = past_of(1)
    enlarged = torch.zeros(1, 1, 32, 48)
    enlarged[..., 24:] = 1.0
    result = generator(ids, past, anchor=Anchor.none(past[:, -3:])._replace(enlargement=enlarged))
    assert result.mask is not None
    assert generator.anchor is not None
    assert result.mask[..., :20].max() <= 0.1
    assert result.mask[..., 28:].min() > 0.99
    assert generator.anchor.enlargement[..., 28:].max() < 0.01, "what is drawn anew is as large as it was drawn"
    hinted, other = generator(ids, past), generator(ids, -past, raw_only=raw_only(False))
    assert not torch.equal(hinted.raw, other.raw)
    nothing = Anchor.none(past[:, -3:])._replace(enlargement=torch.full((1, 1, 32, 48), 9.0))
    unseen = [generator(ids, torch.cat([past[:, :3], frame], 1), anchor=nothing).raw for frame in (past[:, 3:], -past[:, 3:])]
    torch.testing.assert_close(*unseen, msg="nor is it a hint any more")


def test_agreement_follows_the_flow_and_ends_at_the_border() -> None:
    before = torch.zeros(1, 1, 16, 16, dtype=torch.int64)
    before[..., :4] = 2
    now = torch.zeros_like(before)
    now[..., 2:6] = 2
    now[..., :2] = 2
    ids = LabelWindow(torch.cat([before, now], 1), torch.zeros(1, 2, 16, 16))
    still, moving = torch.zeros(1, 2, 16, 16), torch.zeros(1, 2, 16, 16)
    moving[:, 0] = -2.0
    assert agreement(ids, 2, still)[..., 4:6].max() == 0
    agreed = agreement(ids, 2, moving)
    assert agreed[..., :2].max() == 0
    torch.testing.assert_close(agreed[0, 0, :, 2:4], torch.tensor([1 / 3, 2 / 3]).expand(16, 2))
    assert agreed[..., 4:].min() == 1


def test_agreement_of_images_falls_with_their_difference() -> None:
    before, now = torch.zeros(1, 3, 16, 16), torch.zeros(1, 3, 16, 16)
    now[..., 8:] = 0.125
    agreed = agreement(torch.cat([before, now], 1), 2, torch.zeros(1, 2, 16, 16))
    torch.testing.assert_close(agreed[..., :8], torch.ones(1, 1, 16, 8))
    torch.testing.assert_close(agreed[..., 8:], torch.full((1, 1, 16, 8), 0.5))


def test_an_image_model_needs_no_past_and_has_no_flow() -> None:
    result = video_generator(num_past_frames=0)(window(1)[1])
    assert result.frame.shape == (1, 3, 32, 48)
    assert result.flow is None
    assert result.mask is None


def test_the_foreground_has_a_tail_of_its_own() -> None:
    _, ids = window(1)
    generator = video_generator(use_foreground=True)
    inside = torch.zeros(1, 1, 32, 48)
    inside[..., :24] = 1
    result = generator(ids, past_of(1), foreground_mask=inside)
    result.frame[..., 24:].sum().backward()
    assert all(p.grad is None or p.grad.abs().sum() == 0 for p in generator.foreground_tail.parameters())
    generator(ids, past_of(1), foreground_mask=inside).frame[..., :24].sum().backward()
    assert generator.foreground_tail.head.weight.grad.abs().sum() > 0


@pytest.mark.parametrize("num_levels", [2, 3, 4, 5, 6])
def test_any_number_of_levels_takes_multiples_of_its_size(num_levels: int) -> None:
    widths = [max(4, width // 16) for width in default_widths(num_levels)]
    generator = video_generator(widths=widths, num_blocks=default_blocks(num_levels), modulation_channels=4)
    side = generator.size_multiple
    assert side == 2**num_levels == 2 ** (len(widths) - 1)
    height, width = 2 * side, 3 * side
    result = generator(window(1, height, width)[1], past_of(1, height, width))
    assert result.frame.shape == (1, 3, height, width)


def test_bicubic_warping_agrees_with_bilinear_warping_at_whole_pixels_and_blurs_less_between() -> None:
    image = torch.rand(1, 3, 24, 24, generator=torch.Generator().manual_seed(1)) * 2 - 1
    whole, half = torch.full((1, 2, 24, 24), 2.0), torch.full((1, 2, 24, 24), 0.5)
    torch.testing.assert_close(warp_bicubic(image, whole)[..., :20, :20], warp(image, whole)[..., :20, :20], atol=1e-4, rtol=0)
    assert warp_bicubic(image, half)[..., 4:20, 4:20].var() > warp(image, half)[..., 4:20, 4:20].var()


def test_space_to_depth_keeps_every_pixel() -> None:
    x = torch.arange(2 * 3 * 8 * 8.0).view(2, 3, 8, 8)
    packed = space_to_depth(x, 4)
    assert packed.shape == (2, 48, 2, 2)
    assert torch.equal(torch.nn.functional.pixel_shuffle(packed, 4), x)


def test_a_past_is_asked_for_where_the_generator_has_one() -> None:
    with pytest.raises(ValueError, match="past frames"):
        video_generator()(window()[0])


def test_a_drawing_is_read_from_afar_and_nothing_else_by_its_encoder() -> None:
    torch.manual_seed(0)
    generator = CompactGenerator(5, 2, num_drawing_channels=1, **SMALL)  # type: ignore[arg-type]
    seen: list[Tensor] = []
    assert generator.hint is not None
    generator.hint.register_forward_hook(lambda module, inputs, output: seen.append(inputs[0]))
    labels, other = labels_of(1, 1, 64, 64), torch.rand(1, 1, 64, 64)
    paper = torch.ones(1, 1, 64, 64)
    stroke = paper.clone()
    stroke[..., 30:34, 10:50] = -1
    with torch.no_grad():
        frames = [generator(LabelWindow(labels, torch.cat([drawing, other], dim=1))) for drawing in (paper, stroke)]
        dense = generator(torch.cat([one_hot(labels[:, 0], 5), stroke, other], dim=1))
        generator(LabelWindow(labels.flip(-1), torch.cat([stroke, 1 - other], dim=1)))
    assert bool(((frames[0] - frames[1]).abs().amax(1)[0, 20:24, 20:40] > 0).all()), "a line is seen from the surface beside it"
    torch.testing.assert_close(dense, frames[1], atol=1e-5, rtol=0)
    assert torch.equal(seen[1], stroke)
    assert torch.equal(seen[3], stroke)


@pytest.mark.parametrize("num_extras", [0, 1])
def test_a_drawing_needs_its_extras(num_extras: int) -> None:
    with pytest.raises(ValueError, match="at most num_extras"):
        CompactGenerator(5, num_extras, num_drawing_channels=2, **SMALL)  # type: ignore[arg-type]


def test_every_convolution_finds_its_input_in_its_own_layout() -> None:
    """Otherwise it copies it, and the gradient back: a tenth of a training step."""
    generator = video_generator(num_past_frames=1).to(memory_format=torch.channels_last)
    copied: list[str] = []

    def look(name: str, x: Tensor) -> None:
        if not x.is_contiguous(memory_format=torch.channels_last):
            copied.append(name)

    for name, module in generator.named_modules():
        if isinstance(module, torch.nn.Conv2d):
            module.register_forward_hook(lambda module, inputs, output, name=name: look(name, inputs[0]))
    window = torch.cat([one_hot(labels_of(1, 2, 64, 64)[0], 5), torch.rand(2, 1, 64, 64)], dim=1).flatten(0, 1)[None]
    with torch.no_grad():
        generator(window, torch.rand(1, 3, 64, 64) * 2 - 1)
    assert not copied


def test_a_crop_has_the_positions_of_its_place_in_the_frame() -> None:
    whole = coordinates(torch.zeros(1, 1, 9, 17))
    place = torch.tensor([[-0.5, 0.0, 0.5, 1.0], [-1.0, -1.0, 1.0, 1.0]])
    crop = coordinates(torch.zeros(2, 1, 5, 9), place)
    torch.testing.assert_close(crop[0], whole[0, :, 4:, 4:13])
    torch.testing.assert_close(crop[1], coordinates(torch.zeros(1, 1, 5, 9))[0])


@pytest.mark.parametrize("num_levels", [3, 4, 5])
@pytest.mark.mostly_long
def test_a_lean_generator_needs_less_arithmetic_and_trains_all_of_its_weights(num_levels: int) -> None:
    size, flops = (3 * 2**num_levels, 2 * 2**num_levels), []
    for lean in (False, True):
        shape = {"widths": default_widths(num_levels, 0.25), "num_blocks": default_blocks(num_levels, lean=lean)}
        generator = video_generator(lean=lean, use_foreground=True, **shape)
        with FlopCounterMode(display=False) as counter:
            result = generator(window(1, *size)[1], past_of(1, *size), foreground_mask=torch.full((1, 1, *size), 0.5))
        flops.append(counter.get_total_flops())
    assert result.frame.shape[2:] == result.flow.shape[2:] == size
    assert flops[1] < 0.7 * flops[0]
    result.frame.square().mean().backward()
    assert [name for name, weight in generator.named_parameters() if weight.grad is None] == []


@torch.no_grad()
def test_a_pattern_in_the_past_of_a_lean_generator_fades_where_nothing_moves() -> None:
    generator = video_generator(lean=True, max_generated=0.25)
    for head in (generator.tail.head, generator.flow_branch.head):
        head.weight.zero_()
    still = LabelWindow(torch.zeros(1, 2, 32, 48).long(), torch.zeros(1, 2, 32, 48))
    torch.testing.assert_close(generator(still, past_of(1)).frame, 0.75 * past_of(1)[:, 3:], atol=1e-3, rtol=0)


def test_the_lean_flow_branch_learns_more_slowly_than_all_other_weights() -> None:
    config = vid2vid.Config(num_labels=3, generator=CompactSettings(size="small", num_levels=3))
    model = vid2vid.build(config.for_use())
    phase = model.generator_phase(vid2vid.stages(config, 1)[0])
    assert set(phase.parameters()) == set(model.generator.parameters())
    slow = [part for part, rate in zip(phase.modules, phase.optimizer.module_scales, strict=True) if rate < 1]
    assert slow == [model.generator[0].flow_branch]
