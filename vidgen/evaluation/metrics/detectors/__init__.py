"""Rules that tell the faults of a video from what real footage does, given the `Changes` [T,h,w] of one shot.

Levels are gray levels of 255, pixels are those of `metrics.changes`, speeds are pixels per frame, and areas are shares of
the frame. Each file has the rules for one family of faults, and their numbers. tools/benchmarks/sensitivity.py measures the rules.
"""

from vidgen.evaluation.metrics.detectors.banding import rolling_bands
from vidgen.evaluation.metrics.detectors.cues import has_texture, trusted_flow
from vidgen.evaluation.metrics.detectors.drifting import appearance, drift
from vidgen.evaluation.metrics.detectors.evidence import WIDE_AREA, Evidence
from vidgen.evaluation.metrics.detectors.expected_motion import motion
from vidgen.evaluation.metrics.detectors.flickering import flicker
from vidgen.evaluation.metrics.detectors.jumping import jumps
from vidgen.evaluation.metrics.detectors.repeats import is_drawing, is_drawn, is_in_motion, is_repeated
from vidgen.evaluation.metrics.detectors.settling import unsettled_end, unsettled_start
from vidgen.evaluation.metrics.detectors.shots import is_blank, is_cut, is_lost, is_sudden, keeps_layout, overlaps_little
from vidgen.evaluation.metrics.detectors.still_ground import ground
from vidgen.evaluation.metrics.detectors.swaying import warping
from vidgen.evaluation.metrics.detectors.textures import texture

__all__ = [
    "WIDE_AREA",
    "Evidence",
    "appearance",
    "drift",
    "flicker",
    "ground",
    "has_texture",
    "is_blank",
    "is_cut",
    "is_drawing",
    "is_drawn",
    "is_in_motion",
    "is_lost",
    "is_repeated",
    "is_sudden",
    "jumps",
    "keeps_layout",
    "motion",
    "overlaps_little",
    "rolling_bands",
    "texture",
    "trusted_flow",
    "unsettled_end",
    "unsettled_start",
    "warping",
]
