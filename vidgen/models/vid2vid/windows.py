"""The conditions of the last few frames as planes of floats, which is how the published and the compact generators read them."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact_embedding import LabelWindow
from vidgen.models.networks.encoding import encode
from vidgen.models.networks.references import KeptFootage
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.anchor import Anchor
from vidgen.models.vid2vid.blocks.references import ReferenceFrames
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import FrameInputs, frame_pyramid
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.compact import CompactSettings
from vidgen.models.vid2vid.settings.windows import WindowSettings
from vidgen.types import Batch, Condition, Output


@dataclass(frozen=True)
class ConditionWindow:
    """The conditions of the last few frames, the present one last.

    Attributes:
        planes: [N,T,C,H,W], as `encoding.encode` gives them.
        num_labels: classes of the label maps; 0 for none.
        has_ids: whether the labels are one plane of ids, or one plane for each class.
        foreground_labels: the classes that have a branch of their own.
    """

    planes: Tensor
    num_labels: int
    has_ids: bool
    foreground_labels: tuple[int, ...] = ()

    @property
    def labels(self) -> Tensor:
        """The class ids, [N,T,H,W], as floats or integers."""
        return self.planes[:, :, 0] if self.has_ids else self.planes[:, :, : self.num_labels].argmax(2)

    @property
    def extras(self) -> Tensor:
        """The planes beside the labels, such as canvases: [N,T,E,H,W]."""
        return self.planes[:, :, 1 if self.has_ids else self.num_labels :]

    def for_embedding(self) -> Tensor | LabelWindow:
        """Return it in the form that an `Embedding` reads."""
        if not self.has_ids:
            return self.planes.flatten(1, 2)
        return LabelWindow(self.labels.long(), self.extras.flatten(1, 2) if self.extras.shape[2] else None)

    def halved(self) -> ConditionWindow:
        """Return a window of label ids and instance edges as if its maps had been read at half the size."""
        ids = self.planes[:, :, :1, 1::2, 1::2]
        if not self.extras.shape[2]:
            return replace(self, planes=ids)
        # Edges mark one pixel on each side of an outline at any size, so they are widened first.
        edges = F.max_pool2d(F.pad(self.extras.flatten(1, 2), (0, 1, 0, 1)), 3, 2)
        return replace(self, planes=torch.cat([ids, edges.unsqueeze(2)], dim=2))

    def foreground_mask(self, time: int = -1) -> Tensor | None:
        """Return 1 on the foreground classes of one frame, [N,1,H,W]; None if there are no such classes."""
        if not self.foreground_labels:
            return None
        frame = self.planes[:, time]
        planes = [(frame[:, 0] == label if self.has_ids else frame[:, label] > 0) for label in self.foreground_labels]
        return torch.stack(planes, dim=1).any(1, keepdim=True).float()


class WindowModel(Vid2Vid):
    """The base of models whose networks read a `ConditionWindow`, and whose files may keep real frames.

    Args:
        has_ids: encode labels as one plane of ids. One plane for each of many classes would take up to a tenth of the time.

    Attributes:
        references: real frames from which a video begins.
        footage: real frames from which a session takes texture, after the network.
    """

    def __init__(self, config: Config, *, has_ids: bool = True) -> None:
        settings = config.generator_as(WindowSettings)
        super().__init__(config, settings.num_scales)
        self.settings = settings
        self.has_ids = has_ids and config.num_labels > 0
        self.references = ReferenceFrames(config.num_labels) if settings.num_references else None
        self.footage = KeptFootage(settings.num_footage_frames) if settings.num_footage_frames else None

    def prepare(self, inputs: FrameInputs) -> FrameInputs:
        planes = self._encode(Condition(**{name: inputs.window(name) for name in self.remembered_inputs}))
        inputs = replace(inputs, now={**inputs.now, "planes": planes})
        if inputs.training is None and self.keeps_frames:
            return self._with_references(self._refreshed(inputs))
        return inputs

    def window(self, inputs: FrameInputs) -> ConditionWindow:
        """Return the conditions of a prepared frame."""
        return self._window(inputs.now["planes"])

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        return explain_frame(output, foreground_mask=self._window(self._encode(condition)).foreground_mask())

    def _window(self, planes: Tensor) -> ConditionWindow:
        return ConditionWindow(planes, self.config.num_labels, self.has_ids, self.settings.foreground_labels)

    def _encode(self, condition: Condition) -> Tensor:
        return encode(condition, num_labels=self.config.num_labels, use_instances=self.config.use_instances, as_ids=self.has_ids)

    # -- real frames in the model's file ------------------------------------------------------------------------------

    @property
    def keeps_frames(self) -> bool:
        return self.references is not None and len(self.references.pictures) > 0  # it has none until it is trained

    @contextmanager
    def without_frames(self) -> Iterator[None]:
        references, self.references = self.references, None
        try:
            yield
        finally:
            self.references = references

    def _with_references(self, inputs: FrameInputs) -> FrameInputs:
        """Begin a video as if the most similar real frame came before it, and mark the classes that stand still."""
        assert self.references is not None
        planes, past = inputs.now["planes"], inputs.past
        if inputs.raw_only is not None:
            found = self.references.like(planes[:, -1])
            frames, before = (torch.stack([each] * self.num_past_frames, dim=1) for each in found)
            is_first = inputs.raw_only.unsqueeze(1)
            planes = torch.where(is_first, torch.cat([before, planes[:, -1:]], dim=1), planes)
            past = [torch.where(is_first, real, own) for real, own in zip(frame_pyramid(frames, len(past)), past, strict=True)]
        now = {**inputs.now, "planes": planes}
        if self.has_ids and (still := self.references.standing(planes[:, -2:, 0])) is not None:
            now["still"] = still
        return replace(inputs, now=now, past=past, raw_only=None)

    def _refreshed(self, inputs: FrameInputs) -> FrameInputs:
        """Give the previous frame real texture when it is about to replace an anchor."""
        assert self.references is not None
        anchor = Anchor.in_memory(inputs.memory)
        if anchor is None:
            return inputs
        is_due = anchor.age >= self.config.generator_as(CompactSettings).anchor_frames
        if not torch.compiler.is_exporting() and not is_due.any():
            return inputs
        *coarser, past = inputs.past
        previous = torch.where(is_due, self.references.refreshed(past[:, -1], inputs.now["planes"][:, -2]), past[:, -1])
        return replace(inputs, past=(*coarser, torch.cat([past[:, :-1], previous.unsqueeze(1)], dim=1)))

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.references is not None:
            batches = self._kept(self.references, batches)
        super().calibrate(batches, networks)
        for _ in batches:  # the references are filled after the last one
            pass

    def _kept(self, references: ReferenceFrames, batches: Iterable[Batch]) -> Iterator[Batch]:
        """Pass on the batches, and keep some of their frames as references."""
        frames = []
        for batch in batches:
            frames.append(references.packed(batch.target[0, 0], self._encode(batch.condition)[0, 0]))
            yield batch
        references.fill(frames, self.settings.num_references)
