"""Checks the tensors that a caller passes to a module."""

from torch import Tensor

from vidgen.errors import InputError


def check_clips(name: str, clips: Tensor, channels: int | None = None, *, like: Tensor | None = None, min_frames: int = 1) -> None:
    """Check that a tensor is a batch of clips, float [B,T,C,H,W], with the B, T, H and W of another one.

    Raises:
        InputError: it is not, or it is empty or too short.
    """
    shape = list(clips.shape)
    if clips.ndim != len("BTCHW") or not clips.is_floating_point() or channels not in (None, shape[2]):
        raise InputError(f"{name}: expected float [B,T,{channels or 'C'},H,W], got {clips.dtype} {shape}")
    if clips.numel() == 0:
        raise InputError(f"{name}: is empty; its shape is {shape}")
    if shape[1] < min_frames:
        raise InputError(f"{name}: needs at least {min_frames} frames, got {shape[1]}")
    if like is not None:
        check_same_extent(name, clips, like)


def check_ids(name: str, ids: Tensor) -> None:
    """Check that a tensor is a batch of label or instance maps, integer [B,T,H,W].

    Raises:
        InputError: it is not, or it is empty.
    """
    if ids.ndim != len("BTHW") or ids.is_floating_point() or ids.numel() == 0:
        raise InputError(f"{name}: expected int64 [B,T,H,W] that is not empty, got {ids.dtype} {list(ids.shape)}")


def check_classes(labels: Tensor, num_labels: int) -> None:
    """Check that label maps hold classes, or -1 for none. A one-hot encoding would drop other values silently.

    Raises:
        InputError: they hold others.
    """
    lowest, highest = int(labels.min()), int(labels.max())
    if lowest < -1 or highest >= num_labels:
        raise InputError(
            f"labels: has ids from {lowest} to {highest}; expected 0 to {num_labels - 1}, or -1 for no class",
            hint="ClipDataset maps files to the classes of a trained generator with label_table=generator.table",
        )


def check_same_extent(name: str, tensor: Tensor, other: Tensor) -> None:
    """Check that two batches of clips have the same B, T, H and W.

    Raises:
        InputError: they differ.
    """
    found, expected = ([*each.shape[:2], *each.shape[-2:]] for each in (tensor, other))
    if found != expected:
        raise InputError(f"{name}: has B, T, H and W of {found}, but the other inputs have {expected}")
