"""Runs a whole flow in a moment (Q-179)."""

from __future__ import annotations

import asyncio
import re
from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from math import ceil, inf
from typing import Final

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.failures import failure, named
from .._client import Client, engine_of
from .._core.method import SECOND_MS, encode_id, encode_items
from .._core.options import check_span
from .._gen.bounds import QUEUE_JOB_WAIT_MS_MAX
from .._gen.defaults import FLOW_TEST_POLL, FLOW_TEST_SKIP_MIN, FLOW_TEST_TIMEOUT
from .._gen.queue_methods import QueueJobRecord, QueueStep
from .._gen.session import Capability
from .._queue.scope.values import encode_signal

ENDED: Final = ("completed", "cancelled", "dead", "unknown")
MOVED_ON: Final = ("queue.message_not_found", "queue.message_not_waiting", "queue.result_dropped")
COUNT: Final = re.compile(r"#\d+$")


async def run_flow(
    client: Client,
    route: str,
    message_id: int | str,
    *,
    signals: Mapping[str, Iterable[object]] | None = None,
    until: str | None = None,
    advance: Seconds | timedelta | None = None,
    timeout: Seconds | timedelta | None = FLOW_TEST_TIMEOUT,
) -> QueueJobRecord:
    """Drives a job until it has finished or is a dead letter, and returns its record. Its workers must be running.

    It skips the delays, backoffs, sleeps and timeouts of the job and of the children that it waits for. It does not
    skip the pauses between a step's tries, a time below 250 ms, or the timeout of a wait for unfinished children.
    What it skips moves the job's clock, and it follows the job across restarts.

    signals: The values for each name. A wait for that name gets the next one as JSON, and times out if none is left.
    until: Returns once the job waits for this step, such as `approval` or `approval#2`, also among those of `first`.
    advance: Returns instead of skipping more than this time of the job's own waits and delays in all, and when the job
    waits without a timeout for a signal that was not given. Use it for a flow that never ends.
    timeout: When it raises TimeoutError with each job's state, awaited step and last error. The default is 30 s.

    It raises `config.invalid` if the job has ended without waiting for one of the given names, while a wait or sleep
    got no signal: that name is probably misspelled.

    It also raises `config.invalid`, with the job's last error, if a run diverges from the calls of the earlier ones. A
    job that has diverged before this call runs once more. To test a deploy, begin a job with the old handler and
    `until`, and continue it with the new one.
    """
    limit = check_span("timeout", FLOW_TEST_TIMEOUT if timeout is None else timeout, QUEUE_JOB_WAIT_MS_MAX / SECOND_MS)
    message_id = encode_id("message_id", message_id)
    budget = None if advance is None else Budget(check_span("advance", advance))
    driver = Driver(client, route, signals or {})
    # One wait from the start, because a job without a result or keep_finished leaves no record.
    ending = asyncio.create_task(client.queue.wait(route, message_id, ceil(limit * SECOND_MS) / SECOND_MS))
    try:
        while not ending.done():
            if (record := await driver.drive(route, message_id, until, budget)) is not None:
                return record
            await asyncio.wait([ending], timeout=FLOW_TEST_POLL)
        if (record := ending.result()).state in ENDED:
            if driver.unanswered and (unused := driver.describe_unused()):
                failed = f", with the last error {record.last_error!r}" if record.last_error else ""
                raise failure("config.invalid", f"job {message_id} of {route} is {record.state}{failed}{unused}")
            return record
    finally:
        ending.cancel()
        await asyncio.gather(ending, return_exceptions=True)
    jobs = "; ".join(await driver.describe(route, message_id)) + driver.describe_unused()
    raise named("queue.wait", route, failure("request.timeout", f"the flow has not ended after {limit:g}s: {jobs}"))


def time_to(instant: datetime | None) -> Seconds:
    return inf if instant is None else (instant - datetime.now(UTC)).total_seconds()


def is_far(instant: datetime | None) -> bool:
    """Whether a time is worth skipping. A near one could pass meanwhile, and the request would hit the next wait."""
    return FLOW_TEST_SKIP_MIN <= time_to(instant) < inf


@dataclass(slots=True)
class Budget:
    """The time that may still be skipped of the given job's waits and delays."""

    left: Seconds


class Driver:
    def __init__(self, client: Client, route: str, signals: Mapping[str, Iterable[object]]) -> None:
        self._queue = client.queue
        self._engine = engine_of(client)
        self._signals = {
            name: deque(encode_signal(value, None, route) for value in encode_items(f"signals[{name!r}]", values))
            for name, values in signals.items()
        }
        self._awaited_names = set[str]()
        self._seen = set[tuple[str, int]]()
        self.unanswered = False  # whether a wait has got no signal

    def describe_unused(self) -> str:
        """Returns a clause about the given signals for which no job has waited, or "" if there are none."""
        awaited = sorted(self._awaited_names)
        unused = [name for name, values in self._signals.items() if values and COUNT.sub("", name) not in awaited]
        return f"; the signals {unused} were not used: the flow waited for {awaited}" if unused else ""

    async def drive(
        self, route: str, id: int, until: str | None = None, budget: Budget | None = None
    ) -> QueueJobRecord | None:
        """Helps a job and its children over one wait each. Returns its record instead at until or the budget's end."""
        try:
            record = await self._queue.get(route, id)
            diverged = record.state == "delayed" and any(wait.cause == "diverged" for wait in record.waits)
            if diverged and (route, id) in self._seen:
                raise failure("config.invalid", f"job {id} of {route} has diverged: {record.last_error}")
            self._seen.add((route, id))
            if diverged or (record.state == "delayed" and is_far(record.ready_at)):
                if not await self._skip(route, id, record.ready_at, budget, end_wait=False):
                    return record
            elif record.state == "blocked" and (awaited := await self._awaited(route, record)):
                if until in awaited or not await self._end_wait(route, record, awaited, budget):
                    return await self._queue.get(route, id)  # it may have restarted between the two reads
        except FitzError as error:
            if error.code not in MOVED_ON:
                raise
        return None

    async def _skip(self, route: str, id: int, end: datetime | None, budget: Budget | None, end_wait: bool) -> bool:
        """Ends a delay or a wait, and moves the job's clock. Returns false instead if that would exceed the budget."""
        skipped = max(time_to(end), 0)
        if budget is not None and skipped > budget.left:
            return False
        has_clock = self._engine.offers(Capability.FLOW_JOURNAL)
        await self._queue.reschedule(route, id, end_wait=end_wait, advance_clock=has_clock)
        if budget is not None:
            budget.left -= skipped
        return True

    async def _awaited(self, route: str, record: QueueJobRecord) -> dict[str, QueueStep | None]:
        """Returns the steps that a job waits for, which need not exist. It returns none if one of them is done."""
        steps = {step.name: step async for step in self._queue.steps(route, record.id)}
        if (own := steps.get(record.awaited_step)) is None or not own.awaited:
            return {}
        awaited = {name: steps.get(name) for name in (own.name, *own.any)}
        return awaited if all(step is None or step.state == "open" for step in awaited.values()) else {}

    async def _end_wait(
        self, route: str, record: QueueJobRecord, awaited: dict[str, QueueStep | None], budget: Budget | None
    ) -> bool:
        """Signals a job, drives its children or lets its wait time out. Returns false if the budget ends here."""
        with_jobs = [name for name, step in awaited.items() if step is not None and step.jobs]
        names = list(awaited)[1:] or list(awaited)  # the step of `first` is followed by those that it waits for
        others = [name for name in names if name not in with_jobs]
        self._awaited_names.update(COUNT.sub("", name) for name in others)
        wanted = {form for name in others for form in (name, COUNT.sub("", name))}
        for name, values in self._signals.items():
            if values and name in wanted:
                await self._queue.signal(route, record.id, name, values[0])
                values.popleft()
                return True
        self.unanswered |= bool(others)
        for name in with_jobs:
            async for child in self._queue.step_jobs(route, record.id, name):
                if child.state in ("delayed", "blocked"):
                    await self.drive(child.route, child.id)
        if with_jobs:
            return True
        # The record is older than the steps, and may show a wait with the same name from before a restart.
        deadline = None if (own := awaited[record.awaited_step]) is None else own.deadline
        if deadline is None:
            return budget is None
        return not is_far(deadline) or await self._skip(route, record.id, deadline, budget, end_wait=True)

    async def describe(self, route: str, id: int) -> list[str]:
        """Describes a job, and the unfinished jobs that it waits for."""
        lines: list[str] = []
        try:
            record = await self._queue.get(route, id)
            waits = f' and waits for step "{record.awaited_step}"' if record.awaited_step else ""
            failed = f", with the last error {record.last_error!r}" if record.last_error else ""
            lines.append(f"job {id} of {route} is {record.state}{waits}{failed}")
            for name, step in (await self._awaited(route, record)).items():
                if step is not None and step.jobs:
                    async for child in self._queue.step_jobs(route, id, name):
                        lines += [] if child.state in ENDED else await self.describe(child.route, child.id)
        except FitzError as error:
            if error.code not in MOVED_ON:
                raise
        return lines
