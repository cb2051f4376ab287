"""Random schedules that can be repeated."""

from __future__ import annotations

import asyncio
import os
import random
from collections.abc import Awaitable, Callable


class Chance(random.Random):
    """Numbers that are drawn from a seed."""

    def below(self, n: int) -> int:
        """Returns a whole number from 0 to n, without n."""
        return self.randrange(n)

    def one(self, n: int) -> bool:
        """Returns True in one of n cases."""
        return self.randrange(n) == 0


def schedules(normal: int, run: Callable[[Chance], Awaitable[None]]) -> None:
    """Runs as many schedules as FITZ_SCHEDULES says, or the given number, each with its own seed and event loop.

    A failure names the seed, which FITZ_SEED runs alone.
    """
    run_seeds(int(os.environ.get("FITZ_SCHEDULES", normal)), run)


def run_seeds(count: int, run: Callable[[Chance], Awaitable[None]]) -> None:
    """Runs so many schedules, whatever FITZ_SCHEDULES is."""
    only = os.environ.get("FITZ_SEED")
    seeds = range(count) if only is None else [int(only)]

    async def one(seed: int) -> None:
        await run(Chance(seed))

    for seed in seeds:
        try:
            asyncio.run(one(seed))
        except BaseException as error:
            error.add_note(f"FITZ_SEED={seed}")
            raise
