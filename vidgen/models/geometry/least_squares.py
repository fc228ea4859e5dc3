"""Linear least squares in information form, in which independent sources of knowledge add up.

A `Belief` about unknowns x is the cost x^T A x / 2 - b^T x. Its minimum is at A^-1 b, and A is the inverse of its covariance.
Source: Thrun, Burgard and Fox, "Probabilistic Robotics", section 3.5.
"""

from dataclasses import dataclass

import numpy as np

_DEVIATIONS_PER_MEDIAN = 1.48
"""Of the absolute values of Gaussian noise."""
_CAUCHY_WIDTH_SQUARED = 5.7
"""In variances. At 2.385 deviations, the estimate is 95 % as efficient on Gaussian noise as plain least squares."""


@dataclass(frozen=True)
class Belief:
    """What is known about N unknowns.

    Attributes:
        information: A, [N,N].
        evidence: b, [N].
    """

    information: np.ndarray
    evidence: np.ndarray

    @classmethod
    def nothing(cls, num_unknowns: int) -> Belief:
        """No knowledge."""
        return cls(np.zeros((num_unknowns, num_unknowns)), np.zeros(num_unknowns))

    @classmethod
    def around(cls, means: np.ndarray, precisions: np.ndarray) -> Belief:
        """Independent unknowns; a precision is 1 / variance."""
        return cls(np.diag(precisions), precisions * means)

    @classmethod
    def from_residuals(cls, guess: np.ndarray, residuals: np.ndarray, jacobian: np.ndarray, weights: np.ndarray) -> Belief:
        """The normal equations of a Gauss-Newton step: A = J^T W J, b = J^T W (J guess - r)."""
        weighted = jacobian.T * weights
        return cls(weighted @ jacobian, weighted @ (jacobian @ guess - residuals))

    def __add__(self, other: Belief) -> Belief:
        return Belief(self.information + other.information, self.evidence + other.evidence)

    def faded(self, share: float) -> Belief:
        """The same mean, with only a share of the certainty."""
        return Belief(share * self.information, share * self.evidence)

    def padded(self, before: int = 0, after: int = 0) -> Belief:
        """As a part of more unknowns, of which it knows nothing."""
        return Belief(np.pad(self.information, (before, after)), np.pad(self.evidence, (before, after)))

    def marginal(self, num_kept: int) -> Belief:
        """What it says about the first unknowns, whatever the others are: the Schur complement A_kk - A_ko A_oo^-1 A_ok."""
        kept, others = slice(num_kept), slice(num_kept, None)
        coupling = self.information[kept, others] @ np.linalg.inv(self.information[others, others])
        information = self.information[kept, kept] - coupling @ self.information[others, kept]
        return Belief(information, self.evidence[kept] - coupling @ self.evidence[others])

    def solve(self) -> np.ndarray:
        """The most likely values."""
        return np.linalg.solve(self.information, self.evidence)


def cauchy_weights(residuals: np.ndarray, min_noise: float) -> np.ndarray:
    """Precisions that discount outliers: 1 / (s^2 + r^2 / 5.7), where the median of the residuals r tells the noise s."""
    noise = max(_DEVIATIONS_PER_MEDIAN * float(np.median(np.abs(residuals))), min_noise)
    return 1 / (noise**2 + residuals**2 / _CAUCHY_WIDTH_SQUARED)
