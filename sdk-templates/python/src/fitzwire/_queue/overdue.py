"""Tracks the handlers that still run after their timeout and its grace period (Q-32)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .._base.clock import Alarm
from .._base.failures import failure
from .._base.telemetry import FitzEvent
from .._gen.defaults import QUEUE_STUCK_LOG_INTERVAL, QUEUE_TIMEOUT_GRACE
from .._gen.queue import QueueOutcome
from .message import Reserved, delay_ms
from .outcomes import Outcome

if TYPE_CHECKING:
    from .consumer import Consumer
    from .job import Job

STILL_RUNNING: Final = "earlier runs of this job have not returned"


def identity(message: Reserved) -> tuple[str, int, int]:
    return message.route, message.delivery.message_id, message.delivery.sent_at


class Overdue:
    """Keeps one message from taking every slot of a consumer, and reports when several have."""

    def __init__(self, consumer: Consumer) -> None:
        self.jobs: dict[Job, tuple[str, int, int]] = {}
        self.alarm: Alarm = Alarm(consumer.engine.clock, self._report_stuck)
        self._consumer = consumer

    def add(self, job: Job, message: Reserved) -> None:
        self.jobs[job] = identity(message)
        if len(self.jobs) == self._consumer.slots:
            self._report_stuck()

    def remove(self, job: Job) -> None:
        del self.jobs[job]
        self.alarm.clear()

    def blocks(self, message: Reserved) -> bool:
        """Whether overdue runs of a message hold half of the slots."""
        return 2 * list(self.jobs.values()).count(identity(message)) >= self._consumer.slots

    def retry_unstarted(self, message: Reserved) -> None:
        """Uses an attempt, as one more timeout would, but leaves the last one to a consumer that starts the job."""
        event = FitzEvent(name="fitz.queue.handler_failed", route=message.route, error=TimeoutError(STILL_RUNNING))
        self._consumer.reporter.report(event, message.detail)
        limit = message.delivery.max_attempts
        if limit is not None and message.delivery.attempt >= limit:
            settlement = message.settlement(QueueOutcome.SNOOZE, delay=delay_ms(QUEUE_TIMEOUT_GRACE))
        else:
            settlement = message.settlement(QueueOutcome.RETRY, STILL_RUNNING)
        self._consumer.outcomes.add(Outcome(message, settlement))

    def _report_stuck(self) -> None:
        engine = self._consumer.engine
        if self._consumer.options.stop_when_stuck:
            return self._consumer.fail(failure("consumer.stuck", "every handler is overdue"))
        engine.warn(FitzEvent(name="fitz.queue.stuck", route=self._consumer.selector, count=len(self.jobs)))
        self.alarm.set(engine.clock.now() + QUEUE_STUCK_LOG_INTERVAL)
