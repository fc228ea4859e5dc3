"""Temporary files for what a page uploads."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AbstractContextManager, asynccontextmanager
from pathlib import Path, PurePosixPath
from typing import Annotated, NamedTuple

from fastapi import Request
from fastapi.concurrency import run_in_threadpool
from pydantic import Field, NonNegativeInt, TypeAdapter, ValidationError

from vidgen.errors import InputError
from vidgen.media import decoding, folders, images
from vidgen.system import durable
from vidgen.system.file_types import IMAGES

MAX_UPLOAD_BYTES = 8 * 2**30
MAX_FILES = 15_000
"""Of one drop; a backup of its project must be able to hold them."""
_MAX_LIST_BYTES = 32 << 20
_LIST = TypeAdapter(list[tuple[Annotated[str, Field(min_length=1, max_length=1000)], NonNegativeInt]])


class Upload(NamedTuple):
    """One of several files: where it lies now, and its name with the folders that it was dropped in."""

    path: Path
    place: PurePosixPath

    @property
    def name(self) -> str:
        return self.place.name

    @property
    def folder(self) -> str:
        """The names of those folders as one; empty if there are none."""
        return " ".join(self.place.parent.parts)

    @property
    def is_video(self) -> bool:
        """Whether it is a video or an animated image."""
        return decoding.is_video(Path(self.name)) or images.is_animation(self.path)

    @property
    def is_still(self) -> bool:
        return images.is_image(Path(self.name)) and not self.is_video


class _Body:
    """Reads the body of a request as it arrives."""

    def __init__(self, request: Request) -> None:
        self._parts, self._buffer = request.stream(), bytearray()

    async def has_more(self) -> bool:
        return bool(self._buffer) or await self._receive()

    async def read_line(self, max_bytes: int) -> bytes:
        """Read up to the end of a line; nothing if that does not come."""
        while b"\n" not in self._buffer and len(self._buffer) < max_bytes and await self._receive():
            pass
        return self._take(self._buffer.find(b"\n") + 1)

    async def save(self, path: Path, max_bytes: int) -> int:
        """Write the next bytes to a new file, and return how many there were."""
        size = 0
        with durable.appending(path) as file:
            while size < max_bytes and await self.has_more():
                part = self._take(max_bytes - size)
                await run_in_threadpool(file.write, part)
                size += len(part)
        return size

    def _take(self, max_bytes: int) -> bytes:
        part = bytes(self._buffer[:max_bytes])
        del self._buffer[:max_bytes]
        return part

    async def _receive(self) -> bool:
        part = await anext(self._parts, b"")
        self._buffer += part
        return bool(part)


@asynccontextmanager
async def received(request: Request, name: str = "upload") -> AsyncIterator[Path]:
    """Store the body of a request as a temporary file."""
    with _scratch_folder(request) as folder:
        _check_size(int(request.headers.get("content-length", 0)))
        size = await _Body(request).save(folder / name, MAX_UPLOAD_BYTES + 1)
        _check_size(size)
        if not size:
            raise InputError("the file is empty")
        yield folder / name


@asynccontextmanager
async def received_files(request: Request) -> AsyncIterator[list[Upload]]:
    """Store the files of a request. Its body is one line of JSON with the path and size of each, then their contents in turn."""
    body, uploads = _Body(request), []
    listed = _parse_list(await body.read_line(_MAX_LIST_BYTES))
    with _scratch_folder(request) as folder:
        for number, (name, size) in enumerate(listed):
            place = PurePosixPath(name.replace("\\", "/"))
            path = folder / f"{number}{place.suffix if place.suffix.lower() in IMAGES else ''}"
            if await body.save(path, size) < size:
                raise InputError("the upload is incomplete; drop the files again")
            uploads.append(Upload(path, place))
        if await body.has_more():
            raise InputError("the upload is longer than its declared file sizes; drop the files again")
        yield uploads


def _scratch_folder(request: Request) -> AbstractContextManager[Path]:
    """Make a folder beside the projects. The system's temporary folder may lie in memory, and nobody tidies it after a crash."""
    return durable.scratch_folder(request.app.state.studio.projects.folder)


def _parse_list(line: bytes) -> list[tuple[str, int]]:
    try:
        listed = _LIST.validate_json(line)
    except ValidationError as error:
        raise InputError("the upload does not begin with the list of its files") from error
    if not 0 < len(listed) <= MAX_FILES:
        raise InputError(f"got {len(listed):,} files; the studio takes 1 to {MAX_FILES:,} (use the command line for more)")
    total = sum(size for _, size in listed)
    _check_size(total)
    if not total:
        raise InputError(f"{listed[0][0]}: the file is empty")
    return listed


def _check_size(num_bytes: int) -> None:
    if num_bytes > MAX_UPLOAD_BYTES:
        raise InputError(f"the upload is larger than {MAX_UPLOAD_BYTES >> 30} GiB", hint="open it with 'vidgen studio FILE'")


def without_side_files(uploads: Sequence[Upload]) -> list[Upload]:
    """Drop the thumbnails and other side files of videos, by the rule of `vidgen.media.folders`.

    Two files may belong together, and then stay: a video with its instance maps, or with a photo of another name.
    """
    videos = [Path(one.name) for one in uploads if one.is_video]
    stills = [Path(one.name) for one in uploads if one.is_still]
    is_pair = len(videos) == len(stills) == 1 and not stills[0].name.startswith(videos[0].stem)
    if not videos or is_pair or folders.are_frames(stills, videos):
        return list(uploads)
    has_instances = len(videos) == 2 and any("instance" in path.name.lower() for path in videos)
    footage = set(videos if has_instances else folders.without_side_files(videos))
    return [one for one in uploads if Path(one.name) in footage or not (one.is_video or one.is_still)]
