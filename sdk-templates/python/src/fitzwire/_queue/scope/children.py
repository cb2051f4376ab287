"""Reads the children of a step for `results`, and in a replay those of many steps at once (Q-259)."""

from __future__ import annotations

from itertools import islice

from ..._core.engine import Engine
from ..._gen.queue import QUEUE_STEP_RESULTS, QueueStep, QueueStepResultsRequest
from ..._gen.queue_methods import QueueMethods, QueueStepJob, decode_queue_step_job
from ..._gen.session import Capability


class Children:
    def __init__(self, engine: Engine, route: str, message_id: int) -> None:
        self._engine = engine
        self._route = route
        self._id = message_id
        self._completed: dict[str, list[QueueStepJob]] = {}  # by step

    async def of(self, step: str, listed: QueueStep | None) -> list[QueueStepJob]:
        """Returns the jobs of a step. listed is that step in the scope's listing."""
        is_final = listed is not None and listed.closed and listed.completed == listed.jobs
        if is_final and step not in self._completed and self._engine.offers(Capability.FLOW_JOURNAL):
            await self._read_from(step)
        if (jobs := self._completed.get(step)) is not None:
            return jobs
        return [job async for job in QueueMethods(self._engine).step_jobs(self._route, self._id, step)]

    async def _read_from(self, step: str) -> None:
        request = QueueStepResultsRequest(route=self._route, message_id=self._id, name=step)
        reply = await self._engine.ask(QUEUE_STEP_RESULTS, request)
        jobs = map(decode_queue_step_job, reply.jobs)
        self._completed.update((one.name, list(islice(jobs, one.jobs))) for one in reply.steps)
