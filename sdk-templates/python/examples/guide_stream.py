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
    position = int(await client.kv.get(VIEW, "position") or 0)
    async for record in client.stream.follow("stream://acme/shop/*", from_=position):
        commit = fitzwire.Commit().put(VIEW, "latest", record.body).put(VIEW, "position", str(record.position))
        await client.commit(commit)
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
            await order(client, item)
        for _ in range(2):  # the second time goes on where the first has ended
            await project(client)
        await replay(client)
        for message in await client.queue.receive(INVOICES, count=10):
            print("invoice for", message.body.decode())
            await message.complete()


if __name__ == "__main__":
    asyncio.run(main())
