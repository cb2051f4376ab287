"""A client that closes in good order frees the jobs that it has received (Q-58), with a real broker."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from typing import Any

import pytest
from faults import faulty
from test_durable import route

import fitzwire
import fitzwire.sync
from fitzwire import Client, QueueMessage
from fitzwire._gen.queue import QUEUE_CLOSING
from fitzwire._gen.session import Goaway
from fitzwire.testing import settle


@pytest.mark.asyncio
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
@pytest.mark.parametrize("exclusive", [{"unique": "nightly"}, {"group": "ada"}])
async def test_a_close_frees_an_exclusive_job(broker: dict[str, str], shutdown: Any, exclusive: Any) -> None:
    jobs = route("queue")
    async with fitzwire.connect(broker["tcp"]) as other, fitzwire.connect(broker["tcp"]) as client:
        id = await other.queue.send(jobs, "import", **exclusive)
        assert len(await client.queue.receive(jobs, reservation=600)) == 1
        await shutdown(client)
        assert [message.id for message in await other.queue.receive(jobs, wait=20)] == [id]


def test_a_blocking_client_that_is_open_at_exit_frees_its_job(broker: dict[str, str]) -> None:
    jobs = route("queue")
    program = f"""
import fitzwire.sync
client = fitzwire.sync.connect({broker["tcp"]!r})
client.queue.send({jobs!r}, "", unique="nightly")
[message] = client.queue.receive({jobs!r}, reservation=600)
"""
    subprocess.run([sys.executable, "-c", program], check=True)
    with fitzwire.sync.connect(broker["tcp"]) as other:
        assert len(other.queue.receive(jobs, wait=20)) == 1


@pytest.mark.asyncio
async def test_a_client_that_has_only_consumed_sends_no_closing(broker: dict[str, str]) -> None:
    async def handle(_: QueueMessage) -> None:
        pass

    async with faulty(broker) as (client, faults):
        await client.queue.consume(route("queue"), handle)
    assert faults.tap.requests(QUEUE_CLOSING) == []


@pytest.mark.asyncio
@pytest.mark.parametrize("obstacle", ["goaway", "lost"])
async def test_closing_needs_a_session_that_stays(broker: dict[str, str], obstacle: str) -> None:
    async with faulty(broker) as (client, faults):
        await client.queue.receive(route("queue"))
        session: Any = client._engine.latest  # pyright: ignore[reportPrivateUsage]
        if obstacle == "goaway":
            session.leaving.set_result(Goaway(code=0, grace_ms=1000, reason=""))
        else:
            faults.tap.close()
            await faults.events["fitz.connection_lost"].get()
    assert faults.tap.requests(QUEUE_CLOSING) == []


@pytest.mark.asyncio
async def test_a_close_awaits_the_reply_for_half_of_its_time(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        await client.queue.receive(route("queue"))
        faults.tap.deaf = True
        closing = asyncio.create_task(client.aclose())
        await faults.tap.dropped.wait()
        await settle()
        assert len(faults.tap.requests(QUEUE_CLOSING)) == 1 and not closing.done()
        faults.clock.advance(2.5)
        await closing
