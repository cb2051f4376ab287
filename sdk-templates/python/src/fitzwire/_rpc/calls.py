from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from .._base.channel import Channel
from .._base.clock import Scope
from .._base.error import FitzError, changed
from .._base.failures import coded, failure, refused, violation
from .._core.service import Service
from .._core.session import Session, decode, record
from .._gen.bounds import RPC_RESPONSE_BODY_MAX, SDK_ANSWER_BYTES_MAX, SDK_FRAME_OVERHEAD
from .._gen.rpc import (
    RPC_CALL,
    RPC_CANCEL,
    RPC_INVOKE,
    RPC_LIFECYCLE,
    RPC_RESPONSE,
    RPC_UNSUBSCRIBE_WORKER,
    RpcCallerReason,
    RpcCancel,
    RpcInvoke,
    RpcNoteGiveUp,
    RpcResponse,
    RpcSignalStop,
    RpcUnsubscribeWorkerRequest,
)
from .._gen.session import Capability
from .invocation import Invocation, failure_in

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .worker import Worker

HALF_DIGITS: Final = 16


def uuid(high: int, low: int) -> str:
    return f"{high:0{HALF_DIGITS}x}{low:0{HALF_DIGITS}x}"


class Answered(Exception):
    """Stops the pipes of a call that has ended. It is no failure of theirs."""


@dataclass(eq=False, slots=True)
class Outgoing:
    """A call of this client."""

    frames: Channel[RpcResponse]
    id: str = uuid(0, 0)
    session: Session | None = None
    """None before it is sent and behind its end."""
    sequence: int = 0
    unread: int = 0
    """Bytes, as P-42 counts them."""
    stop_timer: Callable[[], None] = lambda: None
    over: bool = False
    error: FitzError | None = None
    turned_away_by: Session | None = None
    """The session that has rejected it after GOAWAY, so that it may be resent (P-43)."""
    writing: Scope | None = None
    """Of the task that writes its pipes."""
    reading: Scope | None = None
    """Of the transfers of the frame that is being read."""

    def responded(self, frame: RpcResponse) -> None:
        if frame.last and (refusal := failure_in(frame.body)) is not None:
            error, session = refused(RPC_CALL.name, RPC_CALL.domain, refusal), self.session
            if error.code == "rpc.backpressure" and self.sequence == 0 and session and session.leaving.done():
                self.turned_away_by = session
            return self.end(error)
        if frame.sequence != self.sequence:
            raise violation("a response frame is out of sequence")
        self.sequence += 1
        if frame.body or frame.files or not frame.last:
            self.unread += len(frame.body) + SDK_FRAME_OVERHEAD
            if self.unread > SDK_ANSWER_BYTES_MAX:
                return self.cancel(failure("request.overload", "too much of the response is unread", outcome="unknown"))
            self.frames.offer(frame)
        if frame.last:
            self.end()

    def overdue(self) -> None:
        outcome = "rejected" if self.session is None else "unknown"
        self.cancel(failure("request.timeout", "no reply in time", outcome=outcome), RpcCallerReason.DEADLINE)

    def cancel(self, error: FitzError | None = None, reason: RpcCallerReason = RpcCallerReason.REQUESTED) -> None:
        """Ends the call and tells the broker, if that has it."""
        if self.session is not None:
            self.session.tell(record(RPC_CANCEL, RpcCancel(note=RpcNoteGiveUp(call_id=self.id, reason=reason))))
        if not self.over:
            self.end(error)

    def end(self, error: FitzError | None = None) -> None:
        session, self.session = self.session, None
        self.over, self.error = True, error
        self.stop_timer()
        self.frames.end(error)
        if self.writing is not None:
            self.writing.end(Answered())
        if self.reading is not None and error is not None and not error.from_broker:
            self.reading.end(error)  # frames that precede a worker's failure are still delivered
        if session is not None:
            del calls_in(session).outgoing[self.id]
            session.settle()


class Enlistment:
    """The registration of a worker in one session, from its 300 to the reply of its 301."""

    def __init__(self, worker: Worker, session: Session, label: int) -> None:
        self.worker = worker
        self._session = session
        self._label = label
        self._withdrawn = False
        calls_in(session).enlisted[label] = self
        worker.enlistments.add(self)

    def withdraw(self) -> None:
        """Sends 301, once. Calls may come until its reply."""
        if not self._withdrawn:
            self._withdrawn = True
            value = RPC_UNSUBSCRIBE_WORKER.request.encode(RpcUnsubscribeWorkerRequest(pattern=self.worker.pattern))
            self._session.post(RPC_UNSUBSCRIBE_WORKER, value, lambda _: self.end())

    def end(self) -> None:
        del calls_in(self._session).enlisted[self._label]
        self.worker.enlistments.remove(self)
        self.worker.settle()


class Calls:
    """The calls, workers and handlers of one session."""

    def __init__(self, session: Session) -> None:
        self.outgoing: dict[str, Outgoing] = {}
        self.enlisted: dict[int, Enlistment] = {}
        """By the label of their 300, with which the ids of their calls begin (P-10)."""
        self.invocations: dict[str, Invocation] = {}
        self._session = session
        self._count = 0

    def check_support(self) -> None:
        if not self._session.capabilities & Capability.RPC_CANCELLATION:
            raise failure("conn.unsupported", "the broker does not support RPC cancellation")

    def next_id(self) -> str:
        lifecycle = self._session.hello.lifecycle
        self._count += 1
        return uuid(lifecycle.session_incarnation if lifecycle else 0, self._count)

    def withdraw(self) -> None:
        """Lets a session that is being left get no more calls."""
        for enlistment in self.enlisted.values():
            enlistment.withdraw()

    def received(self, type: int, value: bytes) -> None:
        if type == RPC_RESPONSE.type:
            frame = decode(RPC_RESPONSE, value, "a frame of an answer")
            if call := self.outgoing.get(frame.call_id):  # otherwise it was cancelled
                call.responded(frame)
        elif type == RPC_INVOKE.type:
            self._invoked(decode(RPC_INVOKE, value, "a call"))
        else:
            signal = decode(RPC_LIFECYCLE, value, "a signal of a call").signal
            if isinstance(signal, RpcSignalStop) and (invocation := self.invocations.get(signal.call_id)):
                invocation.cancel()

    def _invoked(self, invoke: RpcInvoke) -> None:
        if invoke.call_id in self.invocations:
            raise violation("a duplicate id of a running call")
        invocation = self.invocations[invoke.call_id] = Invocation(self._session, invoke, self.invocations)
        enlistment = self.enlisted.get(int(invoke.call_id[:HALF_DIGITS], 16))
        if enlistment is None or not enlistment.worker.take(invocation):
            self._session.check_backlog("calls")
            invocation.finish(coded("rpc.backpressure", "the worker is not accepting calls"))

    def end(self, error: FitzError) -> None:
        """Ends everything with the session (P-43)."""
        for call in list(self.outgoing.values()):
            call.end(error)
        for enlistment in list(self.enlisted.values()):
            enlistment.end()
        while self.invocations:
            self.invocations.popitem()[1].cancel()


class Rpc(Service):
    """The workers of one client, and the calls of each of its sessions."""

    receives = (RPC_RESPONSE.type, RPC_INVOKE.type, RPC_LIFECYCLE.type)

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.workers: set[Worker] = set()
        """Until their last handler has ended."""
        self._calls: dict[Session, Calls] = {}

    def calls(self, session: Session) -> Calls:
        """Returns the calls of a session. One that has ended has none, and is not remembered."""
        calls = self._calls.get(session)
        if calls is None:
            calls = Calls(session)
            if session.over is None:
                self._calls[session] = calls
        return calls

    def received(self, session: Session, type: int, value: bytes) -> None:
        self.calls(session).received(type, value)

    def busy(self, session: Session) -> bool:
        """A client that leaves a session waits for the answers to its own calls (P-46)."""
        return bool(self.calls(session).outgoing)

    def unsent_max(self) -> int:
        return sum(worker.options.concurrency for worker in self.workers) * RPC_RESPONSE_BODY_MAX

    def ended(self, session: Session, reason: FitzError) -> None:
        if session in self._calls:
            self._calls[session].end(changed(reason, outcome="unknown"))
            del self._calls[session]


def calls_in(session: Session) -> Calls:
    return session.engine.state(Rpc).calls(session)
