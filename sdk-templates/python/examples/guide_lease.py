"""The patterns of docs/guides/leases.md and lease-observers.md."""

import asyncio
from collections.abc import Callable

import fitzwire


async def write(token: int) -> None:
    print("writing with token", token)


async def hold(client: fitzwire.Client) -> None:
    try:
        async with client.lease.acquire("lease://acme/renderers/1", ttl=30) as lease:
            await write(lease.fencing_token)  # cancelled when the lease is lost
    except fitzwire.LeaseLost as lost:
        print("someone else may hold it now:", lost.reason)


async def try_hold(client: fitzwire.Client) -> None:
    lease = await client.lease.try_acquire("lease://acme/renderers/2", ttl=30)
    if lease is None:
        return  # another owner holds it, or this client does
    async with lease:  # releases it at the end
        await write(lease.fencing_token)  # cancelled when the lease is lost


async def take_any(client: fitzwire.Client) -> None:
    routes = ["lease://acme/shards/1", "lease://acme/shards/2", "lease://acme/shards/3"]
    while True:
        try:
            for route in routes:
                lease = await client.lease.try_acquire(route, ttl=30)
                if lease is None:
                    continue  # already held: try the next one
                async with lease:
                    await write(lease.fencing_token)
                return
        except fitzwire.ConfigError, fitzwire.Unauthorized:
            raise  # retrying will not help
        except fitzwire.FitzError:
            pass  # the lease is lost, or the broker is unreachable: retry later
        await asyncio.sleep(1)


async def await_loss(lease: fitzwire.Lease) -> None:
    if lost := await lease.wait_lost():  # None after a release
        print("stop working:", lost.reason)  # expired, fenced, disconnected, ...


class Store:
    """Remembers the highest token for each route and rejects lower ones."""

    def __init__(self) -> None:
        self.tokens: dict[str, int] = {}  # highest token by route

    def write(self, route: str, token: int, apply: Callable[[], None]) -> bool:
        """Calls apply unless the writer is outdated."""
        if token < self.tokens.get(route, 0):
            return False
        self.tokens[route] = token
        apply()  # nothing is awaited, so check and write are atomic in one event loop
        return True


def fence() -> None:
    store = Store()

    def attempt(token: int) -> None:
        if not store.write("lease://acme/renderers/1", token, lambda: print("stored", token)):
            print("fenced")

    for token in (9, 7, 10):
        attempt(token)


async def list_held(client: fitzwire.Client) -> None:
    async with client.lease.acquire("lease://acme/renderers/1", ttl=30, owner_id="ada"):
        async for entry in client.lease.list("lease://acme/renderers/*", page_size=100):
            print(entry.route, entry.owner_id)
        info = await client.lease.query("lease://acme/renderers/1")
        if info.held:
            print(info.owner_id, "holds it, with", info.pending_waiters, "waiting")


async def subscribe(client: fitzwire.Client) -> None:
    async with (
        client.lease.subscribe("lease://acme/renderers/*") as changes,
        client.lease.acquire("lease://acme/renderers/3", ttl=30, owner_id="ada"),
    ):
        change = await anext(changes)  # after SubscriptionLost, subscribe again and list again
        if change.held:  # None: the route is free
            print(change.route, "is held by", change.held.owner_id)


async def observe(client: fitzwire.Client) -> None:
    async with client.lease.observe("lease://acme/renderers/*", expected_ttl=30) as observer:
        await observer.ready()
        async for change in observer.changes():
            if isinstance(change, fitzwire.Reset):  # always first; the same view as observer.snapshot()
                print("starting over with", len(change.inventory))
                await client.lease.acquire("lease://acme/renderers/2", ttl=30)  # this could be any other program
            if isinstance(change, fitzwire.Added):
                print(change.after.route, "is held")
                break  # a service would keep reading


async def main() -> None:
    async with fitzwire.connect() as client:
        await hold(client)
        await try_hold(client)
        await take_any(client)
        fence()
        await list_held(client)
        await subscribe(client)
        await observe(client)
        last = await client.lease.acquire("lease://acme/renderers/1", ttl=30)
        await asyncio.gather(await_loss(last), client.aclose())


if __name__ == "__main__":
    asyncio.run(main())
