"""What the meters of the three kinds of maps share."""

from collections.abc import Sequence

from vidgen.evaluation.map_scores.clips import MapClip, Moment, Pair
from vidgen.evaluation.map_scores.tallies import Tally


class MapMeter:
    """Measures the chosen scores of one clip. It gets the first moment, and then each pair before its second moment.

    Attributes:
        tallies: by the name of their score.
    """

    tallies: dict[str, Tally]

    def __init__(self, clip: MapClip, chosen: Sequence[str]) -> None:
        self.clip, self.chosen = clip, chosen

    def add_moment(self, moment: Moment) -> dict[str, float]:
        """Measure a frame against its truth, and return its own scores."""
        raise NotImplementedError

    def add_pair(self, pair: Pair) -> dict[str, float]:
        """Measure the change between two frames, and return its own scores."""
        raise NotImplementedError

    def remarks(self) -> list[str]:
        """Say what to know before trusting the scores."""
        return []
