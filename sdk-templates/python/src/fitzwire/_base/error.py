from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from .._gen.names import ErrorCode, LeaseLostReason, Outcome, Retry, SubscriptionLostReason

E = TypeVar("E", bound="FitzError")


class FitzError(Exception):
    """What the SDK raises, apart from `asyncio.CancelledError`, which is passed on as it is."""

    code: ErrorCode
    """What happened, for example `lease.held` or `conn.lost`."""
    retry: Retry
    """When a failed operation may be retried."""
    outcome: Outcome
    """`rejected`: nothing was applied; `unknown`: it may have been applied."""
    text: str
    """The message without operation and code."""
    number: int | None
    """The numeric code of the broker's error response."""
    from_broker: bool
    """Whether the broker rejected the request. Otherwise the SDK detected the error."""
    operation: str | None
    """Operation that failed, for example `lease.acquire`."""
    route: str | None
    """Route or selector of the operation."""
    part: int | None
    """Index, from 0, of the part of a commit that is invalid or was rejected. None for any other error."""

    def __init__(
        self,
        *,
        code: ErrorCode,
        retry: Retry,
        outcome: Outcome,
        text: str = "",
        number: int | None = None,
        from_broker: bool = False,
        operation: str | None = None,
        route: str | None = None,
        part: int | None = None,
    ) -> None:
        where = "" if operation is None else f"{operation} {route or ''!r}: "
        what = code if number is None else f"{code} ({number})"
        super().__init__(where + what + (f": {text}" if text else ""))
        self.code = code
        self.retry = retry
        self.outcome = outcome
        self.text = text
        self.number = number
        self.from_broker = from_broker
        self.operation = operation
        self.route = route
        self.part = part

    def _details(self) -> dict[str, Any]:
        """Returns the arguments that the error was made with."""
        return {name: value for name, value in vars(self).items() if not name.startswith("_")}

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), **self._details()), ()


def changed(error: E, **details: Any) -> E:
    """Returns a copy of an error with other details. What several calls fail with is raised by each as its own copy."""
    copy = type(error)(**(error._details() | details))  # pyright: ignore[reportPrivateUsage]
    copy.__cause__ = error.__cause__
    return copy


class LeaseLost(FitzError):
    """How a lease ended that was not released. Somebody else may hold it from now on."""

    reason: LeaseLostReason

    def __init__(self, *, reason: LeaseLostReason, **details: Any) -> None:
        super().__init__(**details)
        self.reason = reason


class SubscriptionLost(FitzError):
    """How a subscription ended that was not closed.

    What changed since is not known: subscribe again, then list again.
    """

    reason: SubscriptionLostReason
    dropped: int
    """Changes that were dropped, as far as known."""

    def __init__(self, *, reason: SubscriptionLostReason, dropped: int, **details: Any) -> None:
        super().__init__(**details)
        self.reason = reason
        self.dropped = dropped


@dataclass(frozen=True, slots=True)
class Meaning:
    """What a code means."""

    code: ErrorCode
    type: type[FitzError]
    retry: Retry
    outcome: Outcome
