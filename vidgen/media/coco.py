"""Masks as COCO stores them. Writing them takes a few lines, so users do not need pycocotools; the tests compare with it."""

from collections.abc import Iterator
from typing import Any

import cv2
import numpy as np

_DIGIT_BITS, _SIGN, _CONTINUES = 5, 0x10, 0x20


def describe_mask(mask: np.ndarray) -> dict[str, Any]:
    """Return the `bbox`, `area` and compressed run-length `segmentation` of a mask, bool [H,W]."""
    by_columns = cv2.transpose(mask.view(np.uint8)).ravel().view(bool)
    changes = np.flatnonzero(np.diff(by_columns, prepend=False))
    runs = np.diff(changes, prepend=0, append=mask.size)
    runs[3:] = runs[3:] - runs[1:-2]  # each is relative to the last run of the same value
    counts = "".join(character for run in runs.tolist() for character in _encode_number(run))
    return {
        "bbox": list(cv2.boundingRect(mask.view(np.uint8))),
        "area": int(np.count_nonzero(mask)),
        "segmentation": {"size": list(mask.shape), "counts": counts},
    }


def _encode_number(number: int) -> Iterator[str]:
    """Yield a signed number in the manner of LEB128, with five bits in a character."""
    continues = True
    while continues:
        number, digit = divmod(number, 2**_DIGIT_BITS)
        continues = number != (-1 if digit & _SIGN else 0)
        yield chr(ord("0") + digit + _CONTINUES * continues)
