"""Real pixels in results: a layered scene and its edits, on which both the editor and models that keep their footage build.

Names say their units. *Pixels* are those of the frame, and *cells* those of the coarse grid on which motion, shadows and weights
are computed. A *side* is the frame's shorter side. *Levels* are those of 8-bit colors.
"""
