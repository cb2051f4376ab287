"""The test kit of the blocking client."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import timedelta

from .._base.clock import Seconds
from .._gen.defaults import FLOW_TEST_TIMEOUT
from .._gen.queue_methods import QueueJobRecord
from ..sync import Client
from ._flows import run_flow as run_async

__all__ = ["run_flow"]


def run_flow(
    client: Client,
    route: str,
    message_id: int | str,
    *,
    signals: Mapping[str, Iterable[object]] | None = None,
    until: str | None = None,
    advance: Seconds | timedelta | None = None,
    timeout: Seconds | timedelta | None = FLOW_TEST_TIMEOUT,
) -> QueueJobRecord:
    """The blocking form of `fitzwire.testing.run_flow`."""
    return client._connection.run(  # pyright: ignore[reportPrivateUsage]
        lambda inner: run_async(
            inner, route, message_id, signals=signals, until=until, advance=advance, timeout=timeout
        )
    )
