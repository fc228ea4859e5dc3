"""A drive's own frames as the source of color: what lighting needs is found in them, and only distances come from the plan."""
