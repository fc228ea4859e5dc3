"""The discriminators that only vid2vid has. It shares those on patches and on features with the image translators."""
