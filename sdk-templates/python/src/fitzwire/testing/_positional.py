"""The positional form of the driver's method.call, for programs that still use it."""

from __future__ import annotations

from .._client import Client
from .._gen.calls import call_named


async def call_method(client: Client, name: str, v: list[str]) -> list[str | None]:
    """Calls `lease.query` with positional values. Deprecated: use `call_named`, which knows every generated method."""
    if name != "lease.query":
        raise ValueError(f"there is no method {name}")
    return list((await call_named(client, name, {"route": v[0]})).values())
