import asyncio

import fitzwire
from fitzwire import typed


def test_the_worker_bills_an_order(fitz_broker):
    async def bill(quantity, message):
        return quantity * 3

    async def run():
        async with fitzwire.connect(fitz_broker.url) as client:
            orders = typed.Queue(client, "queue://acme/shop/orders", int, int)
            async with orders.consume(bill):
                return await orders.wait(await orders.send(2), 30)

    assert asyncio.run(run()).result == 6
