"""Gives single photos of streets another weather or light. Each is labeled once, and nothing is kept from one to the next."""

from dataclasses import dataclass

import numpy as np

from vidgen.labeling.street import TABLE, StreetLabeler, StreetLabels
from vidgen.media.imaging.bars import within_bars
from vidgen.streets.translation.model import StreetModel


@dataclass(frozen=True)
class StreetPhoto:
    """A photo, uint8 [H,W,3], the rows and columns between its black bars, and the labels of those."""

    pixels: np.ndarray
    picture: tuple[slice, slice]
    labels: StreetLabels

    @classmethod
    def labeled(cls, pixels: np.ndarray, labeler: StreetLabeler) -> StreetPhoto:
        """Label a photo."""
        picture = within_bars(pixels.max(axis=2))
        return cls(pixels, picture, labeler.still(pixels[picture]))

    def relit(self, model: StreetModel, *, weather: str | None = None, light: str | None = None, seed: int = 0) -> np.ndarray:
        """Return the photo in a weather and a light; see `StreetModel.session`."""
        size = self.labels.classes.shape
        work_size = "input" if size[0] <= model.working_size(size)[0] else "auto"  # enlarged labels would tell nothing more
        session = model.session(size, weather=weather, light=light, seed=seed, table=TABLE, work_size=work_size)
        result, inside = self.pixels.copy(), np.ascontiguousarray(self.pixels[self.picture])
        result[self.picture] = session.step(self.labels.classes, instances=self.labels.instance_ids(), frames=inside)
        return result
