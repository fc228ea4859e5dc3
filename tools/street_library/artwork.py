"""What is drawn rather than modeled: rooms behind windows, shop displays, signboards, posters and graffiti."""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np
from PIL import Image, ImageDraw, ImageFilter

from street_library.assets import Assets, Entry
from street_library.mesh import WHOLE_TEXTURE, linear
from street_library.textures import noise

_TRADES = (
    "Apotheke", "Bakery", "Café Central", "HOTEL", "Optik", "Pizzeria Roma", "Books & Maps", "Kiosk", "Friseur", "BANK",
    "Pharmacy", "Grill House", "Blumen", "Mode", "Bistro", "Market", "Reisebüro", "Phone Shop", "Restaurant", "Laundry",
    "Schuhe", "Deli", "Galerie", "Imbiss", "Boulangerie", "Hardware", "Studio 21", "Tabac", "Sushi Bar", "Antik",
)  # fmt: skip
_SMALL_PRINT = ("SALE", "Open", "-30%", "Menu", "New", "To let", "2 for 1", "Live", "Tickets", "9 - 18")
_FONTS = ("Sans-Bold", "SansCondensed-Bold", "Serif-Bold", "Serif-BoldItalic", "Sans-BoldOblique", "Sans", "SerifCondensed")
_SCHEMES = (
    ("#d8d6d0", "#9c1c1c"),
    ("#d8d6d0", "#1c2c5c"),
    ("#cfc8b4", "#26221e"),
    ("#1c1c1e", "#dcd8cc"),
    ("#24262a", "#c8a858"),
    ("#8c2020", "#e4e0d8"),
    ("#203c6c", "#e4e4e0"),
    ("#24442f", "#dcd4b4"),
    ("#c8a838", "#26221e"),
    ("#54565a", "#e4e4e0"),
)
_GOODS = ("Kitchen", "Lights", "Miscellaneous", "Living room")


@dataclass(frozen=True)
class Atlas:
    """Pictures of one size, one below the other, in linear colors."""

    colors: np.ndarray
    count: int

    @classmethod
    def of(cls, draw: Callable[[], Image.Image], count: int) -> Atlas:
        """The results of calling `draw` again and again."""
        return cls(linear(np.concatenate([draw() for _ in range(count)])), count)

    def any_cell(self, rng: np.random.Generator) -> np.ndarray:
        """The texture coordinates [4,2] of one picture."""
        inset = 0.02 + 0.96 * WHOLE_TEXTURE
        return (inset + np.array([0, rng.integers(self.count)])) / [1, self.count]


def room(rng: np.random.Generator) -> Image.Image:
    """A dark room, often behind net curtains, drapes or a blind."""
    size = 48
    pixels = rng.uniform(18, 48) * np.exp(0.3 * noise(rng, (size, size), 1.8))[..., None] * [1.04, 1, 0.96]
    folds = np.exp(0.13 * noise(rng, (size, size), 0.6, stretch=30))[..., None]
    cloth = folds * rng.uniform(95, 175) * (1 + rng.uniform(-0.02, 0.08) * np.array([1, 0, -1.4]))
    kind = rng.choice(["bare", "net", "half net", "drapes", "blind"], p=[0.32, 0.18, 0.12, 0.23, 0.15])
    if kind == "net":
        hem = rng.integers(34, 52)
        pixels[:hem] = cloth[:hem]
    elif kind == "half net":
        pixels[26:] = cloth[26:]
    elif kind == "drapes":
        for columns in (slice(rng.integers(5, 18)), slice(-rng.integers(5, 18), None)):
            pixels[:, columns] = cloth[:, columns]
    elif kind == "blind":
        drop = rng.integers(10, 44)
        pixels[:drop] = cloth.mean(axis=(0, 1)) * (1 - 0.2 * (np.arange(drop) % 3 == 0))[:, None, None]
    for left in rng.integers(4, 40, rng.integers(3)):  # things on the sill
        pixels[-rng.integers(5, 12) :, left : left + 5] = rng.uniform(30, 130) * rng.uniform(0.8, 1.1, 3)
    return Image.fromarray(pixels.clip(0, 255).astype(np.uint8))


def goods(assets: Assets) -> list[Entry]:
    """The models whose icons stand in the shop windows."""
    return [entry for entry in assets.catalog.values() if entry.library == "Scopia" and entry.category in _GOODS]


def display(assets: Assets, rng: np.random.Generator) -> Image.Image:
    """A shop window: ceiling lamps, shelves of goods, and notices on the glass."""
    size = 192
    depths = rng.uniform(22, 75) * np.exp(0.4 * noise(rng, (12, 12), 0.6))[..., None] * [1.1, 1, 0.85]
    picture = Image.fromarray(depths.clip(0, 255).astype(np.uint8)).resize((size, size), Image.Resampling.NEAREST)
    draw = ImageDraw.Draw(picture)
    for x, y in rng.integers((0, 6), (size, 36), (rng.integers(6), 2)):
        draw.ellipse((x, y, x + 7, y + 3), "#fff0c8")
    icons = [entry.icon for entry in goods(assets)]
    side = int(rng.integers(26, 70))
    for shelf in range(size - 6, rng.integers(70, 140), -side):
        draw.rectangle((0, shelf, size, shelf + 2), "#77736a")
        for left in range(0, size, side * 2 // 3):
            icon = Image.open(icons[rng.integers(len(icons))]).convert("RGBA").resize((side, side))
            picture.paste(icon.point(lambda value: 0.75 * value), (left, shelf - side), icon)
    picture = picture.filter(ImageFilter.GaussianBlur(0.7))
    for corner in rng.integers((0, 50), (150, 120), (rng.integers(3), 2)):
        picture.paste(poster(assets, rng).resize((42, 58)), tuple(corner))
    if rng.random() < 0.5:
        ImageDraw.Draw(picture).text(
            (size / 2, 44), rng.choice(_TRADES), "#d0d0c8", assets.font(rng.choice(_FONTS), 19), anchor="mm"
        )
    return picture


def poster(assets: Assets, rng: np.random.Generator, scale: int = 1) -> Image.Image:
    """A headline, a blurred picture and lines of small print."""
    paper, ink = _SCHEMES[rng.integers(len(_SCHEMES))]
    picture = Image.new("RGB", (64 * scale, 90 * scale), paper)
    blots = rng.uniform(20, 200, (5, 6, 1)) * rng.uniform(0.7, 1.2, (5, 6, 3))
    picture.paste(Image.fromarray(blots.astype(np.uint8)).resize((52 * scale, 36 * scale)), (6 * scale, 26 * scale))
    draw = ImageDraw.Draw(picture)
    draw.text((32 * scale, 13 * scale), rng.choice(_SMALL_PRINT), ink, assets.font(rng.choice(_FONTS), 16 * scale), anchor="mm")
    for y in (68, 75, 82):
        draw.line([scale * value for value in (6, y, rng.integers(30, 58), y)], ink, 2 * scale)
    return picture


def signboard(assets: Assets, rng: np.random.Generator) -> Image.Image:
    """The name of a shop, on a board six times as wide as high."""
    board, ink = _SCHEMES[rng.integers(len(_SCHEMES))]
    picture = Image.new("RGB", (336, 56), board)
    draw = ImageDraw.Draw(picture)
    name = str(rng.choice(_TRADES))
    name = name.upper() if rng.random() < 0.4 else name
    has_subline = rng.random() < 0.4
    font = assets.font(rng.choice(_FONTS), min(32 if has_subline else 42, 400 // len(name)))
    draw.text((168, 20 if has_subline else 28), name, ink, font, anchor="mm")
    if has_subline:
        draw.text((168, 45), " · ".join(rng.choice(_TRADES, 3)), ink, assets.font("SansCondensed", 13), anchor="mm")
    return picture


def graffiti(rng: np.random.Generator) -> Image.Image:
    """Scrawled tags on white, to be multiplied with a wall."""
    picture = Image.new("RGB", (128, 64), "white")
    draw = ImageDraw.Draw(picture)
    for _ in range(rng.integers(1, 4)):
        time = np.linspace(0, 1, 120)[:, None]
        loops = sum(np.sin(time * rng.uniform(15, 60, 2) + rng.uniform(0, 6, 2)) for _ in range(3))
        path = rng.uniform((14, 20), (55, 44)) + time * [rng.uniform(30, 58), -4] + loops * [3, 5]
        draw.line(path.ravel().tolist(), tuple(rng.integers(50, 130, 3).tolist()), int(rng.integers(1, 3)))
    return picture
