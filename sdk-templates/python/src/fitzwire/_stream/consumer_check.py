"""Reports that the stream consumer of a contract's queue does not exist, until it does (PL-09)."""

from __future__ import annotations

from .._base.clock import sleep
from .._base.error import FitzError
from .._base.failures import is_transient
from .._base.telemetry import FitzEvent
from .._gen.defaults import STREAM_CONSUMER_CHECK_INTERVAL
from .._gen.stream_methods import StreamMethods
from .._queue.consumer import Consumer, QueueConsumer


def start_check(handle: QueueConsumer) -> None:
    """Checks in the background, at most until the worker takes nothing more."""
    consumer = handle._consumer  # pyright: ignore[reportPrivateUsage]
    task = consumer.engine.spawn(check(consumer))
    consumer.stopped.add_done_callback(lambda _: task.cancel())


async def check(consumer: Consumer) -> None:
    engine, queue = consumer.engine, consumer.selector
    while True:
        try:
            await StreamMethods(engine).consumer_info(queue)
            return
        except FitzError as error:
            if error.code == "stream.consumer_not_found":
                consumer.reporter.report(FitzEvent(name="fitz.stream.consumer_missing", route=queue, error=error))
            elif not is_transient(error):
                return
        await sleep(engine.clock, STREAM_CONSUMER_CHECK_INTERVAL)
