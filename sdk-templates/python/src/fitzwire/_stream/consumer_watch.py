"""Creates and watches the stream consumer that feeds a running `consume` (S-95, S-97)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Final, TypeAlias

from .._base.clock import sleep
from .._base.error import FitzError
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._durable.writing import resend_idempotent
from .._gen.defaults import GAP_BACKOFF
from .._queue.consumer import Consumer, QueueConsumer

Watch: TypeAlias = Callable[[bytes], Awaitable[bytes]]
"""Sends one WATCH_CONSUMER with a receipt, and returns the next receipt."""

GONE: Final = ("stream.consumer_not_found", "stream.consumer_conflict", "stream.invalid_setting")


async def ensure_consumer(
    engine: Engine, create: Callable[[], Awaitable[object]], first_watch: Callable[[], Awaitable[bytes]]
) -> bytes:
    """Creates the consumer and returns its first receipt.

    It starts over if the consumer is gone between the two requests.
    """

    async def declare() -> bytes:
        await create()
        return await first_watch()

    return await resend_idempotent(engine, declare, also="stream.consumer_not_found")


def start_watch(handle: QueueConsumer, watch: Watch, receipt: bytes) -> None:
    """Keeps one watch in flight until the consumer takes nothing more."""
    consumer = handle._consumer  # pyright: ignore[reportPrivateUsage]
    task = consumer.engine.spawn(watch_forever(consumer, watch, receipt))
    consumer.stopped.add_done_callback(lambda _: task.cancel())


async def watch_forever(consumer: Consumer, watch: Watch, receipt: bytes) -> None:
    """Stops the consumer when its stream consumer is gone for good."""
    engine, failures = consumer.engine, 0
    while not consumer.stopped.done():
        try:
            receipt, failures = await watch(receipt), 0
        except FitzError as error:
            if consumer.stopped.done():
                return
            if error.code in GONE:
                consumer.fail(error)
                return
            if error.code.startswith(("stream.", "storage.")):
                event = FitzEvent(name="fitz.queue.request_failed", route=consumer.selector, error=error)
                consumer.reporter.report(event)
            await sleep(engine.clock, engine.delay(GAP_BACKOFF, failures))
            failures += 1
