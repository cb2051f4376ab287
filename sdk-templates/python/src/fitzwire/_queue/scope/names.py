"""Counts the uses of names, and maps them to steps (Q-170)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final

from ..._gen import defaults
from .errors import Rejected

AFTER: Final = "after"
"""The step of the jobs that a commit's `after` names. It is done before the first run."""


class Names:
    """The names of one run. `ordered` is false for a use outside the thread that has opened a blocking flow."""

    def __init__(self) -> None:
        self._uses = Counter[str]()
        self._steps = set[str]()
        self._unordered = set[str]()
        self._running = set[str]()
        self._is_step: dict[str, bool] = {}  # false for the name of a wait
        self._sent: dict[str, str | None] = {}  # the step of a name's latest send, or None once a wait has taken it
        self._waited: dict[str, str] = {AFTER: AFTER}
        self._diverted = set[str]()  # the names whose next signal would go to a removed step

    def _next(self, name: str) -> str:
        return f"{name}#{uses + 1}" if (uses := self._uses[name]) else name

    def is_taken(self, step: str) -> bool:
        return step in self._steps or step == AFTER

    def note_taken(self, step: str) -> None:
        self._steps.add(step)

    def upcoming(self, name: str, is_wait: bool) -> str:
        """Returns the step that the next call with a name would have, without counting a use."""
        return (is_wait and self._sent.get(name)) or self._next(name)

    def use(self, name: str, ordered: bool) -> str:
        """Counts a use, and returns its step."""
        if not ordered:
            self._unordered.add(name)
        if self._uses[name] and name in self._unordered:
            raise Rejected(name, defaults.FLOW_UNORDERED_REPEAT_MESSAGE)
        if (step := self._next(name)) in self._steps:
            raise Rejected(step, defaults.FLOW_NAME_TAKEN_MESSAGE)
        self._uses[name] += 1
        self._steps.add(step)
        return step

    def _claim(self, name: str, is_step: bool) -> None:
        """Keeps steps and waits from sharing a name, because an early signal would become the step's value."""
        if self._is_step.setdefault(name, is_step) != is_step:
            raise Rejected(name, defaults.FLOW_OTHER_KIND_MESSAGE)

    def begin_step(self, name: str, ordered: bool) -> str:
        """Returns the step of a call that runs until `end`."""
        self._claim(name, True)
        return self._begin(name, ordered)

    def _begin(self, name: str, ordered: bool) -> str:
        if name in self._running:
            raise Rejected(name, defaults.FLOW_RUNNING_TWICE_MESSAGE)
        step = self.use(name, ordered)
        self._running.add(name)
        return step

    def begin_send(self, name: str, ordered: bool) -> str:
        """Is `begin_step` for children, whose step the next wait for the name takes."""
        if name not in self._running and self._sent.get(name) is not None:
            raise Rejected(name, defaults.FLOW_SENT_TWICE_MESSAGE)
        step = self._sent[name] = self._begin(name, ordered)
        return step

    def end(self, name: str) -> None:
        self._running.discard(name)

    def forget_send(self, name: str) -> None:
        """Notes that a send was cancelled before its function, so that it has no children to wait for."""
        del self._sent[name]

    def awaitable(self, name: str) -> str:
        """Returns the step that a wait would take."""
        self._claim(name, False)
        if (step := self._sent.get(name, self._next(name))) is None:
            raise Rejected(name, defaults.FLOW_WAITED_TWICE_MESSAGE)
        return step

    def take(self, name: str, ordered: bool) -> str:
        """Returns the step of a wait."""
        step = self.awaitable(name)
        if name in self._sent:
            self._sent[name] = None
        else:
            self.use(name, ordered)
        self._waited[name] = step
        return step

    def remove(self, name: str, ordered: bool, is_closed: Callable[[str], bool]) -> str:
        """Returns the step of a removed call of any kind. That of a send which was made stands for its wait."""
        self._waited.pop(name, None)
        if (step := self._sent.get(name)) is not None:
            self._sent[name] = None
        elif not is_closed(step := self.use(name, ordered)):
            self._diverted.add(name)
        return step

    def check_signal(self, name: str) -> None:
        """Rejects a wait for a signal that would go to the step of a removed call."""
        if name in self._diverted and name not in self._sent:
            raise Rejected(name, defaults.FLOW_WAIT_AFTER_REMOVED_MESSAGE)

    def finished(self, name: str) -> str:
        """Returns the step whose children `results` reads."""
        if self._sent.get(name) is not None or name not in self._waited:
            raise Rejected(name, defaults.FLOW_RESULTS_TOO_EARLY_MESSAGE)
        return self._waited[name]
