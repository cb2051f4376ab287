"""The call `restart`, which lets a flow begin again with a new body and without its steps (Q-255)."""

from __future__ import annotations

from functools import partial
from typing import Final, NoReturn

from .waits import EndingCall

RESTART: Final = "restart"
"""What errors call it. It has no step."""


class RestartCall(EndingCall):
    async def result(self, body: bytes) -> NoReturn:
        run = self._run
        run.life.spawn(RESTART, partial(self._work, body), is_wait=True)
        run.waits[RESTART] = self
        await run.life.receive(self._result)  # the restart ends the scope, so only `cancel_beside` gives a result
        raise run.cancellation.deliver(RESTART)

    async def _work(self, body: bytes) -> None:
        run = self._run
        await self._join_calls()
        while run.life.has_punctual_work and not run.life.winding_down.done():  # the journal has freed a call
            await self._join_calls()
        self._check_wanted()
        run.journal.check_end()
        await self._prepare_request()
        await run.requests.restart(body)
