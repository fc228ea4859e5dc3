"""What a camera makes of the light: haze, lens, tone curve and sharpening; and the grading of each class to real footage."""

from collections.abc import Mapping, Sequence

import cv2
import numpy as np

from street_library import sky
from street_library.classes import Label
from street_library.mesh import linear

_EXPOSURE = 0.8
_CONTRAST = 1.2
"""The exponent by which the camera steepens the tones around middle gray."""
_MIDDLE_GRAY = 0.18
_SHOULDER = 1.8
_FLARE = 0.003
"""Stray light that keeps shadows from being black, as a share of white."""
_VISIBILITY_M = 3500.0
_LENS_BLUR_PX = 0.5
_SHARPENING = 0.4
_GRAIN = 1.1
"""The deviation of the sensor's noise, in levels of 255."""
_HUE_CORRECTION = 0.4
"""The share of a class's error in hue that grading removes."""
_CUTOUT_GAIN = 1.1
_LEAF_SCATTERING = 0.52
_WALL_SCATTERING = 0.2
"""The share of contrast that light would take if it bounced more than once."""
_UNDERGROWTH_LIGHT = 0.45
_STREET_LIGHT = 0.58
_SHADED_ROWS = 348
"""Those of the two floors that are never repeated."""
_DUST = 0.22
_UPRIGHT_LIGHT = 0.45
_MIN_ALPHA = 0.1
_SATURATION = 0.85
_LUMA = np.array([0.2126, 0.7152, 0.0722], np.float32)

MEDIANS = {
    Label.BUILDING: (82, 80, 77),
    Label.ROAD: (81, 81, 82),
    Label.PAVEMENT: (83, 82, 79),
    Label.TREE: (39, 45, 34),
    Label.TERRAIN: (66, 76, 50),
    Label.WALL: (64, 63, 61),
}
"""The median sRGB color of classes. Building, road and pavement are as bright as in 23 model-labelled dash-camera clips of JAAD,
without their red cast. The others were set by eye: those clips show few, and their trees are mixed with sky."""


def tone_curve(radiance: np.ndarray) -> np.ndarray:
    """sRGB values in 0..255 of x / (1 + x^p)^(1/p), where p is the shoulder and x the exposure, steepened around middle gray."""
    exposure = _MIDDLE_GRAY * (_EXPOSURE * radiance.clip(min=0) / _MIDDLE_GRAY) ** _CONTRAST + _FLARE
    values = exposure / (1 + exposure**_SHOULDER) ** (1 / _SHOULDER)
    return 255 * np.where(values < 0.0031308, 12.92 * values, 1.055 * values ** (1 / 2.4) - 0.055)


def halve(passes: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Reduce the passes of a rendering to half its size."""
    averaged = {name: cv2.resize(passes[name].astype(np.float32), None, fx=0.5, fy=0.5) for name in ("color", "normal", "glow")}
    return averaged | {name: passes[name][::2, ::2].copy() for name in ("label", "depth")}


def still_labels(passes: Mapping[str, np.ndarray]) -> np.ndarray:
    """The label map of a still. As in the maps of data sets, litter and the gaps between leaves or bars take the class around."""
    labels = passes["label"].copy()
    for label, gap_px in ((Label.ROAD, 5), (Label.TREE, 7), (Label.FENCE, 15)):
        disc = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (gap_px, gap_px))
        labels[cv2.morphologyEx((passes["label"] == label).view(np.uint8), cv2.MORPH_CLOSE, disc) > 0] = label
    return labels


def below_the_sky(passes: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Crop the passes of an elevation to the rows that its subject fills."""
    top = int((passes["color"][..., 3].mean(axis=1) > 0.99).argmax())
    return {name: values[top:] for name, values in passes.items()}


def material(passes: Mapping[str, np.ndarray]) -> np.ndarray:
    """Return how a house glows at night, and beside that how far it faces up; uint8 [H,2W]."""
    return cv2.convertScaleAbs(np.hstack([passes["glow"], passes["normal"][..., 2]]).astype(np.float32).clip(0, 1), alpha=255)


def elevation(passes: Mapping[str, np.ndarray], gains: np.ndarray) -> np.ndarray:
    """Return the picture uint8 [H,W,3] of an elevation."""
    radiance = passes["color"][..., :3].astype(np.float32) * gains[passes["label"]]
    brightness = radiance @ _LUMA + _FLARE
    is_foliage = (passes["label"] == Label.TREE).mean() > 0.5
    if is_foliage:  # crowns shade the bushes below them
        radiance *= np.interp(np.linspace(1, 0, len(radiance)), (0, 0.3), (_UNDERGROWTH_LIGHT, 1))[:, None, None]
    radiance *= (np.median(brightness) / brightness[..., None]) ** (_LEAF_SCATTERING if is_foliage else _WALL_SCATTERING)
    if (passes["label"] == Label.BUILDING).mean() > 0.5:  # the street shades the lower floors, and dust dulls the paint
        radiance *= np.interp(np.arange(len(radiance))[::-1], (0, _SHADED_ROWS), (_STREET_LIGHT, 1))[:, None, None]
        radiance += _DUST * ((radiance @ _LUMA)[..., None] - radiance)
    return _processed(tone_curve(cv2.GaussianBlur(radiance, (0, 0), _LENS_BLUR_PX))).round().clip(0, 255).astype(np.uint8)


def artwork(picture: np.ndarray) -> np.ndarray:
    """Return a printed picture as it looks upright in the street."""
    return _processed(tone_curve(_UPRIGHT_LIGHT * linear(picture))).round().clip(0, 255).astype(np.uint8)


def ground(factors: np.ndarray) -> np.ndarray:
    """Return factors as uint8, with a mean of 128."""
    return (128 * factors / factors.mean()).round().clip(0, 255).astype(np.uint8)


def still(passes: Mapping[str, np.ndarray], gains: np.ndarray, horizon_px: float, rng: np.random.Generator) -> np.ndarray:
    """The photo uint8 [H,W,3] of a rendered street, with the radiance of each class multiplied by `gains` [classes,3]."""
    color, alpha = np.split(passes["color"].astype(np.float32), [3], axis=2)
    is_sky = passes["label"] == Label.SKY
    color *= cv2.GaussianBlur(gains.astype(np.float32)[passes["label"]], (0, 0), 0.7)
    depth = cv2.medianBlur(np.where(is_sky, 0, passes["depth"]).astype(np.float32), 3)
    haze = 1 - np.exp(-depth[..., None] / _VISIBILITY_M)
    radiance = color * (1 - haze) + sky.HAZE * haze * alpha + (1 - alpha) * sky.clouds(rng, is_sky.shape, horizon_px)
    radiance = cv2.GaussianBlur(radiance, (0, 0), _LENS_BLUR_PX)
    radiance = 0.97 * radiance + 0.03 * cv2.GaussianBlur(radiance, (0, 0), 5)  # the lens lets the sky bleed over roofs and leaves
    picture = _processed(tone_curve(radiance)) + rng.normal(0, _GRAIN, (*is_sky.shape, 1))
    return picture.round().clip(0, 255).astype(np.uint8)


def cutout(premultiplied: np.ndarray) -> np.ndarray:
    """A rendered object [H,W,4] as uint8 with straight alpha, cropped. Transparent pixels take the color of those nearby."""
    premultiplied = premultiplied.astype(np.float32)
    alpha = premultiplied[..., 3:].clip(0, 1)
    spread = cv2.GaussianBlur(premultiplied * (alpha > 0), (0, 0), 1.0)
    surest = np.where(alpha > 0.5, premultiplied, spread)
    colors = _processed(tone_curve(_CUTOUT_GAIN * surest[..., :3] / np.maximum(surest[..., 3:], 1e-6)))
    left, top, width, height = cv2.boundingRect((alpha > _MIN_ALPHA).view(np.uint8))
    return np.dstack([colors, 255 * alpha])[top : top + height, left : left + width].round().clip(0, 255).astype(np.uint8)


def _processed(picture: np.ndarray) -> np.ndarray:
    """A picture with sharpened brightness and blurred color, as video cameras deliver it."""
    picture = picture.astype(np.float32)
    luma = picture @ _LUMA
    chroma = _SATURATION * cv2.GaussianBlur(picture - luma[..., None], (0, 0), 0.8)
    return chroma + (luma + _SHARPENING * (luma - cv2.GaussianBlur(luma, (0, 0), 1.2)))[..., None]


def class_gains(stills: Sequence[Mapping[str, np.ndarray]], targets: Mapping[Label, tuple[int, int, int]]) -> np.ndarray:
    """The factors [classes,3] that bring the median of each class, over all stills, to its target in sRGB.

    Brightness is matched fully, but hue only in part: a class has many materials, and what makes leaves right makes bark purple.
    """
    colors = np.concatenate([passes["color"][::4, ::4, :3].reshape(-1, 3) for passes in stills]).astype(np.float32)
    labels = np.concatenate([passes["label"][::4, ::4].ravel() for passes in stills])
    ramp = np.linspace(0, 2, 4000)
    gains = np.ones((len(Label), 3))
    for label, target in targets.items():
        if (labels == label).any():
            exact = np.interp(target, tone_curve(ramp), ramp) / np.median(colors[labels == label], axis=0)
            brightness = exact @ _LUMA
            gains[label] = brightness * (exact / brightness) ** _HUE_CORRECTION
    return gains
