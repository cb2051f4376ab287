"""The Celery application of the tests. A worker reads its settings from the variable CELERY_TEST_SETTINGS."""
# pyright: basic

from __future__ import annotations

import json
import os
import time
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from celery import Celery, signals
from celery.exceptions import Reject
from celery.platforms import set_pdeathsig

import fitzwire.celery
import fitzwire.sync

app = Celery("tests", set_as_current=False)
app.conf.update(json.loads(os.environ["CELERY_TEST_SETTINGS"]))


@cache
def fitz() -> fitzwire.sync.Client:
    return fitzwire.sync.connect(
        os.environ["FITZ_URL"], wait_for_broker=True, token=os.environ["CELERY_TEST_TOKEN"] or None
    )


def report(event: str) -> None:
    fitz().queue.send(os.environ["CELERY_TEST_EVENTS"], event)


@signals.worker_init.connect
def exit_with_the_test(**_: object) -> None:
    set_pdeathsig("SIGKILL")


@signals.worker_ready.connect
def report_ready(**_: object) -> None:
    report("ready")


@app.task(name="add")
def add(x: int, y: int) -> int:
    return x + y


@app.task(name="echo")
def echo(value: Any) -> Any:
    return value


@app.task(name="fail")
def fail(*_: object) -> None:
    raise KeyError("no such order")


@app.task(name="refuse")
def refuse() -> None:
    try:
        raise ConnectionRefusedError("db:5432")
    except OSError as error:
        raise Reject("no database", requeue=False) from error


@app.task(name="note")
def note(name: str) -> str:
    report(name)
    return name


@app.task(name="hold")
def hold(name: str) -> str:
    """Reports its start, and runs until the test opens the gate with its name."""
    report(name)
    while True:
        try:
            next(keys for keys in fitz().kv.watch_prefix(os.environ["CELERY_TEST_GATES"], name) if keys)
        except fitzwire.ConnectionError:
            continue
        return name


@app.task(name="spin")
def spin(name: str, seconds: float) -> str:
    """Computes without yielding to other greenlets."""
    report(name)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        pass
    return name


@app.task(name="second_try", bind=True)
def second_try(self: Any) -> int:
    if not self.request.retries:
        raise self.retry(countdown=0.05)
    return self.request.retries


@app.task(name="outlast", bind=True)
def outlast(self: Any, pipe: str, retry: bool = False) -> int:
    """Runs until the test has opened and closed a named pipe, which needs no broker."""
    if not self.request.retries:
        with suppress(FileNotFoundError):  # the task was redelivered
            Path(pipe).read_bytes()
        if retry:
            raise self.retry(countdown=0)
    return 1
