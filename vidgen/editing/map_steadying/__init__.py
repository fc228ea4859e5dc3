"""Steadies label maps, depth and mattes along the flow of their footage."""
