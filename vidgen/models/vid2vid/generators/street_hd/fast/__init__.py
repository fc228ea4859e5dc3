"""Shortcuts for inference with `street-hd`. The steps that touch every pixel are loops for a CPU, which Numba compiles.

Each function names the plain one whose result it gives, and calls that wherever kernels do not apply. Both use the same formulas.
The only difference is that the kernels read textures in 8 bits, and the previous frame in 10.
"""

from vidgen.models.vid2vid.generators.street_hd.fast.crops import crops_of
from vidgen.models.vid2vid.generators.street_hd.fast.motion import normal_equations
from vidgen.models.vid2vid.generators.street_hd.fast.objects import covered
from vidgen.models.vid2vid.generators.street_hd.fast.scenery import background_of, surfaces_of
from vidgen.models.vid2vid.generators.street_hd.fast.shading import shaded
from vidgen.models.vid2vid.generators.street_hd.fast.warping import past_of

__all__ = ["background_of", "covered", "crops_of", "normal_equations", "past_of", "shaded", "surfaces_of"]
