"""Muon for convolutional networks: kernels are trained with orthogonalized momentum, everything else with Adam.

Adam scales the step of each weight, and the few directions in which the gradients of a kernel agree get nearly all of it.
With orthogonalized steps, all directions of a kernel learn at the same speed.

Source: Jordan et al., "Muon: An optimizer for hidden layers in neural networks", 2024 (the iteration and its coefficients); Liu et
al., "Muon is Scalable for LLM Training", 2025, section 2.2 (the factor that lets it share Adam's learning rate). The iteration runs
on the matrix of scalar products instead of the kernel, with the same result in a fraction of the time.
"""

from collections.abc import Callable, Iterable
from typing import Any

import torch
from torch import Tensor

MOMENTUM = 0.95
STEP_SIZE = 0.2
"""Root mean square of an orthogonalized step, in units of the learning rate; about that of Adam's steps."""
SMALLEST_SIDE = 24
"""By default, kernels with fewer inputs or outputs (embeddings, heads) are trained with Adam."""

_COEFFICIENTS = (3.4445, -4.7750, 2.0315)
_NUM_ITERATIONS = 5
_EPSILON = 1e-8


def orthogonalized(matrix: Tensor) -> Tensor:
    """The matrix [M,N] with its singular values brought near 1 (0.68 to 1.14; those below 1/1000 of the norm stay smaller)."""
    tall = matrix.shape[0] > matrix.shape[1]
    wide = matrix.t() if tall else matrix
    wide = wide / (wide.norm() + _EPSILON)
    linear, cubic, quintic = _COEFFICIENTS
    products = wide @ wide.t()
    factor = change = torch.eye(len(products), device=wide.device, dtype=wide.dtype)
    for iteration in range(_NUM_ITERATIONS):
        products = change @ products @ change if iteration else products
        change = torch.addmm(products, products, products, beta=cubic, alpha=quintic)
        change.diagonal().add_(linear)
        factor = change @ factor if iteration else change
    wide = factor @ wide
    return wide.t() if tall else wide


def is_kernel(parameter: Tensor, smallest_side: int = SMALLEST_SIDE) -> bool:
    """Whether a parameter is orthogonalized."""
    return parameter.ndim == 4 and min(parameter.shape[0], parameter[0].numel()) >= smallest_side


class Muon(torch.optim.Optimizer):
    """Muon, as described for the module. The state of a kernel is the average of its gradients, under Adam's name for it.

    Args:
        parameters: parameters, or groups of them.
        lr: learning rate for both.
        betas: of Adam.
        momentum: of the kernels.
        smallest_side: kernels with fewer inputs or outputs are trained with Adam.
    """

    def __init__(
        self,
        parameters: Iterable[Any],
        lr: float,
        betas: tuple[float, float],
        momentum: float = MOMENTUM,
        smallest_side: int | None = None,
    ) -> None:
        super().__init__(parameters, {"lr": lr, "betas": betas, "momentum": momentum})
        self._smallest_side = smallest_side or SMALLEST_SIDE

    @torch.no_grad()
    def step(self, closure: Callable[[], float] | None = None) -> None:  # type: ignore[override]
        """Update the parameters from their present gradients.

        Raises:
            ValueError: a closure is given, which is not supported.
        """
        if closure is not None:
            raise ValueError("Muon does not support closures")
        for group in self.param_groups:
            for parameter in group["params"]:
                if parameter.grad is None:
                    continue
                if is_kernel(parameter, self._smallest_side):
                    self._orthogonal_step(parameter, group["lr"], group["momentum"])
                else:
                    self._adam_step(parameter, group["lr"], group["betas"])

    def _orthogonal_step(self, kernel: Tensor, rate: float, momentum: float) -> None:
        state, gradient = self.state[kernel], kernel.grad
        assert gradient is not None
        if not state:
            state["exp_avg"] = torch.zeros_like(kernel)
        average = state["exp_avg"].lerp_(gradient, 1 - momentum)
        ahead = gradient.lerp(average, momentum).permute(0, 2, 3, 1)  # the order of columns is free, and this one needs no copy
        step = orthogonalized(ahead.flatten(1).contiguous())
        kernel.permute(0, 2, 3, 1).sub_(step.reshape(ahead.shape), alpha=rate * STEP_SIZE * max(step.shape) ** 0.5)

    def _adam_step(self, parameter: Tensor, rate: float, betas: tuple[float, float]) -> None:
        state, gradient = self.state[parameter], parameter.grad
        assert gradient is not None
        if not state:
            state |= {"step": torch.tensor(0.0), "exp_avg": torch.zeros_like(parameter), "exp_avg_sq": torch.zeros_like(parameter)}
        state["step"] += 1
        count = float(state["step"])
        mean = state["exp_avg"].lerp_(gradient, 1 - betas[0])
        square = state["exp_avg_sq"].mul_(betas[1]).addcmul_(gradient, gradient, value=1 - betas[1])
        deviation = (square / (1 - betas[1] ** count)).sqrt_().add_(_EPSILON)
        parameter.addcdiv_(mean, deviation, value=-rate / (1 - betas[0] ** count))
