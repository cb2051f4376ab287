from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from typing import Any, TypeAlias, TypeVar

from .._base.error import FitzError, changed
from .._base.failures import code_of, failure, is_unsent, naming
from .._base.operation import Named, OneWay, Operation
from .._core.engine import Engine
from .._core.service import Service
from .._core.session import Call, Session, encode
from .levels import Writes
from .writing import BUSY_OR_LOST, resending

Q = TypeVar("Q")
A = TypeVar("A")
R = TypeVar("R")

Prepare: TypeAlias = Callable[[Q], Awaitable[Q]]
"""Completes a write when it has its turn, for example by uploading its value."""


class Transactions(Service):
    """Counts the open transactions of each session, which a client that leaves it waits for."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self._open: Counter[Session] = Counter()

    def count(self, session: Session, change: int) -> None:
        self._open[session] += change
        if self._open[session] == 0:
            del self._open[session]
        session.settle()

    def busy(self, session: Session) -> bool:
        return session in self._open


@contextmanager
def transacting(engine: Engine, op: Named, route: str) -> Generator[Transaction]:
    """Yields a transaction that is to begin, and rolls it back unless the block commits it (K-30, S-60).

    Its end waits for nothing, so that neither a cancellation nor the closing of a generator can keep it open.
    """
    with engine.operating(op, route, own=False):
        transaction = Transaction(engine, op, route)
        try:
            yield transaction
        finally:
            transaction.end()


class Transaction:
    """A transaction of KV or an append session of a stream. It belongs to one session."""

    session: Session

    def __init__(self, engine: Engine, op: Named, route: str) -> None:
        self.op = op
        self.route = route
        self._engine = engine
        self._turn = asyncio.Lock()  # held during an operation
        self._writes: deque[tuple[Operation[Any, Any], Call]] = deque()  # not confirmed, the oldest first
        self._error: FitzError | None = None  # why nothing more can be done in it
        self._roll_back: Callable[[], None] | None = None  # None: it has not begun
        self._committed = False

    async def begin(
        self, op: Operation[Q, A], request_for: Callable[[int], Q], rollback: OneWay[R], undo: Callable[[A], R]
    ) -> A:
        """Opens the transaction. request_for gets the wait in milliseconds, and undo makes the ROLLBACK of a reply."""

        async def send(session: Session, request: Q) -> A:
            self.session = session
            value = encode(op, request)
            session.require(op, request)
            return await self._begin(op, value, lambda begun: session.insist(rollback, undo(begun)))

        with naming(self.op, self.route):
            return await resending(self._engine, op, request_for, send, BUSY_OR_LOST)

    async def _begin(self, op: Operation[Q, A], value: bytes, roll_back: Callable[[A], None]) -> A:
        def unwanted(reply: bytes) -> None:
            with suppress(ValueError):  # a refusal
                roll_back(op.reply.decode(reply))

        self._count(1)
        try:
            begun = await self._exchange(op, Call(op, value, unwanted=unwanted))
        except BaseException:
            self._count(-1)
            raise
        self._roll_back = lambda: roll_back(begun)
        return begun

    def _count(self, change: int) -> None:
        self._engine.state(Transactions).count(self.session, change)

    async def _exchange(self, op: Operation[Q, A], call: Call, commits: bool = False) -> A:
        with self._rejecting(commits):
            return self.session.success(op, await self.session.call(call, self._engine.request_timeout))

    @contextmanager
    def _rejecting(self, commits: bool = False) -> Generator[None]:
        """Says in the error of a request that nothing is applied, which only that of a COMMIT may not know (K-31)."""
        try:
            yield
        except FitzError as error:
            if is_unsent(error) and self.session.over is not None:
                raise changed(self.session.over, outcome="rejected") from self.session.over.__cause__
            raise changed(error, outcome=error.outcome if commits else "rejected") from error.__cause__

    @contextmanager
    def writing(self) -> Generator[None]:
        """Lets everything that follows fail when the block does, other than with `kv.key_exists` (K-32)."""
        with naming(self.op, self.route):
            try:
                yield
            except BaseException as error:
                if self._error is None and code_of(error) != "kv.key_exists":
                    given_up = failure("handle.stale", "a write in the transaction was cancelled")
                    self._stop(error if isinstance(error, FitzError) else given_up)
                raise

    async def write(self, op: Operation[Q, A], request: Q, prepare: Prepare[Q] | None = None) -> None:
        """Sends a request without waiting for its reply. Unconfirmed writes take half of the requests in flight."""
        async with self._turn:
            with self.writing():
                await self._confirm(max(self._engine.options.in_flight // 2 - 1, 0))
                call = Call(op, encode(op, await self._prepared(request, prepare)))
                self.session.submit(call)
                self._writes.append((op, call))
                with self._rejecting():
                    await self.session.sent(call)

    async def _prepared(self, request: Q, prepare: Prepare[Q] | None) -> Q:
        if prepare is not None:
            request = await prepare(request)
            if self._error is not None:  # the block has ended meanwhile
                raise changed(self._error)
        return request

    async def _confirm(self, most: int = 0) -> None:
        """Waits until no more than so many writes are without their success."""
        with self.writing():
            self._engine.check_process()
            while len(self._writes) > most:
                op, call = self._writes.popleft()
                with self._rejecting():
                    self.session.success(op, await self.session.answer(call, self._engine.request_timeout))
            if self._error is not None:
                raise changed(self._error)

    async def confirm(self) -> None:
        """Raises the failure of a write, if there is one."""
        async with self._turn:
            await self._confirm()

    async def ask(self, op: Operation[Q, A], request: Q, prepare: Prepare[Q] | None = None) -> A:
        """Sends a request when every write before it has succeeded, and returns its reply."""
        async with self._turn:
            await self._confirm()
            with naming(self.op, self.route):
                return await self._exchange(op, Call(op, encode(op, await self._prepared(request, prepare))))

    async def commit(self, op: Operation[Q, A], request: Q) -> None:
        async with self._turn:
            await self._confirm()
            with naming(self.op, self.route):
                await self._exchange(op, Call(op, encode(op, request)), commits=True)
            self._committed = True
            self._engine.state(Writes).count += 1

    def _stop(self, error: FitzError) -> None:
        self._error = error
        while self._writes:
            _, call = self._writes.pop()  # first those that wait to be sent, so that none gets the place of another
            self.session.give_up(call, error)
            call.reply.exception()  # nobody waits for it

    def end(self) -> None:
        """Rolls back what is not committed, also behind a COMMIT that has failed: that may not have been accepted."""
        self._stop(failure("handle.stale", "the transaction has ended"))
        if self._roll_back is not None:
            if not self._committed:
                self._roll_back()
            self._count(-1)
