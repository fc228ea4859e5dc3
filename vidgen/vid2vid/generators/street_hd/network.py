"""The generator of `street-hd`, from a label map to the parts of a frame.

    label map ─► geometry ─► camera ─► places on walls and ground ─► textures ─► shading ─► background ─┐
       memory ────►│            └────► flow ─► warped past, occlusion mask ────────────────────────────┴─► blend ─┐
                   └─► tracks ─► places on objects ─► textures ─► foreground ─────────────────────────────────────┴─► frame

The networks work at a fixed low resolution, and only the lookups at the size of the frame.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypeVar

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.networks import planes
from vidgen.networks.layers import without_autocast
from vidgen.networks.warps import warp_bicubic
from vidgen.vid2vid.generators.street_hd import background, decoder, fast, grids, ground, layers, tracks, walls
from vidgen.vid2vid.generators.street_hd.background import Scenery
from vidgen.vid2vid.generators.street_hd.camera import NUM_OUTLINE_CHANNELS, Camera, Fit, fit_motion, outlines
from vidgen.vid2vid.generators.street_hd.catalog import CELL_PX, FOCAL_LENGTH, LINES, LOT_M, SWATCH_HEIGHT, SWATCHES, Group, Surface
from vidgen.vid2vid.generators.street_hd.foreground import Foreground
from vidgen.vid2vid.generators.street_hd.geometry import Geometry, GeometryNetwork
from vidgen.vid2vid.generators.street_hd.ground import Road
from vidgen.vid2vid.generators.street_hd.textures import Textures
from vidgen.vid2vid.generators.street_hd.tracks import Tracks
from vidgen.vid2vid.generators.street_hd.walls import Walls
from vidgen.vid2vid.recurrence import Layer

Memory = Mapping[str, Tensor]
State = TypeVar("State", Walls, Road, Camera)

NUM_CHANCES = 3 * tracks.NUM_IDENTITIES
"""How many random numbers choose a video's town, styles and paints."""
_CUT_MISMATCH = 0.2
"""If the aligned label maps differ in more than this share of the frame, a new shot begins."""
_SPEED_MEMORY = 0.75
"""The share of the evidence for the speed that carries over to the next frame."""
_HORIZON_GAIN, _ASIDE_GAIN = 0.05, 0.02
"""The share of each frame's prediction in the vanishing point."""
_NEVER_LOGIT = -20.0


class Parts(NamedTuple):
    """What `StreetNetwork` makes of N label maps. All images have the size of the frame, and colors in -1..1.

    Attributes:
        flow: [N,2,H,W], pixels into the previous frame, for the background.
        warped: the previous frame along that flow.
        mask: [N,1,H,W]; 1 takes the new background, and 0 the warped frame.
        disparity, mask_logits: [N,1,h,w] at half the working size.
        surfaces: int64 [N,H,W].
    """

    background: Tensor
    foreground: Layer
    flow: Tensor
    warped: Tensor
    mask: Tensor
    disparity: Tensor
    mask_logits: Tensor
    surfaces: Tensor
    memory: Memory


class StreetNetwork(nn.Module):
    """See the module.

    Args:
        classes: the `Surface` or the `Group` of each label.
        carries_places: False finds the places anew in every frame, which shows what carrying them achieves.
    """

    classes: Tensor

    def __init__(self, classes: Sequence[int], *, carries_places: bool = True) -> None:
        super().__init__()
        self.carries_places = carries_places
        self.register_buffer("classes", torch.tensor([*classes, Group.UNKNOWN]), persistent=False)  # the last one for -1
        self.geometry = GeometryNetwork()
        self.textures = Textures([swatch.width for swatch in SWATCHES], SWATCH_HEIGHT, num_halvings=6)
        self.foreground = Foreground()
        self.shader = decoder.Shader()
        self.mask = decoder.MaskNetwork()

    def forward(
        self,
        labels: Tensor,
        instances: Tensor | None,
        previous: Tensor,
        memory: Memory,
        is_first: Tensor,
        chances: Tensor,
        brush: Tensor | None = None,
    ) -> Parts:
        """Draw one frame of N videos.

        Args:
            labels, instances: int64 [N,H,W], with sides that are multiples of `layers.BLOCK_PX`.
            previous: the previous frame [N,3,H,W].
            memory: from the previous frame, or `first_memory`.
            is_first: bool [N], True where a video begins.
            chances: [NUM_CHANCES] in 0..1, the same in all frames of a video.
            brush: see `tracks.painted`.
        """
        size = labels.shape[1], labels.shape[2]
        frame_height = size[0] / size[1]
        classes = self.classes[labels]

        # Read the label map, and find how the camera has moved.
        shares, seams = _read(classes, instances)
        cells = F.avg_pool2d(shares, 2)
        now = outlines(cells)
        before = torch.where(grids.per_video(is_first, now), now, memory["outlines"])
        geometry: Geometry = self.geometry(shares, seams, now - before, frame_height)
        geometry = _without_second_markings(geometry, cells)
        with without_autocast(now):
            camera, precision, is_new = _follow_camera(geometry, before, now, memory, is_first, frame_height)

            # Carry the places and the objects along that motion.
            probabilities = geometry.surface_logits.softmax(1)
            is_unplaced = is_new if self.carries_places else torch.ones_like(is_new)
            state = _follow_scenery(geometry, probabilities, camera, memory, is_unplaced, chances, frame_height)
            scenery = _scenery(state, chances, size[1])
            kept = Tracks.of_table(memory["tracks"] * ~grids.per_video(is_new, memory["tracks"]))
            objects, num_born = tracks.follow(kept, memory["num_born"], geometry, camera)
            objects = objects if brush is None else tracks.painted(objects, brush, camera, frame_height)

            # Look up the background.
            surfaces = fast.surfaces_of(classes, *background.corrections(cells, probabilities))
            colors = fast.background_of(self.textures, surfaces, background.layout_of(scenery, size[0]))

            # The flow follows from the depth at which the background is drawn.
            coarse = grids.nearest(surfaces, grids.working_size(size))
            of_poles = grids.resized(geometry.log_nearest, shares.shape[2:]).exp()[:, 0]
            disparity = background.disparity_of(coarse[:, ::2, ::2], scenery, of_poles, frame_height)
            coarse_flow = camera.flow(*grids.positions(disparity, frame_height), disparity) * (
                coarse[:, None, ::2, ::2] != Surface.HOOD
            )
            flow = grids.resized(size[1] * coarse_flow, size)

        # Shade it, and decide where the past is of use.
        shading = self.shader(grids.class_shares(coarse, CELL_PX // 2, len(Surface)), disparity[:, None])
        drawn = fast.shaded(colors, surfaces, shading)
        warped = warp_bicubic(previous, flow)
        difference = grids.nearest(drawn.detach(), disparity.shape[1:]) - grids.nearest(warped.detach(), disparity.shape[1:])
        is_inside = in_frame(coarse_flow * shares.shape[3]).float()
        mask_logits = self.mask(shading.features.detach(), difference.abs().amax(1, keepdim=True), coarse_flow, is_inside)
        mask = torch.where(grids.per_video(is_new, is_inside) | (is_inside == 0), 1.0, torch.sigmoid(mask_logits))

        # Find the places on the objects, and look them up.
        sheet = self.foreground(objects, chances.view(-1, 3)[:, :2], shares, camera.horizon, size)
        foreground = fast.foreground_of(self.foreground.textures, sheet, surfaces)

        memory = {**state, "outlines": now, "precision": precision, "tracks": objects.table, "num_born": num_born}
        past = planes.clamp_to_neighbors(warped, drawn.detach())
        return Parts(drawn, foreground, flow, past, grids.resized(mask, size), disparity[:, None], mask_logits, surfaces, memory)

    def places(self, labels: Tensor, surfaces: Tensor, memory: Memory, chances: Tensor) -> Tensor:
        """Show the places of a frame's background and objects as checkerboards, given its surfaces and the memory after it."""
        scenery = _scenery(memory, chances, labels.shape[2])
        image = background.places_of(surfaces, background.layout_of(scenery, labels.shape[1]))[0].as_colors().transpose(0, 1)
        shares, _ = _read(self.classes[labels], None)
        objects, of_objects = Tracks.of_table(memory["tracks"]), chances.view(-1, 3)[:, :2]
        sheet = self.foreground(objects, of_objects, shares, scenery.camera.horizon, labels.shape[1:])
        return layers.draw(self.foreground.textures, sheet, surfaces, shows_places=True).over(image)


def first_memory(size: tuple[int, int]) -> dict[str, Tensor]:
    """Return the memory before the first frame of one video of this (height, width)."""
    rows, columns = (side // CELL_PX for side in grids.working_size(size))
    shapes = {
        "outlines": (NUM_OUTLINE_CHANNELS, rows, columns),
        "camera": (len(Camera._fields), 1, 1),
        "precision": (1,),
        "heading": (1, 1),
        "walls": (len(Walls._fields), len(walls.LAYERS), walls.NUM_COLUMNS),
        "road": (len(Road._fields) - 1 + len(LINES), 1, 1),
        "tracks": (tracks.NUM_TRACKS, tracks.NUM_FIELDS),
        "num_born": (1,),
    }
    return {name: torch.zeros(1, *shape) for name, shape in shapes.items()}


def glimpse(network: GeometryNetwork, classes: Tensor, instances: Tensor) -> tuple[Geometry, Tensor]:
    """Predict the geometry and the camera's motion [N,3] from two maps of classes [N,2,H,W] alone, as training does."""
    frame_height = classes.shape[2] / classes.shape[3]
    shares, seams = _read(classes[:, 1], instances)
    before, now = (outlines(grids.class_shares(maps, CELL_PX)) for maps in classes.unbind(1))
    geometry: Geometry = network(shares, seams, now - before, frame_height)
    with without_autocast(now):
        still = Camera.of(geometry.vanishing_point.detach(), now.new_zeros(len(now), 3))
        return geometry, _fit(geometry, before, now, still, now.new_zeros(len(now)), frame_height).motion


def _read(classes: Tensor, instances: Tensor | None) -> tuple[Tensor, Tensor]:
    """Reduce maps [N,H,W] to the shares and the seams that the geometry network reads."""
    size = grids.working_size((classes.shape[1], classes.shape[2]))
    classes = grids.nearest(classes, size)
    shares = grids.class_shares(classes, CELL_PX // 2)
    if instances is None:
        return shares, torch.zeros_like(shares[:, :1, ::2, ::2])
    return shares, grids.seams_between(grids.nearest(instances, size), classes >= len(Surface))


def _without_second_markings(geometry: Geometry, shares: Tensor) -> Geometry:
    """Predict no lane markings where the label maps have their own."""
    is_labeled = shares[:, Surface.PAINT].flatten(1).amax(1, keepdim=True) > 0
    return geometry._replace(line_logits=torch.where(is_labeled, _NEVER_LOGIT, geometry.line_logits))


def _fit(geometry: Geometry, before: Tensor, now: Tensor, expected: Camera, precision: Tensor, frame_height: float) -> Fit:
    """Fit the camera's motion. Nothing is farther away than the ground."""
    _, y = grids.positions(now, frame_height)
    disparity = torch.maximum(geometry.log_nearest.exp(), y - expected.horizon[:, None])
    return fit_motion(before, now, disparity, geometry.trust, expected, precision, frame_height)


def _follow_camera(
    geometry: Geometry, before: Tensor, now: Tensor, memory: Memory, is_first: Tensor, frame_height: float
) -> tuple[Camera, Tensor, Tensor]:
    """Return the camera, the precision [N,1] of its speed, and whether a shot begins, bool [N]."""
    seen = Camera.of(geometry.vanishing_point, now.new_zeros(len(now), 3))
    last = _either(is_first, seen, Camera(*memory["camera"].unbind(1)))
    expected = last._replace(pitch=seen.pitch)
    fit = _fit(geometry, before, now, expected, _SPEED_MEMORY * memory["precision"][:, 0] * ~is_first, frame_height)

    moved = Camera.of(geometry.vanishing_point, fit.motion)
    aside = torch.lerp(last.aside, seen.aside, _ASIDE_GAIN)
    horizon = torch.lerp(last.horizon - moved.pitch, seen.horizon, _HORIZON_GAIN)
    is_new = is_first | (fit.mismatch > _CUT_MISMATCH)
    camera = _either(is_new, seen, moved._replace(aside=aside, horizon=horizon, pitch=last.horizon - horizon))
    return camera, (fit.precision * ~is_new)[:, None], is_new


def _follow_scenery(
    geometry: Geometry, probabilities: Tensor, camera: Camera, memory: Memory, is_new: Tensor, chances: Tensor, frame_height: float
) -> dict[str, Tensor]:
    """Carry the walls and the road. Returns their part of the memory."""
    starts_m = walls.NUM_LOTS * LOT_M * chances.view(-1, 3)[walls.NUM_LOTS :, 2]
    seen_walls = walls.observe(probabilities, geometry.log_scenery, camera, starts_m[: len(walls.LAYERS), None], frame_height)
    seen_road = ground.observe(geometry.lanes, geometry.line_logits, starts_m[-2:])
    last_walls = _either(is_new, seen_walls, Walls(*memory["walls"].unbind(1)))
    road = _either(is_new, seen_road, ground.carry(_road_of(memory), seen_road, camera))
    return {
        "camera": torch.stack(camera, dim=1),
        "heading": (memory["heading"] + camera.yaw / FOCAL_LENGTH) * ~grids.per_video(is_new, camera.yaw),
        "walls": torch.stack(_either(is_new, seen_walls, walls.carry(last_walls, seen_walls, camera)), dim=1),
        "road": torch.cat([torch.stack(road[:-1], dim=1), road.lines], dim=1),
    }


def _scenery(memory: Memory, chances: Tensor, width: int) -> Scenery:
    lots = walls.lots_of(Walls(*memory["walls"].unbind(1)), width)
    town = chances.view(-1, 3)[: walls.NUM_LOTS, 2]
    return Scenery(Camera(*memory["camera"].unbind(1)), memory["heading"], lots, _road_of(memory), town)


def _road_of(memory: Memory) -> Road:
    *numbers, lines = memory["road"].split([*[1] * (len(Road._fields) - 1), len(LINES)], dim=1)
    return Road._make([*(number[:, 0] for number in numbers), lines])


def _either(is_first: Tensor, first: State, other: State) -> State:
    """Choose one of two states for each video."""
    return type(first)(*(torch.where(grids.per_video(is_first, one), one, two) for one, two in zip(first, other, strict=True)))
