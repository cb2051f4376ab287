"""The three ways in which a client stops using a session. The order of their steps is the contract."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from ._base.clock import Seconds, first
from ._base.error import FitzError
from ._base.failures import failure
from ._core.engine import Engine
from ._core.holders import ENCLOSING, Holders
from ._core.session import Session
from ._core.supervisor import Supervisor
from ._gen.defaults import DRAIN_HOLDER_FACTOR
from ._kv.held import Holds
from ._lease.handle import Leases
from ._lease.observer import Observers
from ._notice.publisher import Publisher
from ._queue.closing import Closing
from ._queue.consumer import Consumers
from ._queue.outbox_sender import Outboxes
from ._rpc.calls import Rpc
from ._transfer.link import Link


async def leave(engine: Engine, session: Session, goaway: FitzError, late: Seconds) -> None:
    """Finishes the work in flight of a session that the broker will close, at most until an instant (W-67).

    Queue handlers are not waited for: their reservations are stored, and resume in the next session.
    """
    rpc, consumers = engine.state(Rpc), engine.state(Consumers)
    rpc.calls(session).withdraw()
    session.finishing.set_result(None)
    for consumer in list(consumers.running):
        consumer.leave()
    for worker in list(rpc.workers):  # first: handlers may need the session
        await worker.idle(late, session.ended)
    # Beyond the grace period: a broker that has to close the session makes its successor wait for the holders (W-37).
    blocks_late = max(late, engine.clock.now()) + engine.close_timeout
    await engine.state(Holders).part(session, goaway, blocks_late)  # next: their last writes need the session (L-109)
    await engine.state(Leases).await_releases(session, blocks_late)
    await consumers.await_replies(session, late)
    engine.retire(session)
    if session.over is None:
        await first(engine.clock, max(late - engine.clock.now(), 0), session.ended, session.quiet())
        await engine.window.confirm(late)  # the next flush reports a failure
        await consumers.await_replies(session, late)  # for handlers that have returned meanwhile


def cleanup_time(engine: Engine) -> Seconds:
    """Returns how long a close waits for the handlers and the blocks that it has cancelled."""
    return engine.close_timeout / 4


def drain_time(engine: Engine) -> Seconds:
    """Returns how long a drain without a time limit waits for the blocks that it has cancelled."""
    return engine.close_timeout * DRAIN_HOLDER_FACTOR


async def from_signal_handler(engine: Engine, shut_down: Callable[[], Awaitable[None]], time: Seconds) -> None:
    """Runs a shutdown for a signal handler, but returns before the release under a block that it has interrupted.

    That block continues only when the handler returns. It then has so much time to end.
    """
    holders = engine.state(Holders)
    if not holders.mark_interrupted(time):
        return await shut_down()
    ENCLOSING.set(())  # only in this task's copy of the context
    running = asyncio.ensure_future(shut_down())
    try:
        await first(engine.clock, None, running, holders.resumed)
    finally:
        running.cancel()
        engine.close()  # also if the task had not started
    if running.done():
        running.result()


async def drain(engine: Engine, limited: bool = False) -> None:
    """Waits for the work that has begun, and then closes the client, also when it is cancelled.

    limited says that the caller cancels it at a time limit, until which the blocks of leases and keys may run.
    """
    engine.check_process()
    with engine.state(Holders).excusing_caller(), engine.state(Supervisor).draining():
        try:
            await finish_work(engine, limited)
        finally:
            closing = engine.close()
        await asyncio.shield(closing)


async def finish_work(engine: Engine, limited: bool) -> None:
    outboxes, holders = engine.state(Outboxes), engine.state(Holders)
    closed = failure("conn.closed", "the client was closed")
    serving = [worker.drain() for worker in list(engine.state(Rpc).workers)]
    serving += [consumer.drain(closed) for consumer in list(engine.state(Consumers).running)]
    for drained in serving:  # first: handlers may need the client, and the leases
        await first(engine.clock, None, drained, engine.life)
    holders.dismiss_others(closed)  # next: a leader's last write may need the client, and an outbox
    await holders.wait(None if limited else engine.clock.now() + drain_time(engine))
    if engine.closed is None:  # or a close has taken over, with its own deadline
        holders.release_overdue(closed)
    outboxes.sealed = closed
    for sender in list(outboxes.holding):
        await sender.drain(closed)
    reject_new_work(engine)
    engine.set_status("draining")
    if engine.latest is not None and engine.latest.over is None:
        await first(engine.clock, None, engine.latest.quiet(), engine.latest.ended)
    await engine.state(Link).quiet()


async def await_close(engine: Engine) -> None:
    """Closes the client and waits for that. The close continues if this is cancelled."""
    closing = engine.close()
    with engine.state(Holders).excusing_caller():
        await asyncio.shield(closing)


async def close(engine: Engine) -> None:
    """Ends everything within the close timeout. `Engine.close` runs it once, in a task of its own."""
    clock, timeout = engine.clock, engine.close_timeout
    consumers, holders, link = engine.state(Consumers), engine.state(Holders), engine.state(Link)
    closed, begun = reject_new_work(engine), clock.now()
    holders.dismiss_all(closed)
    engine.state(Holds).close(closed)
    engine.state(Leases).close(closed)
    await holders.wait(begun + cleanup_time(engine))
    holders.release_overdue(closed)
    await consumers.end_jobs(begun + cleanup_time(engine))
    holders.release_rest()
    if (session := engine.latest) is not None:
        # A broker that does not answer gets half of the close timeout for releases, outcomes, outboxes and notices.
        late = begun + timeout / 2
        await engine.state(Leases).await_releases(session, late)
        await consumers.await_replies(session, late)
        await engine.state(Holds).await_releases(session, late)
        for sender in list(engine.state(Outboxes).holding):
            await sender.flush(closed, late)
        await engine.window.confirm(late)  # a program that must know calls flush
        await engine.state(Closing).announce(engine.latest or session, late)
    engine.life.set_result(None)
    for consumer in list(consumers.running):
        consumer.outcomes.abandon()
    if holders.any_interrupted and session is not None:
        await finish_interrupted(engine, engine.latest or session, closed)
    engine.stop_reconnecting()
    link.close(closed)  # first, or transfers would see the end of their ticket as a lost connection
    if session is not None:
        await session.leave(closed)
    engine.state(Publisher).report_unconfirmed()
    await link.wait_closed()
    await engine.cancel_tasks()
    end = clock.now() + cleanup_time(engine)
    for worker in list(engine.state(Rpc).workers):  # the handlers are cancelled and clean up
        await first(clock, end - clock.now(), worker.drain())
    engine.set_status("closed", reason=engine.expired or closed)
    engine.state(Supervisor).interrupt()


async def finish_interrupted(engine: Engine, session: Session, closed: FitzError) -> None:
    """Keeps the session only for the leases and keys of the blocks that a signal handler has interrupted."""
    session.abandon_work(closed)  # a block cannot end while it waits in a receive or a subscription
    await engine.state(Holders).wait_for_interrupted(closed)
    late = engine.clock.now() + cleanup_time(engine)
    await engine.state(Leases).await_releases(session, late)
    await engine.state(Holds).await_releases(session, late)


def reject_new_work(engine: Engine) -> FitzError:
    """Lets nothing new begin, and cancels the handlers. Returns the error that new calls fail with."""
    closed = engine.closed = engine.closed or failure("conn.closed", "the client was closed")
    outboxes = engine.state(Outboxes)
    outboxes.sealed = closed
    for sender in list(outboxes.holding):
        sender.seal(closed)
    engine.moved.ring()
    engine.window.wake()
    for close_observer in list(engine.state(Observers).closers):
        close_observer()
    for worker in list(engine.state(Rpc).workers):
        if engine.expired is not None:
            worker.lock_out(engine.expired)
        worker.close()
    for consumer in list(engine.state(Consumers).running):
        if engine.expired is not None:
            consumer.lock_out(engine.expired)
        consumer.close(closed)
    return closed
