"""The scores that the fields of segmentation, depth and matting publish for videos, and the faults behind them."""
