"""Hides objects and backgrounds: the masks that miss no frame, and the effects that are drawn through them."""
