"""Label maps of a drive without a prompt: Cityscapes' classes, lane markings, the hood, and numbered vehicles and people.

Example:
    >>> labeler = StreetLabeler()  # doctest: +SKIP
    >>> labeled = [labeler.still(image) for image in stills]  # doctest: +SKIP
    >>> for labels in labeler.video(images, fixed=find_fixed(stills, labeled)):  # doctest: +SKIP
    ...     print(TABLE.names[labels.classes[0, 0]])
"""

from vidgen.labeling.street.classes import TABLE
from vidgen.labeling.street.fixed import find_fixed
from vidgen.labeling.street.labeler import StreetLabeler
from vidgen.labeling.street.labels import StreetLabels, shows_street

__all__ = ["TABLE", "StreetLabeler", "StreetLabels", "find_fixed", "shows_street"]
