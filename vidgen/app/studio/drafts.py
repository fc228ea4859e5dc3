"""Videos that exist only in memory: the preview of a loop, and a street while it is made."""

import secrets
import threading
from collections import OrderedDict
from typing import Any

import numpy as np

from vidgen.app.studio.projects import canvas_size, reduced
from vidgen.errors import InputError
from vidgen.media.images import encode_jpeg

_MAX_FRAMES, _MAX_DRAFTS = 600, 8
_JPEG_QUALITY = 90


class Draft:
    """The latest frames of a video of (height, width), as JPEG files. One thread adds them while others read."""

    def __init__(self, size: tuple[int, int], rate: float, num_frames: int) -> None:
        self.id = secrets.token_hex(8)
        self._size, self._rate, self._num_frames = canvas_size(size), rate, num_frames
        self._frames: dict[int, bytes] = {}
        self._num_ready = 0
        self._lock = threading.Lock()

    def add(self, pixels: np.ndarray) -> None:
        """Take the next frame, uint8 [H,W,3]."""
        content = encode_jpeg(reduced(pixels), _JPEG_QUALITY)
        with self._lock:
            self._frames[self._num_ready] = content
            self._frames.pop(self._num_ready - _MAX_FRAMES, None)
            self._num_ready += 1

    def frame(self, index: int) -> bytes:
        """A frame; the oldest one that is kept stands for those before it.

        Raises:
            InputError: it is not made yet.
        """
        with self._lock:
            if not 0 <= index < self._num_ready:
                raise InputError(f"frame {index}: has not been rendered yet")
            return self._frames[max(index, self._num_ready - _MAX_FRAMES)]

    def describe(self) -> dict[str, Any]:
        """As a reel for the player; the frames from `first` to before `ready` can be shown."""
        return {
            "url": f"api/drafts/{self.id}?frame=",
            "height": self._size[0],
            "width": self._size[1],
            "rate": self._rate,
            "frames": self._num_frames,
            "first": max(0, self._num_ready - _MAX_FRAMES),
            "ready": self._num_ready,
        }


class Drafts:
    """The drafts that were last used."""

    def __init__(self) -> None:
        self._drafts: OrderedDict[str, Draft] = OrderedDict()
        self._lock = threading.Lock()

    def keep(self, draft: Draft) -> Draft:
        """Add a draft, or renew it."""
        with self._lock:
            self._drafts[draft.id] = draft
            self._drafts.move_to_end(draft.id)
            while len(self._drafts) > _MAX_DRAFTS:
                self._drafts.popitem(last=False)
        return draft

    def get(self, name: str) -> Draft:
        """The draft with an id.

        Raises:
            InputError: it is no longer kept.
        """
        if (draft := self._drafts.get(name)) is None:
            raise InputError("this preview is no longer kept; reload the page")
        return self.keep(draft)
