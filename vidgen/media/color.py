"""Color management: from a file's own color and bit depth to the 8-bit sRGB that networks work in, and back.

Native pixels are RGB or RGBA (straight alpha) on the scale 0..255: uint8 for files of 8 bits, float32 for deeper ones, whose values
may lie below black and above white. All curves of standard dynamic range count as sRGB's, as they do in browsers.

Source: ITU-T H.273 (codes and primaries), BT.2100 (PQ and HLG), BT.2408 (reference white), IEC 61966-2-1 (sRGB).
"""

import io
import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Any

import cv2
import numpy as np
from PIL import Image, ImageCms

RGB, BT709, UNSPECIFIED, BT601 = 0, 1, 2, 6
LINEAR, PQ, HLG = 8, 16, 18
VIDEO_BLACK, VIDEO_GRAY = 16, 128
VIDEO_RANGES = np.array([219, 224, 224])
"""Limited range in 8 bits: the level of black, that of no chroma, and the spans of luma and of both chromas."""
PROFILE_ERRORS = (ImageCms.PyCMSError, OSError, ValueError, TypeError)

_LUMA_SHARES = {
    BT709: (0.2126, 0.0722),
    4: (0.30, 0.11),
    5: (0.299, 0.114),
    BT601: (0.299, 0.114),
    7: (0.212, 0.087),
    9: (0.2627, 0.0593),
}
"""Of red and blue, by the code of a matrix."""

_D65 = (0.3127, 0.3290)
_SRGB_PRIMARIES = ((0.64, 0.33), (0.30, 0.60), (0.15, 0.06))
_P3 = ((0.680, 0.320), (0.265, 0.690), (0.150, 0.060))
_WIDE_PRIMARIES = {9: ((0.708, 0.292), (0.170, 0.797), (0.131, 0.046)), 11: _P3, 12: _P3}
"""Chromaticities of red, green and blue. Those of standard definition are so close to sRGB's that they are not converted."""
_LUMINANCE = np.array([0.2627, 0.6780, 0.0593], np.float32)
_WHITE_NITS, _PEAK_NITS, _PQ_NITS = 203, 1000, 10_000
_HLG_A, _HLG_B, _HLG_C, _HLG_GAMMA = 0.17883277, 0.28466892, 0.55991073, 1.2
_PQ_M1, _PQ_M2, _PQ_C1, _PQ_C2, _PQ_C3 = 2610 / 16384, 2523 / 32, 3424 / 4096, 2413 / 128, 2392 / 128
_KNEE = 0.5
"""Light, relative to reference white, above which tone mapping compresses; skin and midtones lie below."""
_SHOULDER = 1 / (1 - _KNEE) - 1 / (_PEAK_NITS / _WHITE_NITS - _KNEE)
"""Makes the peak sRGB's white."""
_TABLE_STEPS = 235
"""Entries for each level in a table of 16 bits, which then reaches video's highest signal, 109 %."""
_ICC_DATE, _ICC_TAGS, _ICC_ONE = slice(24, 36), 132, 1 << 16
"""In an ICC profile: the bytes of its date, the start of its tags, and 1.0 as it stores numbers."""
_SRGB_NAME = "sRGB built-in"
"""The description in Pillow's profile of sRGB."""
_STRIP_PIXELS = 1 << 15
"""Pixels converted at a time, which stay in the CPU's cache."""
_REPLACED_LEVELS = 16
"""Change, of 255, from which an edited pixel shows something else, and so keeps nothing of its original value."""


@dataclass(frozen=True)
class Color:
    """How a file stores color.

    Attributes:
        primaries, transfer, matrix: codes of H.273.
        is_full_range: whether YCbCr uses all levels.
        bits: per channel.
        chroma: its subsampling, "420", "422" or "444".
        profile: an ICC profile other than sRGB, which takes the place of primaries and transfer.
        is_float: whether the file holds linear light of any range, as OpenEXR does. Native pixels have sRGB's curve all the same.
        has_alpha: whether the file has an alpha channel, even one that hides nothing.
        is_matrix_guessed: whether the file states no matrix.
    """

    primaries: int = BT709
    transfer: int = BT709
    matrix: int = RGB
    is_full_range: bool = False
    bits: int = 8
    chroma: str = "444"
    profile: bytes | None = None
    is_float: bool = False
    has_alpha: bool = field(default=False, compare=False)
    is_matrix_guessed: bool = field(default=False, compare=False)

    @property
    def is_srgb(self) -> bool:
        """Whether values can be shown as they are."""
        return self.profile is None and self.primaries not in _WIDE_PRIMARIES and self.transfer not in (LINEAR, PQ, HLG)

    @property
    def is_plain(self) -> bool:
        """Whether 8-bit sRGB holds all of it."""
        return self.is_srgb and self.bits == 8

    @property
    def needs_its_chroma(self) -> bool:
        """Whether 4:2:0 would be a loss beyond that of compression: in deep footage, and in the 4:2:2 of broadcast cameras."""
        return self.bits > 8 or self.chroma == "422"

    @property
    def is_writable(self) -> bool:
        """Whether an encoder can be given these values."""
        has_codes = self.primaries in range(256) and self.transfer in range(256) and self.matrix in (RGB, *_LUMA_SHARES)
        return has_codes and self.bits in (8, 9, 10, 12, 14, 16, 32)

    def looks_like(self, other: Color) -> bool:
        """Tell whether equal values mean the same in both, whatever their depth."""
        if self.is_srgb and other.is_srgb:
            return self.is_float == other.is_float
        return (self.primaries, self.transfer, self.profile) == (other.primaries, other.transfer, other.profile)

    def as_srgb(self) -> Color:
        """sRGB at the same depth."""
        return replace(self, primaries=BT709, transfer=BT709, profile=None)

    def to_srgb(self, pixels: np.ndarray) -> np.ndarray:
        """Native pixels [H,W,3] in sRGB, not rounded; high dynamic range is tone-mapped."""
        if self.profile is not None:
            return _by_profiles(pixels, self.profile, None)
        if self.is_srgb:
            return pixels
        result, rows = np.empty(pixels.shape, np.float32), max(1, _STRIP_PIXELS // pixels.shape[1])
        for top in range(0, len(pixels), rows):
            levels = (pixels[top : top + rows] * np.float32(_TABLE_STEPS) + 0.5).clip(0, 65535).astype(np.uint16)
            light = _light_table(self.transfer).take(levels)
            if self.transfer == HLG:
                light = _system_gamma(light, _HLG_GAMMA) * (_PEAK_NITS / _WHITE_NITS)
            light = cv2.transform(light, _gamut_matrix(self.primaries))
            if self.transfer in (PQ, HLG):
                light = _shoulder(light, _SHOULDER)
            result[top : top + rows] = _srgb_table().take((light.clip(0, 1) * 65535 + 0.5).astype(np.uint16))
        return result

    def from_srgb(self, pixels: np.ndarray) -> np.ndarray:
        """The inverse of `to_srgb`, float32 [H,W,3]."""
        if self.profile is not None:
            return _by_profiles(pixels, None, self.profile).astype(np.float32)
        if self.is_srgb:
            return pixels.astype(np.float32)
        light = to_light(pixels.clip(0, 255) / np.float32(255), BT709)
        if self.transfer in (PQ, HLG):
            light = _shoulder(light, -_SHOULDER)
        light = cv2.transform(light, np.linalg.inv(_gamut_matrix(self.primaries))).clip(0)
        if self.transfer == HLG:
            light = _system_gamma(light * (_WHITE_NITS / _PEAK_NITS), 1 / _HLG_GAMMA)
        return 255 * from_light(light, self.transfer)

    def stored(self, pixels: np.ndarray) -> np.ndarray:
        """Values on the scale 0..255 in the type of native pixels."""
        return pixels.astype(np.float32, copy=False) if self.bits > 8 else to_uint8(pixels)


SRGB = Color()


@dataclass(frozen=True)
class NativeImage:
    """Native pixels, [H,W,3], or [H,W,4] if any is transparent, and their color."""

    pixels: np.ndarray
    color: Color

    @property
    def alpha(self) -> np.ndarray | None:
        """Opacity [H,W], 0..255; None if the image is opaque."""
        return self.pixels[..., 3] if self.pixels.shape[2] == 4 else None

    def shown(self) -> np.ndarray:
        """As networks and pages see it: sRGB on white, uint8 [H,W,3]."""
        colors = to_uint8(self.color.to_srgb(self.pixels[..., :3]))
        return colors if self.alpha is None else over_white(colors, to_uint8(self.alpha))

    def on_white(self) -> np.ndarray:
        """Native pixels without transparency, [H,W,3]."""
        if self.alpha is None:
            return self.pixels
        shown = self.shown()
        return self.edited(shown, shown)

    def converted(self, color: Color) -> np.ndarray:
        """The native pixels of another color."""
        own = self.color
        if (own.primaries, own.transfer, own.profile) == (color.primaries, color.transfer, color.profile):
            return color.stored(self.pixels)
        return color.stored(np.dstack([color.from_srgb(own.to_srgb(self.pixels[..., :3])), self.pixels[..., 3:]]))

    def edited(self, before: np.ndarray, image: np.ndarray) -> np.ndarray:
        """Native pixels for an edit of the image in sRGB, from `before` to `image`, uint8 [H,W,3]; the latter may add alpha.

        What 8-bit sRGB cannot hold stays where pixels are unchanged, and fades as they change, so that edits have no seam.
        """
        if self.color.is_plain and not self.color.has_alpha:
            return image
        after = np.ascontiguousarray(image[..., :3])
        change = np.maximum.reduce(cv2.split(cv2.absdiff(before, after)))
        if self.alpha is not None:
            change[self.alpha < 255] = 255
        result = self.pixels[..., :3].astype(np.float32)
        if (changed := change > 0).any():
            old, new = (self.color.from_srgb(each[changed][None])[0] for each in (before, after))
            result[changed] = new + (1 - change[changed, None] / np.float32(_REPLACED_LEVELS)).clip(0) * (result[changed] - old)
        return self.color.stored(np.dstack([result, image[..., 3:]]))


def primaries_of(chromaticities: Sequence[float]) -> int:
    """The code for x and y of white, red, green and blue. Any but those of Display P3 and BT.2020 count as sRGB's."""
    known = {code: np.ravel(_WIDE_PRIMARIES[code]) for code in (9, 12) if len(chromaticities) == 8}
    return next((code for code, points in known.items() if np.allclose(chromaticities[2:], points, atol=0.002)), BT709)


def ycbcr_matrix(code: int) -> np.ndarray:
    """From RGB in 0..1 to luma in 0..1 and chroma in -0.5..0.5, [3,3]. Source: ITU-T H.273, section 8.3."""
    red, blue = _LUMA_SHARES[code]
    luma = np.array([red, 1 - red - blue, blue])
    return np.array([luma, (np.eye(3)[2] - luma) / (2 - 2 * blue), (np.eye(3)[0] - luma) / (2 - 2 * red)])


def to_uint8(pixels: np.ndarray) -> np.ndarray:
    """Values on the scale 0..255, rounded and clipped."""
    return pixels if pixels.dtype == np.uint8 else np.rint(pixels).clip(0, 255).astype(np.uint8)


def without_opaque_alpha(pixels: np.ndarray) -> np.ndarray:
    """Native pixels without an alpha channel that hides nothing: any GIF or PNG could be transparent; few are."""
    return pixels[..., :3] if pixels.shape[2] == 4 and pixels[..., 3].min() > 254.5 else pixels


def over_white(colors: np.ndarray, opacity: np.ndarray) -> np.ndarray:
    """Colors uint8 [H,W,3] with opacity uint8 [H,W], composited on white: the one rule for transparent images and videos."""
    # To the nearest level, in integers: 255 - (255 - color) * opacity / 255.
    darkness = (255 - colors).astype(np.uint16) * opacity.astype(np.uint16)[:, :, None]
    visible: np.ndarray = 255 - ((darkness + 127) // 255).astype(np.uint8)
    return visible


def from_light(light: np.ndarray, transfer: int = BT709) -> np.ndarray:
    """The signal, 0..1, for linear light; the inverse of `to_light`."""
    if transfer == PQ:
        power = (light * (_WHITE_NITS / _PQ_NITS)) ** _PQ_M1
        return ((_PQ_C1 + _PQ_C2 * power) / (1 + _PQ_C3 * power)) ** _PQ_M2
    if transfer == HLG:
        return np.where(light < 1 / 12, np.sqrt(3 * light), _HLG_A * np.log((12 * light).clip(1) - _HLG_B) + _HLG_C)
    return light if transfer == LINEAR else np.where(light < 0.0031308, 12.92 * light, 1.055 * light.clip(0) ** (1 / 2.4) - 0.055)


def to_light(signal: np.ndarray, transfer: int) -> np.ndarray:
    """Linear light for a signal of 0..1; 1 is reference white, or for HLG the peak of the scene."""
    if transfer == PQ:
        power = signal ** (1 / _PQ_M2)
        return ((power - _PQ_C1).clip(0) / (_PQ_C2 - _PQ_C3 * power)) ** (1 / _PQ_M1) * (_PQ_NITS / _WHITE_NITS)
    if transfer == HLG:
        return np.where(signal < 0.5, signal**2 / 3, (np.exp((signal - _HLG_C) / _HLG_A) + _HLG_B) / 12)
    if transfer == LINEAR:
        return signal
    # NumPy's power is only vectorized for AVX-512. OpenCV's loses precision with the size of the exponent, so that is kept small.
    base = (signal.clip(0) + 0.055) / 1.055
    return np.where(signal < 0.04045, signal / 12.92, base * base * cv2.pow(base.ravel(), 0.4).reshape(base.shape))


@lru_cache
def _light_table(transfer: int) -> np.ndarray:
    return to_light(np.arange(65536) / (255 * _TABLE_STEPS), transfer).astype(np.float32)


@lru_cache
def _srgb_table() -> np.ndarray:
    return (255 * from_light(np.linspace(0, 1, 65536))).astype(np.float32)


def _system_gamma(light: np.ndarray, gamma: float) -> np.ndarray:
    """HLG's step from the light of the scene to that of the display, a power of the luminance."""
    return light * cv2.merge([cv2.pow(cv2.transform(light, _LUMINANCE[None]) + 1e-9, gamma - 1)] * 3)


def _shoulder(light: np.ndarray, bend: float) -> np.ndarray:
    """Reinhard's curve above the knee; the opposite `bend` undoes it."""
    above = (light - _KNEE).clip(0)
    return light - above + above / (1 + bend * above)


@lru_cache
def _gamut_matrix(primaries: int) -> np.ndarray:
    return matrix_to_srgb(_WIDE_PRIMARIES.get(primaries, _SRGB_PRIMARIES))


def matrix_to_srgb(primaries: Iterable[Sequence[float]]) -> np.ndarray:
    """From linear RGB with these x and y of red, green and blue to linear sRGB; white stays white."""

    def to_xyz(points: Iterable[Sequence[float]]) -> np.ndarray:
        columns = np.array([(x, y, 1 - x - y) for x, y in (*points, _D65)]).T
        return columns[:, :3] * np.linalg.solve(columns[:, :3], columns[:, 3])

    return np.linalg.solve(to_xyz(_SRGB_PRIMARIES), to_xyz(primaries))


@lru_cache(maxsize=16)
def make_profile(primaries: int = BT709, gamma: float | None = None, name: str = "RGB of vidgen") -> bytes:
    """An ICC profile: that of sRGB with other primaries, and with light = signal ** gamma in place of its curve.

    The name replaces that of sRGB in place, so it is cut or padded to the same length.

    Source: ICC.1:2010, sections 7.2 (header), 7.3 (tag table), 10.16 (parametric curves) and 10.31 (XYZ numbers).
    """
    profile = bytearray(ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes())
    profile[_ICC_DATE] = struct.pack(">6H", 2000, 1, 1, 0, 0, 0)  # so that equal images are equal files
    num_tags = int.from_bytes(profile[_ICC_TAGS - 4 : _ICC_TAGS], "big")
    starts = {name: start for name, start, _ in struct.iter_unpack(">4sII", profile[_ICC_TAGS : _ICC_TAGS + 12 * num_tags])}

    def numbers(tag: bytes, offset: int, count: int) -> np.ndarray:
        return np.frombuffer(profile, ">i4", count, starts[tag] + offset)

    colorants = [numbers(tag, 8, 3) for tag in (b"rXYZ", b"gXYZ", b"bXYZ")]
    for colorant, xyz in zip(colorants, (np.transpose(colorants) @ _gamut_matrix(primaries)).T, strict=True):
        colorant[:] = np.rint(xyz)
    if b"chrm" in starts:
        numbers(b"chrm", 12, 6)[:] = np.rint(_ICC_ONE * np.ravel(_WIDE_PRIMARIES.get(primaries, _SRGB_PRIMARIES)))
    if gamma is not None:
        for tag in (b"rTRC", b"gTRC", b"bTRC"):
            numbers(tag, 12, 5)[:] = round(_ICC_ONE * gamma), _ICC_ONE, 0, 0, 0
    fitted = name[: len(_SRGB_NAME)].ljust(len(_SRGB_NAME))
    return bytes(profile).replace(_SRGB_NAME.encode("utf-16-be"), fitted.encode("utf-16-be"))


@lru_cache(maxsize=16)
def profile_transform(source: bytes | None, target: bytes | None = None, mode: str = "RGB") -> Any:
    """The transform of Pillow's images in `mode` from one ICC profile to another; None is sRGB."""
    one, other = (
        ImageCms.ImageCmsProfile(io.BytesIO(each) if each else ImageCms.createProfile("sRGB")) for each in (source, target)
    )
    flags = ImageCms.Flags.BLACKPOINTCOMPENSATION
    return ImageCms.buildTransform(one, other, mode, "RGB", ImageCms.Intent.RELATIVE_COLORIMETRIC, flags)


@lru_cache(maxsize=16)
def is_srgb_profile(profile: bytes) -> bool:
    """Whether an RGB profile leaves colors as they are. Its name does not tell: Krita's "sRGB" for 16 bits is linear."""
    cube = np.ascontiguousarray(np.mgrid[32:256:16, 32:256:16, 32:256:16].reshape(3, -1).T[None], np.uint8)
    return bool(cv2.absdiff(_by_profiles(cube, profile, None), cube).max() <= 2)


def _by_profiles(pixels: np.ndarray, source: bytes | None, target: bytes | None) -> np.ndarray:
    """Convert between ICC profiles. Pillow takes 8 bits, so finer values are interpolated between the levels around them."""
    if pixels.dtype == np.uint8:
        return np.array(profile_transform(source, target).apply(Image.fromarray(np.ascontiguousarray(pixels))))
    below = pixels.clip(0, 254).astype(np.uint8)
    low, high = (_by_profiles(levels, source, target).astype(np.float32) for levels in (below, below + 1))
    return low + (pixels - below) * (high - low)
