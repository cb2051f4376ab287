"""The error of a worker that has stopped for good reaches a program that does not wait for it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from typing import Any

import pytest
from faults import Faults, faulty
from secured import Secured
from test_durable import route
from test_lockout import attempt, ignore

from fitzwire import AuthError, Client, ConnectionClosed, FitzError, QueueConsumer, connect, sync
from fitzwire._base.failures import failure
from fitzwire.sync._loop import Background
from fitzwire.testing import settle

WAIT = 20
STUCK = r"consumer\.stuck"


def start(client: Any, kind: str, handler: Any = ignore) -> Any:
    if kind == "stream":
        return client.stream.consume("stream://a/b/c", "queue://a/b/c", handler)
    return (client.queue.consume if kind == "queue" else client.rpc.serve)(f"{kind}://a/b/c", handler)


def expiring(secured: Secured, faults: Faults) -> dict[str, Any]:
    return {"token": secured.short_jwt(), "clock": faults.clock, "hooks": faults}


async def lock_out(secured: Secured, faults: Faults) -> None:
    secured.expire()
    await faults.events["fitz.connection_lost"].get()
    await attempt(faults)


def stop(consumer: QueueConsumer) -> None:
    consumer._consumer.fail(failure("consumer.stuck", "every handler is overdue"))  # pyright: ignore[reportPrivateUsage]


def is_cancelling() -> bool:
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0


@pytest.mark.asyncio
@pytest.mark.parametrize("kind", ["queue", "stream", "rpc"])
@pytest.mark.parametrize("form", ["block", "nested", "awaited"])
async def test_a_lockout_ends_an_endless_wait(secured: Secured, kind: str, form: str) -> None:
    faults, locking = Faults(), list[asyncio.Task[None]]()
    async with asyncio.timeout(WAIT) as limit:
        with pytest.raises(AuthError, match="expired"):
            async with connect(secured.url, **expiring(secured, faults)) as client, AsyncExitStack() as stack:
                await (start(client, kind) if form == "awaited" else stack.enter_async_context(start(client, kind)))
                async with client.queue.consume("queue://a/b/d", ignore) if form == "nested" else nullcontext():
                    locking.append(asyncio.create_task(lock_out(secured, faults)))
                    await asyncio.Event().wait()
        await locking[0]
    assert not limit.expired() and not is_cancelling()


@pytest.mark.asyncio
async def test_a_lockout_does_not_cancel_a_client_without_workers(secured: Secured) -> None:
    faults = Faults()
    async with asyncio.timeout(WAIT), connect(secured.url, **expiring(secured, faults)) as client:
        await (await start(client, "queue")).drain()
        await lock_out(secured, faults)
        with pytest.raises(ConnectionClosed):
            await client.kv.get("kv://a/b/c", "key")


@pytest.mark.asyncio
@pytest.mark.parametrize("early", [False, True])
async def test_a_failed_consumer_ends_its_block_and_leaves_the_client_open(broker: dict[str, str], early: bool) -> None:
    async with asyncio.timeout(WAIT), connect(broker["tcp"]) as client:
        consumer = await client.queue.consume(route("queue"), ignore)
        if early:
            stop(consumer)
        with pytest.raises(FitzError, match=STUCK):
            async with consumer:
                if not early:
                    stop(consumer)
                await settle()
                pytest.fail("the block continues")
        assert not is_cancelling() and await client.kv.get(route("kv"), "key") is None


@pytest.mark.asyncio
async def test_a_lifespan_keeps_its_client_and_raises_at_its_end(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    @asynccontextmanager
    async def lifespan() -> AsyncGenerator[tuple[Client, QueueConsumer]]:
        async with connect(broker["tcp"]) as client, client.queue.consume(route("queue"), ignore) as consumer:
            yield client, consumer

    served = False
    with pytest.raises(FitzError, match=STUCK):
        async with lifespan() as (client, consumer):
            stop(consumer)
            await settle()
            served = await client.kv.get(route("kv"), "key") is None
    assert served and "queue consumer stopped" in caplog.text


@pytest.mark.asyncio
async def test_a_block_whose_function_has_returned_is_not_cancelled(broker: dict[str, str]) -> None:
    async def startup() -> QueueConsumer:
        return await stack.enter_async_context(client.queue.consume(route("queue"), ignore))

    continued = False
    with pytest.raises(FitzError, match=STUCK):
        async with connect(broker["tcp"]) as client, AsyncExitStack() as stack:
            stop(await startup())
            await settle()
            continued = True
    assert continued


@pytest.mark.asyncio
@pytest.mark.parametrize("call", ["wait", "run_until_signal"])
async def test_a_call_that_raises_the_error_is_not_cancelled(broker: dict[str, str], call: str) -> None:
    caught = False
    async with asyncio.timeout(WAIT), connect(broker["tcp"]) as client:
        with pytest.raises(FitzError, match=STUCK):
            async with client.queue.consume(route("queue"), ignore) as consumer:
                asyncio.get_running_loop().call_soon(stop, consumer)
                with pytest.raises(FitzError, match=STUCK):
                    await (consumer.wait() if call == "wait" else client.run_until_signal())
                await settle()
                caught = True
    assert caught


@pytest.mark.asyncio
async def test_a_failure_does_not_cut_the_drain_of_an_inner_block_short(broker: dict[str, str]) -> None:
    queue, begun, finished = route("queue"), asyncio.Event(), asyncio.Event()

    async def handle(_: object) -> None:
        begun.set()
        await settle()
        stop(outer)
        await settle()
        finished.set()

    async with asyncio.timeout(WAIT), faulty(broker) as (client, _):
        with pytest.raises(FitzError, match=STUCK):
            async with client.queue.consume(route("queue"), ignore) as outer, client.queue.consume(queue, handle):
                await client.queue.send(queue, "")
                await begun.wait()
    assert finished.is_set()


@pytest.mark.asyncio
@pytest.mark.parametrize("ending", ["unobserved", "closed", "own error"])
async def test_the_end_of_a_client_raises_only_an_unobserved_error(broker: dict[str, str], ending: str) -> None:
    expected = {"unobserved": pytest.raises(FitzError, match=STUCK), "own error": pytest.raises(KeyError)}
    continued = False
    with expected.get(ending, nullcontext()):
        async with connect(broker["tcp"]) as client:
            stop(consumer := await client.queue.consume(route("queue"), ignore))
            await settle()
            continued = True
            if ending == "closed":
                await consumer.aclose()
            elif ending == "own error":
                raise KeyError
    assert continued


@pytest.mark.parametrize("kind", ["queue", "rpc"])
@pytest.mark.parametrize("observed", [False, True])
def test_the_end_of_a_blocking_client_raises_only_an_unobserved_error(
    secured: Secured, kind: str, observed: bool
) -> None:
    faults = Faults()
    with (
        nullcontext() if observed else pytest.raises(AuthError, match="expired"),
        sync.connect(secured.url, **expiring(secured, faults)) as client,
    ):
        worker = start(client, kind, print)
        Background.current().wait(lambda: lock_out(secured, faults), WAIT)
        if observed:
            with pytest.raises(AuthError), worker:
                pass
