"""The losses that compare the predictions of `street-hd` with the renderer's truth, and its background with real frames.

The truth of one frame of N clips, whose maps have pixels [H,W] or cells [h,w]:

    labels            [N,H,W], the classes of the catalog, with a segmenter's errors; `labels_before` has the previous ones
    object_ids        [N,H,W], or zeros
    surfaces_behind   [N,H,W]
    is_object         bool [N,H,W]
    disparities       [N,2,h,w], of the nearest thing and of the scenery
    camera            [N,6], the vanishing point, the speed, the yaw, the pitch and the true focal length
    lanes             [N,7], as in `Geometry`, and whether each line exists
    scores            [N,2,h,w], the score of each cell, and its share of its object's weight
    objects           [N,7,h,w], the kind, the view angle, the box and the stride that each cell should vote for
    owners            [N,2,h,w], the id of that object, and the id of the one that the scenery hides there; 0 for none

The truth of N object crops, whose maps have four pixels along each cell of a crop:

    colors            [N,3,H,W] in -1..1
    cover             [N,2,H,W], the opacity and the darkness of the shadow
    distances         [N,1,H,W], cells inside the object's edge
    places            [N,2,H,W]
    outline           [N,1,h,w], as a label map would show it
    object_style, pose, paint, gait: see `objects_of`
"""

from collections.abc import Mapping

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks import planes
from vidgen.models.networks.warps import warp_bicubic, warp_nearest
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.background import is_one_of
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, KIND_NAMES, KINDS, MIN_DISPARITY, UPRIGHT, Family, Surface
from vidgen.models.vid2vid.generators.street_hd.geometry import Geometry
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import Crops, Objects, shaded, turn_of
from vidgen.models.vid2vid.generators.street_hd.textures import Textures
from vidgen.types import Losses

Truth = Mapping[str, Tensor]

_ORDER_MARGIN = 0.1
"""The logarithm of the ratio by which the scenery should be clearly nearer than an object, or clearly farther."""
_POLE_WEIGHT = 4.0
"""Of a cell that shows a pole. It covers little of the cell, but whatever it holds would float without it."""
_MOTION_WEIGHTS = (2.0, 200.0, 200.0)
"""Speed, yaw and pitch count by the flow that they cause."""
_VANISHING_WEIGHTS = (5.0, 30.0)
_LANE_WEIGHTS = (0.1, 1.5, 30.0)
_MAX_LANE_SLOPE = 0.7
"""A camera that looks further away from the road does not see its lanes."""
_BOX_SLACK = 0.008
"""Radians that are added to the sides of a box when its error is measured relative to them."""
_BACKGROUND_WEIGHT = 0.3
"""Of the score in a cell without an object."""
_PLATE_KIND_WEIGHT = 5.0
"""Signs are small, and would all become round ones or boards, whatever their outline."""
_EDGE_CELLS = 1.0
"""The distance to an object's edge matters mostly within this reach."""
_NUM_COLOR_SAMPLES = 4096
"""Of each object crop."""
_SMOOTHNESS_WEIGHTS = (0.05, 0.05, 0.05, 0.25, 0.5)
"""For the three colors of objects, for their brightness, and for their share of paint."""
_COLOR_DECAY, _BRIGHTNESS_DECAY = 0.03, 0.05
"""These keep the texels gray that no crop shows. Smoothing alone would fill a bicycle's wheels with the white of their rims."""
_PLAIN_SURFACES = (Surface.SKY, Surface.ROAD, Surface.PAVEMENT, Surface.TERRAIN, Surface.HOOD, Surface.PAINT)


def geometry_losses(geometry: Geometry, motion: Tensor, truth: Truth) -> Losses:
    """Compare what the geometry network sees in N clips, and the motion [N,3] that was fitted with it, with their truth."""
    surfaces = grids.class_shares(truth["surfaces_behind"].long(), CELL_PX, len(Surface))
    objects = F.avg_pool2d(truth["is_object"][:, None].float(), CELL_PX)
    vanishing_point, true_motion, _ = truth["camera"].split([2, 3, 1], dim=1)
    return {
        "surfaces": 3 * _surface_loss(geometry, surfaces),
        "depth": _depth_loss(geometry, surfaces, truth),
        "order": _order_loss(geometry, surfaces, truth),
        "presence": 6 * F.binary_cross_entropy_with_logits(geometry.object_logits, objects),
        "vanishing_point": _weighted_error(geometry.vanishing_point, vanishing_point, _VANISHING_WEIGHTS).mean(),
        "motion": torch.log1p(_weighted_error(motion, true_motion, _MOTION_WEIGHTS)).mean(),
        "lanes": _lane_loss(geometry, truth["lanes"]),
        **_object_losses(geometry, truth),
    }


def _by_cell(maps: Tensor) -> Tensor:
    """[N,C,h,w] -> [N*h*w,C]."""
    return maps.permute(0, 2, 3, 1).flatten(0, 2)


def _weighted_error(found: Tensor, wanted: Tensor, weights: tuple[float, ...]) -> Tensor:
    return (found - wanted).abs() @ found.new_tensor(weights)


def _mean_where(errors: Tensor, weights: Tensor) -> Tensor:
    return (errors * weights).sum() / (weights.expand_as(errors).sum() + 1e-3)


def _surface_loss(geometry: Geometry, surfaces: Tensor) -> Tensor:
    shares = _by_cell(surfaces)
    weights = torch.where(shares[:, Surface.POLE] > 0, _POLE_WEIGHT, 1.0)
    return (weights * F.cross_entropy(_by_cell(geometry.surface_logits), shares, reduction="none")).mean()


def _depth_loss(geometry: Geometry, surfaces: Tensor, truth: Truth) -> Tensor:
    """Compare log disparities. Where the ground is the nearest thing, any smaller disparity is right."""
    nearest, scenery = truth["disparities"].clamp(min=MIN_DISPARITY).log().split(1, dim=1)
    height, width = nearest.shape[-2:]
    _, y = grids.positions(nearest, height / width)
    ground = (y + 1 / width - truth["camera"][:, 1, None, None, None]).clamp(min=MIN_DISPARITY / 2).log()
    too_near = torch.where(nearest > ground + 0.1, (geometry.log_nearest - nearest).abs(), F.relu(geometry.log_nearest - ground))
    is_upright = surfaces[:, UPRIGHT].sum(1, keepdim=True) > 0.9
    return too_near.mean() + 2 * _mean_where((geometry.log_scenery - scenery).abs(), is_upright)


def _order_loss(geometry: Geometry, surfaces: Tensor, truth: Truth) -> Tensor:
    """Ask for scenery that is nearer than the objects that it hides, and farther than those that hide it."""
    shown, hidden = truth["owners"].long().flatten(2).unbind(1)
    weights, nearest, scenery = (maps.flatten(1) for maps in (truth["scores"][:, 0], geometry.log_nearest, geometry.log_scenery))
    totals, amounts = (weights.new_zeros(len(weights), 256).scatter_add(1, shown, one) for one in (weights * nearest, weights))
    of_objects = totals / amounts.clamp(min=1e-3)

    is_upright = surfaces[:, UPRIGHT].sum(1).flatten(1) > 0.9
    is_in_front = is_upright & (hidden > 0) & (amounts.gather(1, hidden) > 1)
    is_behind = is_upright & (shown > 0) & (hidden == 0) & (amounts.gather(1, shown) > 1)
    too_far = F.relu(_ORDER_MARGIN + of_objects.gather(1, hidden) - scenery)
    too_near = F.relu(_ORDER_MARGIN + scenery - of_objects.gather(1, shown))
    return _mean_where(4 * too_far * is_in_front + too_near * is_behind, is_in_front | is_behind)


def _lane_loss(geometry: Geometry, lanes: Tensor) -> Tensor:
    course, exists = lanes.split([3, lanes.shape[1] - 3], dim=1)
    is_in_view = course[:, 1].abs() < _MAX_LANE_SLOPE
    painted = F.binary_cross_entropy_with_logits(geometry.line_logits, exists * is_in_view[:, None])
    return _mean_where(_weighted_error(geometry.lanes, course, _LANE_WEIGHTS), is_in_view) + 0.3 * painted


def _object_losses(geometry: Geometry, truth: Truth) -> Losses:
    """Score every cell, and compare the votes of the objects' cells.

    Source: the loss of the scores: Li et al., "Generalized Focal Loss", NeurIPS 2020.
    """
    scores, weights = truth["scores"].unbind(1)
    logits, is_object = geometry.score_logits[:, 0], weights > 0
    focal = F.binary_cross_entropy_with_logits(logits, scores, reduction="none") * (torch.sigmoid(logits) - scores).square()
    score_loss = (focal * torch.where(is_object, weights, _BACKGROUND_WEIGHT)).sum() / (weights.sum() + 1)

    cells = is_object.flatten().nonzero()[:, 0]

    def of_objects(maps: Tensor) -> Tensor:
        return _by_cell(maps).index_select(0, cells)

    kinds, view, middles, sides, strides = of_objects(truth["objects"]).split([1, 1, 2, 2, 1], dim=1)
    kinds, weights = kinds[:, 0].long(), (weights * (scores + 0.15))[is_object][:, None]
    found_middles, log_sides = of_objects(geometry.boxes).chunk(2, dim=1)
    shift, growth = (found_middles - middles), (log_sides.exp() - sides) / 2
    edge_errors = torch.log1p(((shift - growth).abs() + (shift + growth).abs()) / (sides + _BOX_SLACK))

    views = torch.cat([view.cos(), view.sin(), (2 * view).cos(), (2 * view).sin()], dim=1)
    is_plate = weights.new_tensor([kind.family == Family.PLATE for kind in KINDS])[kinds, None] > 0
    view_errors = F.smooth_l1_loss(of_objects(geometry.views), views, reduction="none", beta=0.3)
    log_errors = of_objects(geometry.log_errors)
    surprise = edge_errors.detach().mean(1, keepdim=True) / 2 * torch.exp(-log_errors) + log_errors
    walks = weights * (kinds == KIND_NAMES.index("pedestrian"))[:, None]
    stride_errors = F.binary_cross_entropy_with_logits(of_objects(geometry.stride_logits), strides, reduction="none")
    kind_errors = F.cross_entropy(of_objects(geometry.kind_logits), kinds, reduction="none")[:, None]
    return {
        "errors": 0.2 * _mean_where(surprise, weights),
        "strides": 0.1 * _mean_where(stride_errors, walks),
        "scores": 12 * score_loss,
        "boxes": _mean_where(5 * edge_errors + (log_sides - sides.clamp(min=1e-3).log()).abs(), weights),
        "views": 2 * _mean_where(view_errors, weights * ~is_plate),
        "kinds": 0.5 * _mean_where(kind_errors * torch.where(is_plate, _PLATE_KIND_WEIGHT, 1.0), weights),
    }


def objects_of(truth: Truth) -> Objects:
    """Return the objects of N object crops."""
    pose, paint = truth["pose"], truth["paint"]
    return Objects(truth["object_style"], pose[:, 0], pose[:, 1:], paint, truth["gait"], tint=torch.ones_like(paint))


def object_crop_losses(crops: Crops, textures: Textures, truth: Truth) -> Losses:
    """Compare the maps of N objects with their true crops. The textures learn at the true coordinates, so that they stay sharp."""
    objects, maps = objects_of(truth), torch.stack(crops, dim=1)
    opacity, shadow = F.avg_pool2d(truth["cover"], 4).unbind(1)
    distance = F.avg_pool2d(truth["distances"], 4)[:, 0]
    edge_weights = 0.05 + torch.exp(-distance.abs() / _EDGE_CELLS)

    # The rest is compared in a random choice of the pixels that are well inside the object.
    pixels = torch.multinomial((truth["distances"] > 0.2).flatten(1) + 1e-9, _NUM_COLOR_SAMPLES, replacement=True)
    size = truth["colors"].shape[-2:]
    grid = torch.stack([(pixels % size[1] + 0.5) / size[1], (pixels // size[1] + 0.5) / size[0]], dim=2)
    found = Crops(*F.grid_sample(maps, 2 * grid[:, None] - 1, padding_mode="border", align_corners=False)[:, :, 0].unbind(1))
    (across, down), colors = (
        truth[name].flatten(2).gather(2, pixels[:, None].expand(-1, channels, -1)).transpose(0, 1)
        for name, channels in (("places", 2), ("colors", 3))
    )
    texels = textures.finest(objects.style[:, None].expand_as(across), across + turn_of(objects)[:, None], down)
    drawn = shaded(texels, objects.paint.T[..., None], objects.tint.T[..., None], found.gain, found.sheen)
    return {
        "places": 40 * (found.across - across).abs().mean() + 20 * (found.down - down).abs().mean(),
        "edges": _mean_where((crops.distance - distance.clamp(-8, 8)).abs(), edge_weights),
        "shadows": 3 * _mean_where((crops.shadow - shadow).abs(), 1 - opacity),
        "colors": 4 * F.smooth_l1_loss(drawn, colors, beta=0.05),
        "speckles": torch.cat([_roughness(textures.colors), _roughness(textures.detail)]) @ colors.new_tensor(_SMOOTHNESS_WEIGHTS),
        "unseen": _COLOR_DECAY * textures.colors.abs().mean() + _BRIGHTNESS_DECAY * textures.detail[0].abs().mean(),
        "light": 0.2 * (found.gain - 1).square().mean() + 0.2 * found.sheen.square().mean(),
    }


def _roughness(planes: Tensor) -> Tensor:
    """Return the total variation [C] of planes [C,H,W]. Few pixels meet each texel, so single texels would follow their noise."""
    return planes.diff(dim=1).abs().mean((1, 2)) + planes.diff(dim=2).abs().mean((1, 2))


def blending_errors(frame: Tensor, clean: Tensor, previous: Tensor, flow: Tensor, surfaces: Tensor, past_share: float) -> Tensor:
    """Compare each pixel with the one from clean labels, which is calmed by its past wherever a surface stays in view.

    That past is kept within the clean colors nearby, or a faint ghost would count as steady. The errors are squared: one constant
    mask is right for most pixels, and absolute errors would let those outvote the rest.

    Args:
        surfaces: the true ones of the previous frame and of this one, [N,2,H,W].
    """
    before, now = surfaces.float().split(1, dim=1)
    stays_in_view = (warp_nearest(before, flow) == now) & in_frame(flow)
    past = planes.clamp_to_neighbors(warp_bicubic(previous, flow), clean)
    return (frame - torch.lerp(clean, past, past_share * stays_in_view)).square()


def shading_error(drawn: Tensor, real: Tensor, surfaces: Tensor, is_visible: Tensor) -> Tensor:
    """Compare frames [N,3,H,W] on those of their surfaces [N,H,W] whose colors do not depend on a random texture."""
    weights = is_visible & is_one_of(surfaces, _PLAIN_SURFACES)
    return ((drawn - real).abs() * weights[:, None]).mean()


def color_error(drawn: Tensor, real: Tensor, surfaces: Tensor, is_visible: Tensor) -> Tensor:
    """Compare the mean and the deviation of each surface's colors, which do not depend on where its windows or leaves lie."""
    masks = (F.one_hot(surfaces, len(Surface)) * is_visible[..., None]).flatten(0, 2).float()
    areas = masks.sum(0)

    def moments(frames: Tensor) -> Tensor:
        colors = frames.transpose(0, 1).flatten(1)
        mean, square = (values @ masks / (areas + 1) for values in (colors, colors.square()))
        return torch.cat([mean, (square - mean.square()).clamp(min=1e-6).sqrt()])

    return (moments(drawn) - moments(real)).abs().mean(0) @ (areas / (areas.sum() + 1)).sqrt()
