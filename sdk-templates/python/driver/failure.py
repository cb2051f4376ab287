"""The errors of commands, and how runners read them."""

from __future__ import annotations

from typing import Any

from fitzwire import (
    FitzError,
    LeaseLost,
    SubscriptionLost,
)


class Failure(Exception):
    """A mistake of the runner, or what the driver cannot do."""

    def __init__(self, message: str, kind: str = "DriverError") -> None:
        super().__init__(message)
        self.kind = kind


def describe(error: BaseException) -> dict[str, Any]:
    """Writes an error as runners read it."""
    message = str(error)
    if isinstance(error, Failure):
        return {"class": error.kind, "code": "driver.mistake", "message": message}
    if not isinstance(error, FitzError):
        return {"class": "Native", "code": "native", "message": message}
    out: dict[str, Any] = {
        "class": type(error).__name__,
        "code": error.code,
        "message": message,
        "retry": error.retry,
        "outcome": error.outcome,
        "wire": error.from_broker,
    }
    if isinstance(error, LeaseLost):
        return {**out, "reason": error.reason, "route": error.route}
    if isinstance(error, SubscriptionLost):
        return {**out, "reason": error.reason, "dropped": error.dropped}
    return {**out, "operation": error.operation, "text": error.text, "number": error.number, "part": error.part}
