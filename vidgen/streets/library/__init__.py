"""The photos and objects that streets are made of, and the choice among them."""

from vidgen.streets.library.collection import Library

__all__ = ["Library"]
