"""The generator of `street-hd`, from a label map to the parts of a frame.

    label map ─► perceive ─► camera, walls, road ─► texture coordinates ─► textures ─► shading ─► background ─┐
       memory ────►│                                                                                          ├─► picture, flow
                   └─► tracks ─► track management ─► object coordinates ─► silhouettes ─► textures ───────────┘      │
        later tracks, if any ───────┘                                                           previous frame ─► occlusion mask

`forward` takes these steps for one frame. From a file, `steps` takes them at once for different frames. The
networks work at a fixed low resolution, and only the lookups at the size of the frame.
"""

from collections.abc import Sequence
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.layers import without_autocast
from vidgen.models.vid2vid.generators.street_hd import background, decoder, fast, grids, layers, outlines, perception, tracks
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, TEXTURE_SAMPLE_HEIGHT, TEXTURE_SAMPLES, Group, Surface
from vidgen.models.vid2vid.generators.street_hd.foreground import Foreground, TrackState
from vidgen.models.vid2vid.generators.street_hd.geometry import GeometryNetwork, Labels
from vidgen.models.vid2vid.generators.street_hd.layers import Sprites
from vidgen.models.vid2vid.generators.street_hd.perception import Memory, SceneEstimate
from vidgen.models.vid2vid.generators.street_hd.silhouettes import Maps
from vidgen.models.vid2vid.generators.street_hd.textures import Textures
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks

LATENT_SIZE = 3 * tracks.NUM_IDENTITIES
"""How many random numbers choose a video's town, styles and paints."""


class Picture(NamedTuple):
    """N frames before they are blended with their past. Images have the size of the frame, and colors in -1..1.

    Attributes:
        image, background: with the objects, and without them.
        flow: [N,2,H,W], pixels into the previous frame.
        opacity, cover, owners: see `layers.Covered`.
        surfaces: [N,H,W], of the background.
        gains, softness: see `decoder.Shading`.
        disparity, features, hints: at half the working size; see `decoder.MaskNetwork`.
        is_new: bool [N], True where a shot begins.
    """

    image: Tensor
    background: Tensor
    flow: Tensor
    opacity: Tensor
    cover: Tensor
    owners: Tensor
    surfaces: Tensor
    gains: Tensor
    softness: Tensor
    disparity: Tensor
    features: Tensor
    hints: Tensor
    is_new: Tensor


class Blending(NamedTuple):
    """How N pictures are blended with their past; [N,1,h,w] each, at half the working size.

    Attributes:
        mask: 1 takes the new picture, and 0 the warped frame.
    """

    mask: Tensor
    mask_logits: Tensor


class StreetNetwork(nn.Module):
    """See the module.

    Args:
        classes: what `catalog.class_of` gives for each label.
        carries_places: False finds the texture coordinates anew in every frame, which shows what carrying them achieves.
        follows_outlines: see `Foreground`.
    """

    classes: Tensor

    def __init__(self, classes: Sequence[int], *, carries_places: bool = True, follows_outlines: bool = True) -> None:
        super().__init__()
        self.carries_places = carries_places
        self.register_buffer("classes", torch.tensor([*classes, Group.UNKNOWN]), persistent=False)  # the last one for -1
        self.geometry = GeometryNetwork()
        self.textures = Textures(
            [texture_sample.width for texture_sample in TEXTURE_SAMPLES], TEXTURE_SAMPLE_HEIGHT, num_halvings=6
        )
        self.foreground = Foreground(follows_outlines=follows_outlines)
        self.shader = decoder.Shader()
        self.mask = decoder.MaskNetwork()

    def perceive(self, labels: Tensor, instances: Tensor | None, memory: Memory, is_first: Tensor, latent: Tensor) -> SceneEstimate:
        """Read one frame of N videos.

        Args:
            labels, instances: [N,H,W], with sides that are multiples of `layers.BLOCK_PX`.
            memory: that of the previous `SceneEstimate`, or `perception.first_memory`.
            is_first: bool [N], True where a video begins.
            latent: [LATENT_SIZE] in 0..1, the same in all frames of a video.
        """
        size = labels.shape[1], labels.shape[2]
        read = Labels.of(grids.looked_up(self.classes, grids.nearest(labels, grids.working_size(size))), instances)
        return perception.perceive(
            self.geometry, read, memory, is_first, latent, size[0] / size[1], carries_places=self.carries_places
        )

    def surfaces(self, labels: Tensor, estimate: SceneEstimate) -> Tensor:
        """Choose the surface of each pixel of the background, [N,H,W]."""
        return fast.surfaces_of(self.classes, labels, estimate.is_confirmed, estimate.likeliest)

    def objects(
        self, labels: Tensor, estimate: SceneEstimate, confirmed: ConfirmedTracks, before: TrackState, latent: Tensor
    ) -> tuple[Sprites, TrackState]:
        """Shape the objects of one frame of N videos, within the outlines of their labels."""
        maps = Maps(labels, self.classes, estimate.instances)
        found: tuple[Sprites, TrackState] = self.foreground(confirmed, before, estimate, maps, latent.view(-1, 3)[:, :2])
        return found

    def forward(
        self, surfaces: Tensor, estimate: SceneEstimate, sprites: Sprites, latent: Tensor, *, keeps_background: bool = True
    ) -> Picture:
        """Draw the background and the objects of one frame of N videos. Unless it is kept, the background may get the objects."""
        size = surfaces.shape[1], surfaces.shape[2]
        frame_height, camera = size[0] / size[1], estimate.camera
        shares = shares_of(surfaces)
        with without_autocast(shares):
            scenery = perception.scenery_of(estimate.memory, latent, size[1])
            colors, surfaces = fast.background_of(self.textures, surfaces, background.layout_of(scenery, shares, size[0]))

            # The flow follows from the depth at which the background is drawn.
            coarse = grids.nearest(surfaces, grids.working_size(size))[:, ::2, ::2]
            of_poles = grids.resized(estimate.log_nearest, shares.shape[2:]).exp()[:, 0]
            disparity = background.disparity_of(coarse, scenery, of_poles, frame_height)
            coarse_flow = camera.flow(*grids.positions(disparity, frame_height), disparity) * (coarse[:, None] != Surface.HOOD)

        shares = shares_of(surfaces)  # now with the gaps between leaves, whose sky is as bright as any other
        shading = decoder.with_round_poles(self.shader(shares, disparity[:, None]), outlines.pole_light(shares))
        drawn = fast.shaded(colors, surfaces, shading)
        with without_autocast(shares):
            image, flow, *masks = fast.covered(
                self.foreground.textures,
                sprites,
                surfaces,
                drawn.clone() if keeps_background else drawn,
                grids.resized(size[1] * coarse_flow, size),
            )
        residuals = F.interpolate(estimate.label_residuals, scale_factor=2)
        hints = torch.cat([grids.nearest(masks[0], shares.shape[2:]), residuals], dim=1)
        light = shading.gains, shading.softness
        return Picture._make(
            [image, drawn, flow, *masks, surfaces, *light, disparity[:, None], shading.features, hints, estimate.is_new]
        )

    def blending(self, picture: Picture, previous: Tensor, fixed_mask: float | None = None) -> Blending:
        """Decide where the previous frame [N,3,H,W] is of use to a picture. A `fixed_mask` takes the place of that decision."""
        width, size = previous.shape[3], picture.disparity.shape[2:]
        flow = grids.nearest(picture.flow, size)
        difference = grids.nearest(picture.image.detach(), size) - grids.sampled_along(previous.detach(), flow)
        is_inside = in_frame(flow * (size[1] / width)).float()
        evidence = difference.abs().amax(1, keepdim=True), flow / width, is_inside
        logits = self.mask(picture.features.detach(), picture.hints.detach(), *evidence)
        mask = torch.sigmoid(logits) if fixed_mask is None else torch.full_like(logits, fixed_mask)
        return Blending(torch.where(grids.per_video(picture.is_new, mask) | (is_inside == 0), 1.0, mask), logits)

    def checkerboards(self, picture: Picture, estimate: SceneEstimate, sprites: Sprites, latent: Tensor) -> Tensor:
        """Show the texture coordinates of a picture's background and objects as checkerboards."""
        surfaces, size = picture.surfaces.long(), (picture.surfaces.shape[1], picture.surfaces.shape[2])
        layout = background.layout_of(perception.scenery_of(estimate.memory, latent, size[1]), shares_of(surfaces), size[0])
        image = background.coordinates_of(surfaces, layout).as_colors().transpose(0, 1)
        return layers.draw(None, sprites, surfaces, image, picture.flow).image


def shares_of(surfaces: Tensor) -> Tensor:
    """Return the share of each surface at half the working size."""
    coarse = grids.nearest(surfaces, grids.working_size((surfaces.shape[1], surfaces.shape[2])))
    return grids.class_shares(coarse, CELL_PX // 2, len(Surface))
