"""Fixed noise that repeats over a frame. It gives a network something to draw texture from where the labels are flat."""

import torch
from torch import Tensor

from flow.warp import bounded, sample

NOISE_SIDE = 64
"""The side of a tile of noise."""

NoiseShift = tuple[int | Tensor, int | Tensor]
"""How far the noise is moved down and to the right. Exported graphs compute it from their frame counter."""


def draw_noise_shift() -> tuple[int, int]:
    """A shift of the noise for one training frame, from torch's random numbers."""
    down, right = torch.randint(NOISE_SIDE, (2,)).tolist()
    return int(down), int(right)


def tiled_noise(tile: Tensor, like: Tensor, shift: NoiseShift) -> Tensor:
    """Shift a tile [C,NOISE_SIDE,NOISE_SIDE], and repeat it to the size of `like` [N,...,h,w]; [N,C,h,w]."""
    rows, columns = (
        (torch.arange(length, device=tile.device) + (NOISE_SIDE - offset % NOISE_SIDE)) % NOISE_SIDE
        for length, offset in zip(like.shape[-2:], shift, strict=True)
    )
    # OpenVINO drops an `expand` that only adds an axis.
    return tile[None].index_select(2, rows).index_select(3, columns).to(like.dtype).expand(len(like), -1, -1, -1)


def warped_noise(tile: Tensor, flow: Tensor, shift: NoiseShift) -> Tensor:
    """Return `tiled_noise` that has traveled along a flow [N,2,h,w]; [N,C,h,w]."""
    tile = tile.roll([int(part) for part in shift], dims=(1, 2))
    rows, columns = (torch.arange(length, device=tile.device) % NOISE_SIDE for length in flow.shape[-2:])
    across, down = flow.unbind(1)
    return _noise_at(tile, torch.stack([columns + across, rows[:, None] + down], dim=1))


def _noise_at(tile: Tensor, places: Tensor) -> Tensor:
    """A repeating tile [C,S,S] at places [N,2,h,w], (x, y); [N,C,h,w].

    Interpolated noise is weaker, and with the nearest value, rounding would choose the texture. So it blends only near the middle.
    """
    whole = places.floor()
    beyond = (places - whole).mul_(4).sub_(1.5).clamp_(0, 1)
    places = whole.sub_((whole / NOISE_SIDE).floor_(), alpha=NOISE_SIDE).add_(beyond)
    wrapped = tile.repeat(1, 2, 2)[None, :, : NOISE_SIDE + 1, : NOISE_SIDE + 1].expand(len(places), -1, -1, -1)
    return sample(wrapped, bounded(places.mul_(2 / NOISE_SIDE).sub_(1)).permute(0, 2, 3, 1), "bilinear")
