"""A job's ID as the string that JSON or a URL has made of it."""

from __future__ import annotations

import pytest

import fitzwire
import fitzwire.sync
from fitzwire import typed
from fitzwire.testing import run_flow


@pytest.mark.asyncio
async def test_calls_take_an_id_as_a_string(broker: dict[str, str]) -> None:
    route = "queue://ids/string/jobs"
    async with fitzwire.connect(broker["tcp"]) as client:
        jobs = typed.Queue(client, route, int, int)
        id = await jobs.send(1)
        text = str(id)
        await client.queue.set_priority(route, str(id), 3)
        await jobs.signal(str(id), "go", 1)
        assert ((await jobs.get(str(id))).id, (await jobs.wait(str(id), 0)).priority) == (id, 3)
        assert (await jobs.get("18446744073709551615")).state == "unknown"

        await client.queue.receive(route)
        child = await client.queue.send(route, "2", parent=fitzwire.QueueParent(route, text, "a"))
        parent = fitzwire.QueueParent(route, text, "b")
        assert parent.id == id
        await client.commit(fitzwire.Commit().send(route, fitzwire.QueueEntry(b"3"), parent=parent))
        assert (await client.queue.get(route, child)).parent == fitzwire.QueueParent(route, id, "a")
        await client.queue.cancel(route, str(id), force=True, free_slot=True)
        assert (await run_flow(client, route, str(id))).state == "cancelled"


def test_a_string_that_is_no_id_is_rejected(broker: dict[str, str]) -> None:
    route = "queue://ids/bad/jobs"
    with fitzwire.sync.connect(broker["tcp"]) as client:
        assert client.queue.get(route, str(client.queue.send(route, "1"))).state == "ready"
        for bad in "", "abc", " 1", "1\n", "-1", "+1", "1_0", "1.0", "\u0661", "18446744073709551616", "1" * 5000:
            with pytest.raises(fitzwire.ConfigError) as raised:
                client.queue.get(route, bad)
            assert raised.value.text.startswith("message_id must be an ID") and repr(bad[:40]) in raised.value.text
