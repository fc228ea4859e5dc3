"""Fused loops for CPUs, written in Python and compiled by LLVM on first use. Results differ from torch's only by rounding.

torch passes over memory once per operation, which takes longer than the arithmetic of a narrow network. Every kernel replaces a few
lines of torch, which remain the definition: exports, GPUs and other platforms run those, and tests compare the two. For optical
flow, the definition is OpenCV.
"""
