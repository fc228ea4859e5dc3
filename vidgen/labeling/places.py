"""The outputs of labeling a clip, which are known before anything heavy is loaded."""

from pathlib import Path

from vidgen.media.frames import output_place, sidecar_place
from vidgen.media.places import finds_path, head_path, table_path
from vidgen.system import durable


def output_places(
    out: str | Path,
    *,
    confidence: str | None = None,
    overlay: str | None = None,
    instances: str | None = None,
    has_head: bool = True,
    has_finds: bool = False,
) -> list[durable.Output]:
    """All outputs of `save`, so that they can be claimed.

    Raises:
        InputError: a file type cannot be written, or would blur labels.
    """
    places = [output_place(out, kind="labels"), sidecar_place(out), durable.Output(table_path(out))]
    places += [durable.Output(head_path(out))] if has_head else []
    places += [durable.Output(finds_path(out))] if has_finds else []
    places += [output_place(name, kind="labels") for name in (confidence, instances) if name is not None]
    return places if overlay is None else [*places, output_place(overlay)]
