"""The patterns of docs/guides/streams.md."""

from __future__ import annotations

import asyncio

import fitzwire

STATE = "kv://acme/shop/state"
VIEW = "kv://acme/shop/view"
EVENTS = "stream://acme/shop/events"
INVOICES = "queue://acme/shop/invoices"


async def order(client: fitzwire.Client, item: str) -> None:
    """Changes the state and appends the event, both or neither."""
    commit = fitzwire.Commit()
    commit.put(STATE, f"order/{item}", "open")
    commit.append(EVENTS, fitzwire.StreamEntry(item, type="ordered"))
    _, offset = await client.commit(commit)
    print("ordered", item, "at offset", offset)


async def project(client: fitzwire.Client) -> None:
    """Applies one further record to a view."""
    stored = await client.kv.get(VIEW, "position") or b""
    async for record in client.stream.follow("stream://acme/shop/*", cursor=stored.decode()):
        commit = fitzwire.Commit().put(VIEW, "latest", record.body).put(VIEW, "position", record.cursor)
        await client.commit(commit)
        print(f"projected {record.body.decode()}, position {record.position}")
        break  # a service would follow for ever


async def start_invoicing(client: fitzwire.Client) -> fitzwire.QueueConsumer:
    async def invoice(message: fitzwire.QueueMessage) -> None:
        # An exception retries the job, and its stream waits.
        print(f"invoice for {message.body.decode()}, offset {message.headers['fitz-offset']}")

    return await client.stream.consume(
        "stream://acme/shop/*", "queue://acme/shop/invoices", invoice, types=["ordered"], concurrency=8
    )


async def main() -> None:
    async with fitzwire.connect() as client:
        for item in ("tea", "milk"):
            await order(client, item)
        for _ in range(2):  # the second time goes on where the first has ended
            await project(client)
        consumer = await start_invoicing(client)
        while True:  # a service would call client.run_until_signal
            info = await client.stream.consumer_info(INVOICES)
            if info.lag == 0:
                break
            await asyncio.sleep(0.01)
        await consumer.drain()


if __name__ == "__main__":
    asyncio.run(main())
