"""Generators that are kept so that stored models load. Nothing new builds on them."""
