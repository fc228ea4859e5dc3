"""What the recurrence promises to any generator."""

from dataclasses import replace

import pytest
import torch
from torch import nn

from vidgen.errors import ConfigError
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators import vid2vid
from vidgen.models.vid2vid.generators.custom import CustomModel
from vidgen.models.vid2vid.recurrence import Drawing, Layer, compose
from vidgen.system import config
from vidgen.types import Batch, Condition, Stage, Step

SIZE = (8, 12)


class Summing(nn.Module):
    """Draws the sum of all labels so far, which it remembers at half the size, and the change of the labels."""

    def __init__(self):
        super().__init__()
        self.gain = nn.Parameter(torch.tensor(0.01))
        self.seen = []

    def first_memory(self, size):
        return {"total": torch.zeros(1, 1, size[0] // 2, size[1] // 2)}

    def forward(self, inputs):
        self.seen.append(inputs)
        labels = inputs.now["labels"][:, None]
        total = inputs.memory["total"] + self.gain * labels[..., ::2, ::2]
        change = labels - inputs.window("labels")[:, :1]
        image = (nn.functional.interpolate(total, scale_factor=2) + 0.1 * change).expand(-1, 3, -1, -1)
        flow, mask = torch.ones_like(image[:, :2]), torch.full_like(image[:, :1], 0.25)
        return Drawing(image, flow, mask, memory={"total": total}, extras={"total": total})


def summing_model(**settings):
    return CustomModel(vid2vid.Config(num_labels=5, generator={"kind": "custom"}, **settings), Summing())


def clips(num_clips=1, num_frames=5):
    return Condition(labels=torch.randint(5, (num_clips, num_frames, *SIZE), generator=torch.Generator().manual_seed(0)))


def test_a_frame_is_the_blend_of_the_drawing_and_the_warped_previous_frame():
    output, _ = summing_model().translate(clips(2))
    warped = warp_bicubic(output.frames[:, 2], output.flow[:, 3])
    torch.testing.assert_close(output.frames[:, 3], 0.25 * output.raw[:, 3] + 0.75 * warped)
    assert torch.equal(output.frames[:, 0], output.raw[:, 0]), "the first frame has no past"


def test_the_foreground_covers_the_blended_frame():
    ones = torch.ones(1, 3, 2, 2)
    drawing = Drawing(ones, mask=ones[:, :1] / 2, foreground=Layer(-ones, torch.eye(2)[None, None]))
    assert compose(drawing, previous=0 * ones).frame[0, 0].tolist() == [[-1, 0.5], [0.5, -1]]


@pytest.mark.parametrize("first_frame", ["real", "zeros"])
@pytest.mark.parametrize("num_input_frames", [2, 3])
def test_the_memory_travels_alike_in_one_call_in_several_and_in_the_state_of_a_graph(num_input_frames, first_frame):
    model, condition = summing_model(num_input_frames=num_input_frames, first_frame=first_frame), clips()
    whole, _ = model.translate(condition)
    torch.testing.assert_close(whole.extras["total"][0, :, 0], 0.01 * condition.labels[0, :, ::2, ::2].cumsum(0))
    carry, state = None, model.first_state(SIZE)
    for time in range(condition.num_frames):
        piece, carry = model.translate(condition.slice_time(time, time + 1), carry)
        frame, state = model.step(condition.slice_time(time, time + 1), state)
        torch.testing.assert_close([piece.frames[:, 0], frame[:, 0]], [whole.frames[:, time]] * 2)
        torch.testing.assert_close(state["generated_0"], carry.past[0])
    assert state.keys() == {"past_labels", "generated_0", "total", "num_frames"}


def test_labels_arrive_without_a_copy_and_the_caller_may_reuse_their_buffer():
    model, condition = summing_model(), clips(num_frames=1)
    _, carry = model.translate(condition)
    assert model.generator[0].seen[0].now["labels"].data_ptr() == condition.labels.data_ptr()
    condition.labels.fill_(-1)
    assert carry.before[-1]["labels"].min() == 0


@pytest.mark.parametrize("backpropagate_frames", [1, 3])
def test_gradients_flow_through_the_memory_as_far_as_the_stage_says(backpropagate_frames):
    model, condition = summing_model(first_frame="zeros"), Condition(labels=torch.ones(1, 3, *SIZE, dtype=torch.int64))
    step = Step(Stage("clips", 1, 1e-3, 1e-3, backpropagate_frames=backpropagate_frames))
    output, carry = model.rollout(Batch(condition, torch.zeros(1, 3, 3, *SIZE)), step)
    output.extras["total"][:, -1].mean().backward()
    assert model.generator[0].gain.grad.item() == pytest.approx(backpropagate_frames)
    assert not carry.detach().memory["total"].requires_grad


def test_a_generator_finds_the_targets_of_its_frame_in_training():
    model = summing_model()
    batch = Batch(clips().with_tensors(depth=torch.arange(5.0)[None]), torch.zeros(1, 5, 3, *SIZE), primer_frames=2)
    carry = model.prime(batch.condition.slice_time(0, 2), batch.target[:, :2])
    model.rollout(replace(batch, start=3), Step(Stage("clips", 1, 1e-3, 1e-3)), carry)
    assert [(inputs.training.time, inputs.now["depth"].item()) for inputs in model.generator[0].seen] == [(3, 3), (4, 4)]


@pytest.mark.parametrize(
    ("generator", "message"),
    [
        ({"kind": "compakt"}, "generator.kind: unknown kind 'compakt', did you mean 'compact'"),
        ({"kind": "custom", "lean": True}, r"generator.lean: unknown key \(known: kind, name, size_multiple\)"),
        ({"kind": "compact", "widht": 1}, "generator.widht: unknown key, did you mean 'width'"),
        ({"size": "small", "width": 9}, "generator.width: Input should be less than or equal to 4"),
        ("compact", "generator: expected a section"),
    ],
)
def test_the_kind_chooses_the_keys_of_a_generator(generator, message):
    with pytest.raises(ConfigError, match=message):
        config.from_data({"generator": generator}, vid2vid.Config, "the file")
