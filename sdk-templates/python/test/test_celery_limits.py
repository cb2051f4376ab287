"""Celery's own ways to fail fast, while the broker is down, silent or full."""
# pyright: basic

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from celery import Celery, chord, group
from celery.exceptions import TimeoutError as ResultTimeout
from celery_rig import WAIT, Nodes, Rig, rig_on
from kombu.exceptions import OperationalError

import fitzwire
from fitzwire._core.engine import Engine
from fitzwire.celery import _link
from fitzwire.celery._session import Session

Calls = dict[str, tuple[Callable[[], object], type[Exception]]]
PATIENT = {"outage_timeout": 3600}


@pytest.fixture
def cleanup() -> Iterator[ExitStack]:
    with ExitStack() as cleanup:
        yield cleanup


@pytest.fixture
def nodes(cleanup: ExitStack, binary: Path, tmp_path: Path) -> Nodes:
    return Nodes(cleanup, binary, tmp_path, 1)


@pytest.fixture
def rig(cleanup: ExitStack, nodes: Nodes) -> Rig:
    """Has reached its broker, and by its settings would wait an hour for it."""
    options = {"broker_transport_options": PATIENT, "result_backend_transport_options": PATIENT}
    rig = cleanup.enter_context(rig_on(nodes.urls[0], broker_pool_limit=30, **options))
    cleanup.callback(nodes.kill, 0)  # so that closing does not wait for a silent one
    rig.task("add").delay()
    return rig


def calls_with_a_timeout(rig: Rig) -> Calls:
    app, result = rig.app, rig.app.AsyncResult
    nested = app.GroupResult("outer", [app.GroupResult("inner", [result("1")])])
    return {
        "get": (lambda: result("1").get(0.1), ResultTimeout),
        "wait": (lambda: result("1").wait(timeout=0), ResultTimeout),
        "chain": (lambda: result("2", parent=result("1")).get(timeout=0.1), ResultTimeout),
        "group": (lambda: app.GroupResult("g", [result("1")]).get(timeout=0.1), ResultTimeout),
        "nested group": (lambda: nested.get(timeout=0.1), ResultTimeout),
        "ping": (lambda: app.control.ping(timeout=0.1), OperationalError),
        "inspect": (lambda: app.control.inspect(timeout=0.1).active(), OperationalError),
        "send": (lambda: rig.task("add").apply_async(timeout=0.1), OperationalError),
    }


def check_errors(calls: Calls) -> None:
    """Makes the calls at the same time, and checks that each ends with its error."""
    outcomes: dict[str, object] = dict.fromkeys(calls, "it still waits")

    def call(name: str) -> None:
        try:
            outcomes[name] = calls[name][0]()
        except Exception as error:
            outcomes[name] = error

    threads = [threading.Thread(target=call, args=[name], daemon=True) for name in calls]
    for thread in threads:
        thread.start()
    all(thread.join(WAIT) or not thread.is_alive() for thread in threads)
    assert {name: outcome for name, outcome in outcomes.items() if not isinstance(outcome, calls[name][1])} == {}


def test_the_callers_limit_ends_a_call_while_the_broker_is_down(rig: Rig, nodes: Nodes) -> None:
    app, add = rig.app, lambda: rig.task("add")
    nodes.kill(0)
    policy = {"max_retries": 1, "interval_start": 0, "interval_step": 0}
    sends: dict[str, Callable[[], object]] = {
        "no retry": lambda: add().apply_async(retry=False),
        "own policy": lambda: add().apply_async(retry_policy=policy),
        "group, no retry": lambda: group([add()], app=app).apply_async(retry=False),
        "chord, no retry": lambda: chord([add(), add()], add(), app=app).apply_async(retry=False),
        "kombu": lambda: app.connection().Producer().publish("", routing_key="q", retry=False),
        "ensure, retries": lambda: app.connection().ensure_connection(max_retries=0),
        "ensure, timeout": lambda: app.connection().ensure_connection(interval_start=0.1, timeout=0.1),
    }
    check_errors(calls_with_a_timeout(rig) | {name: (send, OperationalError) for name, send in sends.items()})


def test_a_call_with_a_limit_succeeds_as_soon_as_the_broker_is_back(
    rig: Rig, nodes: Nodes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Engine, "delay", lambda engine, *_: 3600 if engine.status.state == "reconnecting" else 0.05)
    rig.app.backend.store_result("7", 5, "SUCCESS")
    for call in lambda: rig.task("add").apply_async(retry=False), lambda: rig.app.AsyncResult("7").get(timeout=0):
        nodes.kill(0)
        with pytest.raises((OperationalError, ResultTimeout)):
            call()
        nodes.start(0)
        with monkeypatch.context() as slow_machine:
            slow_machine.setattr(_link, "DIAL_SECONDS", WAIT, raising=False)
            assert call()


@pytest.mark.parametrize("options", [{"timeout": "5"}, {"timeout": timedelta(seconds=5)}, {"signature": "signed"}])
def test_another_transport_takes_the_options_that_it_ignores(options: dict[str, Any]) -> None:
    app: Any = Celery(set_as_current=False, broker="memory://", backend="cache+memory://")
    with app, app.connection_for_write() as connection:
        group([app.signature("add")], app=app).apply_async(**options)
        assert connection.default_channel.queue_purge("celery") == 1


def test_a_send_without_retries_ends_with_its_connection(rig: Rig, nodes: Nodes, monkeypatch: Any) -> None:
    real = fitzwire.QueueClient.send
    monkeypatch.setattr(fitzwire.QueueClient, "send", lambda *args, **options: nodes.kill(0) or real(*args, **options))
    with pytest.raises(OperationalError, match="unreachable"):
        rig.task("add").apply_async(retry=False)


def test_the_callers_timeout_ends_a_call_while_the_broker_is_silent(rig: Rig, nodes: Nodes) -> None:
    nodes.freeze(0)
    check_errors(calls_with_a_timeout(rig))


@pytest.mark.parametrize("call", ["send", "publish"])
def test_kombus_retries_do_not_multiply_the_outage_timeout(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch, call: str
) -> None:
    real, tries = getattr(Session, call), []

    def reject(*_: object, **__: object) -> None:
        raise fitzwire.BrokerUnavailable(code="queue.full", retry="backoff", outcome="rejected")

    def count(*args: Any) -> Any:
        tries.append(call)
        assert len(tries) == 1
        return real(*args)

    monkeypatch.setattr(fitzwire.QueueClient, "send", reject)
    monkeypatch.setattr(fitzwire.NoticeClient, "publish", reject)
    monkeypatch.setattr(Session, call, count)
    with rig_on(f"fitz://{broker['tcp']}", broker_transport_options={"outage_timeout": 1}) as rig:
        with pytest.raises((OperationalError, fitzwire.BrokerUnavailable), match=r"queue\.full"):
            rig.task("add").delay() if call == "send" else rig.app.control.revoke("7")
