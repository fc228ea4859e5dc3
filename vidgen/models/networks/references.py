"""Real frames that travel in a model's file."""

from typing import Any

import safetensors
import torch
from torch import Tensor, nn


class Filled(nn.Module):
    """A module whose buffers take the size of the loaded data."""

    def _load_from_state_dict(self, state_dict: dict[str, Any], prefix: str, *args: Any, **options: Any) -> None:
        for name, buffer in list(self.named_buffers()):
            stored = state_dict.get(f"{prefix}{name}")
            if stored is not None:
                setattr(self, name, buffer.new_empty(stored.shape))
        super()._load_from_state_dict(state_dict, prefix, *args, **options)


class KeptFootage(Filled):
    """Frames at the size of the clip, which travel with the weights; sessions use them after the network.

    Args:
        num_frames: how many keyframes are wanted.

    Buffers:
        content: uint8 [N], the result of `vidgen.models.scene.footage.pack`; empty until filled.
    """

    content: Tensor

    def __init__(self, num_frames: int) -> None:
        super().__init__()
        self.num_frames = num_frames
        self.register_buffer("content", torch.empty(0, dtype=torch.uint8))

    def fill(self, content: bytes) -> None:
        """Keep the content, if there is any."""
        if content:
            self.content = torch.frombuffer(bytearray(content), dtype=torch.uint8).to(self.content.device)


class KeptLibrary(KeptFootage):
    """The photos and objects that a model of streets draws its canvases from. It cannot work without them."""

    def __init__(self) -> None:
        super().__init__(0)

    @property
    def is_filmed(self) -> bool:
        """Whether it shows real footage. A library marks itself as rendered; earlier ones did so by their material maps."""
        if not self.content.numel():
            return False
        try:
            arrays = dict(safetensors.deserialize(self.content.cpu().numpy().tobytes()))
        except safetensors.SafetensorError:  # what cannot be read may show anything
            return True
        return not arrays.keys() & {"rendered", "material 0"}
