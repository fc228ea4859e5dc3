"""Training data of `sims` and of the `canvas` generator, kept so that stored runs resume. Nothing new builds on it."""
