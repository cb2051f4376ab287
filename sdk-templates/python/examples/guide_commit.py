"""The patterns of docs/guides/commits.md."""

import asyncio

import fitzwire


async def place(client: fitzwire.Client) -> None:
    commit = fitzwire.Commit()
    commit.insert("kv://acme/shop/orders", "17", "open")
    commit.append("stream://acme/shop/events", fitzwire.StreamEntry("17", type="ordered"))
    commit.send("queue://acme/shop/packing", fitzwire.QueueEntry("17"))
    try:
        results = await client.commit(commit)
        print("the job is message", results[2])
    except fitzwire.KvError as error:
        if error.code != "kv.key_exists":
            raise
        print("placed before, so no event and no job were added")


async def start_worker(client: fitzwire.Client) -> None:
    stock = "kv://acme/shop/stock"

    async def restock(message: fitzwire.QueueMessage) -> None:
        while True:
            entry = await client.kv.get_entry(stock, message.body)
            count, version = (int(entry.value), entry.version) if entry else (0, 0)
            try:
                await message.commit(fitzwire.Commit().put(stock, message.body, str(count + 1), if_version=version))
                return
            except fitzwire.FitzError as error:
                if error.code == "queue.message_not_found":
                    return  # another delivery has committed
                if error.code != "kv.version_conflict":
                    raise

    await client.queue.consume("queue://acme/shop/restock", restock)


async def restock_twice(client: fitzwire.Client) -> None:
    for _ in range(2):
        await client.queue.send("queue://acme/shop/restock", "tea")
    async for changes in client.kv.watch_prefix("kv://acme/shop/stock", "tea"):
        if any(change.value == b"2" for change in changes):
            print("2 in stock")
            return


async def invoice(client: fitzwire.Client) -> None:
    state = "kv://acme/shop/invoicing"
    stored = await client.kv.get_entry(state, "position")
    cursor, version = (stored.value.decode(), stored.version) if stored else ("", 0)
    reader = client.stream.read("stream://acme/shop/*", cursor=cursor)  # a service would follow
    async for record in reader:
        commit = fitzwire.Commit()
        commit.put(state, "position", record.cursor, if_version=version)
        commit.send("queue://acme/shop/invoices", fitzwire.QueueEntry(record.body))
        version, _ = await client.commit(commit)  # after an error, start again from the stored position


async def report(client: fitzwire.Client) -> None:
    async with client.lease.acquire("lease://acme/reports/daily", ttl=30) as lease:
        await client.commit(fitzwire.Commit().put("kv://acme/reports/daily", "total", "42").fence(lease))


async def main() -> None:
    async with fitzwire.connect() as client:
        for _ in range(2):  # the second run adds nothing
            await place(client)
            await invoice(client)
        for message in await client.queue.receive("queue://acme/shop/invoices", count=10):
            print("invoice for", message.body.decode())
        await start_worker(client)
        await restock_twice(client)
        await report(client)
        print("the total is", int(await client.kv.get("kv://acme/reports/daily", "total") or 0))


if __name__ == "__main__":
    asyncio.run(main())
