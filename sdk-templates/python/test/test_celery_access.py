"""Celery tasks and workers on a broker that rejects their token, their writes or their messages."""
# pyright: basic, reportPrivateImportUsage=false, reportOptionalMemberAccess=false

from __future__ import annotations

import asyncio
import json
import os
import ssl
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from uuid import uuid4

import pytest
from celery import Celery
from celery.app.trace import trace_task
from celery.exceptions import SoftTimeLimitExceeded, TimeLimitExceeded
from celery_rig import WAIT, Rig, token_broker
from kombu import Connection
from secured import LIFE, Secured, jwt

import fitzwire
from fitzwire.celery import _link
from fitzwire.celery._attempt import ATTEMPT, Unfinished, run_attempt
from fitzwire.celery._masking import MaskedStats

EXPIRED = jwt(exp=1)
LONG = pytest.mark.long
POOLS = ["prefork", "threads", "gevent", "solo"]


@pytest.fixture(scope="module")
def address(binary: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with token_broker(binary, tmp_path_factory.mktemp("broker")) as broker:
        yield broker.url


@pytest.fixture
def rig(address: str) -> Iterator[Rig]:
    with ExitStack() as cleanup:
        yield Rig(cleanup, address, {}, jwt())


def url_with(rig: Rig, token: str) -> str:
    return rig.settings["broker_url"].replace(f":{jwt()}@", f":{token}@" if token else "")


def granting(rig: Rig, *routes: str) -> str:
    """Returns a URL whose token is good only for the routes, in which {} stands for the realm."""
    return url_with(rig, jwt(*(f"{route.format(rig.realm)}#*" for route in routes)))


def attempt(rig: Rig, body: Any, request: Any = None, limit: float | None = None, **settings: Any) -> Any:
    """Runs a task in this process as a pool does. Returns `Unfinished`, or else the task's state."""
    with Celery(set_as_current=False) as app:
        app.conf.update(rig.settings | settings)
        task, task_id = app.task(body, name="task", bind=True, shared=False), uuid4().hex
        request = {"id": task_id, "delivery_info": {"exchange": "", "routing_key": "celery"}, **(request or {})}
        result = run_attempt(trace_task, True, limit, task, task_id, (), {}, request, app=app)
    state = rig.app.AsyncResult(task_id).state
    if isinstance(result, Unfinished):
        assert state == "PENDING" or "chord" in request, "the task has an outcome, although it will run again"
        return result
    return state


def succeed(task: Any) -> None:
    pass


def fail(task: Any) -> None:
    raise KeyError


def must_not_run(task: Any) -> None:
    pytest.fail("the task has run")


def return_much(task: Any) -> str:
    return "x" * 200_000


def retry(task: Any) -> None:
    raise task.retry()


def replace(task: Any) -> None:
    task.replace(task.s())


def hide_every_error(task: Any) -> None:
    try:
        task.retry()
    except BaseException:
        return


def send(task: Any) -> None:
    task.delay()


def send_if_allowed(task: Any) -> None:
    with pytest.raises(Exception, match="unauthorized"):
        task.apply_async(retry=False)


NEXT = {"task": "next", "args": [], "kwargs": {}, "options": {}}


@pytest.mark.parametrize(
    ("body", "request_", "denied"),
    [
        (succeed, {}, "kv"),
        (fail, {}, "kv"),
        (succeed, {"chain": [NEXT]}, "queue"),
        (succeed, {"callbacks": [NEXT]}, "queue"),
        (succeed, {"chord": NEXT, "group": "g"}, "queue"),
        (retry, {}, "queue"),
        (replace, {}, "queue"),
        (hide_every_error, {"ignore_result": True}, "queue"),
    ],
)
def test_a_task_whose_outcome_is_denied_stays_unfinished(rig: Rig, body: Any, request_: Any, denied: str) -> None:
    url = granting(rig, *(f"{scheme}://{{}}/**" for scheme in ("queue", "kv", "notice") if scheme != denied))
    rig.app.backend.set_chord_size("g", 1)
    result = attempt(rig, body, request_, broker_url=url, result_backend=url)
    assert result.permanent and f"{denied}.unauthorized" in result.cause
    if "chord" in request_:
        assert rig.fitz.kv.get(f"kv://{rig.realm}/state/chords", "g/done") is None


def test_a_task_does_not_start_if_its_start_cannot_be_tracked(rig: Rig) -> None:
    settings = {"task_track_started": True, "result_backend": url_with(rig, EXPIRED)}
    assert "expired" in attempt(rig, must_not_run, **settings).cause


def test_a_tasks_own_send_fails_it_only_if_another_worker_would_fail_too(rig: Rig) -> None:
    url = granting(rig, "kv://{}/**")
    assert attempt(rig, send_if_allowed, broker_url=url) == "SUCCESS"
    assert attempt(rig, send, broker_url=url, task_publish_retry=False) == "FAILURE"
    assert attempt(rig, send, broker_url=url_with(rig, EXPIRED)).permanent


def test_a_task_gets_the_error_if_the_token_of_another_application_is_rejected(rig: Rig) -> None:
    def forward(task: Any) -> None:
        with Connection(url_with(rig, EXPIRED)) as other, pytest.raises(fitzwire.AuthError):
            other.transport.establish_connection()

    assert attempt(rig, forward) == "SUCCESS"


@pytest.mark.filterwarnings("ignore:Exception raised outside body")
def test_an_outcome_that_is_too_large_fails_the_task(rig: Rig) -> None:
    options = {"body_max": 100_000}
    assert attempt(rig, return_much, result_backend_transport_options=options) == "FAILURE"
    assert attempt(rig, return_much, {"chain": [NEXT]}, broker_transport_options=options) == "FAILURE"


def test_a_task_waits_for_a_new_token_but_not_for_ever(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    url, tokens = url_with(rig, ""), iter([EXPIRED, jwt()])
    renewed, stale = {"token": lambda: next(tokens)}, {"token": lambda: EXPIRED}
    assert attempt(rig, succeed, result_backend=url, result_backend_transport_options=renewed) == "SUCCESS"
    monkeypatch.setattr(_link, "TOKEN_PATIENCE", 0)
    assert attempt(rig, succeed, result_backend=url, result_backend_transport_options=stale).permanent


@pytest.mark.parametrize(
    ("acks_late", "expired", "waits"), [(True, False, False), (False, False, True), (False, True, False)]
)
def test_after_its_session_was_ended_a_task_waits_only_if_nothing_else_can_save_it(
    rig: Rig, monkeypatch: pytest.MonkeyPatch, acks_late: bool, expired: bool, waits: bool
) -> None:
    reason = fitzwire.AuthError(code="auth.rejected", retry="reauth", outcome="rejected")
    code = "token.expired" if expired else "token.not_accepted"
    reason.__cause__ = fitzwire.AuthError(code=code, retry="reauth", outcome="rejected")
    status = SimpleNamespace(state="reconnecting", reason=reason)

    def lose_the_session(task: Any) -> None:
        task.backend.get_state("connect")
        ATTEMPT.get().acks_late = acks_late
        monkeypatch.setattr(fitzwire.Client, "status", status)

    def accept_the_token(*_: object) -> None:
        status.state = "ready"

    monkeypatch.setattr(_link, "QUIET_SECONDS", 0)
    monkeypatch.setattr(_link.LOG, "warning", accept_the_token)
    monkeypatch.setattr(rig.app, "AsyncResult", lambda id, real=rig.app.AsyncResult: monkeypatch.undo() or real(id))
    result = attempt(rig, lose_the_session)
    assert result == "SUCCESS" if waits else result.permanent


@pytest.mark.parametrize("limit", ["hard", "soft", "outage_timeout"])
def test_a_chain_stays_unfinished_while_the_broker_is_full(rig: Rig, monkeypatch: Any, limit: str) -> None:
    async def reject(*_: object, **__: object) -> None:
        if limit == "soft" and ATTEMPT.get().obstacle:
            raise SoftTimeLimitExceeded
        raise fitzwire.BrokerUnavailable(code="queue.full", retry="backoff", outcome="rejected")

    monkeypatch.setattr(fitzwire.QueueClient, "send", reject)
    rig.app.backend.get_state("connect")
    options = {"outage_timeout": 1 if limit == "outage_timeout" else 3600}
    seconds = 0.001 if limit == "hard" else None
    result = attempt(rig, succeed, {"chain": [NEXT]}, seconds, broker_transport_options=options)
    assert result == Unfinished("queue.full", permanent=False, diagnosis=result.diagnosis)
    assert "queue.full" in result.diagnosis.trace


@pytest.mark.parametrize("limit", ["hard", "soft"])
def test_a_chain_stays_unfinished_if_the_broker_is_silent_until_a_time_limit(
    rig: Rig, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    async def stay_silent(*_: object, **__: object) -> None:
        if limit == "soft":
            raise SoftTimeLimitExceeded
        await asyncio.sleep(WAIT)

    monkeypatch.setattr(fitzwire.QueueClient, "send", stay_silent)
    result = attempt(rig, succeed, {"chain": [NEXT]}, 0.001 if limit == "hard" else None)
    assert "has not replied" in result.cause and not result.permanent


def test_a_soft_time_limit_fails_a_task_that_is_reporting_its_progress(rig: Rig, monkeypatch: Any) -> None:
    def interrupt(*_: object, **__: object) -> None:
        monkeypatch.undo()
        raise SoftTimeLimitExceeded

    def report_progress(task: Any) -> None:
        task.update_state(state="PROGRESS")

    monkeypatch.setattr(fitzwire.KvClient, "set", interrupt)
    assert attempt(rig, report_progress) == "FAILURE"


def test_a_successor_waits_for_room_even_without_publish_retries(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    def reject_once(*_: object, **__: object) -> None:
        monkeypatch.undo()
        raise fitzwire.BrokerUnavailable(code="queue.full", retry="backoff", outcome="rejected")

    monkeypatch.setattr(fitzwire.QueueClient, "send", reject_once)
    assert attempt(rig, succeed, {"chain": [NEXT]}, task_publish_retry=False) == "SUCCESS"


@pytest.mark.parametrize("acks_late", [True, pytest.param(False, marks=LONG)])
def test_a_killed_task_stays_in_its_queue_until_its_failure_is_stored(rig: Rig, acks_late: bool) -> None:
    result = rig.task("spin", "job", WAIT).apply_async(time_limit=1)
    worker = rig.worker("--concurrency=1", task_acks_late=acks_late, result_backend=url_with(rig, EXPIRED))
    assert (worker.wait(WAIT), rig.info().ready) == (1, 1)
    worker = rig.worker("--concurrency=1")
    with pytest.raises(TimeLimitExceeded):
        result.get(WAIT)
    worker.terminate()
    assert (worker.wait(WAIT), rig.info().ready, rig.info().running) == (0, 0, 0)


@pytest.mark.parametrize(
    ("pool", "acks_late"),
    [
        pytest.param(pool, late, marks=[] if (pool, late) in [("prefork", True), ("threads", False)] else [LONG])
        for pool in POOLS
        for late in (True, False)
    ],
)
def test_a_worker_that_cannot_finish_tasks_exits_and_loses_none(
    rig: Rig, tmp_path: Path, pool: str, acks_late: bool
) -> None:
    chains = [(rig.task("note", f"first{n}") | rig.task("echo")).apply_async(compression="zlib") for n in range(6)]
    flags = [f"--pool={pool}", "--concurrency=1", f"--logfile={tmp_path / 'log'}"]
    worker = rig.worker(*flags, task_acks_late=acks_late, result_backend=url_with(rig, EXPIRED))
    assert worker.wait(WAIT) == 1
    log = (tmp_path / "log").read_text()
    assert log.count("cannot finish tasks") == 1 and "expired" in log and EXPIRED not in log
    assert rig.unread_events() == ["first0"]
    waiting = [json.loads(one.body) for one in rig.fitz.queue.peek(rig.route()) if one.attempts == 0]
    assert {one["headers"]["id"] for one in waiting} >= {chain.parent.id for chain in chains}
    assert (rig.info().running, rig.info().dead) == (0, 0)
    rig.worker("--pool=solo")
    assert [chain.parent.get(WAIT) for chain in chains] == [f"first{n}" for n in range(6)]
    assert [chain.get(WAIT) for chain in chains] == [f"first{n}" for n in range(6)]


def test_a_rejected_token_does_not_block_a_worker_in_its_heartbeat(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    async def reject(*_: object) -> None:
        rejection = fitzwire.AuthError(code="auth.rejected", retry="reauth", outcome="rejected")
        raise fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown") from rejection

    monkeypatch.setattr("fitzwire.celery._session.Session.publish", reject)
    with rig.app.connection_for_write() as connection:
        events = rig.app.events.Dispatcher(connection, buffer_while_offline=False)
        events.send("worker-heartbeat")
        with pytest.raises(fitzwire.ConnectionLost):
            events.send("task-started")


@LONG
@pytest.mark.parametrize("pool", POOLS)
def test_a_worker_exits_if_the_broker_ends_its_sessions_during_a_task(binary: Path, tmp_path: Path, pool: str) -> None:
    with token_broker(binary, tmp_path) as broker, ExitStack() as cleanup:
        rig = Rig(cleanup, broker.url, {"broker_transport_options": {"outage_timeout": 3}}, jwt())
        url = url_with(rig, jwt(exp=(expiry := int(time.time()) + 20)))
        os.mkfifo(pipe := tmp_path / "pipe")
        worker = rig.worker(f"--pool={pool}", "--concurrency=1", broker_url=url, result_backend=url)
        chain = (rig.task("outlast", str(pipe)) | rig.task("add", 1)).delay()
        with pipe.open("w"):
            pipe.unlink()
            time.sleep(max(0, expiry + 5 - time.time()))
        assert worker.wait(WAIT) == 1
        rig.worker("--pool=solo")
        assert chain.get(WAIT) == 2


def test_an_idle_worker_exits_when_its_fixed_token_expires(secured: Secured, tmp_path: Path) -> None:
    with ExitStack() as cleanup:
        rig = Rig(cleanup, secured.url, {}, jwt())
        url = url_with(rig, token := secured.short_jwt())
        worker = rig.worker("--concurrency=1", f"--logfile={tmp_path / 'log'}", broker_url=url, result_backend=url)
        secured.expire()
        assert worker.wait(WAIT) == 1
        log = (tmp_path / "log").read_text()
        assert log.count("so it shuts down") == 1 and token not in log


def test_a_connection_renews_its_token_from_a_file(secured: Secured, tmp_path: Path) -> None:
    (file := tmp_path / "jwt").write_text(secured.short_jwt())
    with ExitStack() as cleanup:
        cleanup.callback(_link.close_links)
        connection: Any = cleanup.enter_context(Connection(secured.url, transport_options={"token_file": file}))
        queue = cleanup.enter_context(connection.SimpleQueue("renewed"))
        for _ in range(4 * LIFE):
            file.write_text(secured.short_jwt())
            secured.advance(1)
            queue.put("while the broker asks for a token")
            queue.put("after the answer")
        link = connection.transport.session.link
        assert link.runner.run(link.client()).status.sessions == 1


@LONG
def test_no_chain_is_lost_if_the_token_expires_before_a_pool_process_is_replaced(rig: Rig) -> None:
    url = url_with(rig, jwt(exp=(expiry := int(time.time()) + 20)))
    worker = rig.worker("--concurrency=2", "--max-tasks-per-child=1", broker_url=url, result_backend=url)
    time.sleep(max(0, expiry + 1 - time.time()))
    chains = [(rig.task("add", n, 1) | rig.task("add", 1)).delay() for n in range(3)]
    assert worker.wait(WAIT) == 1
    rig.worker("--pool=solo")
    assert [chain.get(WAIT) for chain in chains] == [2, 3, 4]


@pytest.mark.parametrize(
    ("pool", "acks_late"),
    [("prefork", True), pytest.param("prefork", False, marks=LONG), pytest.param("gevent", True, marks=LONG)],
)
def test_a_worker_requeues_a_task_whose_successor_does_not_fit(
    binary: Path, tmp_path: Path, pool: str, acks_late: bool
) -> None:
    with token_broker(binary, tmp_path, "--limit=queue_depth_max=8") as broker, ExitStack() as cleanup:
        rig = Rig(cleanup, broker.url, {"task_acks_late": acks_late}, jwt())
        for _ in range(8):
            rig.fitz.queue.send(rig.route("full"), "")
        worker = rig.worker(f"--pool={pool}", "--concurrency=1", "--queues=celery,spare", "--time-limit=2")
        chain = (rig.task("note", "first") | rig.task("echo").set(queue="full")).delay()
        assert [rig.event(), rig.event()] == ["first", "first"]
        rig.fitz.queue.purge(rig.route("full"))
        assert (chain.parent.get(WAIT), worker.poll()) == ("first", None)
        assert rig.info("full").ready == 1


def test_a_worker_shows_its_token_nowhere(rig: Rig, capfd: pytest.CaptureFixture[str]) -> None:
    url = rig.settings["broker_url"]
    rig.worker(
        "--pool=solo", "--loglevel=DEBUG", "--task-events", broker_url=f"{url};{url}", result_backend=f"{url},{url}"
    )
    assert rig.task("add", 1, 1).delay().get(WAIT) == 2
    inspect = rig.app.control.inspect(timeout=WAIT, limit=1)
    shown = [repr(inspect.stats()), repr(inspect.conf()), repr(inspect.report()), "".join(capfd.readouterr())]
    assert [(rig.realm in one, jwt() in one) for one in shown] == [(True, False)] * 4


def test_statistics_hide_a_token_among_the_transport_options() -> None:
    options = {"token": "s3cr3t", "ssl": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), "reservation": 9}
    options |= {"errback": partial(print, "s3cr3t"), "token_file": Path("file")}
    consumer = SimpleNamespace(connection=Connection("fitzs://a", password="s3cr3t", transport_options=options))
    shown = MaskedStats(consumer).info(consumer)["broker"]
    assert "s3cr3t" not in json.dumps(shown) and shown["transport_options"]["reservation"] == 9
    assert options["token"] == "s3cr3t"
