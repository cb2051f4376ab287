"""The consumer of docs/guides/queues.md."""

from __future__ import annotations

import asyncio

import fitzwire

ORDERS = "queue://acme/shop/orders"


async def book(kv: fitzwire.KvClient, message: fitzwire.QueueMessage) -> bool:
    """Stores an order under the id of its message, and returns whether that is new."""
    try:
        await kv.insert("kv://acme/shop/orders", str(message.id), message.body)
    except fitzwire.KvError as error:
        if error.code == "kv.key_exists":
            return False
        raise
    return True


async def main() -> None:
    again = asyncio.Event()

    async def handle(message: fitzwire.QueueMessage) -> None:
        order = message.body.decode()
        if not await book(client.kv, message):
            print(order, "was booked before")
            again.set()
            return
        print("booked", order)
        if order == "milk":
            raise RuntimeError("a failure behind the work, so that the message comes again")

    async with fitzwire.connect() as client:
        for order in ("tea", "milk"):
            await client.queue.send(ORDERS, order)
        async with client.queue.consume(ORDERS, handle):  # drained at the end
            await again.wait()  # a service would wait for its signal to stop


if __name__ == "__main__":
    asyncio.run(main())
