"""Every threshold of streets. Lengths are shares of the frame's width unless they say otherwise."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class StreetSettings:
    """The camera from label maps, and the canvas."""

    geometry_width: int = 320
    """Pixels. Motion is fitted at this width; poles are still a pixel or two wide."""
    focal_length: float = 1.0
    """That of a common dash camera. It only shapes the flow of a turn."""
    min_disparity: float = 0.02
    """The farthest ground that label maps show lies this far below the horizon."""
    memory: float = 0.85
    """Share of what is known about speed and depth that is kept from frame to frame: cars change speed slowly."""
    num_sectors: int = 6
    """Depth is corrected in this many vertical strips of the frame."""
    depth_spread: tuple[float, ...] = (0.15, 0.3, 0.6, 0.15, 0.6)
    """Relative error of the depth that a foot tells, by role: crowns and signs are often far from the ground below them."""
    border_correlation: float = 30.0
    """Pixels. The errors of an outline are alike over about this length, so its points do not count one by one."""
    cut_mismatch: float = 0.12
    """There was a cut if the camera's motion fails to explain this share of the scenery, on top of twice that of the last frame."""

    max_zoom: float = 3.0
    """A far surface is textured as it will look up to this many times larger, so that it gains detail as it nears."""
    card_span: float = 1.6
    """A card's far end is this many times as far as its near end. More gives fewer seams, but blurs what passes the camera."""
    max_blur: float = 1.8
    """A card is replaced if a new one would have this many times its resolution."""
    min_card: float = 0.04
    """Least extent of a card; narrower ones would make stripes near the vanishing point."""
    feather: tuple[float, ...] = (0.025, 0.008, 0.03)
    """Width of the seam between cards of ground, walls and foliage: only houses meet at an edge."""
    fade_frames: int = 8
    """A replacement fades in over this many frames."""
    outline_memory: float = 0.75
    """Weight of the previous frame where scenery has just changed its class."""
    clearance: float = 0.2
    """Camera heights. The ground that shows this far below a car's body lies under it."""
    traffic_shadow: tuple[float, float] = (0.09, 0.65)
    """How many camera heights it reaches beyond the wheels, and the share of light that it takes."""
    wall_shadow: tuple[float, float] = (0.4, 0.25)
    """The same at the foot of walls and hedges, which hide half of the sky."""
    curb: tuple[float, float] = (0.06, 0.3)
    """The same for the face of a curb, 10 cm high. Its top is as much lighter."""
    hood: float = 0.2
    """Share of the height. An object that lies entirely within this strip at the bottom is a mislabeled hood."""
    context_weight: float = 0.5
    """In retrieval, the weight of the classes around a surface, against 1 for covering it."""
    light_weight: float = 0.3
    """Cost of a photo whose colors differ from the video's by a factor of e."""
    resize_weight: float = 0.2
    """Cost of enlarging a photo's area by a factor of e, or of shifting it by half its width."""
    repeat_weight: float = 0.15
    """Cost of a photo that is in view already. On the ground it is a gain, since markings should go on."""
    clutter_weight: float = 4.0
    """Cost of edges across the ground: a crosswalk or a shadow would be repeated all along the road."""
    variety: float = 0.02
    """Deviation of the seeded noise on all costs."""
    relighting: float = 0.6
    """How far upright things take the video's colors; the rest is their own. The ground takes them fully."""
    min_object: float = 0.012
    """Least side of an object that is kept as an exemplar."""
    aspects: tuple[float, float] = (1.25, 0.35)
    """Width over height of a car and of a person, seen from behind."""
    max_misfit: float = 0.25
    """Share of its side by which an object may exceed its sprite, and of its area by which their difference may grow."""
    shape_noise: float = 0.04
    """Share of its side by which the outlines of two similar objects differ."""
    inertia: float = 0.1
    """Weight of a box's predicted place, against about 2 for a side that is in full view."""
    rigidity: float = 0.1
    """The same for its proportions."""
    max_distortion: float = 1.5
    """A sprite is replaced if its aspect ratio has changed by this factor, as when a car turns or enters."""
    tracking_gain: float = 0.4
    """Share of a box's unforeseen motion that goes into its velocity; outlines jitter."""


STREET = StreetSettings()
