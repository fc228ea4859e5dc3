"""The losses of vid2vid: on frames with pairs and without, on flow, and on warp errors."""
