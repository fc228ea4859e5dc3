"""Collages for `fluid_head.py`: cut-outs and drawn flames, smoke, fireworks, snow, flags and the like on labelled photos.

Few freely licensed photos show these. DINOv2 sees a drawn flame much as a real one, and the labels of a collage are exact.
The numbers in this file only set how varied the drawings are; lengths are in pixels of a collage.
"""

import string
from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred

SIDE = 280
X, Y = np.meshgrid(np.arange(SIDE, dtype=np.float32), np.arange(SIDE, dtype=np.float32))
_FLAG_COLORS = np.array(
    [(200, 20, 40), (245, 245, 245), (20, 40, 120), (250, 205, 20), (10, 120, 60), (20, 20, 20), (60, 130, 210)]
)


@dataclass
class Collage:
    """An image, float32 [SIDE,SIDE,3] in 0..255, and the index in `names` of each pixel's label."""

    pixels: np.ndarray
    labels: np.ndarray
    names: Sequence[str]
    random: np.random.Generator

    def paint(self, colors: np.ndarray, alpha: np.ndarray, name: str, opaque: float = 0.4) -> None:
        """Lay colors over the image, and label what they cover by more than `opaque`."""
        self.pixels += alpha[..., None] * (colors - self.pixels)
        self.labels[alpha > opaque] = self.names.index(name)

    def noise(self, width: float, height: float) -> np.ndarray:
        """Smooth noise with a variance of 1 and features of this size."""
        cells = self.random.standard_normal((round(SIDE / height) + 2, round(SIDE / width) + 2), np.float32)
        return cv2.resize(cells, (SIDE, SIDE), interpolation=cv2.INTER_CUBIC)

    def darken(self) -> None:
        """Make it evening, by warm light."""
        self.pixels *= self.random.uniform(0.08, 0.7) * np.array([1, 0.8, 0.6]) ** self.random.uniform(0, 2)

    def nightfall(self) -> None:
        """Make it a blue or a black night."""
        self.pixels *= self.random.uniform(0.03, 0.4) * np.array([0.4, 0.6, 1]) ** self.random.uniform(0, 2)

    def shows(self, name: str) -> np.ndarray:
        """Where a label is, as a soft mask."""
        return blurred(self.labels == self.names.index(name), 1)

    def defocus(self) -> None:
        """Blur all that is there so far."""
        self.pixels = blurred(self.pixels, self.random.uniform(1, 5))

    def glow(self, x: float, y: float, radius: float) -> None:
        """Add the halo of a warm light."""
        self.pixels += np.array([110, 60, 15]) / (1 + ((X - x) ** 2 + (Y - y) ** 2) / radius**2)[..., None]


def cut_out(collage: Collage, rgba: np.ndarray, name: str, size: float) -> None:
    """Paste a cut-out whose longer side is `size` times that of the collage. Of a large one the top shows, as in a portrait."""
    random = collage.random
    scale = size * SIDE / max(rgba.shape[:2])
    left = random.uniform(0.2, 0.8) * SIDE - scale * rgba.shape[1] / 2
    top = random.uniform(0, max(0.1 * SIDE, SIDE - scale * len(rgba)))
    opaque = cv2.erode(rgba[..., 3], np.ones((2, 2), np.uint8))
    placed = cv2.warpAffine(np.dstack([rgba[..., :3], opaque]), np.array([[scale, 0, left], [0, scale, top]]), (SIDE, SIDE))
    collage.paint(placed[..., :3], placed[..., 3] / np.float32(255), name)


def _burn(collage: Collage, heat: np.ndarray) -> None:
    """Add light that goes from red over yellow to white as the heat goes from 0 to 1."""
    collage.pixels += 255 * (heat[..., None] * (3.2, 1.7, 1.7) - (0, 0.15, 0.85)).clip(0, 1)
    collage.labels[heat > 0.2] = collage.names.index("fire")


def fire(collage: Collage) -> None:
    """Tongues of flame: a cone of heat, torn by upright turbulence."""
    random = collage.random
    x, base = random.uniform((0.25, 0.7), (0.75, 1.05)) * SIDE
    width = random.uniform(25, 110)
    height = random.uniform(90, 260)
    grain = random.uniform(9, 22)
    rise = (base - Y) / height
    turbulence = sum(collage.noise(grain / 2**octave, 3 * grain / 2**octave) / 2**octave for octave in range(3))
    curled = cv2.remap(turbulence, X + 0.4 * grain * collage.noise(2 * grain, 2 * grain), Y, cv2.INTER_LINEAR)
    heat = 1 - rise - ((X - x) / width) ** 2 + 0.22 * curled
    veins = 1 - 0.45 * np.abs(np.tanh(curled))
    collage.glow(x, base - height / 4, width)
    above_embers = ((rise + 0.03 * turbulence) * 15).clip(0, 1)
    _burn(collage, np.sqrt(heat.clip(0)) * veins * above_embers * random.uniform(0.7, 1.3))


def candle(collage: Collage) -> None:
    """A cylinder of wax, its wick, and a flame in the shape of a drop."""
    random = collage.random
    x, top = random.uniform((0.1, 0.4), (0.9, 0.8)) * SIDE
    height = random.uniform(20, 75)
    radius = height * random.uniform(0.2, 1.3)
    across = (X - x) / radius
    rim = 0.2 * radius * np.sqrt((1 - across**2).clip(0))
    wax = random.choice([(250, 220, 140), (240, 235, 220), (200, 40, 30), (240, 180, 50)])
    falloff = np.exp(-(Y - top).clip(0) / (3 * radius))
    roundness = 1 - 0.4 * across**2
    is_top_face = top + rim > Y
    light = falloff * roundness * np.where(is_top_face, 1, 0.8)
    bottom = top + rim + random.uniform(50, 140)
    is_wax = (np.abs(across) < 1) & (top - rim < Y) & (bottom > Y)
    collage.paint(wax * light[..., None], blurred(is_wax, 0.8), "thing")
    collage.glow(x, top - height / 2, height / 3)
    wick_y = top - 0.08 * height
    is_wick = (np.abs(X - x) < 1.2) & (np.abs(Y - wick_y) < 0.1 * height)
    collage.paint(np.zeros(3), blurred(is_wick, 0.6), "thing")
    _candle_flame(collage, x, wick_y, height)


def _candle_flame(collage: Collage, x: float, base: float, height: float) -> None:
    """A drop that leans a little, hottest along its middle and dim at the wick."""
    rise = ((base - Y) / height).clip(0, 1)
    half_width = height * collage.random.uniform(0.25, 0.4) * np.sqrt(rise) * (1 - rise) ** 0.8
    lean = collage.random.normal(0, 0.1) * height * rise**2
    inside = 1 - np.abs(X - x - lean) / (half_width + 1e-3)
    brightness = (0.6 + 4 * rise).clip(max=1.6)
    _burn(collage, blurred(np.sqrt(inside.clip(0)) * brightness, 0.9))


def lamp(collage: Collage) -> None:
    """A light that is no flame: a disk out of focus, or a lantern on a post."""
    random = collage.random
    x, y = random.uniform(0.1, 0.9, 2) * SIDE
    radius = random.uniform(3, 26)
    shape = np.hypot(X - x, Y - y) < radius
    if random.random() < 0.4:
        shape = (np.abs(Y - y) < radius) & (np.abs(X - x) < 0.8 * radius - 0.25 * (Y - y))
        collage.paint(np.full(3, 40), blurred((np.abs(X - x) < radius / 5) & (y < Y), 0.7), "thing")
    collage.glow(x, y, radius)
    collage.paint(np.array([255, random.uniform(170, 255), random.uniform(60, 220)]), blurred(shape, 1.2), "lamp")


def smoke(collage: Collage) -> None:
    """A widening plume. Its billows are spheres on spheres, lit from above; a thin one is blurred and lets the scene through."""
    random = collage.random
    x, base = random.uniform((0.25, 0.6), (0.75, 1.2)) * SIDE
    spread = random.uniform(0.08, 0.35)
    lean = random.normal(0, 0.25)
    relief = np.zeros((SIDE, SIDE), np.float32)
    for rise in random.uniform(0, base, 60):
        radius = (8 + spread * rise) * random.uniform(0.4, 0.9)
        squared = (X - x - lean * rise - random.normal(0, 0.6) * spread * rise) ** 2 + (Y - base + rise) ** 2
        relief = np.maximum(relief, np.sqrt((radius**2 - squared).clip(0)))
    billows = sum(size / 3 * np.abs(collage.noise(size, size)) for size in (24, 11, 5))
    softness = random.choice([0.6, 0.8, 1.5, 3])
    surface = blurred(relief + billows, softness)
    shade = 0.7 + 0.25 * np.tanh(np.gradient(surface, axis=0)) + 0.3 * np.tanh((surface - blurred(surface, 5)) / 3)
    alpha = blurred(((blurred(relief, 4) - 12 + billows) / 5).clip(0, 1) * (blurred(relief, 4) > 1), softness)
    collage.paint(random.uniform(80, 260) * shade[..., None], alpha * min(1, 2 / softness), "smoke")


def eruption(collage: Collage) -> None:
    """Jets of lava or sparks."""
    _burn(collage, blurred(_spray(collage), 0.7) * collage.random.uniform(0.6, 1))


def fountain(collage: Collage) -> None:
    """Jets of water."""
    alpha = _spray(collage)
    level = collage.random.uniform(195, 250) + 14 * collage.noise(2, 5)
    collage.pixels += alpha[..., None] * (level[..., None] - collage.pixels)
    collage.labels[blurred(alpha, 3) > 0.2] = collage.names.index("fountain")


def _spray(collage: Collage) -> np.ndarray:
    """The opacity of a row of jets. Drops fly on parabolas, and each leaves a short streak."""
    random = collage.random
    base = random.uniform(0.7, 1) * SIDE
    height = random.uniform(90, 260)
    spread = random.uniform(0.02, 0.11)
    density = np.zeros((SIDE, SIDE), np.float32)
    for x in random.uniform(0.1, 0.9, random.integers(1, 4)) * SIDE:
        num_drops = round(random.uniform(1500, 5000))
        age = 2 * random.random(num_drops) ** 1.6  # a drop turns at 1, and lands at 2
        upward = height * random.uniform(0.75, 1, num_drops)
        sideways = height * spread * (random.normal(0, 0.5, num_drops) + 0.2 * np.sin(random.uniform(10, 30) * age))
        for time in age + np.linspace(0, random.uniform(0.004, 0.04), 4)[:, None]:
            density += np.histogram2d(base - upward * time * (2 - time), x + sideways * time, SIDE, [(0, SIDE)] * 2)[0]
        splash = random.normal((base, x), (5, 22), (1500, 2))
        density += np.histogram2d(*splash.T, SIDE, [(0, SIDE)] * 2)[0]
    return 1 - np.exp(-random.uniform(0.3, 0.9) * blurred(density, 0.55) * np.exp(0.5 * collage.noise(3, 7)))


def burst(collage: Collage) -> None:
    """Fireworks in the sky: sparks leave the center of a sphere, droop, and leave whole or dotted trails."""
    random = collage.random
    center, radius = random.uniform((0.15, 0.1), (0.85, 0.45)) * SIDE, random.uniform(25, 100)
    ways = random.normal(size=(random.integers(80, 400), 3))
    ways = (ways / np.linalg.norm(ways, axis=1, keepdims=True))[:, :2] * random.uniform(0.7, 1, (len(ways), 1))
    ages = np.linspace(random.uniform(0.02, 0.5), 1, 8)[:, None]
    trails = center + radius * (ages * ways[:, None] + ages**3 * (0, random.uniform(0, 0.3)))
    colors = random.choice([(255, 190, 90), (255, 70, 60), (255, 235, 210), (120, 255, 140), (130, 150, 255), (255, 110, 220)], 2)
    light = np.zeros((2 * SIDE, 2 * SIDE, 3), np.uint8)
    for trail in np.rint(32 * trails).astype(np.int32):
        for part, color in zip((trail[:5], trail[4:]), colors * random.uniform(0.4, 1), strict=True):
            cv2.polylines(light, [part], False, color.tolist(), 1, cv2.LINE_AA, 4)
    sparks = cv2.resize(light, (SIDE, SIDE), interpolation=cv2.INTER_AREA).astype(np.float32)
    sparks *= np.exp(random.uniform(0, 0.8) * collage.noise(1.5, 1.5))[..., None] * collage.shows("sky")[..., None].clip(0.6)
    collage.pixels += random.uniform(1, 1.8) * sparks + random.uniform(0.2, 0.8) * blurred(sparks, 9)
    collage.labels[blurred(sparks.max(2), 4) > 12] = collage.names.index("fireworks")


def aurora(collage: Collage) -> None:
    """Curtains of upright rays in the sky, which are sharp and green at their winding hem and fade upward into another color."""
    random = collage.random
    light = np.zeros((SIDE, SIDE, 3), np.float32)
    for _ in range(random.integers(2, 5)):
        hem = random.uniform(0.1, 0.45) * SIDE + random.normal(0, 0.35) * (X - SIDE / 2) + 14 * collage.noise(70, 200)
        rise = (hem - Y) / random.uniform(20, 70)
        rays = np.exp(random.uniform(0.05, 0.3) * collage.noise(4, 150) + 0.5 * collage.noise(45, 200))
        glow = blurred(np.exp(-rise.clip(0)) * (rise > 0), random.uniform(2, 7)) * rays
        top = random.choice([(30, 150, 110), (150, 50, 190), (40, 120, 160), (190, 60, 110)])
        share = (rise / 1.5).clip(0, 1)[..., None]
        light += glow[..., None] * (share * top + (1 - share) * (random.uniform(20, 110), 200, random.uniform(70, 160)))
    light *= (sky := collage.shows("sky")[..., None])
    collage.pixels += 255 * np.tanh(light / 255) + 150 * sky * (random.random((SIDE, SIDE, 1)) < 0.002)
    collage.labels[collage.shows("sky") > 0.5] = collage.names.index("any")
    collage.labels[light.max(2) > 35] = collage.names.index("aurora")


def stars(collage: Collage) -> None:
    """Many faint stars and a few bright ones."""
    random = collage.random
    points = (random.random((SIDE, SIDE)) < random.uniform(0.005, 0.04)) * random.lognormal(4, 0.9, (SIDE, SIDE))
    collage.pixels += (blurred(points, random.uniform(0.35, 0.7)) * collage.shows("sky"))[..., None]
    collage.labels[collage.shows("sky") > 0.5] = collage.names.index("stars")


def volcano(collage: Collage) -> None:
    """An eruption at night: a glowing column above a cone of lava, and the trails of what it throws."""
    random = collage.random
    x, top = random.uniform((0.3, 0.4), (0.7, 0.65)) * SIDE
    collage.pixels *= random.uniform(0.2, 0.7)
    trails = np.zeros((SIDE, SIDE), np.uint8)
    ages = np.linspace(0, random.uniform(1.2, 2.2), 16)  # a stone turns at 1
    for side, height in random.normal((0, 0.5 * top), (random.uniform(8, 25), 0.25 * top), (random.integers(40, 200), 2)):
        trail = np.column_stack([x + side * ages, top - abs(height) * ages * (2 - ages)])
        cv2.polylines(trails, [np.rint(16 * trail).astype(np.int32)], False, random.uniform(20, 110), 1, cv2.LINE_AA, 4)
    rise = (top + 8 - Y).clip(0)
    column = (rise > 0) * np.exp(-(((X - x) / (12 + random.uniform(0.1, 0.4) * rise)) ** 2) - rise / random.uniform(80, 250))
    heat = column * np.exp(0.2 * collage.noise(9, 22)) * random.uniform(0.35, 0.8) + trails / 400
    collage.pixels += blurred(heat, 25)[..., None] * (200, 35, 10)
    _burn(collage, heat)
    lava(collage, (x, top))


def lava(collage: Collage, summit: tuple[float, float] | None = None) -> None:
    """A dark cone, with glowing streams that wind down from its top, or with a cracked crust."""
    random = collage.random
    x, top = summit or random.uniform((0.3, 0.1), (0.7, 0.5)) * SIDE
    depth = (Y - top).clip(0)
    around = ((X - x) / (20 + random.uniform(1, 2) * depth)).astype(np.float32)
    relief = sum(collage.noise(size, size) * size / 24 for size in (24, 9, 3))
    is_cone = (np.abs(around) < 1 + 0.04 * relief) & (top + relief < Y)
    collage.paint(random.uniform(12, 45) * np.exp(0.35 * relief)[..., None] * (1.15, 1, 1), blurred(is_cone, 0.8), "still")
    grain = random.uniform(12, 60)
    field = cv2.remap(collage.noise(grain, grain * random.uniform(1, 6)), SIDE * (0.5 + around / 2), Y, cv2.INTER_LINEAR)
    width = random.uniform(0.1, 0.4) * np.exp(0.6 * collage.noise(60, 60))
    heat = is_cone * np.exp(-(((field + 0.15 * relief) / width) ** 2)) * np.exp(0.25 * collage.noise(2.5, 5))
    collage.pixels += blurred(heat, 7)[..., None] * (110, 15, 0)
    _burn(collage, heat * random.uniform(0.3, 0.6))
    collage.labels[blurred(heat, 3) > 0.15] = collage.names.index("lava")


def snow(collage: Collage) -> None:
    """Falling snow."""
    _flakes(collage, (250, 250, 255), collage.random.integers(60, 350), collage.random.uniform(0.8, 1.8), 1.2)


def petals(collage: Collage) -> None:
    """Petals or leaves in the wind."""
    color = collage.random.choice([(255, 190, 210), (255, 225, 235), (245, 130, 170), (235, 150, 50), (210, 40, 50)])
    _flakes(collage, color, collage.random.integers(20, 80), collage.random.uniform(1.5, 2.6), 2)


def sparks(collage: Collage) -> None:
    """Embers in the air."""
    _flakes(collage, (255, 160, 50), collage.random.integers(40, 150), 0.7, 3)


def _flakes(collage: Collage, color: Sequence[int], count: int, radius: float, elongation: float) -> None:
    """Ellipses of many sizes all over the scene, of which the near ones are out of focus. People and flames keep their labels."""
    random = collage.random
    labels = collage.labels.copy()
    for share, size, softness in ((0.65, 0.7, 0.4), (0.3, 1.2, 0.6), (0.05, 2, 1.5)):
        ink = np.zeros((SIDE, SIDE), np.uint8)
        for center in random.integers(0, 16 * SIDE, (round(share * count), 2)).tolist():
            axes = np.rint(16 * radius * size * random.uniform(0.6, 1.2) * np.array([random.uniform(1, elongation), 1]))
            angle, opacity = random.uniform((0, 150), (180, 255))
            cv2.ellipse(ink, center, axes.astype(int).tolist(), angle, 0, 360, opacity, cv2.FILLED, cv2.LINE_AA, 4)
        collage.paint(color * (1 + 0.05 * collage.noise(3, 3))[..., None], blurred(ink / np.float32(255), softness), "flakes")
    is_near = cv2.dilate((collage.labels != labels).view(np.uint8), np.ones((15, 15), np.uint8)) > 0
    is_kept = np.isin(labels, [collage.names.index(name) for name in ("being", "fire")])
    collage.labels = np.where(is_kept, labels, np.where(is_near, collage.names.index("flakes"), collage.names.index("any")))


def _flag_pattern(random: np.random.Generator, u: np.ndarray, v: np.ndarray) -> np.ndarray:
    """Stripes, perhaps with a cross, a disk or a starry canton, at places in 0..1."""
    colors = random.permutation(_FLAG_COLORS[: random.choice([3, 7])])
    num_stripes = random.choice([1, 2, 3, 3, 9, 13])
    is_tricolor = num_stripes == 3
    is_upright = is_tricolor and random.random() < 0.5
    stripe = ((u if is_upright else v) * num_stripes).astype(int)
    pattern = colors[stripe % (3 if is_tricolor else 2)]
    if num_stripes > 3:
        canton = (u < 0.42) & (v < 0.54)
        pattern[canton] = _FLAG_COLORS[2]
        pattern[canton & (np.sin(80 * u) * np.sin(55 * v) > 0.6)] = 245
    elif num_stripes == 1:
        cross = (np.abs(u - 0.36) < 0.07) | (np.abs(v - 0.5) < 0.1)
        disk = np.hypot(1.5 * u - 0.75, v - 0.5) < 0.3
        pattern[cross if random.random() < 0.6 else disk] = colors[1]
    return pattern


def flag(collage: Collage) -> None:
    """A waving flag on its pole, shaded by its folds."""
    random = collage.random
    x, top = random.uniform((0.1, 0.05), (0.55, 0.45)) * SIDE
    length = random.uniform(35, 150)
    height = length * random.uniform(0.55, 0.9)
    u = (X - x) / length
    v = (Y - top) / height
    radians_per_length = random.uniform(7, 16)
    slant = random.uniform(0, 0.6)
    fold = radians_per_length * (u - slant * v) + 0.8 * collage.noise(length / 3, height) + random.uniform(0, 6)
    droop = u * random.uniform(0, 0.6)
    v = v - droop + 0.09 * np.sqrt(u.clip(0)) * np.sin(fold)
    u = u * (1 + 0.06 * np.cos(fold))
    pattern = _flag_pattern(random, u, v)
    shade = 0.8 + 0.2 * np.cos(fold) + 0.04 * collage.noise(9, 4)
    is_cloth = (u > 0) & (u < 1) & (v > 0) & (v < 1)
    collage.paint(pattern * shade[..., None], blurred(is_cloth, 0.6), "cloth")
    pole = (np.abs(X - x + 1) < 0.8 + length / 90) & (top - 6 < Y)
    collage.paint(np.full(3, random.uniform(60, 240)), blurred(pole, 0.6), "still")


def lettering(collage: Collage) -> None:
    """A caption or a watermark."""
    random = collage.random
    words = ("".join(random.choice(list(string.ascii_lowercase), random.integers(3, 8))) for _ in range(random.integers(1, 4)))
    text = random.choice([str.title, str.upper, str.lower])(" ".join(words))
    scale = np.exp(random.uniform(-1.2, 0.2))
    ink = np.zeros((SIDE, SIDE), np.uint8)
    place = random.integers((0, 20), (SIDE // 2, SIDE)).tolist()
    cv2.putText(ink, text, place, int(random.choice([0, 2, 3, 4, 6])), scale, 255, max(1, round(2 * scale)), cv2.LINE_AA)
    is_on_dark = collage.pixels[ink > 0].mean() < 140
    collage.paint(np.full(3, 250 * is_on_dark), ink / np.float32(255), "lettering")
    collage.labels[cv2.dilate(ink, np.ones((7, 7), np.uint8)) > 0] = collage.names.index("lettering")
