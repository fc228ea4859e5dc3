"""Parts of the generators, mostly for motion. Layers that other translators use too are in `vidgen.models.networks`."""
