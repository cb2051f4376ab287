"""Works the queue of its second argument, at the broker of its first, until it is killed."""

import asyncio
import sys

import fitzwire


async def work(message: fitzwire.QueueMessage) -> None:
    message.set_result(b"Python did " + message.body)


async def main() -> None:
    async with fitzwire.connect(sys.argv[1]) as client, client.queue.consume(sys.argv[2], work):
        await asyncio.Event().wait()


asyncio.run(main())
