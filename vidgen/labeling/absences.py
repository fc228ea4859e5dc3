"""If one of the things to hide is absent from a clip, the others must still be hidden."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager

from vidgen.labeling.words import NotFoundError, Query

log = logging.getLogger(__name__)


class Absences:
    """Collects the errors of searches that found nothing, by the name of their query."""

    def __init__(self) -> None:
        self.errors: dict[str, NotFoundError] = {}

    @contextmanager
    def tolerate(self, query: Query) -> Iterator[None]:
        """Hold back the error of a search for something that is only to be hidden."""
        try:
            yield
        except NotFoundError as error:
            if not (query.is_obscured or query.uses_boxes):
                raise
            self.errors[query.name] = error

    def report(self, *, has_others: bool) -> None:
        """Warn of each absent object, or raise the first error if there is nothing else."""
        for name, error in self.errors.items():
            if not has_others:
                raise error
            log.warning("%s: %s; check that the clip really does not show it", name, error)
