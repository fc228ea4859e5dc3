"""What takes the place of torch in inference on a CPU, where torch's pass over memory for each operation costs the most time.

    choice     decides where that happens; VIDGEN_KERNELS=0 leaves everything to torch
    opencv     warps, enlarges and clamps planes
    formulas   lets torch and Numba call the same function
    loops      compiles loops over pixels with Numba, for what no library does

Training, exported graphs and GPUs run the torch code, and tests compare the two.
"""
