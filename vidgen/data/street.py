"""The public names of the cartoon town, on which `street-world` and the flow network were trained."""

from vidgen.data.legacy.town import CLASSES, Street, StreetFrame, write_clip

__all__ = ["CLASSES", "Street", "StreetFrame", "write_clip"]
