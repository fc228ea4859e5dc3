"""A GPU for machines that have none: it computes on the CPU, and refuses what a real one would refuse.

Its tensors do not mix with those of the CPU, autocast follows the rules of CUDA, and it has the limits of Apple's GPUs. It says
nothing about speed, memory or the rounding of real kernels. It cannot be uninstalled, so it needs a process of its own.
"""

import functools
import re
from pathlib import Path

import torch
from torch.utils import backend_registration as backends

aten = torch.ops.aten
NAME = "gpu"
_COPIES = {aten.copy_, aten._to_copy}
_INDEXING = {aten.index, aten.index_put, aten.index_put_, aten._index_put_impl_}
_ADAPTIVE = {aten._adaptive_avg_pool2d, aten.adaptive_max_pool2d}
_PRODUCTS = {aten.convolution, aten.convolution_backward, aten.mm, aten.bmm, aten.addmm, aten.baddbmm}
_KERNELS, _OTHERS = torch.library.Library("aten", "IMPL"), torch.library.Library("_", "IMPL")


class OnGpu(torch.Tensor):
    """A tensor on the simulated device, whose numbers are in `host`."""

    __torch_function__ = torch._C._disabled_torch_function_impl

    @staticmethod
    def __new__(cls, host):
        if host.dtype in (torch.float64, torch.complex128):
            raise TypeError("Apple's GPUs have no float64")
        tensor = torch.Tensor._make_wrapper_subclass(
            cls, host.shape, host.stride(), host.storage_offset(), dtype=host.dtype, device=f"{NAME}:0"
        )
        tensor.host = host
        return tensor

    def __setattr__(self, name, value):
        super().__setattr__(name, value)
        if name == "data":
            self.host = value.host

    def __repr__(self):
        return f"OnGpu({self.host!r})"

    def __deepcopy__(self, memo):
        copy = self.detach().clone().requires_grad_(self.requires_grad)
        return torch.nn.Parameter(copy, self.requires_grad) if isinstance(self, torch.nn.Parameter) else copy

    def tolist(self):
        return self.host.tolist()

    @classmethod
    def __torch_dispatch__(cls, operation, types, args=(), kwargs=None):
        kwargs = kwargs or {}
        if operation.has_kernel_for_dispatch_key("CompositeImplicitAutograd"):  # only inference mode passes these on whole
            return operation._op_dk(torch.DispatchKey.CompositeImplicitAutograd, *args, **kwargs)
        _check(operation, args, kwargs)
        if torch.Tag.nondeterministic_seeded in operation.tags:
            torch.rand(1)  # a GPU draws other numbers from the same seed
        result = _computed(operation, _mapped(_on_host, args), _mapped(_on_host, kwargs))
        if torch.device(kwargs.get("device") or NAME).type == "cpu":
            return result
        if operation._schema.is_mutable:
            given = {id(_on_host(tensor)): tensor for tensor in _tensors((args, kwargs))}
            return _mapped(lambda host: _written(given[id(host)], host) if id(host) in given else _on_gpu(host), result)
        if operation.is_view and not args[0].is_inference():
            with torch.inference_mode(False):
                return _mapped(_on_gpu, result)
        return _mapped(_on_gpu, result)


def _mapped(change, value):
    """Like PyTorch's `tree_map`, which would take most of the time."""
    if isinstance(value, dict):
        return {name: _mapped(change, part) for name, part in value.items()}
    return type(value)([_mapped(change, part) for part in value]) if isinstance(value, list | tuple) else change(value)


def _tensors(value):
    found = []
    _mapped(found.append, value)
    return [leaf for leaf in found if isinstance(leaf, torch.Tensor)]


def _on_host(value):
    return value.host if isinstance(value, OnGpu) else torch.device("cpu") if isinstance(value, torch.device) else value


def _on_gpu(value):
    return OnGpu(value) if isinstance(value, torch.Tensor) else value


def _converted(value, dtype):
    return _mapped(lambda leaf: leaf.to(dtype) if isinstance(leaf, torch.Tensor) and leaf.is_floating_point() else leaf, value)


def _computed(operation, args, kwargs):
    """Products of bf16 are added up in float32, as on a GPU; many processors would be very slow otherwise."""
    if operation.overloadpacket in _PRODUCTS and {tensor.dtype for tensor in _tensors((args, kwargs))} == {torch.bfloat16}:
        return _converted(operation(*_converted(args, torch.float32), **kwargs), torch.bfloat16)
    return operation(*args, **kwargs)


def _written(tensor, host):
    """An argument that an operation has written to, and perhaps resized."""
    if (tensor.shape, tensor.stride()) != (host.shape, host.stride()):
        tensor.data = OnGpu(host)
    return tensor


def _check(operation, args, kwargs):
    kind = operation.overloadpacket
    if "mkl" in operation.name():
        raise RuntimeError(f"{operation} only exists on the CPU")
    if kwargs.get("generator") is not None:
        raise RuntimeError(f"{operation}: the generator is on the CPU")
    if kind in _ADAPTIVE and any(max(sides) % min(sides) for sides in zip(args[0].shape[-2:], args[1], strict=True)):
        raise RuntimeError("Apple's GPUs only pool by whole factors")
    if kind in _COPIES:
        return
    if operation._schema.is_mutable and type(args[0]) is torch.Tensor and "out" not in kwargs:
        raise RuntimeError(f"{operation} writes to a tensor on the CPU")
    for tensor in _tensors(((args[0], *args[2:]) if kind in _INDEXING else args, kwargs)):
        if not isinstance(tensor, OnGpu) and tensor.ndim:
            raise RuntimeError(f"{operation}: expected all tensors on one device, but one of {tuple(tensor.shape)} is on the CPU")


class _Backend(backends._DummyBackendModule):
    def get_amp_supported_dtype(self):
        return [torch.bfloat16]


@functools.cache
def install():
    """Add the device to PyTorch, and return its name."""
    backends._setup_privateuseone_for_python_backend(NAME, _Backend())
    torch._C._set_only_lift_cpu_tensors(True)  # torch.tensor then moves its numbers like any others
    torch.autograd.set_multithreading_enabled(False)
    for operation in (aten.empty.memory_format, aten.empty_strided.default):
        _KERNELS.impl(operation, _allocating(operation), "PrivateUse1")
    _OTHERS.fallback(torch.library.fallthrough_kernel, "AutocastPrivateUse1")
    for operation, policy in _autocast_of_cuda():
        _KERNELS.impl(operation, _casting(operation, policy), "AutocastPrivateUse1")
    return NAME


def _allocating(operation):
    return lambda *args, **kwargs: OnGpu(operation(*args, **_mapped(_on_host, kwargs)))


def _autocast_of_cuda():
    """Operations with their policies, from the header in which PyTorch offers them to other backends."""
    header = (Path(torch.__file__).parent / "include/ATen/autocast_mode.h").read_text()
    for policy in ("LOWER_PRECISION_FP", "FP32", "FP32_SET_OPT_DTYPE", "PROMOTE"):
        macro = header.split(f"#define AT_FORALL_{policy}(_)")[1].split("\n\n")[0]
        for name, overload in re.findall(r"_\((\w+)(?:, (\w+))?\)", macro):
            yield getattr(getattr(aten, name), overload or "default"), policy


def _casting(operation, policy):
    def kernel(*args, **kwargs):
        has_float32 = any(tensor.dtype == torch.float32 for tensor in _tensors((args, kwargs)))
        is_low = policy == "LOWER_PRECISION_FP" or (policy == "PROMOTE" and not has_float32)
        with torch.autocast(NAME, enabled=False):
            args, kwargs = _converted((args, kwargs), torch.bfloat16 if is_low else torch.float32)
            return operation(*args, **kwargs)

    return kernel
