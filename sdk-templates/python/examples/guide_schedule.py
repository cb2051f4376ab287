"""The schedule of docs/guides/schedules.md. It runs until the next minute begins."""

from __future__ import annotations

import asyncio

import fitzwire

REPORT = "schedule://acme/ops/report/run"
REPORTS = "queue://acme/ops/reports"


async def feed(client: fitzwire.Client) -> None:
    async with client.schedule.subscribe(REPORT) as occurrences:
        await client.schedule.create(fitzwire.ScheduleEntry(REPORT, "* * * * *", b"sales", single=True))
        async for occurrence in occurrences:
            if isinstance(occurrence, fitzwire.NoticeGap):
                continue  # an occurrence may have been missed
            print(occurrence.route, "is due")
            await client.queue.send(REPORTS, occurrence.body)
            break  # a service would go on


async def main() -> None:
    async with fitzwire.connect() as client:
        await feed(client)
        for message in await client.queue.receive(REPORTS):
            print("making the report on", message.body.decode())
            await message.complete()
        await client.schedule.cancel(REPORT)


if __name__ == "__main__":
    asyncio.run(main())
