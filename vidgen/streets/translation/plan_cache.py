"""Keeps the plans of a drive, so that it is planned once for all its weathers and seeds."""

import io
import tempfile
import threading
import weakref
import zlib
from collections.abc import Hashable
from pathlib import Path
from typing import Any

from vidgen.streets.library import fleet
from vidgen.streets.translation import snapshots
from vidgen.system import durable


class PlanCache:
    """Compressed snapshots by key, in a file that has no name, and so ends with this object or its process."""

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile(prefix="vidgen-")  # noqa: SIM115 (closed with this object)
        weakref.finalize(self, self._file.close)
        self._spans: dict[Hashable, tuple[int, int]] = {}
        self._lock = threading.Lock()

    def __contains__(self, key: Hashable) -> bool:
        return key in self._spans

    def __setitem__(self, key: Hashable, value: Any) -> None:
        compressor = zlib.compressobj(level=1, strategy=zlib.Z_RLE)
        content = b"".join([*map(compressor.compress, snapshots.dump(value, fleet.shapes())), compressor.flush()])
        try:
            with self._lock:
                self._spans[key] = self._file.seek(0, io.SEEK_END), self._file.write(content)
                self._file.flush()
        except OSError as error:
            raise durable.describe_write_failure(error, Path(tempfile.gettempdir())) from error

    def __getitem__(self, key: Hashable) -> Any:
        offset, num_bytes = self._spans[key]
        with self._lock:
            self._file.seek(offset)
            content = self._file.read(num_bytes)
        return snapshots.load(io.BytesIO(zlib.decompress(content)), fleet.shapes())
