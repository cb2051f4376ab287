"""The calls of earlier runs. Nothing new happens until this run has made them all (Q-230 to Q-233)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from math import ceil
from typing import Any, Final, NamedTuple

from ..._base.clock import Alarm, Bell, Seconds, first
from ..._core.method import SECOND_MS
from ..._gen.bounds import QUEUE_RETRY_DELAY_MS_MAX
from ..._gen.defaults import FLOW_PATIENCE, FLOW_PROMPT_TIME
from ..._gen.queue import QueueStep, QueueStepCall
from .errors import Stopped
from .lifetime import Lifetime
from .progress import Progress
from .turns import REACTION_TURNS, Turns


class Call(NamedTuple):
    """Names a call and its result. A send and its wait are two calls with one step."""

    step: str
    is_wait: bool


START: Final = Call("", False)
"""What the calls before a run's first result follow."""


class Journal:
    """Compares a run with the listed entries, and makes the entries of new calls.

    An entry is unreached until this run has made its call, and due once the handler has got the result that it follows.
    """

    def __init__(self, life: Lifetime, turns: Turns, began: Seconds) -> None:
        self.progress: Progress = Progress(life.clock)
        self._life = life
        self._turns = turns
        self._began = began
        self._patience: Seconds = FLOW_PATIENCE
        self._listed: dict[Call, QueueStepCall] = {}
        self._unreached: dict[Call, QueueStepCall] = {}  # in the order of the listing
        self._unthreaded = 0  # how many of the unreached entries
        self._pooled: list[Call] = []  # the threaded steps and sends, in the order of the listing
        self._pooled_through: dict[str, int] = {}  # how many of them are listed up to each step
        self._pooled_passed = 0  # how many of them precede a reached wait
        self._skipped = set[Call]()  # those among them that are unreached
        self._followers: dict[Call, list[Call]] = {}  # the entries that are not due, by the result that they follow
        self._due: dict[Call, QueueStepCall] = {}  # and unreached
        self._awaited = set[Call]()  # the due entries for which results still wait
        self._excuses_threads = False  # a pool has begun its items in another order
        self._last = START
        self._returned_at = began
        self._has_cancelled = False  # since the last result
        self._held_calls: dict[object, str] = {}  # with their steps, oldest first
        self._held_results: list[Callable[[], object]] = []
        self._calls_freed = Bell()
        self._alarm = Alarm(life.clock, self._check_soon)

    def load(self, steps: Iterable[QueueStep], extra_patience: Seconds) -> None:
        for step in steps:
            if step.call is not None:
                self._listed[Call(step.name, False)] = step.call
                if step.call.threaded:
                    self._pooled.append(Call(step.name, False))
            if step.wait_call is not None:
                self._listed[Call(step.name, True)] = step.wait_call
            if self._pooled:
                self._pooled_through[step.name] = len(self._pooled)
        for call, entry in self._listed.items():
            self._followers.setdefault(Call(entry.follows, entry.follows_wait), []).append(call)
            self._unthreaded += not entry.threaded
        self._unreached = self._listed.copy()
        self._patience += extra_patience
        self.note_returned(START)

    def close(self) -> None:
        self._alarm.clear()

    # What the handler does.

    def lists(self, call: Call) -> bool:
        """Whether an earlier run has left an entry for a call."""
        return call in self._listed

    @property
    def is_replaying(self) -> bool:
        return bool(self._unreached)

    def enter(self, call: Call, threaded: bool) -> QueueStepCall:
        """Notes that the handler makes a call, and returns its listed or new entry."""
        self._excuses_threads &= threaded
        if (listed := self._listed.get(call)) is not None:
            self.reach(call)
            return listed
        now, late = self._life.clock.now(), 0
        if self._has_cancelled or now - self._returned_at > FLOW_PROMPT_TIME:
            late = min(ceil((now - self._began) * SECOND_MS), QUEUE_RETRY_DELAY_MS_MAX)
        return QueueStepCall(follows=self._last.step, follows_wait=self._last.is_wait, threaded=threaded, late=late)

    def reach(self, call: Call) -> None:
        if (entry := self._unreached.pop(call, None)) is None:
            return
        self.progress.note()
        self._unthreaded -= not entry.threaded
        was_skipped = call in self._skipped
        self._skipped.discard(call)
        if call.is_wait and not entry.threaded:
            self._pass_pools(call.step, entry.follows)
        if not self._unreached or ((was_skipped or not entry.threaded) and not self.holds_call(threaded=True)):
            self._calls_freed.ring()
        self._due.pop(call, None)
        self._awaited.discard(call)
        if not self._awaited:
            self._free_results()

    def _pass_pools(self, wait: str, follows: str) -> None:
        """Notes the threaded calls that had ended before a wait, and that this run has not made (Q-231).

        A signal or a send can have listed the wait's step early, so the result that the wait follows counts too.
        """
        end = max(self._pooled_passed, self._pooled_through.get(wait, 0), self._pooled_through.get(follows, 0))
        self._skipped.update(call for call in self._pooled[self._pooled_passed : end] if call in self._unreached)
        self._pooled_passed = end

    def note_returned(self, call: Call) -> None:
        self._last, self._has_cancelled, self._returned_at = call, False, self.progress.note()
        self._mark_due(call)

    def note_stayed(self) -> None:
        """Starts the run's age again, because a stay counts as a new delivery (Q-258)."""
        self._began = self._life.clock.now()

    def note_cancelled(self) -> None:
        self._has_cancelled = True

    def note_removed(self, step: str) -> None:
        """Counts both calls of a step as made and returned. No new entry follows them, as no later code needs them."""
        for call in Call(step, False), Call(step, True):
            self._mark_due(call)
            self.reach(call)

    def _mark_due(self, result: Call) -> None:
        for call in self._followers.pop(result, ()):
            if (entry := self._unreached.get(call)) is not None:
                self._due[call] = entry
                if not (entry.threaded and self._excuses_threads):
                    self._awaited.add(call)

    # Holding calls and results.

    def holds_call(self, threaded: bool) -> bool:
        """Whether a function or a request for a wait must not begin yet. A pool of threads has no order."""
        return bool(self._unthreaded or self._skipped) if threaded else bool(self._unreached)

    async def admit(self, step: str, threaded: bool, cancelled: asyncio.Future[Any]) -> None:
        """Returns when `holds_call` is false. Raises Stopped if the call is cancelled or the scope winds down first."""
        life, key = self._life, object()
        self._held_calls[key] = step
        try:
            while self.holds_call(threaded):
                if cancelled.done() or life.winding_down.done():
                    raise Stopped
                self._watch()
                await first(life.clock, None, self._calls_freed.next, cancelled, life.winding_down)
        finally:
            del self._held_calls[key]

    @property
    def holds_results(self) -> bool:
        """Whether an earlier run had made further calls before it got its next result."""
        return bool(self._awaited)

    def hold_result(self, resume: Callable[[], object]) -> None:
        """Calls back once, when `holds_results` has become false."""
        if resume not in self._held_results:
            self._held_results.append(resume)
        self._watch()

    def _free_results(self) -> None:
        held, self._held_results = self._held_results, []
        for resume in held:
            resume()

    # Diverging.

    def _watch(self) -> None:
        self._alarm.set(self.progress.latest + self._patience / 2)

    def _check_soon(self) -> None:
        """Lets the handler run first. After a blocked event loop, its own timers have fired in the same turn."""
        self._turns.call_at(self._turns.now + REACTION_TURNS, self._check_patience)

    def _check_patience(self) -> None:
        clock = self._life.clock
        if self._life.winding_down.done() or not (self._held_results or (self._held_calls and self._unreached)):
            return
        late = max((entry.late for entry in self._due.values()), default=0) / SECOND_MS
        limit = self.progress.latest + late + (self._patience / 2 if self._held_results else self._patience)
        if not clock.reached(limit):
            self._alarm.set(min(limit, clock.now() + self._patience / 2))  # reaching a late entry lowers the limit
        elif self._held_results:  # the steps may have been reordered
            self._excuses_threads |= any(self._due[call].threaded for call in self._awaited)
            self._awaited.clear()
            self._free_results()
            self._alarm.set(clock.now() + self._patience / 2)
        else:
            self._diverge()

    def limit_abandoned(self, step: str, ran_for: Seconds) -> Callable[[], None]:
        """Diverges unless the handler cancels a step in time, as it did under SDK 0.5.0. Returns what prevents that."""
        clock, limit = self._life.clock, ran_for + self._patience

        def check() -> None:
            if not clock.reached(self.progress.latest + limit):
                alarm.set(self.progress.latest + limit)
            elif not self._life.winding_down.done():
                self._life.diverge(step, step)

        alarm = Alarm(clock, check)
        alarm.set(clock.now() + limit)
        return alarm.clear

    def check_end(self) -> None:
        """Diverges if the run is about to succeed with an unreached entry."""
        if self._unreached:
            self._diverge()

    def check_failure(self, error: BaseException) -> None:
        """Is `check_end` for code that has failed. A pool that fails need not have begun the same items."""
        if self._unthreaded:
            self._diverge(error)

    def check_timeout(self) -> None:
        """Is `check_end` for a handler that has timed out, if the journal has made it wait."""
        if self._held_calls or self._held_results:
            self.check_end()

    def _diverge(self, error: BaseException | None = None) -> None:
        self._life.diverge(next(iter(self._unreached)).step, next(iter(self._held_calls.values()), ""), error)
