"""One scale for all findings: the share of the video that a fault spoils.

    spoiled = share of the time * sqrt(share of the frame) * strength

The root gives small things the weight that they have for the eye. The strength, 0 to 1, is that of `FaultKind`. Steadiness is on
the same scale: a fault that it counts spoils no more than it has lost, and no fault is severe unless it is low. Only a drift
is rated by its own score.
"""

from collections.abc import Iterable, Sequence

from vidgen.evaluation.kinds import DRIFT, KINDS, Severity
from vidgen.evaluation.metrics.detectors.noise import NOISE_LEVELS
from vidgen.evaluation.report import Finding

MODERATE = 0.1
SEVERE = 0.3
"""The spoiled shares at which these words begin."""
LOW_SCORE = 100 * (1 - SEVERE)


def spoiled_share(time_share: float, area: float, strength: float) -> float:
    """Apply the formula."""
    return round(float(min(time_share, 1) * area**0.5 * strength), 4)


def severity_of(spoiled: float, steadiness: float | None = None) -> Severity:
    """Choose the word for a spoiled share."""
    if spoiled >= SEVERE and (steadiness is None or is_low(steadiness)):
        return "severe"
    return "moderate" if spoiled >= MODERATE else "slight"


def is_low(score: float | None) -> bool:
    """Tell whether a score has lost as much as a severe fault costs."""
    return score is not None and score <= LOW_SCORE


def are_slight(findings: Sequence[Finding]) -> bool:
    """Tell whether some findings are slight even together. Those of older reports have only their words."""
    return not any(each.level for each in findings) and sum(each.spoiled or 0 for each in findings) < MODERATE


def is_noise(finding: Finding) -> bool:
    """Tell whether a finding is boiling that fills the frame, and is as strong as noise."""
    return finding.kind == "boiling" and finding.area == 1 and finding.amount >= NOISE_LEVELS


def counts_in_steadiness(finding: Finding) -> bool:
    """Tell whether the steadiness loses what a finding spoils. It leaves out the finest grain, and so most of the noise."""
    return finding.kind in KINDS and KINDS[finding.kind].lowers_steadiness and not is_noise(finding)


def graded(findings: Iterable[Finding], steadiness: float | None) -> list[Finding]:
    """Bring the findings of a video into line with its steadiness; the worst first."""
    result = []
    for finding in findings:
        spoiled = finding.spoiled or 0.0
        if steadiness is not None and counts_in_steadiness(finding):
            spoiled = min(spoiled, round(1 - steadiness / 100, 4))
        severity = severity_of(spoiled, None if finding.kind == DRIFT else steadiness)
        result.append(finding.model_copy(update={"spoiled": spoiled, "severity": severity}))
    return sorted(result, key=lambda each: -(each.spoiled or 0.0))


def needs_a_reason(steadiness: float | None, findings: Iterable[Finding]) -> bool:
    """Tell whether a steadiness is low, although no finding that it counts is more than slight."""
    return is_low(steadiness) and not any(each.level and KINDS[each.kind].lowers_steadiness for each in findings)
