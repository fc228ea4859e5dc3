"""Training data of `sims`, of the `canvas` generator and of `street-world`, which stored runs need. Nothing new builds on it."""
