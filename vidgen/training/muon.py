"""Muon for convolutional networks: kernels are trained with orthogonalized momentum, everything else with Adam.

Adam scales the step of each weight, and the few directions in which the gradients of a kernel agree get nearly all of it.
With orthogonalized steps, all directions of a kernel learn at the same speed.

Source: Jordan et al., "Muon: An optimizer for hidden layers in neural networks", 2024 (the iteration and its coefficients); Liu et
al., "Muon is Scalable for LLM Training", 2025, section 2.2 (the factor that lets it share Adam's learning rate). The iteration runs
on the matrix of scalar products instead of the kernel, with the same result in a fraction of the time.
"""

import inspect
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any

import torch
from torch import Tensor
from torch.optim.adam import adam

MOMENTUM = 0.95
STEP_SIZE = 0.2
"""Root mean square of an orthogonalized step, in units of the learning rate; about that of Adam's steps."""
SMALLEST_SIDE = 24
"""By default, kernels with fewer inputs or outputs (embeddings, heads) are trained with Adam."""

_COEFFICIENTS = (3.4445, -4.7750, 2.0315)
_NUM_ITERATIONS = 5
_EPSILON = 1e-8
_adam = inspect.unwrap(adam)
"""Without the wrapper that imports PyTorch's compiler."""


def orthogonalized(matrices: Tensor) -> Tensor:
    """Matrices [...,M,N] with their singular values brought near 1 (0.68 to 1.14; those below 1/1000 of the norm stay smaller)."""
    tall = matrices.shape[-2] > matrices.shape[-1]
    wide = matrices.mT if tall else matrices
    wide = wide / (wide.norm(dim=(-2, -1), keepdim=True) + _EPSILON)
    linear, cubic, quintic = _COEFFICIENTS
    factor = change = products = wide @ wide.mT
    for iteration in range(_NUM_ITERATIONS):
        products = change @ products @ change if iteration else products
        change = (products @ products).mul_(quintic).add_(products, alpha=cubic)
        change.diagonal(dim1=-2, dim2=-1).add_(linear)
        factor = change @ factor if iteration else change
    wide = factor @ wide
    return wide.mT if tall else wide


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

    Attributes:
        found_inf: as for torch's fused optimizers, a tensor that is 1 if the step is to change nothing, and otherwise 0.
    """

    found_inf: Tensor | None = None

    def __init__(
        self,
        parameters: Iterable[Any],
        lr: float,
        betas: tuple[float, float],
        momentum: float = MOMENTUM,
        smallest_side: int | None = None,
    ) -> None:
        super().__init__(parameters, {"lr": lr, "betas": betas, "momentum": momentum, "fused": True})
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
            kernels: dict[torch.Size, list[Tensor]] = defaultdict(list)
            others: list[Tensor] = []
            for parameter in group["params"]:
                if parameter.grad is not None:
                    (kernels[parameter.shape] if is_kernel(parameter, self._smallest_side) else others).append(parameter)
            for of_one_shape in kernels.values():
                self._orthogonal_step(of_one_shape, group["lr"], group["momentum"])
            self._adam_step(others, group["lr"], group["betas"])

    def _orthogonal_step(self, kernels: list[Tensor], rate: float | Tensor, momentum: float) -> None:
        """Update kernels of one shape together, which takes a GPU no longer than one."""
        averages, gradients = self._states(kernels, "exp_avg"), _gradients(kernels)
        if self.found_inf is not None:  # the momentum and the kernels stay as they are
            gradients = [torch.where(self.found_inf > 0, *pair) for pair in zip(averages, gradients, strict=True)]
            rate = rate * (1 - self.found_inf)
        torch._foreach_lerp_(averages, gradients, 1 - momentum)
        # The order of columns is free, and this one needs no transposition.
        ahead = torch.stack([kernel.permute(0, 2, 3, 1) for kernel in torch._foreach_lerp(gradients, averages, momentum)])
        steps = orthogonalized(ahead.flatten(2))
        steps = steps.mul_(rate * (STEP_SIZE * max(steps.shape[1:]) ** 0.5)).reshape(ahead.shape)
        torch._foreach_sub_(kernels, steps.permute(0, 1, 4, 2, 3).unbind())

    def _adam_step(self, parameters: list[Tensor], rate: float | Tensor, betas: tuple[float, float]) -> None:
        for parameter in parameters:
            if "step" not in self.state[parameter]:
                self.state[parameter]["step"] = parameter.new_zeros(())
        means, squares, counts = (self._states(parameters, name) for name in ("exp_avg", "exp_avg_sq", "step"))
        options: dict[str, Any] = {"beta1": betas[0], "beta2": betas[1], "lr": rate, "eps": _EPSILON, "found_inf": self.found_inf}
        options |= {"fused": True, "amsgrad": False, "weight_decay": 0.0, "maximize": False}
        _adam(parameters, _gradients(parameters), means, squares, [], counts, **options)

    def _states(self, parameters: list[Tensor], name: str) -> list[Tensor]:
        for parameter in parameters:
            if name not in self.state[parameter]:
                self.state[parameter][name] = torch.zeros_like(parameter)
        return [self.state[parameter][name] for parameter in parameters]


def _gradients(parameters: list[Tensor]) -> list[Tensor]:
    return [parameter.grad for parameter in parameters if parameter.grad is not None]
