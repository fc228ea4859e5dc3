"""Temporary files for what a page uploads."""

from __future__ import annotations

import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path, PurePosixPath
from typing import Annotated, NamedTuple

from fastapi import Request
from fastapi.concurrency import run_in_threadpool
from pydantic import Field, NonNegativeInt, TypeAdapter, ValidationError

from vidgen import durable
from vidgen.errors import InputError

MAX_UPLOAD_BYTES = 8 * 2**30
MAX_FILES = 15_000
"""Of one drop; a backup of its project must be able to hold them."""
_MAX_LIST_BYTES, _PART_BYTES = 32 << 20, 1 << 20
_LIST = TypeAdapter(list[tuple[Annotated[str, Field(min_length=1, max_length=1000)], NonNegativeInt]])


class Upload(NamedTuple):
    """One of several files: where it lies now, its name, and the folder that it was dropped in, if any."""

    path: Path
    name: str
    folder: str


@asynccontextmanager
async def received(request: Request, name: str = "upload") -> AsyncIterator[Path]:
    """The body of a request as a file, in a temporary folder: Windows cannot open a NamedTemporaryFile by its name."""
    with tempfile.TemporaryDirectory(prefix="vidgen-upload-", ignore_cleanup_errors=True) as folder:
        path, size = Path(folder, name), 0
        with durable.appending(path) as file:
            async for part in request.stream():
                if (size := size + len(part)) > MAX_UPLOAD_BYTES:
                    raise InputError(f"the file is larger than {MAX_UPLOAD_BYTES >> 30} GiB")
                await run_in_threadpool(file.write, part)
        if not size:
            raise InputError("the file is empty")
        yield path


@asynccontextmanager
async def received_files(request: Request) -> AsyncIterator[list[Upload]]:
    """The files in the body of a request: one line of JSON with the path and the size of each, then their contents in turn."""
    async with received(request) as body:
        yield await run_in_threadpool(_split, body)


def _split(body: Path) -> list[Upload]:
    with body.open("rb") as content:
        try:
            listed = _LIST.validate_json(content.readline(_MAX_LIST_BYTES))
        except ValidationError as error:
            raise InputError("the upload does not begin with the list of its files") from error
        if not 0 < len(listed) <= MAX_FILES:
            raise InputError(f"these are {len(listed):,} files; the studio takes 1 to {MAX_FILES:,}, and the commands any number")
        if content.tell() + sum(size for _, size in listed) != body.stat().st_size:
            raise InputError("the upload is incomplete; drop the files again")
        uploads = []
        for number, (name, size) in enumerate(listed):
            place = PurePosixPath(name.replace("\\", "/"))
            if not size and len(listed) == 1:
                raise InputError(f"{place.name}: the file is empty")
            uploads.append(Upload(body.with_name(str(number)), place.name, " ".join(place.parent.parts)))
            with durable.appending(uploads[-1].path) as file:
                for start in range(0, size, _PART_BYTES):
                    file.write(content.read(min(_PART_BYTES, size - start)))
    return uploads
