"""vid2vid and the other translators, their layers, and their files."""
