"""Optical flow along a video or between two images, and its files."""

from collections.abc import Iterable, Iterator

import cv2
import numpy as np
import torch
from torch import Tensor

from flow.engines import Engine, create_engine
from flow.files import flow_to_picture, picture_scale, write_flow
from flow.warp import forward_backward_occlusion
from vidgen.errors import InputError
from vidgen.media.frames import FrameSink, FrameSource
from vidgen.media.imaging.pixels import to_tensor
from vidgen.system import durable, progress

Display = tuple[int, int | None]
"""When a frame is displayed and for how long, as in `Frame`."""

Pair = tuple[Tensor, Tensor, Display]
"""Two images [1,3,H,W] in -1..1 and the display time of the first, whose grid is that of the flow."""

NUM_SCALE_FIELDS, SCALE_HEIGHT = 64, 240
"""Unless it is given, the color scale comes from this number of flow fields across the clip, at this height."""


def video_pairs(source: FrameSource, into: str) -> Iterator[Pair]:
    """Pairs of consecutive frames.

    Raises:
        InputError: there is only one frame, or the size changes.
    """
    previous: tuple[Tensor, Display] | None = None
    index = -1
    for index, frame in enumerate(progress.follow(source, f"estimating flow of {source.name}", source.num_frames)):
        current = to_tensor(frame.pixels)[None], (frame.pts, frame.duration)
        if previous is not None:
            if current[0].shape != previous[0].shape:
                sizes = [f"{images.shape[-1]}x{images.shape[-2]}" for images, _ in (current, previous)]
                raise InputError(
                    f"{source.name}: frame {index} is {sizes[0]}, the one before it {sizes[1]}; all must have the same size"
                )
            here, there = (current, previous) if into == "previous" else (previous, current)
            yield here[0], there[0], here[1]
        previous = current
    if index < 1:
        raise InputError(f"{source.name}: holds one frame; flow needs two", hint="give the second image too")


def image_pair(first: FrameSource, second: FrameSource, into: str) -> Iterator[Pair]:
    """The one pair of two images."""
    for source in (first, second):
        if source.count() != 1:
            raise InputError(f"{source.name}: has {source.count()} frames; with two inputs, each must be one image")
    one, other = (to_tensor(source.read(0, 1)[0].pixels)[None] for source in (first, second))
    yield (one, other, (0, None)) if into == "next" else (other, one, (0, None))


def estimated(
    pairs: Iterable[Pair], compute: Engine, sink: FrameSink | None, shares: list[float]
) -> Iterator[tuple[Tensor, Display]]:
    """Flow [2,H,W] of each pair with its display time; adds occlusion to `sink` and its share to `shares`."""
    for here, there, display_of in pairs:
        flow = compute(here, there)
        if sink is not None:
            hidden = forward_backward_occlusion(flow, compute(there, here))[0, 0].numpy()
            shares.append(float(hidden.mean()))
            sink.write(np.repeat(hidden[..., None], 3, axis=2) * np.uint8(255), *display_of)
        yield flow[0], display_of


def clip_scale(source: FrameSource) -> float:
    """The flow length shown in full color, from a quick look at the whole clip, since motion may become faster later.

    Raises:
        InputError: the clip cannot be read, or has only one frame.
    """
    step = max(1, (source.count() - 1) // NUM_SCALE_FIELDS)
    engine = create_engine("dis-fast")
    flows: list[Tensor] = []
    before: Tensor | None = None
    for index, frame in enumerate(progress.follow(source, f"looking at {source.name}", source.num_frames)):
        if index % step > 1:
            continue
        height, width = frame.pixels.shape[:2]
        factor = max(1.0, height / SCALE_HEIGHT)
        size = round(width / factor), round(height / factor)
        now = to_tensor(cv2.resize(frame.pixels, size, interpolation=cv2.INTER_AREA))[None]
        if before is not None and before.shape == now.shape and (step == 1 or index % step == 1):
            flows.append(engine(before, now) * factor)
        before = now
    return picture_scale(torch.cat(flows)) if flows else 1.0


def write_images(flows: Iterator[tuple[Tensor, Display]], sink: FrameSink, max_flow: float | None) -> tuple[int, float | None]:
    """Returns the number of images, and the flow length shown in full color: by default, that of the only field."""
    for flow, display_of in flows:
        max_flow = picture_scale(flow[None]) if max_flow is None else max_flow
        image = flow_to_picture(flow[None], max_flow=max_flow)[0]
        sink.write(np.ascontiguousarray(image.permute(1, 2, 0).numpy()), *display_of)
    return sink.num_frames, max_flow


def write_folder(flows: Iterator[tuple[Tensor, Display]], folder: durable.Output) -> int:
    """Write a .flo file for each field, and return their number."""
    num_fields = 0
    with durable.replacing_output(folder) as temporary:
        durable.operations.make_folder(temporary)
        for flow, _ in flows:
            write_flow(temporary / f"{num_fields:05d}.flo", flow)
            num_fields += 1
    return num_fields
