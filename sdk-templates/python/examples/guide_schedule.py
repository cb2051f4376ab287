"""The schedule of docs/guides/schedules.md. It runs until the next minute begins."""

from __future__ import annotations

import asyncio

import fitzwire

REPORT = "schedule://acme/ops/report/run"
REPORTS = "queue://acme/ops/reports"


async def main() -> None:
    async with fitzwire.connect() as client:
        await client.schedule.define(REPORT, "* * * * *", b"sales", queue=REPORTS, time_zone="Europe/Berlin")
        for job in await client.queue.receive(REPORTS, wait=120):  # a service would call consume
            print(job.headers["fitz-schedule"], "is due")
            print("making the report on", job.body.decode())
            await job.complete()
        await client.schedule.cancel(REPORT)


if __name__ == "__main__":
    asyncio.run(main())
