from __future__ import annotations

import signal
import time
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, task_backends
from django.tasks.base import TaskResult
from django.tasks.exceptions import InvalidTaskBackend
from django.tasks.signals import task_finished

from fitzwire import FitzError

from ...._base.failures import is_closed
from ...._base.trap import SIGNALS
from ..._backend import FitzBackend
from ..._enqueue import is_transient
from ..._worker import Worker

CONNECT_PAUSE: Final = 1
"""Seconds between attempts to reach the broker at the start."""


class Command(BaseCommand):
    help: str = (
        "Runs tasks until SIGTERM or Ctrl-C, and then lets the running ones finish. "
        "A second signal exits without them, and they run again elsewhere."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--backend", default=DEFAULT_TASK_BACKEND_ALIAS, help="The alias in TASKS.")
        parser.add_argument(
            "--queue",
            action="append",
            dest="queues",
            metavar="NAME",
            help="A queue to serve. It can be repeated. The default is every queue of the backend.",
        )
        parser.add_argument(
            "--concurrency",
            type=int,
            default=1,
            help="How many tasks run at a time, in threads: in all, or for each --queue. The default is 1.",
        )

    def handle(self, *args: str, **options: Any) -> None:
        alias = options["backend"]
        try:
            backend = task_backends[alias]
        except InvalidTaskBackend as error:
            raise CommandError(error) from error
        if not isinstance(backend, FitzBackend):
            raise CommandError(f"TASKS[{alias!r}]['BACKEND'] must be 'fitzwire.django.FitzBackend'")
        names: list[str] = list(dict.fromkeys(options["queues"] or ()))
        if unknown := [name for name in names if backend.queues and name not in backend.queues]:
            raise CommandError(f"TASKS[{alias!r}]['QUEUES'] does not list {unknown}")
        if options["verbosity"] > 0:
            task_finished.connect(self._report)
        try:
            self._serve(backend, names, options["concurrency"], options["verbosity"])
        except FitzError as error:
            raise CommandError(error) from error

    def _serve(self, backend: FitzBackend, names: list[str], concurrency: int, verbosity: int) -> None:
        worker, queues = Worker(backend), [backend.jobs(name) for name in names or [None]]
        previous = {number: signal.signal(number, signal.default_int_handler) for number in SIGNALS}
        traces = backend.settings.traces
        try:
            for queue in queues:
                self._wait_for_broker(partial(queue.consume, worker.handle, concurrency=concurrency, traces=traces))
            if verbosity > 0:
                self._print(f"Worker {worker.id} serves {', '.join(queue.route for queue in queues)}")
            backend.settings.client.run_until_signal()
        except KeyboardInterrupt:  # a signal before run_until_signal, when tasks may already be running
            backend.settings.client.drain()
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    def _wait_for_broker(self, start: Callable[[], object]) -> None:
        """Repeats a call until the broker answers, and prints each new cause. A rejected token is final."""
        reported = None
        while True:
            try:
                start()
                return
            except FitzError as error:
                if is_closed(error) or not is_transient(error):
                    raise
                if str(error) != reported:
                    reported = str(error)
                    self.stderr.write(f"Waiting for the broker: {reported}")
            time.sleep(CONNECT_PAUSE)

    def _report(self, task_result: TaskResult[..., Any], **_: object) -> None:
        """Prints an outcome, because Django's default logging shows none unless DEBUG is set."""
        lines = [line for error in task_result.errors for line in error.traceback.splitlines()]
        self._print("\n  ".join([f"{task_result.status} {task_result.id} {task_result.task.module_path}", *lines]))

    def _print(self, text: str) -> None:
        self.stdout.write(text)
        self.stdout.flush()
