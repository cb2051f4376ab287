"""How a handler uploads large values. Their work is done, so it keeps trying until it is cancelled (Q-218)."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from .._base.clock import first
from .._base.error import FitzError
from .._base.failures import invalid, named
from .._gen.defaults import QUEUE_FETCH_PAUSE
from .large_result import LargeResult

if TYPE_CHECKING:
    from .job import Job
    from .message import Reserved

FINAL: Final = ("config.invalid", "attachment.bad_request", "attachment.too_large", "attachment.unauthorized")
"""The errors that no repetition can cure."""


class Uploads:
    """The uploads of one run of a handler. It is made on first use."""

    def __init__(self, message: Reserved, job: Job, task: asyncio.Task[None]) -> None:
        """task runs the handler."""
        self._message = message
        self._job = job
        self._task = task
        self._engine = message.session.engine
        self._cancelled: asyncio.Future[None] = task.get_loop().create_future()

    def note_cancellation(self) -> None:
        """Ends the pauses between tries."""
        self._cancelled.set_result(None)

    async def repeat(self, error: FitzError) -> None:
        """Returns when a failed upload is to be repeated.

        It raises the error once the handler is cancelled. It raises `config.invalid` for a final one, as for a value
        that is too large.
        """
        message, engine = self._message, self._engine
        if error.code in FINAL:
            why = error.text if error.code == "config.invalid" else f"{error.code}: {error.text}"
            unfit = invalid(f"the value cannot be uploaded: {why}")
            message.result_error = named("attachment.upload", message.route, unfit)
            raise message.result_error from error
        self._job.report_failure(error)
        if self._job.active:
            await first(engine.clock, QUEUE_FETCH_PAUSE, self._cancelled, self._task, engine.life)
        if not self._job.active or engine.life.done():
            raise error

    async def _repeat_unless_full(self, error: FitzError) -> None:
        if error.code != "attachment.full":
            return await self.repeat(error)
        self._job.report_failure(error)
        raise error

    async def upload_result(self, result: LargeResult) -> bool:
        """Makes a result ready, or sets its error. Returns whether it has absorbed the handler's cancellation.

        A try in flight outlasts that cancellation, so that finished work is not repeated.
        """
        work = result.upload(self._engine, self._message.route, self._repeat_unless_full)
        uploading, absorbed = self._engine.spawn(work), False
        while not uploading.done():
            try:
                await asyncio.wait([uploading])
            except asyncio.CancelledError:
                if absorbed or not self._job.cancelled:  # the program itself cancels the call
                    uploading.cancel()
                    raise
                absorbed = True
        try:
            uploading.result()
        except FitzError as error:
            result.error = error
        return absorbed
