"""Leader election: of all processes that run this program one works, and another one goes on when it ends."""

from __future__ import annotations

import asyncio

import fitzwire

ELECTION = "lease://demo/leaders/report"


async def lead(token: int) -> None:
    """Does what only the leader does. It is cancelled when it is the leader no more."""
    print("leading with token", token, flush=True)
    await asyncio.Event().wait()


async def main() -> None:
    async with fitzwire.connect(wait_for_broker=True) as client:
        while True:
            try:
                async with client.lease.acquire(ELECTION, ttl=10, wait=3600) as lease:
                    await lead(lease.fencing_token)
            except fitzwire.LeaseLost as lost:
                print("not the leader any more:", lost.reason, flush=True)
            except fitzwire.FitzError as error:
                print("trying again:", error, flush=True)
                await asyncio.sleep(1)  # an error response comes at once


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except KeyboardInterrupt:
        pass
