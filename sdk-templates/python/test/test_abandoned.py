"""A program learns of the messages that its outboxes abandon: from a close, or from its exit status."""

from __future__ import annotations

import asyncio

import pytest
from faults import Faults, faulty
from test_durable import route
from test_sync_process import run

from fitzwire import Client, Outbox, QueueError

# Its clients lose their connection for good, and then put three messages into an outbox.
PRELUDE = """
import asyncio, atexit, multiprocessing, os, sys, warnings
import fitzwire, fitzwire.sync
from fitzwire._client import engine_of

warnings.simplefilter("ignore")
sys.stderr = sys.stdout

async def strand(client):
    engine = engine_of(client)
    engine.stop_reconnecting()
    engine.retire(engine.latest)
    outbox = client.queue.outbox("queue://abandoned/a/b")
    for _ in range(3):
        await outbox.put("")

def stranded():
    client = fitzwire.sync.connect()
    client._connection.run(strand)
    return client
"""


async def strand(client: Client, faults: Faults) -> Outbox:
    """Returns an outbox with one message that cannot be sent."""
    outbox = client.queue.outbox(route("queue"))
    faults.tap.close()
    await faults.events["fitz.connection_lost"].get()
    await outbox.put("")
    return outbox


@pytest.mark.asyncio
async def test_an_error_of_the_block_is_not_hidden(broker: dict[str, str]) -> None:
    with pytest.raises(KeyError, match=r"outbox\.abandoned"):  # in a note
        async with faulty(broker) as (client, faults):
            await strand(client, faults)
            raise KeyError


@pytest.mark.asyncio
async def test_a_cancelled_drain_leaves_the_count_to_the_close(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        await strand(client, faults)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.drain(), 0.001)
        with pytest.raises(QueueError, match=r"outbox\.abandoned.* 1 of"):
            await client.aclose()


@pytest.mark.asyncio
async def test_a_close_logs_unconfirmed_notices(broker: dict[str, str], caplog: pytest.LogCaptureFixture) -> None:
    for lost in False, True:
        async with faulty(broker) as (client, faults):
            await client.notice.publish(route("notice"), "")
            if lost:
                faults.tap.deaf = True
                faults.tap.close()
        assert ("has not confirmed all of its notices" in caplog.text) is lost


@pytest.mark.parametrize(
    ("program", "status"),
    [
        ("client = stranded()", 120),
        ("async def main(): await strand(await fitzwire.connect())\nasyncio.run(main())", 120),
        ("with stranded(): sys.exit(0)", 120),
        ("with stranded(): sys.exit(3)", 3),
        ("with stranded(): pass", 1),
        ("try: stranded().close()\nexcept fitzwire.QueueError: pass", 0),
        (
            "p = multiprocessing.get_context('fork').Process(target=stranded)\np.start(); p.join(); exit(p.exitcode)",
            120,
        ),
    ],
)
def test_the_exit_status_tells_what_no_close_has(broker: dict[str, str], program: str, status: int) -> None:
    early = "import atexit; atexit.register(print, 'cleaned up')"  # it runs after the SDK's function
    lines = run(broker, program, early + PRELUDE, status)
    assert any("outbox abandoned messages (count 3)" in line for line in lines) and lines[-1] == "cleaned up"
