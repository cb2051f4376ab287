from __future__ import annotations

from dataclasses import dataclass, replace

from .._base.failures import coded
from .._base.pattern import parse_route, parse_selector
from .._gen.names import ErrorCode
from .._gen.routes import RPC_ROUTES
from .._gen.rpc import (
    RPC_CALL,
    RPC_CANCEL,
    RPC_INVOKE,
    RPC_LIFECYCLE,
    RPC_RESPONSE,
    RPC_SUBSCRIBE_WORKER,
    RPC_UNSUBSCRIBE_WORKER,
    RpcCallRequest,
    RpcInvoke,
    RpcLifecycle,
    RpcNoteGiveUp,
    RpcResponse,
    RpcSignalStop,
    RpcStopReason,
    RpcSubscribeWorkerReply,
    RpcUnsubscribeWorkerReply,
)
from .._rpc.calls import uuid
from ._leases import Call, Registration, Session, record


@dataclass(eq=False, slots=True)
class Worker(Registration):
    credit: int


@dataclass(eq=False, slots=True)
class Job:
    request: RpcCallRequest
    caller: Session | None
    """None when it has given up."""
    worker: Worker | None = None
    """None while the call is in line."""
    id: str = ""
    """As the worker knows it."""


class Calls:
    """The calls of a broker, by the rules of docs/protocol/rpc.md. Deadlines are left to the callers."""

    def __init__(self) -> None:
        self._workers: list[Worker] = []  # in the order of their turns
        self._jobs: list[Job] = []
        self._count = 0

    def execute(self, session: Session, label: int, type: int, value: bytes) -> bool:
        """Executes a record. False: it is none that an SDK sends for calls."""
        if type == RPC_SUBSCRIBE_WORKER.type:
            request = RPC_SUBSCRIBE_WORKER.request.decode(value)
            pattern = parse_selector(RPC_ROUTES, request.pattern)
            self._workers.append(Worker(session, request.pattern, pattern, label, request.max_concurrent))
            Call(session, label, RPC_SUBSCRIBE_WORKER).reply(RpcSubscribeWorkerReply())
        elif type == RPC_UNSUBSCRIBE_WORKER.type:
            text = RPC_UNSUBSCRIBE_WORKER.request.decode(value).pattern
            self._workers = [one for one in self._workers if one.session is not session or one.selector != text]
            Call(session, label, RPC_UNSUBSCRIBE_WORKER).reply(RpcUnsubscribeWorkerReply())
        elif type == RPC_CALL.type:
            self._jobs.append(job := Job(RPC_CALL.request.decode(value), session))
            if not self._matching(job):
                self._fail(job, "rpc.route_not_registered", "no worker serves the route")
        elif type == RPC_RESPONSE.type:
            frame = RPC_RESPONSE.decode(value)
            job = next((job for job in self._jobs if job.id == frame.call_id), None)
            if job is not None and job.caller is not None:
                job.caller.send(record(RPC_RESPONSE, replace(frame, call_id=job.request.call_id)))
                if frame.last:
                    self._end(job)
        elif type == RPC_CANCEL.type:
            note = RPC_CANCEL.decode(value).note
            for job in list(self._jobs):
                if isinstance(note, RpcNoteGiveUp) and job.request.call_id == note.call_id:
                    self._cancel(job, RpcStopReason(note.reason))
                elif job.id == note.call_id:
                    self._end(job)
        else:
            return False
        self._dispatch()
        return True

    def leave(self, session: Session) -> None:
        """Ends the workers and the calls of a session (P-13, P-14)."""
        self._workers = [one for one in self._workers if one.session is not session]
        for job in list(self._jobs):
            if job.worker is not None and job.worker.session is session:
                self._fail(job, "rpc.worker_not_found", "the worker disconnected")
            elif job.caller is session:
                self._cancel(job, RpcStopReason.CALLER_GONE)

    def _matching(self, job: Job) -> list[Worker]:
        route = parse_route(RPC_ROUTES, job.request.route)
        return [one for one in self._workers if one.pattern.matches(route)]

    def _dispatch(self) -> None:
        for job in self._jobs:
            if job.worker is None and (worker := next((one for one in self._matching(job) if one.credit), None)):
                self._workers.remove(worker)
                self._workers.append(worker)
                self._count += 1
                worker.credit -= 1
                job.worker, job.id = worker, uuid(worker.id, self._count)
                invoke = RpcInvoke(call_id=job.id, route=job.request.route, body=job.request.body, ext=job.request.ext)
                worker.session.send(record(RPC_INVOKE, invoke))

    def _cancel(self, job: Job, reason: RpcStopReason) -> None:
        """The credit stays taken until the worker is done (P-32)."""
        job.caller = None
        if job.worker is None:
            return self._end(job)
        stop = RpcSignalStop(call_id=job.id, reason=reason)
        job.worker.session.send(record(RPC_LIFECYCLE, RpcLifecycle(signal=stop)))

    def _fail(self, job: Job, code: ErrorCode, text: str) -> None:
        if job.caller is not None:
            frame = RpcResponse(call_id=job.request.call_id, sequence=0, last=True, body=coded(code, text))
            job.caller.send(record(RPC_RESPONSE, frame))
        self._end(job)

    def _end(self, job: Job) -> None:
        self._jobs.remove(job)
        if job.worker is not None:
            job.worker.credit += 1
