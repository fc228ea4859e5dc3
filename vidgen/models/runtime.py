"""Compute settings: device, precision, threads, memory layout."""

import functools
import logging
import os
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Literal

import torch
from torch import Tensor, nn

from vidgen.errors import ConfigError
from vidgen.models.networks.fast_convolution import accelerate
from vidgen.system import cpus, tuning

log = logging.getLogger(__name__)

Precision = Literal["auto", "fp32", "bf16"]

_BF16_CAPABILITY = 8
"""NVIDIA's Ampere. AMD's GPUs that torch supports state a higher one."""
_TRIAL_TOLERANCE = 0.02
"""Error of a GPU in the trial, relative to the largest result; GPUs may multiply with 10 bits."""


def bf16_is_fast(device: torch.device) -> bool:
    """Whether the device has hardware support for bf16 (AMX or AVX512-BF16 on CPUs)."""
    if device.type == "cuda":
        return torch.cuda.get_device_properties(device).major >= _BF16_CAPABILITY
    if device.type == "cpu":
        return torch.cpu._is_amx_tile_supported() or torch.cpu._is_avx512_bf16_supported()
    return False


def limit_threads(threads: int | None) -> None:
    """Set the number of CPU threads of torch, OpenCV and codecs; None only applies the limits of a container."""
    cpus.limit(threads)
    if threads is None and cpus.stated_threads() is None:
        threads = min(torch.get_num_threads(), cpus.available())
    if threads is not None and threads != torch.get_num_threads():
        torch.set_num_threads(threads)
    tuning.tune_threads(torch.get_num_threads())


@functools.cache
def device_fault(device: torch.device) -> str | None:
    """Why a GPU fails at a small convolution; None if it works.

    PyTorch calls GPUs available that are too old or too new for its build, and those of virtual Macs, which cannot allocate.
    """
    image = torch.arange(8 * 16 * 16, dtype=torch.float32).sin().view(1, 8, 16, 16)
    weight = torch.arange(8 * 8 * 3 * 3, dtype=torch.float32).cos().view(8, 8, 3, 3)
    expected = torch.conv2d(image, weight).relu()
    try:
        found = torch.conv2d(image.to(device), weight.to(device)).relu().cpu()
    except (RuntimeError, AssertionError, ImportError) as error:
        return str(error).strip().partition("\n")[0] or type(error).__name__
    return None if (found - expected).abs().max() <= _TRIAL_TOLERANCE * expected.max() else "it computes wrong results"


def _own_cuda_device() -> torch.device:
    """With several processes, each has a GPU."""
    return torch.device(f"cuda:{os.environ['LOCAL_RANK']}" if "LOCAL_RANK" in os.environ else "cuda")


def _best_device() -> torch.device:
    if "LOCAL_RANK" in os.environ:  # all processes need the same kind of device, and mps cannot share gradients
        return _named_device("cuda" if torch.cuda.is_available() else "cpu")
    gpu = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else None
    if gpu is None:
        return torch.device("cpu")
    if fault := device_fault(torch.device(gpu)):
        log.warning("the device %s does not work (%s); using the CPU", gpu, fault)
    return torch.device("cpu" if fault else gpu)


def _named_device(name: str) -> torch.device:
    try:
        device = _own_cuda_device() if name == "cuda" else torch.device(name)
    except RuntimeError as error:
        hint = f"use a CUDA device by number: cuda:{name}" if name.isdecimal() else None
        raise ConfigError(f"`device` {name}: unknown; use auto, cpu, cuda, cuda:N or mps", hint=hint) from error
    if device.type == "cuda" and (not torch.cuda.is_available() or (device.index or 0) >= torch.cuda.device_count()):
        raise ConfigError(f"`device` {device}: PyTorch finds {torch.cuda.device_count()} CUDA devices", hint="use `device` cpu")
    if device.type == "mps" and not torch.backends.mps.is_available():
        raise ConfigError("`device` mps: not available here", hint="use `device` cpu")
    if device.type != "cpu" and (fault := device_fault(device)):
        raise ConfigError(f"`device` {device}: does not work ({fault})", hint="use `device` cpu")
    return device


def choose_device(name: str) -> torch.device:
    """Resolve "auto", or check a device by its name; see `Runtime.choose`."""
    return _best_device() if name == "auto" else _named_device(name)


def gpu_memory(name: str) -> int | None:
    """Return the bytes of memory of a device by its name, if it is a CUDA device."""
    device = torch.device("cpu") if name == "auto" and not torch.cuda.is_available() else choose_device(name)
    return torch.cuda.get_device_properties(device).total_memory if device.type == "cuda" else None


@dataclass(frozen=True)
class Runtime:
    """A device and a precision. Weights stay float32; convolutions can run in bf16 under autocast."""

    device: torch.device
    use_bf16: bool

    @classmethod
    def choose(cls, device: str = "auto", precision: Precision = "auto", threads: int | None = None) -> Runtime:
        """Resolve "auto", and limit the threads.

        Raises:
            ConfigError: the device is not available, or does not work.
        """
        limit_threads(threads)
        chosen = choose_device(device)
        use_bf16 = precision == "bf16" or (precision == "auto" and bf16_is_fast(chosen))
        return cls(chosen, use_bf16)

    def autocast(self) -> AbstractContextManager[object]:
        return torch.autocast(self.device.type, dtype=torch.bfloat16, enabled=self.use_bf16)

    def place(self, tensor: Tensor) -> Tensor:
        return tensor.to(self.device, non_blocking=self.device.type == "cuda")

    def pinned(self, tensor: Tensor) -> Tensor:
        """Return a tensor in memory from which `place` copies it while the GPU goes on working."""
        return tensor.pin_memory() if self.device.type == "cuda" and tensor.is_cpu else tensor

    def prepare(self, module: nn.Module) -> nn.Module:
        """Move to the device in channels_last layout, which the convolution kernels prefer."""
        return module.to(self.device).to(memory_format=torch.channels_last)

    def prepare_for_use(self, module: nn.Module) -> nn.Module:
        """Switch to evaluation mode, and store convolution weights in the precision for inference, to convert them only once."""
        if self.use_bf16:
            for part in module.modules():
                if isinstance(part, nn.Conv2d | nn.ConvTranspose2d):
                    part.to(torch.bfloat16)
        elif self.device.type == "cpu":
            accelerate(module)
        return module.requires_grad_(False).eval()

    def describe(self) -> str:
        return f"{self.device}, {'bf16 convolutions' if self.use_bf16 else 'fp32'}, {torch.get_num_threads()} threads"
