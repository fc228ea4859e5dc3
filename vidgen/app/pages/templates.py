"""Self-contained pages: single files that need only a browser."""

import base64
import functools
import math
import sys
from collections.abc import Callable
from typing import Any

import jinja2
import numpy as np

from vidgen.media import images

JPEG_QUALITY = 88


def render(template: str, *, finalize: Callable[[Any], Any] | None = None, **values: Any) -> str:
    """Fill a template of this folder; all text is escaped. `finalize` gets each value that the template prints."""
    environment = _environment() if finalize is None else _environment().overlay(finalize=finalize, cache_size=0)
    return environment.get_template(template).render(**values)


@functools.cache
def _environment() -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.PackageLoader("vidgen.app", "pages"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.filters["number"] = number
    return environment


def finite(value: Any) -> float | None:
    """A number from JSON; None if it is not a finite number."""
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    return float(value) if is_number and abs(value) <= sys.float_info.max else None


def number(value: float | None) -> str:
    """A measured value for people: four digits, with an exponent only far from 1."""
    if value is None or not math.isfinite(value):
        return "–"
    if value != 0 and not 1e-3 <= abs(value) < 1e6:
        mantissa, _, exponent = f"{value:.2e}".partition("e")
        return f"{mantissa}e{int(exponent)}"
    return f"{value:.4g}" if abs(value) < 1e4 else f"{value:.0f}"


def megabytes(num_bytes: float) -> str:
    """A size in words."""
    return f"{num_bytes / 1e6:.1f} MB" if num_bytes >= 1e5 else f"{num_bytes / 1e3:.0f} kB"


def data_uri(content: bytes, kind: str) -> str:
    """File content as a data URI."""
    return f"data:{kind};base64,{base64.b64encode(content).decode('ascii')}"


def image_uri(pixels: np.ndarray) -> str:
    """An image, uint8 [H,W,3], as the data URI of a JPEG."""
    return data_uri(images.encode_jpeg(pixels, JPEG_QUALITY), "image/jpeg")
