"""The first half of the generator: it reads a label map, and updates what is known of the camera, the street and its objects.

Nothing here depends on a picture, so it can run some frames ahead of the drawing.
"""

from collections.abc import Mapping
from typing import NamedTuple

import torch
from torch import Tensor

from vidgen.models.networks.layers import beside, without_autocast
from vidgen.models.vid2vid.generators.street_hd import background, fast, grids, ground, tracks, walls
from vidgen.models.vid2vid.generators.street_hd.background import Scenery
from vidgen.models.vid2vid.generators.street_hd.camera import NUM_OUTLINE_CHANNELS, Camera, Fit, fit_motion, outlines
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, FOCAL_LENGTH, LOT_M, UPRIGHT, Group, Surface
from vidgen.models.vid2vid.generators.street_hd.geometry import NUM_RECALLED, Geometry, GeometryNetwork, Labels, recalled
from vidgen.models.vid2vid.generators.street_hd.ground import Road
from vidgen.models.vid2vid.generators.street_hd.tracks import Tracks
from vidgen.models.vid2vid.generators.street_hd.walls import Walls

Memory = Mapping[str, Tensor]

_CUT_MISMATCH = 0.2
"""If the aligned label maps differ in more than this share of the frame, a new shot begins."""
_SPEED_MEMORY = 0.75
"""The share of the evidence for the speed that carries over to the next frame."""
_HORIZON_GAIN, _ASIDE_GAIN = 0.05, 0.02
"""The share of each frame's prediction in the vanishing point."""
_NEVER_LOGIT = -20.0


class SceneEstimate(NamedTuple):
    """All that the drawing needs to know of N label maps. Its maps have one value for each cell, unless their size is given.

    Attributes:
        memory: for the next frame. It includes the camera, the walls, the road and the tracks.
        is_new: bool [N], True where a shot begins.
        is_confirmed, likeliest: see `background.corrections`.
        log_nearest: see `Geometry`.
        occluders: [N,2,h,w], the probability that upright scenery shows, and its log disparity.
        figures: [N,1,2h,2w], the share of the labels of people and two-wheelers.
        label_residuals: [N,2,h,w], how far the labels differ from the surfaces that the network sees now, and saw last.
        instances: see `Labels`.
    """

    memory: Memory
    is_new: Tensor
    is_confirmed: Tensor
    likeliest: Tensor
    log_nearest: Tensor
    occluders: Tensor
    figures: Tensor
    label_residuals: Tensor
    instances: Tensor | None

    @property
    def camera(self) -> Camera:
        """The camera of this frame."""
        return camera_of(self.memory)

    @property
    def tracks(self) -> Tracks:
        """The objects that are being followed."""
        return Tracks.of_table(self.memory["tracks"])


def first_memory(size: tuple[int, int]) -> dict[str, Tensor]:
    """Return the memory before the first frame of one video of this (height, width)."""
    rows, columns = (side // CELL_PX for side in grids.working_size(size))
    shapes = {
        "outlines": (NUM_OUTLINE_CHANNELS + NUM_RECALLED, rows, columns),  # those of the labels, and the network's summary
        "camera": (len(Camera._fields), 1, 1),
        "precision": (1,),
        "heading": (1, 1),
        "walls": (len(Walls._fields), len(walls.LAYERS), walls.NUM_COLUMNS),
        "road": (len(Road._fields) - 1 + ground.NUM_MARKINGS, 1, 1),
        "tracks": (tracks.NUM_TRACKS, tracks.NUM_FIELDS),
        "num_born": (1,),
    }
    return {name: torch.zeros(1, *shape) for name, shape in shapes.items()}


def perceive(
    network: GeometryNetwork,
    labels: Labels,
    memory: Memory,
    is_first: Tensor,
    latent: Tensor,
    frame_height: float,
    *,
    carries_places: bool = True,
) -> SceneEstimate:
    """Read one frame of N videos. `StreetNetwork.forward` explains the arguments."""
    with without_autocast(labels.cells):
        now = outlines(labels.cells)
        before, summary = memory["outlines"].split([NUM_OUTLINE_CHANNELS, NUM_RECALLED], dim=1)
        before = torch.where(grids.per_video(is_first, now), now, before)
        expected = recalled(summary, camera_of(memory), is_first, frame_height)
    geometry: Geometry = network(labels, now - before, expected, frame_height)

    with without_autocast(now):
        camera, precision, is_new = _follow_camera(geometry, before, now, memory, is_first, frame_height)
        probabilities = geometry.surface_logits.softmax(1)
        is_unplaced = is_new if carries_places else torch.ones_like(is_new)
        starts_m = walls.NUM_LOTS * LOT_M * latent.view(-1, 3)[walls.NUM_LOTS :, 2]
        seen_road = ground.observe(geometry.lanes, _markings(geometry, labels.cells), starts_m[-2:])
        seen_walls = walls.observe(probabilities, geometry.log_scenery, camera, starts_m[: len(walls.LAYERS), None], frame_height)
        kept = Tracks.of_table(memory["tracks"] * ~grids.per_video(is_new, memory["tracks"]))
        objects, num_born = tracks.follow(kept, memory["num_born"], geometry, camera, labels, frame_height)

        memory = {
            **_follow_scenery(seen_walls, seen_road, camera, memory, is_unplaced),
            "outlines": beside(now, geometry.summary * ~grids.per_video(is_new & ~is_first, now)),
            "precision": precision,
            "tracks": objects.table,
            "num_born": num_born,
        }
        is_scenery = torch.minimum(probabilities[:, UPRIGHT].sum(1, keepdim=True), torch.sigmoid(-geometry.object_logits))
        surfaces = labels.cells[:, : len(Surface)]
        label_residuals = [(surfaces - seen).relu().sum(1) for seen in (probabilities, expected[:, 1 : 1 + len(Surface)])]
        return SceneEstimate(
            memory,
            is_new,
            *background.corrections(labels.cells, probabilities),
            log_nearest=geometry.log_nearest.contiguous(),
            occluders=torch.cat([is_scenery, geometry.log_scenery], dim=1),
            figures=(labels.shares[:, Group.PERSON] + labels.shares[:, Group.CYCLE])[:, None],
            label_residuals=torch.stack(label_residuals, dim=1),
            instances=None if labels.instances is None else labels.instances.int(),
        )


def perceive_clip(network: GeometryNetwork, maps: Mapping[str, Tensor], memory: Memory) -> tuple[Geometry, Tensor, Memory]:
    """Run the geometry network as training does. Returns its result, the camera's motion [N,3], and the memory for the next frame.

    Args:
        maps: "labels", "labels_before" and "object_ids", [N,H,W] each.
        memory: empty for the first frame.
    """
    labels = Labels.of(maps["labels"], maps["object_ids"])
    frame_height = maps["labels"].shape[1] / maps["labels"].shape[2]
    with without_autocast(labels.cells):
        now = outlines(labels.cells)
        before = memory["outlines"] if memory else outlines(Labels.of(maps["labels_before"].long()).cells)
    if memory:
        expected = recalled(memory["summary"], camera_of(memory), now.new_zeros(len(now), dtype=torch.bool), frame_height)
    else:
        expected = now.new_zeros(len(now), NUM_RECALLED + 1, *now.shape[2:])
    geometry: Geometry = network(labels, now - before, expected, frame_height)
    with without_autocast(now):
        still = Camera.of(geometry.vanishing_point.detach(), now.new_zeros(len(now), 3))
        motion = _fit(geometry, before, now, still, now.new_zeros(len(now)), frame_height).motion
    camera = torch.stack(Camera.of(geometry.vanishing_point, motion), dim=1)
    return geometry, motion, {"outlines": now, "summary": geometry.summary, "camera": camera}


def camera_of(memory: Memory) -> Camera:
    """Return the camera of the frame that left this memory."""
    return Camera(*memory["camera"].unbind(1))


def scenery_of(memory: Memory, latent: Tensor, width: int) -> Scenery:
    """Return the background of the frame that left this memory, for so many columns of pixels."""
    lots = walls.lots_of(Walls(*memory["walls"].unbind(1)), width)
    town = latent.view(-1, 3)[: walls.NUM_LOTS, 2]
    return Scenery(camera_of(memory), memory["heading"], lots, _road_of(memory), town)


def _markings(geometry: Geometry, cells: Tensor) -> Tensor:
    """Return the logits of the lane markings. There are none where the label maps have their own."""
    is_labeled = cells[:, Surface.PAINT].flatten(1).amax(1, keepdim=True) > 0
    return torch.where(is_labeled, _NEVER_LOGIT, geometry.line_logits)


def _fit(geometry: Geometry, before: Tensor, now: Tensor, expected: Camera, precision: Tensor, frame_height: float) -> Fit:
    """Fit the camera's motion. Nothing is farther away than the ground."""
    _, y = grids.positions(now, frame_height)
    disparity = torch.maximum(geometry.log_nearest.exp(), y - expected.horizon[:, None])
    return fit_motion(before, now, disparity, geometry.trust, expected, precision, frame_height, fast.normal_equations)


def _follow_camera(
    geometry: Geometry, before: Tensor, now: Tensor, memory: Memory, is_first: Tensor, frame_height: float
) -> tuple[Camera, Tensor, Tensor]:
    """Return the camera, the precision [N,1] of its speed, and whether a shot begins, bool [N]."""
    seen = Camera.of(geometry.vanishing_point, now.new_zeros(len(now), 3))
    last = _either(is_first, seen, camera_of(memory))
    expected = last._replace(pitch=seen.pitch)
    fit = _fit(geometry, before, now, expected, _SPEED_MEMORY * memory["precision"][:, 0] * ~is_first, frame_height)

    moved = Camera.of(geometry.vanishing_point, fit.motion)
    aside = torch.lerp(last.aside, seen.aside, _ASIDE_GAIN)
    horizon = torch.lerp(last.horizon - moved.pitch, seen.horizon, _HORIZON_GAIN)
    is_new = is_first | (fit.mismatch > _CUT_MISMATCH)
    camera = _either(is_new, seen, moved._replace(aside=aside, horizon=horizon, pitch=last.horizon - horizon))
    return camera, (fit.precision * ~is_new)[:, None], is_new


def _follow_scenery(seen_walls: Walls, seen_road: Road, camera: Camera, memory: Memory, is_new: Tensor) -> dict[str, Tensor]:
    """Carry the walls and the road. Returns their part of the memory."""
    last_walls = _either(is_new, seen_walls, Walls(*memory["walls"].unbind(1)))
    road = _either(is_new, seen_road, ground.carry(_road_of(memory), seen_road, camera))
    return {
        "camera": torch.stack(camera, dim=1),
        "heading": (memory["heading"] + camera.yaw / FOCAL_LENGTH) * ~grids.per_video(is_new, camera.yaw),
        "walls": torch.stack(_either(is_new, seen_walls, walls.carry(last_walls, seen_walls, camera)), dim=1),
        "road": torch.cat([torch.stack(road[:-1], dim=1), road.lines], dim=1),
    }


def _road_of(memory: Memory) -> Road:
    *numbers, lines = memory["road"].split([*[1] * (len(Road._fields) - 1), ground.NUM_MARKINGS], dim=1)
    return Road._make([*(number[:, 0] for number in numbers), lines])


def _either[State: (Walls, Road, Camera)](is_first: Tensor, first: State, other: State) -> State:
    """Choose one of two states for each video."""
    return type(first)(*(torch.where(grids.per_video(is_first, one), one, two) for one, two in zip(first, other, strict=True)))
