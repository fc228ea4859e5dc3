"""Keeps a Ray that is started here from contacting other machines. Turning off its usage statistics is not enough.

Ray has no public setting for this. So only a release whose start-up has been read is started. Before you allow another, here and
in pyproject.toml, read `Node.start_head_processes`, and search `ray._private` and `ray._common` for HTTP requests.
"""

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from importlib import metadata
from unittest.mock import patch

from vidgen.errors import ConfigError

KNOWN_RELEASE = "2.61"
_HINT = "use `engine` local, or start Ray yourself and give its `address`"


@contextmanager
def confined() -> Iterator[None]:
    """Confine the Ray nodes that this process starts within the context.

    Raises:
        ConfigError: that cannot be done with the installed Ray.
    """
    if not (version := metadata.version("ray")).startswith(f"{KNOWN_RELEASE}."):
        raise ConfigError(f"Ray {version} may contact other machines when it starts", hint=f"install Ray {KNOWN_RELEASE}, {_HINT}")
    changes: tuple[AbstractContextManager[object], ...] = (
        # Without a dashboard, the API server only gathers usage statistics. Even if they are off, it asks the metadata services
        # of three clouds, and may report that they are off.
        patch("ray._private.node.Node.start_api_server", return_value=None),
        # On a machine with TPUs, a node asks Google's metadata service for their type.
        patch("ray._private.accelerators.tpu._get_tpu_metadata", return_value=None),
        # Nodes take the loopback address, as on a Mac, instead of the one that leads to a public name server.
        patch("ray._private.ray_constants.ENABLE_RAY_CLUSTER", False),
        _variable("RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER", "0"),
    )
    with ExitStack() as stack:
        try:
            for change in changes:
                stack.enter_context(change)
        except (ImportError, AttributeError) as error:
            raise ConfigError(f"this version of Ray cannot be kept from contacting other machines ({error})", hint=_HINT) from error
        yield


@contextmanager
def _variable(name: str, value: str) -> Iterator[None]:
    """Set one environment variable. `patch.dict` would also take back the one by which Ray remembers its authentication."""
    before = os.environ.get(name)
    os.environ[name] = value
    try:
        yield
    finally:
        if before is None:
            del os.environ[name]
        else:
            os.environ[name] = before
