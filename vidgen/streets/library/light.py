"""One light for all pieces of a video: that of one photo, into which all others are brought.

A photo's *cast* is how the log colors of its surfaces differ from their means in the library. Photos of one camera differ by a
gain. The fallback has other paints and another camera, so its gain is told by the brightness of all shared surfaces and by the hue
of the road, which is gray, and its blacks are lifted to those of the footage:

    relit = black + gain * (color - its own black)
"""

import cv2
import numpy as np

from vidgen.media.label_roles import PASSED, Role
from vidgen.streets.library.collection import Library
from vidgen.streets.library.index import NO_PHOTO

_USUAL_QUANTILE = 0.7
"""Of the brightness of photos: most are taken by day."""
_SIMILAR_CAST = 0.1
"""Difference of casts below which photos count almost equally for the colors of classes."""
_OBJECT_GAIN_POWER = 0.6
"""How far an object takes on the cast of the video; a part of a photo's cast is the paint of its houses."""
_UNSEEN_COLOR = 70.0
_MAX_HAZE = 50.0
"""Levels of 255. A photo whose darkest color is lighter has nothing black in it."""
_GAIN_LIMITS = (0.15, 2.0)


def casts_of(library: Library) -> np.ndarray:
    """The cast of each of the library's own photos, [n,surfaces,3]."""
    own = library.photos.colors[~library.is_fallback_photo]
    is_surface = np.isin(library.roles[: own.shape[1]], [*PASSED, Role.SKY])
    log_colors = np.ma.masked_invalid(np.log1p(own[:, is_surface]))
    offsets = log_colors - log_colors.mean(axis=0)
    of_whole_photo = offsets.mean(axis=1, keepdims=True).filled(0)
    return np.where(np.ma.getmaskarray(offsets), of_whole_photo, offsets.data)


def unusualness(casts: np.ndarray) -> np.ndarray:
    """How far the light of each photo is from the usual one, [n]."""
    return np.abs(casts - np.quantile(casts, _USUAL_QUANTILE, axis=0)).mean(axis=(1, 2))


class Light:
    """The light of one of a library's own photos.

    Attributes:
        distances: how much the cast of each photo differs from it, [N]; 0 for those of the fallback.
        from_rendering: the affine map [3,4] of colors from the light of the included library into this one.
    """

    def __init__(self, library: Library, casts: np.ndarray, photo: int) -> None:
        self._library = library
        is_fallback, index = library.is_fallback_photo, library.photos
        own_distances = np.abs(casts - casts[photo]).mean(axis=(1, 2))
        self.distances = np.pad(own_distances, (0, int(is_fallback.sum())))
        self._log_gains = (casts[photo] - casts).mean(axis=1)
        self._colors = _mean_colors(index.colors[~is_fallback], (own_distances + _SIMILAR_CAST) ** -4)
        self.from_rendering = np.eye(3, 4)
        if is_fallback.any():
            their_colors = _mean_colors(index.colors[is_fallback], np.ones(is_fallback.sum()))
            black, their_black = (
                np.median(index.blacks[chosen], axis=0).clip(max=_MAX_HAZE) for chosen in (~is_fallback, is_fallback)
            )
            gain = self._gain_between(self._colors - black, their_colors - their_black)
            offset = black - gain * their_black
            self.from_rendering = np.column_stack([np.diag(gain), offset])
            is_theirs = np.isnan(self._colors) | (~library.shows_well[: len(their_colors), None] & np.isfinite(their_colors))
            self._colors = np.where(is_theirs, (gain * their_colors + offset).clip(0, 255), self._colors)

    def color(self, label: int) -> np.ndarray:
        """The mean color of a class, float32 [3] in 0..255; dark gray if no photo shows it."""
        return np.nan_to_num(self._colors[label], nan=_UNSEEN_COLOR).astype(np.float32)

    def relit_surface(self, pixels: np.ndarray, photo: int) -> np.ndarray:
        """Pixels uint8 [h,w,3] of a photo. Those of the library's own are left to the colors of their classes."""
        return cv2.transform(pixels, self.from_rendering) if self._library.is_fallback_photo[photo] else pixels

    def relit_rendering(self, pixels: np.ndarray) -> np.ndarray:
        """Bring pixels uint8 [h,w,3] from the light of the included library into this one."""
        return cv2.transform(pixels, self.from_rendering)

    def relit_object(self, pixels: np.ndarray, number: int) -> np.ndarray:
        """Pixels uint8 [h,w,3] of an object."""
        if self._library.is_fallback_object[number]:
            return cv2.transform(pixels, self.from_rendering)
        photo = self._library.objects.photos[number]
        log_gain = self._log_gains.mean(axis=0) if photo == NO_PHOTO else self._log_gains[photo]
        return cv2.transform(pixels, np.diag(np.exp(_OBJECT_GAIN_POWER * log_gain)))

    def _gain_between(self, ours: np.ndarray, theirs: np.ndarray) -> np.ndarray:
        """The gain [3] that brings their colors of classes [K,3] to ours."""
        log_ratios = np.log(ours.clip(min=1) / theirs.clip(min=1))
        is_shared = np.isfinite(log_ratios).all(axis=1) & np.isin(self._library.roles[: len(ours)], PASSED)
        is_shared &= self._library.shows_well[: len(ours)]
        is_road = is_shared & self._library.is_kind_of("road")[: len(ours)]
        brightness = log_ratios[is_shared].mean() if is_shared.any() else 0.0
        hue = log_ratios[is_road].mean(axis=0) if is_road.any() else np.zeros(3)
        return np.exp(brightness + hue - hue.mean()).clip(*_GAIN_LIMITS)


def _mean_colors(colors: np.ndarray, photo_weights: np.ndarray) -> np.ndarray:
    """The weighted geometric mean [K,3] of colors [N,K,3] over the photos that show each class; NaN if none does."""
    log_colors = np.ma.masked_invalid(np.log1p(colors))
    weights = np.broadcast_to(photo_weights[:, None, None], colors.shape)
    return np.expm1(np.ma.filled(np.ma.average(log_colors, axis=0, weights=weights), np.nan))
