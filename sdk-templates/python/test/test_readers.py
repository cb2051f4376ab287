from __future__ import annotations

import asyncio

import pytest
from faults import faulty
from network import Network

from fitzwire import FitzError, connect
from fitzwire.testing import ManualClock, settle

SELECTOR = "lease://a/b/*"


@pytest.mark.asyncio
async def test_a_cancelled_read_does_not_end_a_listing_silently() -> None:
    clock = ManualClock()
    broker = Network(clock)

    async def cancel_a_read() -> None:
        broker.black_hole(True)
        reading = asyncio.ensure_future(anext(listing))
        await settle()
        assert reading.cancel()
        await settle()
        broker.black_hole(False)

    async with connect(broker.url, dial=broker.dial, clock=clock) as client:
        kept = [await client.lease.acquire(f"lease://a/b/{number}", ttl=60) for number in range(3)]
        listing = aiter(client.lease.list(SELECTOR, page_size=1))
        await cancel_a_read()
        assert (await anext(listing)).route == kept[0].route
        await cancel_a_read()
        with pytest.raises(FitzError, match="cursor"):  # the broker has served that page (L-64)
            await anext(listing)


@pytest.mark.asyncio
async def test_a_reader_that_keeps_up_survives_a_burst(broker: dict[str, str]) -> None:
    async with faulty(broker) as (holder, faults), connect(broker["tcp"]) as client:
        kept = [await holder.lease.acquire(f"lease://readers/burst/{number}", ttl=600) for number in range(3000)]
        async with client.lease.subscribe("lease://readers/burst/*") as subscription:
            faults.tap.close()
            assert {(await anext(subscription)).route for _ in kept} == {lease.route for lease in kept}
