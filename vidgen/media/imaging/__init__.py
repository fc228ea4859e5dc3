"""Image processing on arrays: resizing, edges, drawings, regions and motion."""
