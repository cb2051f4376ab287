"""The patterns of docs/guides/kv.md."""

from __future__ import annotations

import asyncio

import fitzwire

CONFIG = "kv://acme/config/web"
USERS = "kv://acme/shop/users"


async def configure(kv: fitzwire.KvClient) -> None:
    await kv.put(CONFIG, "theme/colour", "blue")
    async for changes in kv.watch_prefix(CONFIG, "theme/"):
        for change in changes:
            print(change.key.decode(), "is", change.value.decode())
            if change.value == b"green":
                return  # a service would watch on
        await kv.put(CONFIG, "theme/colour", "green")  # this could be any other program


async def compare_and_set(kv: fitzwire.KvClient, route: str, key: str, old: bytes, new: bytes) -> bool:
    entry = await kv.get_entry(route, key)
    if entry is None or entry.value != old:
        return False
    try:
        await kv.set(route, key, new, if_version=entry.version)
    except fitzwire.KvVersionConflict:  # another writer was faster
        return False
    return True


async def increment(kv: fitzwire.KvClient, route: str, key: str) -> int:
    async with kv.update(route) as tx:
        count = int(await tx.get(key) or 0) + 1
        await tx.put(key, str(count))
    return count


async def count_request(kv: fitzwire.KvClient, user: str) -> int:
    return await kv.increment("kv://acme/counters/api", user, 1, ttl=60)


async def lead(client: fitzwire.Client) -> None:
    cluster = "kv://acme/billing/cluster"
    async with client.kv.hold(cluster, "leader", "node-1", ttl=30) as held:  # cancelled when the key is lost
        await client.commit(fitzwire.Commit().check(cluster, "leader", held.version).put(cluster, "plan", "monthly"))
        print("node-1 wrote the plan")


async def page(kv: fitzwire.KvClient, prefix: str, start: str, size: int) -> tuple[list[str], str | None]:
    """Returns keys from start on, and the start of the next page, if there is one."""
    keys: list[str] = []
    async for pair in kv.scan(USERS, prefix=prefix, start=start, page_size=size + 1):
        if len(keys) == size:
            return keys, pair.key.decode()
        keys.append(pair.key.decode())
    return keys, None


async def list_users(kv: fitzwire.KvClient) -> None:
    async with kv.update(USERS) as tx:
        for number in range(250):
            await tx.put(f"user/{number:03}", b"")
    start: str | None = "user/"
    while start is not None:
        keys, start = await page(kv, "user/", start, 100)
        print(keys[0], "to", keys[-1])


async def main() -> None:
    async with fitzwire.connect() as client:
        await configure(client.kv)
        for _ in range(2):
            swapped = await compare_and_set(client.kv, CONFIG, "theme/colour", b"green", b"red")
            print("green to red:", "true" if swapped else "false")
        for _ in range(3):
            print("visits:", await increment(client.kv, "kv://acme/counters/web", "visits"))
        print("requests in this minute:", await count_request(client.kv, "mia"))
        await lead(client)
        await list_users(client.kv)


if __name__ == "__main__":
    asyncio.run(main())
