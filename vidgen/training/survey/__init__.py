"""What the files at a path are, which of them belong together, and what is doubtful about them. Does not import torch.

`survey` in `training_data` is where to start reading. It asks `clips` and `folders` for a `Layout`. `names` propose roles and
directions, and `contents` and `scenes` look at the pictures. `pair_checks` then compares the two sides frame by frame.
"""

from vidgen.training.survey.clips import PhotosError
from vidgen.training.survey.training_data import Survey, find_split, survey

__all__ = ["PhotosError", "Survey", "find_split", "survey"]
