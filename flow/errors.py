"""Errors of the flow package."""


class FlowError(Exception):
    """An invalid flow file, pair of images, weights file or engine name. The message is one line for the user."""

    exit_code = 2

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        super().__init__(message)
        self.hint = hint
