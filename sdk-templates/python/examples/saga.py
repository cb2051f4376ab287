"""The saga of docs/guides/flow-handlers.md: an order is shipped or refunded, and never both."""

import asyncio
from dataclasses import dataclass
from functools import partial

import fitzwire
from fitzwire import typed

ORDERS = "queue://acme/shop/sagas"


@dataclass
class Order:
    number: str


class Undeliverable(fitzwire.FinalError):
    """The carrier's final answer that it will not ship an order."""


class Shop:
    """Calls the payment provider and the carrier. A call that is repeated with its key has no second effect."""

    async def charge(self, key: str) -> None:
        print("charged", key)

    async def ship(self, key: str) -> None:
        if key == "18/ship":
            raise Undeliverable("no such address")
        print("shipped", key)

    async def cancel_shipment(self, key: str) -> None:
        """Succeeds if nothing was shipped, and the carrier then rejects a late request with this key."""
        print("cancelled", key)

    async def refund(self, key: str) -> None:
        print("refunded", key)


async def saga(shop: Shop, order: Order, job: fitzwire.QueueMessage) -> str:
    shipment = f"{order.number}/ship"  # each effect has its own idempotency key
    async with job.flow() as flow:
        await flow.step("charge", lambda: shop.charge(f"{order.number}/charge"))
        try:
            await flow.step("ship", lambda: shop.ship(shipment), timeout=30)
        except fitzwire.StepFailed:
            await flow.step("cancel-shipment", lambda: shop.cancel_shipment(shipment))
            await flow.step("refund", lambda: shop.refund(f"{order.number}/refund"))
            return "refunded"
        return "shipped"


async def main() -> None:
    async with fitzwire.connect() as client:
        orders = typed.Queue(client, ORDERS, Order, str)
        async with orders.consume(partial(saga, Shop())):
            for number in "17", "18":
                await orders.wait(await orders.send(Order(number), keep_finished=60), 60)


if __name__ == "__main__":
    asyncio.run(main())
