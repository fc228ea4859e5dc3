"""The separate things that scenery consists of: models that stand at one place, and strips that follow the road."""

from dataclasses import dataclass
from typing import Literal

import numpy as np

from vidgen.data.drives.solids import Solid, join, loft
from vidgen.models.geometry.pinhole import Pose


@dataclass(frozen=True)
class Prop:
    """A house, a tree or a post.

    Attributes:
        model: its triangles in its own coordinates. A house's front runs along z, and a sign faces along z.
        pose: the point on the ground under the middle of a house, or at the foot of a trunk or a post, in the world.
    """

    kind: Literal["house", "tree", "lamp", "sign", "traffic light"]
    model: Solid
    pose: Pose

    @property
    def size_m(self) -> np.ndarray:
        """Its extent [3] along its own x, y and z."""
        return np.ptp(self.model.corners_m, axis=(0, 1))

    @property
    def solid(self) -> Solid:
        """Its triangles in the world."""
        return self.model.at(self.pose)


@dataclass(frozen=True)
class Strip:
    """A box that bends with the road, such as a sidewalk or a hedge. Without a height it is a sheet, such as paint.

    Attributes:
        kind: the name of its class.
        top_m: the two edges [N,2,3] of its top in the world, at N stations along the road.
        height_m: how far it reaches down from its top.
    """

    kind: str
    top_m: np.ndarray
    height_m: float

    @property
    def solid(self) -> Solid:
        """Its triangles in the world."""
        if not self.height_m:
            return join(loft(self.kind, [quad]) for quad in np.hstack([self.top_m[:-1], self.top_m[1:, ::-1]]))
        return loft(self.kind, np.hstack([self.top_m, self.top_m[:, ::-1] + (0, self.height_m, 0)]))


Fixture = Prop | Strip
