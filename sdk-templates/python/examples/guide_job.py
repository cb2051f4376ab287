"""The patterns of docs/guides/job-order.md and the other guides on jobs."""

import asyncio
from datetime import timedelta
from http import HTTPStatus

import fitzwire


async def send_in_order(client: fitzwire.Client) -> None:
    steps = "queue://acme/shop/steps"
    for step in "create", "pay", "ship":
        await client.queue.send(steps, step, group="customer-7")
    info = await client.queue.info(steps)
    print(info.ready, "ready,", info.blocked, "blocked")


async def send_once(client: fitzwire.Client) -> None:
    for _ in range(2):
        sent = await client.queue.submit("queue://acme/ops/reports", "march", unique="report-march")
        print("duplicate:", sent.duplicate)


async def limit(client: fitzwire.Client) -> None:
    await client.queue.configure(
        "queue://acme/jobs/mail",
        concurrency=20,
        rate=50,
        max_attempts=10,
        keep_finished=timedelta(hours=1),
        keep_dead=timedelta(days=7),
    )


async def follow(client: fitzwire.Client) -> None:
    async def export(message: fitzwire.QueueMessage) -> None:
        await message.progress("50%")
        message.set_result("exports/42.csv")

    exports = "queue://acme/jobs/exports"
    async with client.queue.consume(exports, export):
        job_id = await client.queue.send(exports, "42", keep_finished=timedelta(hours=1))
        job = await client.queue.wait(exports, job_id, 60)
        print(job.state, job.result.decode())


async def cancel_by_key(client: fitzwire.Client) -> None:
    reminders = "queue://acme/shop/reminders"
    await client.queue.send(reminders, "17", unique="cart-17", delay=timedelta(hours=1))
    reminder = await client.queue.get_unique(reminders, "cart-17")
    count = await client.queue.cancel_unique(reminders, "cart-17")
    print("cancelled", count, reminder.state)


def call_api(customer: str) -> int:
    return 429 if customer == "customer-7" else 200


async def limit_each_customer(client: fitzwire.Client) -> None:
    async def sync(message: fitzwire.QueueMessage) -> None:
        if call_api(message.group) == HTTPStatus.TOO_MANY_REQUESTS:
            await message.pause(10)

    syncs = "queue://acme/crm/syncs"
    await client.queue.configure(syncs, group_rate=2)
    consumer = await client.queue.consume(syncs, sync, concurrency=50)
    await client.queue.send(syncs, "contacts", group="customer-7")
    other = await client.queue.send(syncs, "contacts", group="customer-8")
    print("the other customer:", (await client.queue.wait(syncs, other, 60)).state)
    await consumer.drain()


async def alert_on_death(client: fitzwire.Client) -> None:
    reported = asyncio.Event()

    async def alert(ending: fitzwire.QueueMessage) -> None:
        print("a payment is", ending.headers["fitz-type"])
        reported.set()

    payments, endings = "queue://acme/shop/payments", "stream://acme/endings/payments"
    await client.queue.configure(payments, endings=endings)
    consumer = await client.stream.consume(endings, "queue://acme/ops/alerts", alert, types=["dead"], order="none")
    await client.queue.dead_letter(payments, await client.queue.send(payments, "17"))
    await reported.wait()
    await consumer.drain()


async def main() -> None:
    async with fitzwire.connect() as client:
        await send_in_order(client)
        await send_once(client)
        await limit(client)
        await follow(client)
        await cancel_by_key(client)
        await limit_each_customer(client)
        await alert_on_death(client)


if __name__ == "__main__":
    asyncio.run(main())
