"""Real Celery workers on a real broker."""
# pyright: basic, reportOptionalMemberAccess=false

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

import pytest
from celery import chord, group
from celery.exceptions import ChordError, SoftTimeLimitExceeded, TaskRevokedError
from celery_rig import WAIT, Nodes, Rig, kill, rig_on
from kombu.exceptions import OperationalError

EXAMPLES = Path(__file__).resolve().parents[1] / "examples"
POOLS = ["prefork", "threads", "gevent"]
ONE_SLOT = ("--concurrency=1", "--prefetch-multiplier=1")


@pytest.fixture(scope="module")
def shared(broker: dict[str, str]) -> Iterator[Rig]:
    """Has a prefork worker with two processes."""
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        rig.worker("--concurrency=2", "--prefetch-multiplier=1", "--task-events")
        yield rig


def test_chains_groups_chords_and_retries(shared: Rig) -> None:
    task, app = shared.task, shared.app
    assert (task("add", 1, 2) | task("add", 4)).delay().get(WAIT) == 7
    assert group([task("add", n, n) for n in range(150)], app=app).delay().get(WAIT) == list(range(0, 300, 2))
    assert chord([task("add", n, 1) for n in range(5)], task("echo"), app=app).delay().get(WAIT) == [1, 2, 3, 4, 5]
    assert task("second_try").delay().get(WAIT) == 1
    assert task("echo", "x" * 300_000).delay().get(WAIT) == "x" * 300_000


def test_failures_reach_the_caller(shared: Rig) -> None:
    with pytest.raises(KeyError, match="no such order"):
        shared.task("fail").delay().get(WAIT)
    body = chord([shared.task("add", 1, 1), shared.task("fail")], shared.task("echo"), app=shared.app).delay()
    with pytest.raises(KeyError):
        body.get(WAIT, interval=WAIT)
    with pytest.raises(ChordError, match="no such order"):
        shared.app.AsyncResult(body.id).get(WAIT)
    with pytest.raises(SoftTimeLimitExceeded):
        shared.task("spin", "limited", WAIT).apply_async(soft_time_limit=0.1).get(WAIT)
    assert shared.event() == "limited"


@pytest.mark.parametrize(("pool", "traces"), [("prefork", True), ("threads", True), ("prefork", False)])
def test_a_rejected_task_keeps_its_causes_and_trace(broker: dict[str, str], pool: str, traces: bool) -> None:
    settings = {"task_acks_on_failure_or_timeout": False, "broker_transport_options": {"traces": traces}}
    with rig_on(f"fitz://{broker['tcp']}", **settings) as rig:
        rig.task("refuse").delay()
        rig.task("fail").delay()
        rig.fitz.queue.send(rig.route(), "{}")
        jobs = [one.id for one in rig.fitz.queue.peek(rig.route())]
        rig.worker(f"--pool={pool}", "--concurrency=1")
        assert [rig.fitz.queue.wait(rig.route(), job, WAIT).state for job in jobs] == ["dead"] * 3
        refused, failed, malformed = (rig.fitz.queue.failures(rig.route(), job)[0] for job in jobs)
    assert refused.reason == "rejected by its Celery consumer"
    assert refused.causes == ("ConnectionRefusedError: db:5432" if traces else "")
    assert ["in refuse" in refused.trace, "in fail" in failed.trace, "KeyError" in malformed.trace] == [traces] * 3


def test_an_expired_task_is_revoked_and_leaves_no_dead_letter(shared: Rig) -> None:
    with pytest.raises(TaskRevokedError, match="expired"):
        shared.task("add", 1, 1).apply_async(countdown=3600, expires=0.05).get(WAIT)
    assert (shared.info().dead, shared.info().delayed) == (0, 0)


def test_a_busy_worker_leaves_further_tasks_in_the_broker(shared: Rig) -> None:
    results = [shared.task("hold", name).delay() for name in "ab"]
    assert sorted([shared.event(), shared.event()]) == ["a", "b"]
    results += [
        shared.task("note", name).apply_async(priority=priority) for name, priority in (("low", 1), ("high", 5))
    ]
    assert (shared.info().running, shared.info().ready) == (2, 2)
    shared.open_gate("a")
    assert [shared.event(), shared.event()] == ["high", "low"]
    shared.open_gate("b")
    assert [result.get(WAIT) for result in results] == ["a", "b", "low", "high"]


def test_remote_control_and_events(shared: Rig) -> None:
    [reply] = shared.app.control.ping(timeout=WAIT, limit=1)
    assert list(reply.values()) == [{"ok": "pong"}]
    with shared.app.connection_for_read() as connection:
        events: list[dict[str, Any]] = []
        receiver = shared.app.events.Receiver(connection, handlers={"task-succeeded": events.append})
        receiver.on_consume_ready = lambda *_, **__: shared.task("add", 20, 22).delay()
        next(_ for _ in receiver.consume(timeout=WAIT) if any(event["result"] == "42" for event in events))


def test_what_inspect_returns_is_plain_json(shared: Rig) -> None:
    inspect = shared.app.control.inspect(timeout=WAIT, limit=1)
    for command in "stats conf report active reserved scheduled revoked registered active_queues clock".split():
        reply = getattr(inspect, command)()
        assert reply and json.loads(json.dumps(reply, allow_nan=False)) == reply, command


@pytest.mark.parametrize(
    "arguments",
    [
        ["-m", "celery", "-A", "celery_shop", "worker", "--pool=eventlet"],
        ["-c", "import eventlet; eventlet.monkey_patch(); import celery_shop; celery_shop.add.delay(1, 1)"],
    ],
    ids=["worker", "producer"],
)
def test_eventlet_is_rejected_by_name(broker: dict[str, str], arguments: list[str]) -> None:
    environment = {**os.environ, "FITZ_URL": f"fitz://{broker['tcp']}/eventlet"}
    done = subprocess.run(
        [sys.executable, *arguments], cwd=EXAMPLES, env=environment, capture_output=True, timeout=WAIT
    )
    assert done.returncode == 1 and b"Fitz does not support eventlet" in done.stderr


@pytest.mark.long
@pytest.mark.parametrize("pool", ["prefork", "gevent"])
def test_a_cold_shutdown_neither_waits_for_its_task_nor_loses_it(broker: dict[str, str], pool: str) -> None:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        worker = rig.worker(f"--pool={pool}", *ONE_SLOT)
        rig.task("hold", "job").delay()
        assert rig.event() == "job"
        assert rig.app.control.ping(timeout=WAIT, limit=1)  # gevent must not handle the signal in the task's greenlet
        worker.send_signal(signal.SIGQUIT)
        worker.wait(WAIT)
        info = rig.info()
        assert info.ready + info.running + info.delayed == 1


@pytest.mark.long
def test_a_task_that_is_terminated_under_gevent_is_revoked_and_leaves_its_queue(broker: dict[str, str]) -> None:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        rig.worker("--pool=gevent", *ONE_SLOT)
        result = rig.task("hold", "job").delay()
        assert rig.event() == "job"
        result.revoke(terminate=True)
        with pytest.raises(TaskRevokedError):
            result.get(WAIT)
        assert rig.task("add", 1, 1).delay().get(WAIT) == 2  # it needs the only slot


@pytest.mark.long
def test_flower_shows_and_controls_workers_and_tasks(broker: dict[str, str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    def api(path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        with urlopen(Request(f"http://127.0.0.1:{port}/api/{path}", data), timeout=WAIT) as reply:
            return json.load(reply)

    with ExitStack() as cleanup:
        rig = cleanup.enter_context(rig_on(f"fitz://{broker['tcp']}"))
        rig.worker("--concurrency=1", "--task-events")
        flags = ["--address=127.0.0.1", f"--port={port}", "--inspect_timeout=3000"]
        flower = rig.start("flower", *flags, FLOWER_UNAUTHENTICATED_API="true", stderr=subprocess.PIPE)
        assert any(b"Connected to fitz://" in line for line in flower.stderr or ())
        [(name, worker)] = api("workers?refresh=1").items()
        assert worker["stats"]["broker"]["transport"] == "fitz" and "add" in worker["registered"]
        assert api("task/apply/add", {"args": [20, 22]})["result"] == 42
        assert "Growing" in api(f"worker/pool/grow/{name}", {})["message"]  # its reply follows the task's events
        assert [task["result"] for task in api("tasks").values()] == ["42"]


def test_a_revoked_delayed_task_stays_revoked_for_a_later_worker(broker: dict[str, str], monkeypatch: Any) -> None:
    monkeypatch.setattr("fitzwire.celery._revocations.SHORT_DELAY", timedelta(0))
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        revoked, kept = (rig.task("echo", name).apply_async(countdown=0.5) for name in ("revoked", "kept"))
        revoked.revoke()  # no worker hears it
        rig.worker("--pool=gevent")
        assert kept.get(WAIT) == "kept"
        with pytest.raises(TaskRevokedError):
            revoked.get(WAIT)


def test_the_example_runs(broker: dict[str, str]) -> None:
    environment = {**os.environ, "FITZ_URL": f"fitz://{broker['tcp']}/example"}
    command = [sys.executable, "-m", "celery", "-A", "celery_shop", "worker", "--pool=threads"]
    with subprocess.Popen(command, cwd=EXAMPLES, env=environment) as worker:
        try:
            assert subprocess.check_output([sys.executable, "celery_shop.py"], cwd=EXAMPLES, env=environment) == b"5\n"
        finally:
            worker.terminate()
    assert worker.returncode == 0


@pytest.mark.long
@pytest.mark.parametrize("pool", POOLS)
def test_a_task_that_computes_for_longer_than_its_reservation_runs_once(broker: dict[str, str], pool: str) -> None:
    with rig_on(f"fitz://{broker['tcp']}", broker_transport_options={"reservation": 3}) as rig:
        for _ in range(2):
            rig.worker(f"--pool={pool}", *ONE_SLOT)
        assert rig.task("spin", "long", 7).delay().get(WAIT) == "long"
        assert rig.unread_events() == ["long"]


@pytest.mark.long
@pytest.mark.parametrize("pool", POOLS)
def test_a_warm_shutdown_finishes_the_running_task_and_releases_the_prefetched(
    broker: dict[str, str], pool: str
) -> None:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        worker = rig.worker(f"--pool={pool}", "--concurrency=1")
        running = rig.task("spin", "running", 2).delay()
        assert rig.event() == "running"
        others = [rig.task("add", n, 0).delay() for n in range(8)]
        worker.terminate()
        assert (worker.wait(WAIT), running.get(0)) == (0, "running")
        assert (rig.info().running, rig.info().ready) == (0, sum(not result.ready() for result in others))


@pytest.mark.long
def test_a_killed_workers_task_is_back_within_30_seconds(broker: dict[str, str]) -> None:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        victim = rig.worker(*ONE_SLOT)
        result = rig.task("hold", "job").delay()
        assert rig.event() == "job"
        rig.worker(*ONE_SLOT, mingle=True)  # this takes over a second, after which the reservation is stored
        kill(victim)
        assert rig.event(wait=30) == "job"
        rig.open_gate("job")
        assert result.get(WAIT) == "job"


@pytest.mark.long
def test_a_killed_workers_prefetched_task_keeps_its_last_attempt(broker: dict[str, str]) -> None:
    with rig_on(f"fitz://{broker['tcp']}", broker_transport_options={"reservation": 6}) as rig:
        rig.fitz.queue.configure(rig.route(), max_attempts=1)
        victim = rig.worker("--concurrency=1", "--prefetch-multiplier=2")
        rig.task("hold", "job").delay()
        assert rig.event() == "job"
        prefetched = rig.task("add", 1, 2).delay()
        rig.worker(*ONE_SLOT, mingle=True)  # this takes over a second, after which both reservations are stored
        assert rig.info().running == 2
        kill(victim)
        rig.open_gate("job")
        assert prefetched.get(WAIT) == 3


@pytest.mark.long
def test_a_new_worker_learns_of_revoked_tasks_from_its_neighbour(broker: dict[str, str]) -> None:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        rig.worker("--pool=solo")
        rig.app.control.revoke("7", reply=True, limit=1, timeout=WAIT)
        rig.worker("--pool=solo", mingle=True)
        assert list(rig.app.control.inspect(timeout=WAIT, limit=2).revoked().values()) == [["7"], ["7"]]


@pytest.mark.long
@pytest.mark.parametrize(("count", "pool"), [(1, "prefork"), (1, "threads"), (1, "gevent"), (3, "prefork")])
def test_killed_brokers_lose_nothing(binary: Path, tmp_path: Path, count: int, pool: str) -> None:
    """Each node is killed in turn, so one of them leads. Producer, worker and waiter are all at work meanwhile."""
    with ExitStack() as cleanup:
        nodes = Nodes(cleanup, binary, tmp_path, count)
        rig = cleanup.enter_context(rig_on(",".join(nodes.urls)))
        rig.worker(f"--pool={pool}", "--concurrency=3")
        long = rig.task("hold", "long").delay()
        assert rig.event() == "long"
        rig.worker("--pool=solo", "--queues=other", mingle=True)  # meanwhile the reservation is stored
        threads = cleanup.enter_context(ThreadPoolExecutor())

        def calculate(sent: threading.Event) -> list[int]:
            def parts() -> Iterator[Any]:
                for number in range(200):
                    if number == 50:
                        sent.set()
                    yield rig.task("add", number, 1)

            return chord(parts(), rig.task("echo"), app=rig.app).delay().get(2 * WAIT)

        waiter = threads.submit(long.get, 10 * WAIT)
        try:
            for index in range(count):
                calculation = threads.submit(calculate, sent := threading.Event())
                assert sent.wait(WAIT)
                nodes.kill(index)
                if count > 1:
                    calculation.result()  # on the other two
                nodes.start(index)
                assert calculation.result() == list(range(1, 201))
        finally:
            rig.open_gate("long")
        assert (waiter.result(), rig.unread_events()) == ("long", [])
        assert len(rig.app.control.ping(timeout=WAIT, limit=2)) == 2


@pytest.mark.parametrize("pool", [POOLS[0], pytest.param("threads", marks=pytest.mark.long)])
def test_tasks_that_end_during_a_long_outage_keep_their_results_and_successors(
    binary: Path, tmp_path: Path, pool: str
) -> None:
    """The processes of a prefork pool have never been connected."""
    pipes, log = [tmp_path / name for name in ("plain", "chain", "retry")], tmp_path / "log"
    for pipe in (*pipes, log):
        os.mkfifo(pipe)
    with ExitStack() as cleanup:
        nodes, short = Nodes(cleanup, binary, tmp_path, 1), {"outage_timeout": 1}
        rig = cleanup.enter_context(rig_on(nodes.urls[0], broker_transport_options=short))
        lines = cleanup.enter_context(open(os.open(log, os.O_RDWR)))  # this does not wait for a writer
        rig.worker(f"--pool={pool}", "--concurrency=3", f"--logfile={log}")
        results = [
            rig.task("outlast", str(pipes[0])).delay(),
            (rig.task("outlast", str(pipes[1])) | rig.task("add", 1)).delay(),
            rig.task("outlast", str(pipes[2]), True).delay(),
        ]
        with ExitStack() as running:
            for pipe in pipes:
                running.enter_context(pipe.open("w"))
                pipe.unlink()
            nodes.kill(0)
        reports = (line for line in lines if "a task waits" in line or "Task outlast" in line or "Exception" in line)
        assert ["a task waits" in next(reports) for _ in pipes] == [True] * 3
        nodes.start(0)
        assert [result.get(WAIT) for result in results] == [1, 2, 1]


@pytest.mark.long
@pytest.mark.parametrize("outage", ["kill", "freeze"])
@pytest.mark.parametrize("limits", [["--time-limit=8"], ["--soft-time-limit=6", "--time-limit=60"]], ids=" ".join)
def test_a_chain_continues_after_an_outage_that_outlasts_its_time_limit(
    binary: Path, tmp_path: Path, outage: str, limits: list[str]
) -> None:
    pipe, log = tmp_path / "pipe", tmp_path / "log"
    for fifo in pipe, log:
        os.mkfifo(fifo)
    with ExitStack() as cleanup:
        nodes = Nodes(cleanup, binary, tmp_path, 1)
        rig = cleanup.enter_context(rig_on(nodes.urls[0]))
        lines = cleanup.enter_context(open(os.open(log, os.O_RDWR)))  # this does not wait for a writer
        rig.worker("--concurrency=1", "--without-heartbeat", f"--logfile={log}", *limits)
        chain = (rig.task("outlast", str(pipe)) | rig.task("add", 1)).delay()
        with pipe.open("w"):
            pipe.unlink()
            getattr(nodes, outage)(0)
        assert "was not stored" in next(line for line in lines if "ERROR" in line)
        nodes.kill(0)
        nodes.start(0)
        assert chain.get(2 * WAIT) == 2


def test_a_consumer_does_not_get_its_message_again_after_a_restart(binary: Path, tmp_path: Path) -> None:
    with ExitStack() as cleanup:
        nodes = Nodes(cleanup, binary, tmp_path, 1)
        rig = cleanup.enter_context(rig_on(nodes.urls[0]))
        queue = cleanup.enter_context(rig.app.connection_for_read()).SimpleQueue("q")
        queue.put("held")
        assert queue.get(timeout=WAIT).payload == "held"
        nodes.kill(0)  # before the reservation is stored
        nodes.start(0)
        queue.put("next")
        assert queue.get(timeout=WAIT).payload == "next"


@pytest.mark.long
def test_a_producer_fails_once_an_outage_outlasts_its_timeout(binary: Path, tmp_path: Path) -> None:
    with ExitStack() as cleanup:
        nodes = Nodes(cleanup, binary, tmp_path, 1)
        rig = cleanup.enter_context(rig_on(nodes.urls[0], broker_transport_options={"outage_timeout": 2}))
        rig.task("add").delay()
        nodes.kill(0)
        began = time.monotonic()
        with pytest.raises(OperationalError, match="unreachable"):
            rig.task("add").delay()
        assert 1 < time.monotonic() - began < 20
