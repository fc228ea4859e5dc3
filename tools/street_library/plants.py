"""Trees, bushes, hedges and grass, made of single leaves."""

import numpy as np

from street_library.classes import Label
from street_library.mesh import Material, Mesh, Span, unit
from street_library.supplies import Supplies

_GREENS = 1.25 * np.array(
    [(0.085, 0.135, 0.04), (0.115, 0.16, 0.045), (0.075, 0.11, 0.04), (0.14, 0.165, 0.05), (0.09, 0.125, 0.05)]
)
_BARK = np.array([0.06, 0.053, 0.04])
_UP = np.array([0, 0, 1.0])


def leaves(rng: np.random.Generator, centers: np.ndarray, facing: np.ndarray, length_m: float) -> np.ndarray:
    """The corners [N,4,3] of diamonds at centers [N,3], whose normals scatter around `facing` as far as that is short."""
    normals = unit(facing + rng.normal(0, 0.6, centers.shape))
    along = unit(np.cross(normals, rng.normal(0, 1, centers.shape))) * rng.uniform(0.3, 0.65, (len(centers), 1)) * length_m
    across = 0.65 * np.cross(normals, along)
    return centers[:, None] + np.stack([along, across, -along, -across], axis=1)


def _shades(rng: np.random.Generator, count: int, variation: float) -> np.ndarray:
    """Factors [N,3] toward light and dark, and toward yellow and blue."""
    return np.exp(rng.normal(0, variation, (count, 1)) + rng.normal(0, variation / 2, (count, 1)) * [1, 0.3, -0.3])


def _add_sprays(
    mesh: Mesh, starts: np.ndarray, ends: np.ndarray, leaf_m: float, count: int, supplies: Supplies, rng: np.random.Generator
) -> None:
    """Add `count` leaves along each twig, from starts [N,3] to ends [N,3]. Twigs droop toward their tips."""
    twig = np.repeat(np.arange(len(starts)), count)
    along = np.sqrt(rng.random((len(twig), 1)))
    spans = (ends - starts)[twig]
    lengths = np.linalg.norm(spans, axis=1, keepdims=True)
    centers = starts[twig] + along * spans - 0.25 * along**2 * lengths * _UP
    centers += rng.uniform(-1, 1, centers.shape) * lengths * [0.22, 0.22, 0.12]
    colors = rng.choice(_GREENS) * _shades(rng, len(starts), 0.16)[twig] * _shades(rng, len(twig), 0.2) * (0.6 + 0.55 * along)
    mesh.quads(supplies.leaf, leaves(rng, centers, 0.7 * _UP + 0.5 * unit(spans), leaf_m), colors)


def broadleaf(height: float, radius: float, clear_m: float, supplies: Supplies, rng: np.random.Generator) -> Mesh:
    """A tree whose crown begins at the height `clear_m`; with little of that, a bush. Boughs carry twigs, and twigs leaves."""
    mesh = Mesh()
    heights = np.linspace(0, 0.75 * height, 8)
    trunk = np.column_stack([rng.normal(0, 0.006 * height, (8, 2)).cumsum(axis=0), heights])
    girth = 0.02 * height
    mesh.tube(supplies.bark, trunk, girth * np.array([1.25, 0.95, 0.85, 0.7, 0.5, 0.35, 0.2, 0.1]), _BARK, num_sides=10)

    num_boughs, twigs_per_bough = round(16 + 3.5 * height), 11
    half_height = (height - clear_m) / 2
    directions = unit(rng.normal(0, 1, (num_boughs, 3)))
    tips = (clear_m + half_height) * _UP + directions * rng.uniform(0.45, 0.9, (num_boughs, 1)) * [radius, radius, half_height]
    for tip in tips:
        fork_height = np.clip(tip[2] - 1.1 * np.hypot(*tip[:2]), 0.8 * clear_m, heights[-1])
        fork = np.array([np.interp(fork_height, heights, values) for values in trunk.T])
        bough = np.linspace(fork, tip, 5)
        bough[1:-1] += rng.normal(0, 0.04 * radius, (3, 3))
        mesh.tube(supplies.bark, bough, girth * np.linspace(0.3, 0.05, 5), _BARK, num_sides=5)

    starts = np.repeat(tips, twigs_per_bough, axis=0)
    starts += rng.normal(0, 0.07 * radius, starts.shape)
    growth = unit(0.7 * np.repeat(directions, twigs_per_bough, axis=0) + rng.normal(0, 1, starts.shape) * [0.7, 0.7, 0.5])
    ends = starts + growth * rng.uniform(0.18, 0.4, (len(starts), 1)) * radius
    _add_sprays(mesh, starts, ends, (0.075 + 0.0095 * height) * rng.uniform(0.85, 1.1), 64, supplies, rng)
    return mesh


def conifer(height: float, supplies: Supplies, rng: np.random.Generator) -> Mesh:
    """A spruce."""
    mesh = Mesh()
    mesh.tube(supplies.bark, [(0, 0, 0), (0, 0, height)], (0.016 * height, 0.01), _BARK)
    count = 300
    levels = 1 - 0.88 * np.sqrt(rng.random(count))
    angles = rng.uniform(0, 2 * np.pi, count)
    reach = (0.27 * height * (1 - levels) + 0.15) * rng.uniform(0.6, 1.1, count)
    outward = np.stack([reach * np.cos(angles), reach * np.sin(angles), -0.15 * reach], axis=1)
    trunk = np.outer(levels * height, _UP)
    _add_sprays(mesh, trunk + 0.3 * outward, trunk + outward, 0.15, 90, supplies, rng)
    mesh.parts[-1].colors[:] *= (0.45, 0.55, 0.7)
    return mesh


def hedge(size_m: tuple[float, float, float], supplies: Supplies, rng: np.random.Generator) -> Mesh:
    """A clipped hedge from the origin along x, y and z: leaves on an uneven, rounded profile around a dark core."""
    length, depth, height = size_m
    green = rng.choice(_GREENS)
    mesh = Mesh()
    mesh.box(supplies.thicket, (0.1, length - 0.1), (0.14, depth - 0.14), (0, height - 0.15), 0.25 * green)
    count = round(330 * length * (2 * height + depth))
    directions = unit(rng.normal(0, 1, (count, 3)))
    on_box = directions / np.linalg.norm(directions, ord=9, axis=1, keepdims=True)
    centers = (on_box + 1) / 2 * size_m
    swell = sum(np.sin(centers @ rng.normal(0, 3.5, 3) + rng.uniform(0, 6)) for _ in range(5))[:, None]
    centers += directions * (0.03 * swell + rng.exponential(0.035, (count, 1)))
    colors = green * _shades(rng, count, 0.25) * np.exp(0.09 * swell)
    mesh.quads(supplies.leaf, leaves(rng, centers, 0.6 * (directions + _UP), 0.075), colors)
    return mesh


def grass(x: Span, end_m: float, color: np.ndarray, rng: np.random.Generator) -> Mesh:
    """Tufts on a strip of lawn that runs along y up to `end_m`, most of them where the camera can tell them apart."""
    num_tufts, per_tuft = round(260 * (x[1] - x[0])), 10
    distances = (3.8 + rng.exponential(9, num_tufts)) % end_m
    tufts = np.column_stack([rng.uniform(*x, num_tufts), distances, np.zeros(num_tufts)])
    feet = np.repeat(tufts, per_tuft, axis=0) + rng.normal(0, 0.05, (num_tufts * per_tuft, 3)) * [1, 1, 0]
    heights = np.repeat(rng.lognormal(-2.7, 0.5, (num_tufts, 1)), per_tuft, axis=0)
    tips = feet + heights * (_UP + rng.normal(0, 0.4, feet.shape))
    half_width = np.array([0.009, 0, 0])
    corners = np.stack([feet - half_width, feet + half_width, tips + half_width / 4, tips - half_width / 4], axis=1)
    mesh = Mesh()
    shades = np.repeat(_shades(rng, num_tufts, 0.4), per_tuft, axis=0) * _shades(rng, len(feet), 0.25)
    mesh.quads(Material(Label.TERRAIN, translucency=0.4), corners, 1.6 * color * shades)
    return mesh
