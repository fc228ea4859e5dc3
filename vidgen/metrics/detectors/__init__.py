"""Rules that tell the faults of a video from what real footage does, given the `Changes` [T,h,w] of one shot.

Levels are gray levels of 255, pixels are those of `vidgen.metrics.changes`, speeds are pixels per frame, and areas are shares of
the frame. Each file has the rules for one family of faults, and their numbers. tools/benchmarks/sensitivity.py measures the rules.
"""

from vidgen.metrics.detectors.banding import rolling_bands
from vidgen.metrics.detectors.cues import has_texture, trusted_flow
from vidgen.metrics.detectors.drifting import appearance, drift
from vidgen.metrics.detectors.evidence import WIDE_AREA, Evidence
from vidgen.metrics.detectors.expected_motion import motion
from vidgen.metrics.detectors.flickering import flicker
from vidgen.metrics.detectors.jumping import jumps
from vidgen.metrics.detectors.repeats import is_drawing, is_drawn, is_in_motion, is_repeated
from vidgen.metrics.detectors.settling import unsettled_end, unsettled_start
from vidgen.metrics.detectors.shots import is_blank, is_cut, is_lost, is_sudden, keeps_layout, overlaps_little
from vidgen.metrics.detectors.still_ground import ground
from vidgen.metrics.detectors.swaying import warping
from vidgen.metrics.detectors.textures import texture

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
