"""Finds a smaller batch that fits into memory, by trying."""

from collections.abc import Callable, Iterator

from torch import Tensor

from vidgen.errors import is_out_of_memory
from vidgen.types import Batch

_SMALLEST_SIDE = 32


def fitting_settings(attempt: Callable[[Batch], object], batch: Batch, size_multiple: int) -> list[str]:
    """Return the `key=value` changes that give the largest smaller batch for which an attempt has enough memory, if any."""
    for smaller, changes in _smaller(batch, size_multiple):
        try:
            attempt(smaller)
        except (RuntimeError, MemoryError) as error:
            if not is_out_of_memory(error):
                break
        else:
            return changes
    return []


def _smaller(batch: Batch, size_multiple: int) -> Iterator[tuple[Batch, list[str]]]:
    """Yield fewer clips at once, and then ever smaller crops of one."""
    num_clips, changes = len(batch.target), []
    for count in (count for count in range(num_clips // 2, 0, -1) if num_clips % count == 0):
        batch, changes = _first(batch, count), [f"train.micro_batch_size={count}"]
        yield batch, changes
    while True:
        height, width = (3 * side // 4 // size_multiple * size_multiple for side in batch.condition.main.shape[-2:])
        if min(height, width) < _SMALLEST_SIDE:
            return
        batch = _cropped(batch, height, width)
        yield batch, [*changes, f"data.crop_width={width}", f"data.crop_height={height}"]


def _first(batch: Batch, count: int) -> Batch:
    return batch.map(lambda values: values[:count])


def _cropped(batch: Batch, height: int, width: int) -> Batch:
    whole_width, kept = batch.condition.main.shape[-1], [batch.condition.tensors[name] for name in batch.condition.whole_video]

    def crop(values: Tensor) -> Tensor:
        if values.ndim < 4 or any(values is other for other in kept):
            return values
        upscale = values.shape[-1] // whole_width
        return values[..., : upscale * height, : upscale * width]

    return batch.map(crop)
