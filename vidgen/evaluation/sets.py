"""One or several videos, compared with a set of real images or videos that are not paired with them."""

from dataclasses import dataclass, field
from fractions import Fraction

import numpy as np
from torch import Tensor

from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.look import LOOK_METRICS, LookSample
from vidgen.evaluation.metrics import quality, temporal
from vidgen.evaluation.metrics.distribution import DistributionSample
from vidgen.evaluation.metrics.features import KERNEL_METRICS, FeatureSample
from vidgen.evaluation.metrics.learned import MetricNetworks, SetMeter
from vidgen.evaluation.metrics.score import METRICS, Score
from vidgen.models.networks.feature_distance import unit_features

DISTRIBUTION_SCORES = {"swd", "swd_t", "niqe_ref", "color_distance"}


@dataclass
class SetSample:
    """Samples of a video or a set, for comparing them as sets; a part that no metric needs is None."""

    height: int
    chosen: frozenset[str]
    networks: MetricNetworks
    are_stills: bool
    distribution: DistributionSample | None
    features: SetMeter | None
    places: FeatureSample | None
    look: LookSample | None
    num_frames: int = field(default=0)

    @staticmethod
    def create(
        height: int, chosen: frozenset[str], networks: MetricNetworks, *, are_stills: bool = False, seed: int = 0
    ) -> SetSample:
        needs_features = any("reference_set" in METRICS[name].needs and METRICS[name].weights for name in chosen)
        return SetSample(
            height,
            chosen,
            networks,
            are_stills,
            DistributionSample(height, are_stills) if chosen & DISTRIBUTION_SCORES else None,
            SetMeter(networks, chosen=chosen) if needs_features else None,
            FeatureSample(seed) if chosen & KERNEL_METRICS else None,
            LookSample() if chosen & LOOK_METRICS else None,
        )

    def start_clip(self, frame_rate: Fraction | None) -> None:
        if self.distribution is not None:
            self.distribution.start_clip()
        if self.features is not None:
            self.features.start_clip(None if frame_rate is None else float(frame_rate), is_still=self.are_stills)
        if self.places is not None:
            self.places.start_clip()

    def add(self, pixels: np.ndarray, reduced: Tensor | None = None) -> None:
        """Add a frame uint8 [H,W,3], and the same frame at the common size, if there is one."""
        self.num_frames += 1
        frame = as_tensor(pixels) if reduced is None else reduced
        key = temporal.key_of(pixels)
        if self.distribution is not None:
            self.distribution.add(frame)
        if self.places is not None and self.networks.features is not None:
            if self.are_stills:
                self.places.start_clip()
            self.places.add(unit_features(self.networks.features, quality.shrink(frame, self.height)), key)
        if self.features is not None:
            self.features.add(pixels)
        if self.look is not None:
            self.look.add(pixels)

    def scores(self, reference: SetSample) -> dict[str, Score]:
        """Distances from `reference`."""
        scores: dict[str, Score] = {}
        if self.distribution is not None and reference.distribution is not None:
            scores |= self.distribution.scores(reference.distribution)
        if self.features is not None and reference.features is not None:
            scores |= self.features.scores(reference.features, self.chosen)
        if self.places is not None and reference.places is not None:
            scores |= self.places.scores(reference.places, self.chosen)
        if self.look is not None and reference.look is not None:
            scores |= self.look.scores(reference.look, self.chosen)
        return scores


class VideoAgainstSet(temporal.Meter):
    """Distances between one video and a reference set."""

    def __init__(self, reference: SetSample, frame_rate: Fraction | None) -> None:
        self._reference = reference
        self._sample = SetSample.create(reference.height, reference.chosen, reference.networks)
        self._sample.start_clip(frame_rate)

    def add(self, frames: temporal.Frames) -> dict[str, float]:
        """Add a frame; returns no columns."""
        self._sample.add(frames.pixels["output"], frames.output)
        return {}

    def scores(self) -> dict[str, Score]:
        """Distances between the video and the set."""
        return self._sample.scores(self._reference)
