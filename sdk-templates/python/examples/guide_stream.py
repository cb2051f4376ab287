"""The patterns of docs/guides/streams.md."""

from __future__ import annotations

import asyncio

import fitzwire

STATE = "kv://acme/shop/state"
VIEW = "kv://acme/shop/view"
EVENTS = "stream://acme/shop/events"
INVOICES = "queue://acme/shop/invoices"


async def order(kv: fitzwire.KvClient, item: str) -> None:
    """Changes the state and notes the event in one transaction. Events are numbered like the offsets of their log."""
    async with kv.update(STATE) as tx:
        number = int(await tx.get("events") or 0)
        await tx.put(f"order/{item}", "open")
        await tx.put(f"outbox/{number:020}", item)
        await tx.put("events", str(number + 1))


async def relay(client: fitzwire.Client) -> None:
    """Moves the outbox into the log. After a crash at any place it runs again, and no event is there twice."""
    info = await client.stream.info(EVENTS)
    writer = client.stream.writer(EVENTS, info.next)
    async for pair in client.kv.scan(STATE, prefix="outbox/", start=f"outbox/{info.next:020}"):
        offset = await writer.append(fitzwire.StreamEntry(pair.value, type="ordered"))
        print("relayed", pair.value.decode(), "to offset", offset)
    async with client.kv.update(STATE) as tx:
        await tx.delete_range("outbox/", f"outbox/{writer.offset:020}")


async def project(client: fitzwire.Client) -> None:
    """Applies one further record to a view."""
    position = int(await client.kv.get(VIEW, "position") or 0)
    async for record in client.stream.follow("stream://acme/shop/*", from_=position):
        async with client.kv.update(VIEW, buffered=True) as tx:
            await tx.put("latest", record.body)
            await tx.put("position", str(record.position))
        print(f"projected {record.body.decode()}, position {record.position}")
        break  # a service would follow for ever


async def replay(client: fitzwire.Client) -> None:
    """Makes a message of every record of one type."""
    reader = client.stream.read("stream://acme/shop/*", types=["ordered"])
    async for record in reader:
        await client.queue.send(INVOICES, record.body)
    print("replayed up to position", reader.position)


async def main() -> None:
    async with fitzwire.connect() as client:
        for item in ("tea", "milk"):
            await order(client.kv, item)
        for _ in range(2):  # the second time finds nothing to do
            await relay(client)
        for _ in range(2):  # the second time goes on where the first has ended
            await project(client)
        await replay(client)
        for message in await client.queue.receive(INVOICES, count=10):
            print("invoice for", message.body.decode())
            await message.complete()


if __name__ == "__main__":
    asyncio.run(main())
