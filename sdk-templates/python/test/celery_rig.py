"""Runs Celery workers of `celery_tasks` in a realm of their own."""
# pyright: basic

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from uuid import uuid4

from celery import Celery
from secured import SECRET

import fitzwire.celery
import fitzwire.sync
from fitzwire.celery._link import close_links
from fitzwire.testing import BrokerProcess

WAIT = 60


class Rig:
    """An application for producing, a plain client for looking into the broker, and any number of workers."""

    def __init__(self, cleanup: ExitStack, address: str, settings: dict[str, Any], token: str = "") -> None:
        self.realm = uuid4().hex
        url = ";".join(f"{one}/{self.realm}" for one in address.split(","))
        url = url.replace("://", f"://:{token}@") if token else url
        self.settings = {"broker_url": url, "result_backend": url, "task_acks_late": True, **settings}
        cleanup.callback(close_links)
        self.app: Any = cleanup.enter_context(Celery(set_as_current=False))
        self.app.conf.update(self.settings)
        self.fitz = cleanup.enter_context(fitzwire.sync.connect(address, token=token or None))
        self._cleanup = cleanup
        self._events, self._gates = f"queue://{self.realm}/test/events", f"kv://{self.realm}/test/gates"
        self._environment = {"FITZ_URL": address, "CELERY_TEST_EVENTS": self._events, "CELERY_TEST_GATES": self._gates}
        self._environment["CELERY_TEST_TOKEN"] = token

    def task(self, name: str, *args: object, **options: object) -> Any:
        return self.app.signature(name, args, **options)

    def worker(self, *flags: str, mingle: bool = False, **settings: Any) -> subprocess.Popen[bytes]:
        """Starts a worker with any settings of its own, and returns when it is ready. It logs to the test's output."""
        flags = flags if mingle else ("--without-mingle", *flags)
        own = json.dumps(self.settings | settings)
        process = self.start("worker", f"--hostname={uuid4().hex}@test", *flags, CELERY_TEST_SETTINGS=own)
        early = list(iter(self.event, "ready"))
        for event in early:  # of tasks that were waiting
            self.fitz.queue.send(self._events, event, priority=1)
        return process

    def start(self, *arguments: str, stderr: int | None = None, **variables: str) -> subprocess.Popen[bytes]:
        """Starts a command of `celery`, with further environment variables."""
        command = [sys.executable, "-m", "celery", "-A", "celery_tasks", *arguments]
        variables = {**os.environ, **self._environment, "CELERY_TEST_SETTINGS": json.dumps(self.settings), **variables}
        folder = Path(__file__).parent
        process = subprocess.Popen(command, cwd=folder, env=variables, stderr=stderr, start_new_session=True)
        self._cleanup.enter_context(process)
        self._cleanup.callback(kill, process)
        return process

    def event(self, wait: int = WAIT) -> str:
        """Returns the next report of a worker or task."""
        [message] = self.fitz.queue.receive(self._events, wait=wait)
        message.complete()
        return message.body.decode()

    def unread_events(self) -> list[str]:
        return [(one.body or b"").decode() for one in self.fitz.queue.peek(self._events)]

    def open_gate(self, name: str) -> None:
        self.fitz.kv.put(self._gates, name, "")

    def route(self, queue: str = "celery") -> str:
        return f"queue://{self.realm}/queues/{queue}"

    def info(self, queue: str = "celery") -> fitzwire.QueueInfo:
        return self.fitz.queue.info(self.route(queue))


def kill(worker: subprocess.Popen[bytes]) -> None:
    """Kills a worker with its pool's processes."""
    with suppress(ProcessLookupError):
        os.killpg(worker.pid, signal.SIGKILL)
    worker.wait()


@contextmanager
def rig_on(address: str, **settings: Any) -> Generator[Rig]:
    with ExitStack() as cleanup:
        yield Rig(cleanup, address, settings)


def token_broker(binary: Path, folder: Path, *flags: str) -> BrokerProcess:
    (secret := folder / "secret").write_text(SECRET)
    return BrokerProcess(binary=binary, args=[f"--hmac-secret-file={secret}", "--auth=token", "--family=a=1", *flags])


class Nodes:
    """A single broker or a cluster, with data directories and fixed ports."""

    def __init__(self, cleanup: ExitStack, binary: Path, folder: Path, count: int) -> None:
        with ExitStack() as held:
            ports = [
                held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(2 * count)
            ]
        self.urls = [f"fitz://127.0.0.1:{port}" for port in ports[:count]]
        members = ",".join(f"n{index}=127.0.0.1:{port}" for index, port in enumerate(ports[count:]))
        self._commands = [
            [binary, f"--tcp=127.0.0.1:{port}", "--http=off", "--admin=off", f"--data-dir={folder / str(index)}"]
            + ([f"--cluster-nodes={members}", f"--node=n{index}"] if count > 1 else [])
            for index, port in enumerate(ports[:count])
        ]
        if count > 1:
            subprocess.run([binary, "cluster", "init", folder / "0"], check=True)
        self._processes = [subprocess.Popen(command) for command in self._commands]
        cleanup.callback(lambda: [self.kill(index) for index in range(count)])
        self._await_service()

    def _await_service(self) -> None:
        for url in self.urls:
            fitzwire.sync.connect(url, wait_for_broker=True).close()

    def kill(self, index: int) -> None:
        self._processes[index].kill()
        self._processes[index].wait()

    def freeze(self, index: int) -> None:
        """Makes a node silent, while its connections stay open."""
        self._processes[index].send_signal(signal.SIGSTOP)

    def start(self, index: int) -> None:
        self._processes[index] = subprocess.Popen(self._commands[index])
        self._await_service()
