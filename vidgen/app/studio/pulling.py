"""Things in a photo's preview that the user pulls aside. The page swings them by playing frames that are drawn here."""

import threading
from typing import Any

import cv2
import numpy as np

from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.rendering import FRAME_RATE, LoopRenderer
from vidgen.app.pages.templates import data_uri
from vidgen.errors import InputError
from vidgen.media import images

_MAX_PULL = 3.5
"""In swings of a breeze."""
_NUM_POSES = 21


class Pulling:
    """The bodies of one preview of (height, width)."""

    def __init__(self, renderer: LoopRenderer, size: tuple[int, int]) -> None:
        self._renderer = renderer
        self._sides = np.array(size[::-1])
        self._lock = threading.Lock()

    def describe(self) -> list[dict[str, Any]]:
        """Each body from back to front. Its `outline`, and the `way` to its last pose, are (x, y) in shares of the photo."""
        described = []
        for one in self._renderer.bodies:
            area = one.body.area
            (contour,), _ = cv2.findContours(area.mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
            outline = (contour[:, 0] + area.box[:2] + 0.5) / self._sides
            way = _MAX_PULL * np.array([one.way.real, one.way.imag]) / self._sides
            period_s = one.body.period_frames / FRAME_RATE
            floats = one.body.kind == RegionKind.FLOATING
            described.append({"outline": outline.round(4).tolist(), "way": way.tolist(), "period_s": period_s, "floats": floats})
        return described

    def poses(self, index: int, time: float) -> list[str]:
        """The frame at a share of the loop, while one body is pulled from one side to the other; as data URIs."""
        if not 0 <= index < len(self._renderer.bodies):
            raise InputError(f"the preview has no object with the number {index}")
        body = self._renderer.bodies[index]
        poses = []
        with self._lock:
            for pull in np.linspace(-_MAX_PULL, _MAX_PULL, _NUM_POSES).tolist():
                body.pull = pull
                poses.append(data_uri(images.encode_jpeg(self._renderer.frame(time)), "image/jpeg"))
            body.pull = 0
        return poses
