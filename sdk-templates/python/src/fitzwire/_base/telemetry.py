from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .._gen.names import EventName, OperationName


@dataclass(frozen=True, slots=True, kw_only=True)
class OperationInfo:
    """An operation that begins."""

    name: OperationName
    domain: str
    route: str
    """Concrete route or selector. It belongs into spans and logs, never into the attributes of a metric."""
    server: str
    """Host and port of the broker."""
    background: bool = False
    """Whether the SDK sends it of its own accord: a poll, a renewal or a consumer's settlement. It deserves no span."""
    messages: int = field(default=0, compare=False)
    """How many messages it has tried to send, or has received for the program. It is set by the time it ends.

    A consumer's polls report none, because the hook `process` sees each of their jobs.
    """
    received_headers: Sequence[Mapping[str, str]] = field(default=(), compare=False, repr=False)
    """The headers of each job that `receive` got. It is set by the time the operation ends."""
    _received_routes: Sequence[str] = field(default=(), init=False, compare=False, repr=False)


def note_received(
    operation: OperationInfo, messages: int, headers: Sequence[Mapping[str, str]] = (), routes: Sequence[str] = ()
) -> None:
    """Completes the record that the hook `begin` has got, and which hooks themselves cannot change."""
    object.__setattr__(operation, "messages", messages)
    object.__setattr__(operation, "received_headers", headers)
    object.__setattr__(operation, "_received_routes", routes)


def received_routes(operation: OperationInfo) -> Sequence[str]:
    """Returns the queue of each job that `receive` got, because the operation's own route may be a selector."""
    return operation._received_routes  # pyright: ignore[reportPrivateUsage]


@dataclass(frozen=True, slots=True, kw_only=True)
class ProcessInfo:
    """A job or a call whose handler is about to run."""

    name: OperationName
    """`queue.process` or `rpc.process`."""
    route: str
    headers: Mapping[str, str]
    """The headers of the message or the call, which hold the sender's trace context."""
    message_id: int = 0
    """The ID of the job. It is 0 for a call."""
    attempt: int = 0
    """The job's attempt, from 1. It is 0 for a call."""
    server: str
    """Host and port of the broker."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StepInfo:
    """A try of a step's function that is about to run."""

    route: str
    """The job's queue."""
    message_id: int
    """The ID of the job."""
    step: str
    """The step's name, such as `mail#2` for the second use of `mail`."""
    try_: int
    """The number of the try in this run, from 1."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FitzEvent:
    """Something that happened without being the result of a call."""

    name: EventName
    route: str = ""
    count: int | None = None
    """How many, where that means something."""
    error: BaseException | None = None


class Hooks:
    """Methods that are called for what a client does. Override those that you need.

    What they raise changes no result, and goes to the exception handler of the event loop.

    A client takes one, or a list. Those of a list are called in its order, and what they return in the reverse order.
    """

    def begin(self, operation: OperationInfo) -> Callable[[BaseException | None], None] | None:
        """Called when an operation begins. What it returns is called when the operation ends, with its error."""

    def event(self, event: FitzEvent) -> None:
        """Called for what happens in the background, after the client has acted on it."""

    def inject(self, headers: dict[str, str]) -> None:
        """Adds headers like `traceparent` to queue messages, stream records and calls, after `begin` of the operation.

        The caller's own headers win. The added ones are left out if they exceed a limit, or the broker is too old.
        """

    def extract(self, headers: Mapping[str, str]) -> Callable[[BaseException | None], None] | None:
        """Gets the headers of a message or call in its handler's task, which sees the context variables set here.

        What it returns is called when the handler ends, with its error.
        """

    def process(self, process: ProcessInfo) -> Callable[[BaseException | None], None] | None:
        """Called before each handler of a job or a call, in the handler's task and after `extract`.

        What it returns is called when the handler ends, with its error, and after a job's failure has been logged.
        """

    def step(self, step: StepInfo) -> Callable[[BaseException | None], None] | None:
        """Called before each try of a step's function, which sees the context variables set here.

        What it returns is called when the try ends, with its error. A step whose result is stored calls neither.
        """


def overridden(hooks: Hooks, name: str) -> Any:
    """Returns a hook if the program has one of that name, else None."""
    hook = getattr(hooks, name, None)
    return hook if callable(hook) and getattr(hook, "__func__", None) is not getattr(Hooks, name) else None
