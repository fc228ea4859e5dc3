"""Label maps by their runs of equal pixels, which take a small part of their memory."""

import numpy as np


class RunLengths:
    """A map of any shape and type.

    Example:
        >>> RunLengths(np.array([[7, 7], [7, 2]])).decode().tolist()
        [[7, 7], [7, 2]]
    """

    def __init__(self, labels: np.ndarray) -> None:
        flat = labels.ravel()
        ends = np.append(np.flatnonzero(flat[1:] != flat[:-1]) + 1, flat.size)
        self._shape = labels.shape
        self.values = flat[ends - 1]
        self.lengths = np.diff(ends, prepend=0).astype(np.int32)

    def decode(self, values: np.ndarray | None = None) -> np.ndarray:
        """Return the map, or one that has other values in its runs."""
        return (self.values if values is None else values).repeat(self.lengths).reshape(self._shape)
