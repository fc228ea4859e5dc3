"""Things that are placed in the world once, when they are first seen: street lamps, and the houses and trees that cast shadows.

Label maps tell depth only roughly, and differently in each frame. What followed them would tremble, and vanish at the frame's edge.
"""

import numpy as np

from vidgen.streets.lighting.ground import Ground

RANGE_M = 70.0
_BEHIND_M = 25.0
_FADE_S = 1.0


class Landmarks:
    """Landmarks of one kind, which keep a distance from each other.

    Attributes:
        local_m: their local places, [N,2].
        heights_m, opacities: [N]. All but those of the first frame fade in.
    """

    def __init__(self, spacing_m: float) -> None:
        self._spacing_m = spacing_m
        self._places_m = np.zeros((0, 2))
        self._first_opacity = 1.0
        self.local_m = np.zeros((0, 2))
        self.heights_m = np.zeros(0)
        self.opacities = np.zeros(0)

    def step(self, ground: Ground, candidates_m: np.ndarray, heights_m: np.ndarray) -> None:
        """Forget those that are out of range, and add one at each of some local places [M,2] that has none nearby."""
        local_m = ground.to_local(self._places_m)
        stays = (local_m[:, 1] > -_BEHIND_M) & (np.linalg.norm(local_m, axis=1) < 2 * RANGE_M)
        chosen = self._choose(candidates_m, local_m[stays])
        self.local_m = np.vstack([local_m[stays], candidates_m[chosen]])
        self.heights_m = np.append(self.heights_m[stays], heights_m[chosen])
        faded_in = (self.opacities[stays] + ground.interval_s / _FADE_S).clip(max=1)
        self.opacities = np.append(faded_in, [self._first_opacity] * len(chosen))
        self._places_m = ground.to_world(self.local_m)
        self._first_opacity = 0.0

    def _choose(self, candidates_m: np.ndarray, taken_m: np.ndarray) -> list[int]:
        is_free = np.linalg.norm(candidates_m, axis=1) < RANGE_M
        is_free &= (np.linalg.norm(candidates_m[:, None] - taken_m, axis=2) > self._spacing_m).all(axis=1)
        chosen = []
        while is_free.any():
            chosen.append(int(is_free.argmax()))
            is_free &= np.linalg.norm(candidates_m - candidates_m[chosen[-1]], axis=1) > self._spacing_m
        return chosen
