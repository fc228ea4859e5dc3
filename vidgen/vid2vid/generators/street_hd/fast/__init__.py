"""The steps of `street-hd` that touch every pixel, as compiled loops for inference on a CPU.

Each function names the plain one whose result it gives, and calls that wherever kernels do not apply. The only difference is that
the kernels read textures in 8 bits.
"""

from vidgen.vid2vid.generators.street_hd.fast.objects import foreground_of
from vidgen.vid2vid.generators.street_hd.fast.scenery import background_of, shaded, surfaces_of

__all__ = ["background_of", "foreground_of", "shaded", "surfaces_of"]
