"""Encodes the value of a typed `set_step` (Q-154)."""

from __future__ import annotations

from typing import Any

import fitzwire

from .._base.failures import changed, failure
from .._values.codec import JsonCodec, Kind, Payload


def encode_step[T](value: T, kind: Kind[T] | None, route: str, name: str) -> bytes:
    """Returns a step's bytes, or raises an error that names the step. Without a kind it takes JSON's own types."""
    payload = Payload[T](JsonCodec[T](Any) if kind is None else kind, route)
    try:
        return payload.encode(value, "queue.set_step", f"step {name!r}")
    except fitzwire.PayloadError as error:
        if kind is not None:
            raise
        text = f"{error.text}; unless a value is plain JSON, pass its type or codec as `kind`"
        raise changed(failure("payload.invalid", text), operation="queue.set_step", route=error.route) from None
