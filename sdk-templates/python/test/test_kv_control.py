"""Changes, counters, reads of many keys and held keys, with a real broker."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from faults import Faults, faulty
from test_durable import connected, route

from fitzwire import Commit, ConfigError, FitzError, KvChange, SubscriptionLost, sync
from fitzwire._client import engine_of
from fitzwire._gen.kv import KV_EXTEND, KV_HOLD, KV_RELEASE, KV_SCAN
from fitzwire.testing import settle


async def hang(*_: object) -> Any:
    await asyncio.Event().wait()


def cut(faults: Faults) -> None:
    faults.tap.transport.close()


@pytest.mark.asyncio
async def test_a_watch_fetches_large_values_and_scans_only_once(broker: dict[str, str]) -> None:
    keys, large = route("kv"), bytes(100_000)
    async with faulty(broker) as (client, faults):
        tap, changes = faults.tap, client.kv.watch_prefix(keys, "a")
        assert await anext(changes) == []
        await client.commit(Commit().put(keys, "a1", "small").put(keys, "a2", large))
        assert await anext(changes) == [KvChange(b"a1", b"small"), KvChange(b"a2", large)]
        await client.kv.delete(keys, "a1")
        assert await anext(changes) == [KvChange(b"a1", b"", deleted=True)]
        assert len(tap.requests(KV_SCAN)) == 1
        await changes.aclose()


@pytest.mark.asyncio
async def test_a_drain_ends_a_waiting_watch_and_a_waiting_hold(broker: dict[str, str]) -> None:
    keys = route("kv")
    async with faulty(broker) as (client, _):
        await client.kv.put(keys, "taken", "")
        changes = client.kv.watch_prefix(keys, "")
        await anext(changes)
        watching, holding = (
            asyncio.ensure_future(anext(changes)),
            asyncio.create_task(client.kv.hold(keys, "taken", "", 9)),
        )
        await client.kv.get(keys, "taken")
        await client.drain()
        with pytest.raises(SubscriptionLost, match="client_closed"):
            await watching
        with pytest.raises(FitzError, match=r"kv\.hold .*conn\.closed"):
            await holding


@pytest.mark.asyncio
async def test_closing_the_client_releases_a_key_whose_grant_is_on_its_way(broker: dict[str, str]) -> None:
    keys = route("kv")
    async with connected(broker) as other, faulty(broker) as (client, faults):
        faults.tap.deaf = True
        holding = asyncio.create_task(client.kv.hold(keys, "k", "v", 60))
        await faults.tap.dropped.wait()
        faults.tap.deaf = False
        await client.aclose()
        with pytest.raises(FitzError, match=r"conn\.closed"):
            await holding
        assert await other.kv.get(keys, "k") is None


@pytest.mark.asyncio
async def test_a_hold_ends_with_its_wait_while_there_is_no_session(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        engine_of(client).options.dial = hang
        cut(faults)
        await faults.events["fitz.connection_lost"].get()
        began = faults.clock.now()
        with pytest.raises(FitzError, match=r"request\.timeout"):
            await faults.clock.until(client.kv.hold(route("kv"), "k", "v", 60, wait=2))
        assert faults.clock.now() - began == pytest.approx(2)


@pytest.mark.asyncio
async def test_the_log_and_the_error_of_a_lost_key_name_it(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    keys = route("kv")
    async with faulty(broker) as (client, faults):
        held = await client.kv.hold(keys, "leader", "", 3)
        await client.kv.delete(keys, "leader")
        faults.clock.advance(1.2)
        await faults.events["fitz.lease.lost"].get()
        for text in str(held.lost), caplog.messages[-1]:
            assert "held key 'leader'" in text and keys in text and "lease" not in text.replace("released", "")


@pytest.mark.asyncio
async def test_a_new_session_extends_at_once(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        held = await client.kv.hold(route("kv"), "k", "v", 60)
        cut(faults)
        await faults.reconnect()
        await settle()
        assert len(faults.tap.requests(KV_EXTEND)) == 1
        await faults.events["fitz.lease.renewed"].get()
        assert (held.state, held.remaining) == ("held", 55)


@pytest.mark.asyncio
async def test_a_grant_that_is_gone_before_its_confirmation_is_asked_for_anew(broker: dict[str, str]) -> None:
    keys = route("kv")
    async with connected(broker) as other, faulty(broker) as (client, faults):
        tap, replies = faults.tap, asyncio.Queue[bytes]()
        tap.received = replies.put_nowait  # pyright: ignore[reportAttributeAccessIssue]
        holding = asyncio.create_task(client.kv.hold(keys, "k", "v", 60))
        grant = await replies.get()
        await other.kv.delete(keys, "k")
        faults.clock.advance(1)
        del tap.received
        tap.received(grant)
        held, entry = await holding, await other.kv.get_entry(keys, "k")
        assert entry is not None and entry.version == held.version
        assert len({one.holder for one in tap.requests(KV_HOLD)}) == 2


@pytest.mark.asyncio
async def test_a_block_is_told_of_a_lost_key(broker: dict[str, str]) -> None:
    keys = route("kv")
    async with faulty(broker) as (client, faults):
        with pytest.raises(FitzError, match=r"kv\.hold_lost"):
            async with client.kv.hold(keys, "noticed", "", 3):
                await client.kv.delete(keys, "noticed")
                faults.clock.advance(1.2)
                await asyncio.Event().wait()
        assert faults.tap.requests(KV_RELEASE) == []
        with pytest.raises(FitzError, match=r"kv\.release .*kv\.hold_lost"):
            async with client.kv.hold(keys, "unnoticed", "", 3):
                await client.kv.put(keys, "unnoticed", "other")
        assert await client.kv.get(keys, "unnoticed") == b"other"


@pytest.mark.asyncio
async def test_invalid_arguments_are_named(broker: dict[str, str]) -> None:
    keys = route("kv")
    async with faulty(broker) as (client, faults):
        sent = len(faults.tap.sent)
        with pytest.raises(ConfigError, match="keys must be a list"):
            await client.kv.get_many(keys, "ab")
        with pytest.raises(ConfigError, match="kv_key_bytes_max"):
            await client.kv.get_many(keys, ["a", bytes(20_000)])
        with pytest.raises(ConfigError, match="value"):
            await client.kv.hold(keys, "k", bytes(70_000), 9)
        with pytest.raises(ConfigError, match="part 0: amount"):
            Commit().increment(keys, "k", 1 << 63)
        assert len(faults.tap.sent) == sent


def test_the_blocking_client_counts_reads_and_holds(broker: dict[str, str]) -> None:
    keys = route("kv")
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        assert client.kv.increment(keys, "n", 2) == 2
        assert client.commit(Commit().increment(keys, "n", -5)) == [-3]
        with client.kv.update(keys) as tx:
            tx.put_with_ttl("p", "", 60)
            tx.insert_with_ttl("i", "", 60)
        with client.kv.hold(keys, "h", "me", 60) as held:
            put, inserted, absent, own = client.kv.get_many(keys, iter("piah"))
            assert put and put.expires_at and inserted and inserted.expires_at and absent is None
            assert own and (own.version, held.key, held.state) == (held.version, b"h", "held")
        assert (held.state, held.wait_lost(), client.kv.get(keys, "h")) == ("released", None, None)
