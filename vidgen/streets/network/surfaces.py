"""What lighting needs to know of the network's background: its materials, and its sky apart from all else."""

import functools

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.media.imaging.interpolation import interpolated
from vidgen.models.networks import planes
from vidgen.models.vid2vid.generators.street_hd import background, fast, grids
from vidgen.models.vid2vid.generators.street_hd.background import Scenery
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, GROUND, NUM_HOUSES, TEXTURE_SAMPLE_HEIGHT, Surface
from vidgen.models.vid2vid.generators.street_hd.steps import Shown
from vidgen.models.vid2vid.generators.street_hd.textures import Textures
from vidgen.streets.library import materials, standard_houses

_HOUSE_TEXELS = 256
_SKY_STRIDE = 8
"""The sky's colors are kept for every so many pixels."""


class Sky:
    """Takes the sky out of the frames of one shot.

    Its outline goes through the same softening and blending as the colors. A hard outline would leave a bright rim at night.
    """

    def __init__(self) -> None:
        self._before: Tensor | None = None

    def step(self, shown: Shown) -> np.ndarray:
        """Return the share of the sky in each pixel of the next background, float32 [H,W]."""
        picture = shown.picture
        is_sky = (picture.surfaces[0] == Surface.SKY).float().cpu().numpy()
        softness = cv2.resize(picture.softness[0, 0].cpu().numpy(), is_sky.shape[::-1])
        share = torch.from_numpy(is_sky + softness * (cv2.blur(is_sky, (3, 3)) - is_sky))[None, None].to(picture.flow.device)
        if self._before is not None:
            share = planes.blend(share, fast.past_of(share, self._before, picture.flow), shown.mask)
        self._before = share
        return self._before[0, 0].cpu().numpy()


def without_sky(frame: np.ndarray, share: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Make the sky's share [H,W] of a frame black. Also returns `Surfaces.clouds`."""
    some = np.s_[_SKY_STRIDE // 2 :: _SKY_STRIDE, _SKY_STRIDE // 2 :: _SKY_STRIDE]
    is_clear = share[some] > 0.99
    if not is_clear.any():
        return frame, np.ones((1, 1), np.float32)
    colors = interpolated(frame[some], is_clear)
    brightness = cv2.cvtColor(colors, cv2.COLOR_RGB2GRAY)
    of_sky = cv2.resize(cv2.convertScaleAbs(colors), share.shape[::-1])
    of_sky = cv2.multiply(of_sky, cv2.merge([cv2.convertScaleAbs(share, alpha=255)] * 3), scale=1 / 255)
    image = cv2.copyTo(cv2.subtract(frame, of_sky), (share <= 0.99).view(np.uint8), np.zeros_like(frame))
    return image, brightness / max(1.0, float(brightness[is_clear].mean()))


def material_of(frame: np.ndarray, surfaces: np.ndarray, scenery: Scenery, frame_height: float) -> np.ndarray:
    """Return the map of `materials` for a frame uint8 [H,W,3] with some surfaces, given its scenery for half as many columns."""
    height, width = surfaces.shape
    is_house = mask_of(surfaces, Surface.HOUSE)
    _, top, _, num_rows = cv2.boundingRect(is_house)
    rows = slice(max(top // 2 - 1, 0), (top + num_rows) // 2 + 2)  # at half the size, with those that enlarging reads
    on_houses = background.on_houses(scenery, grids.middles(height // 2, scenery.town.device)[rows, None] * frame_height)
    levels = np.zeros((2, height // 2, width // 2), np.float32)
    levels[:, rows] = _houses(scenery.town.device)(on_houses)[:2].clamp(min=0).cpu().numpy()
    glow, up = (cv2.resize(cv2.convertScaleAbs(plane, alpha=255), (width, height)) for plane in levels)

    # A wall faces the camera as far as a pixel covers no more of it than it would from the front.
    lots = scenery.lots
    facing = (CAMERA_HEIGHT_M / (lots.disparity * lots.step_m * (width // 2))).clamp(0, 1)[0].cpu().numpy()
    of_houses, _, of_barriers = (cv2.resize(cv2.convertScaleAbs(row[None], alpha=255), (width, height)) for row in facing)
    level = cv2.LUT(up, np.sqrt(255**2 - np.arange(256) ** 2).astype(np.uint8))
    material = np.zeros_like(frame)
    zeros, is_foliage = np.zeros_like(up), mask_of(surfaces, Surface.FOLIAGE)
    for mask, own in (
        (is_house, cv2.merge([glow, up, cv2.multiply(of_houses, level, scale=1 / 255)])),
        (mask_of(surfaces, Surface.FENCE, Surface.WALL), cv2.merge([zeros, zeros, of_barriers])),
        (is_foliage, materials.of_leaves(frame, np.array(cv2.mean(frame, is_foliage)[:3]))),
        (mask_of(surfaces, *GROUND), cv2.merge([zeros, ~zeros, zeros])),
    ):
        cv2.copyTo(own, mask, material)
    return material


def mask_of(surfaces: np.ndarray, *wanted: Surface) -> np.ndarray:
    """Return 1 where a map uint8 [H,W] has some surfaces, and 0 elsewhere. NumPy would widen the map to compare it with an enum."""
    return functools.reduce(np.logical_or, [surfaces == surface.value for surface in wanted]).view(np.uint8)


@functools.cache
def _houses(device: torch.device) -> Textures:
    """Return the materials of the houses from which the network has learned its textures, from 0 to 1."""
    size = _HOUSE_TEXELS // 2, TEXTURE_SAMPLE_HEIGHT // 2
    atlas = np.hstack(
        [cv2.resize(standard_houses.material(number), size, interpolation=cv2.INTER_AREA) for number in range(NUM_HOUSES)]
    )
    with torch.inference_mode(False), torch.no_grad():
        textures = Textures([_HOUSE_TEXELS] * NUM_HOUSES, TEXTURE_SAMPLE_HEIGHT, num_halvings=6)
        textures.colors.copy_(torch.from_numpy(atlas).permute(2, 0, 1) / 255)
        return textures.requires_grad_(False).to(device)
