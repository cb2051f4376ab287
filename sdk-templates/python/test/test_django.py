"""The backend of Django's tasks API, with a real broker and real workers. ./task test:django runs it."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from importlib import import_module
from pathlib import Path
from subprocess import PIPE, STDOUT
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import Any

import django
import pytest
from django.apps import apps
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.tasks import default_task_backend, task, task_backends
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.test import override_settings
from django.views.debug import SafeExceptionReporterFilter
from secured import LIFE, Secured

import fitzwire
import fitzwire.sync
from fitzwire.django import FitzBackend, TaskAbandoned
from fitzwire.django._records import Call
from fitzwire.django._source import declares_task
from fitzwire.django._worker import Worker
from fitzwire.testing import BrokerProcess
from fitzwire.typed import JsonCodec

HERE = Path(__file__).resolve().parent


@pytest.fixture(scope="module")
def tasks(broker: dict[str, str], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FITZ_URL", broker["tcp"])
        patch.setenv("DJANGO_SETTINGS_MODULE", "shop_settings")
        patch.setenv("SHOP_DATABASE", str(tmp_path_factory.mktemp("shop") / "db"))
        patch.setenv("PYTHONPATH", os.pathsep.join([str(HERE / "django_project"), str(HERE.parent / "src")]))
        patch.syspath_prepend(HERE / "django_project")
        django.setup()
        yield import_module("shop.tasks")
        default_task_backend.settings.client.close()


@pytest.fixture
def client(tasks: Any) -> fitzwire.sync.Client:
    return default_task_backend.settings.client


@pytest.fixture
def queue() -> str:
    """A queue name of the test's own, which is no route segment."""
    return f"mail/*{os.urandom(4).hex()}"


def job_of(result: Any) -> tuple[str, int]:
    return default_task_backend.jobs(result.task.queue_name).route, int(result.id.partition("-")[2])


@contextmanager
def worker(*args: str, stderr: int | None = None) -> Generator[subprocess.Popen[str]]:
    command = [sys.executable, "-m", "django", "fitz_worker", *args]
    with subprocess.Popen(command, stdin=PIPE, stdout=PIPE, stderr=stderr, text=True) as process:
        watchdog = threading.Timer(120, process.kill)  # ends a read that would wait for ever
        watchdog.start()
        try:
            yield process
        finally:
            watchdog.cancel()
            process.kill()


def next_line(process: Any, *starts: str) -> list[str]:
    return next(line.split() for line in process.stdout if line.startswith(starts))


def finished(process: Any, count: int = 1) -> list[str]:
    """Waits for so many tasks, and returns the IDs of their results in the order of finishing."""
    return [next_line(process, "SUCCESSFUL", "FAILED")[1] for _ in range(count)]


def test_tasks_run_by_priority_and_not_before_they_are_due(
    tasks: Any, client: fitzwire.sync.Client, queue: str
) -> None:
    repeat, due, enqueued = tasks.repeat.using(queue_name=queue), datetime.now(UTC) + timedelta(days=7), []

    def note(task_result: Any, **_: object) -> None:
        enqueued.append(task_result.id)

    task_enqueued.connect(note)
    later = repeat.using(run_after=due, priority=100).enqueue("later")
    low = repeat.using(priority=-5).enqueue("ab", times=100_000)
    high = repeat.using(priority=5).enqueue("x" * 100_000)
    described = asyncio.run(tasks.describe.using(queue_name=queue).aenqueue())
    assert enqueued == [later.id, low.id, high.id, described.id] and len(low.id) < 64
    with worker("--queue", queue) as process:
        assert finished(process, 3) == [high.id, described.id, low.id]

    low.refresh()
    assert (low.status, low.return_value, low.attempts, low.errors) == ("SUCCESSFUL", "ab" * 100_000, 1, [])
    assert low.enqueued_at <= low.started_at == low.last_attempted_at <= low.finished_at
    read = tasks.repeat.get_result(low.id)
    assert (read.args, read.kwargs, read.task) == (["ab"], {"times": 100_000}, low.task)
    assert tasks.describe.get_result(described.id).return_value == {"1": [described.id, "RUNNING"]}
    assert client.queue.get(*job_of(later)).ready_at == due - timedelta(microseconds=due.microsecond % 1000)
    assert tasks.repeat.get_result(later.id).status == "READY"
    client.queue.cancel(*job_of(later))
    later.refresh()
    assert (later.status, later.errors[0].exception_class) == ("FAILED", TaskAbandoned)


def test_a_failure_is_recorded_and_the_worker_goes_on(tasks: Any, client: fitzwire.sync.Client, queue: str) -> None:
    errors = {
        "raise": LookupError,
        "exit": SystemExit,
        "set": TypeError,
        "nan": fitzwire.PayloadError,
        "huge": fitzwire.ConfigError,
    }
    results = [tasks.misbehave.using(queue_name=queue).enqueue(how) for how in errors]
    queries = [tasks.query.using(queue_name=queue).enqueue() for _ in range(2)]
    with worker("--queue", queue) as process:
        finished(process, len(results) + len(queries))
    for result in results + queries:
        result.refresh()
    assert [(one.status, one.attempts, one.errors[0].exception_class) for one in results] == [
        ("FAILED", 1, kind) for kind in errors.values()
    ]
    traceback = results[0].errors[0].traceback
    assert "in misbehave" in traceback and "characters left out" in traceback and traceback.endswith("the end\n")
    assert [one.return_value for one in queries] == [False, False]
    assert list(client.queue.peek(job_of(results[0])[0])) == []


def test_only_tasks_are_run(tasks: Any, client: fitzwire.sync.Client, queue: str) -> None:
    jobs, now = default_task_backend.jobs(queue), datetime.now(UTC).isoformat()
    reasons = {
        "shop.tasks.renamed": "was it renamed",
        "shop.tasks.plain": "has no task",
        "shop.gone.repeat": "cannot be imported",
        "os.getpid": "has no task",
        "this.s": "belongs to no installed app",
        "services.reports.task": "belongs to no installed app",
        "tabnanny.check": "belongs to no installed app",
        "services.script.main": "belongs to no installed app",
        "services.script.run": "belongs to no installed app",
        "shop.__main__.tasks.repeat": "from __main__",
    }
    with worker("--queue", queue) as process:
        next_line(process, "Worker")
        for path, reason in reasons.items():
            key = os.urandom(16).hex()
            call = {"key": key, "task": path, "queue_name": queue, "priority": 0, "enqueued_at": now}
            call |= {"args": [], "kwargs": {}}
            client.kv.put(default_task_backend.states.route, key, json.dumps({"call": call}))
            id = client.queue.send(jobs.route, json.dumps(call))
            assert jobs.wait(id, 30).state == "dead"
            assert "InvalidTask" in client.queue.failures(jobs.route, id)[0].trace
            result = default_task_backend.get_result(f"{key}-{id}")
            assert (result.status, result.attempts) == ("FAILED", 0) and reason in result.errors[0].traceback
    assert "this" not in sys.modules


def test_a_task_outside_the_apps_runs_or_is_rejected(tasks: Any, queue: str, monkeypatch: pytest.MonkeyPatch) -> None:
    reports = import_module("services.reports")
    result = reports.monthly.using(queue_name=queue).enqueue()
    with worker("--queue", queue) as process:
        assert next_line(process, "SUCCESSFUL", "FAILED")[:2] == ["SUCCESSFUL", result.id]

    def define(name: str) -> Any:
        """Runs the same source as a module that only this process has."""
        module = ModuleType(name)
        monkeypatch.setitem(sys.modules, name, module)
        exec(Path(str(reports.__file__)).read_text(), vars(module))
        return module.monthly.using(queue_name=queue)

    with pytest.raises(InvalidTask, match="a worker cannot load it"):
        define("plugin").enqueue()
    with monkeypatch.context() as starting:  # as in an app's ready(), which a worker runs too
        starting.setattr(apps, "ready", False)
        at_startup = define("early_plugin")
    assert at_startup.enqueue().status == "READY"


def test_a_task_that_only_the_urlconf_loads_is_run(tasks: Any, queue: str, caplog: pytest.LogCaptureFixture) -> None:
    import_module("shop_urls")
    exports, plugin = sys.modules["services.exports"], sys.modules["url_plugin"]
    results = [module.monthly.using(queue_name=queue).enqueue() for module in (exports, plugin)]
    assert caplog.messages == []
    with worker("--queue", queue) as process:
        assert [next_line(process, "SUCCESSFUL")[1] for _ in results] == [result.id for result in results]


def test_a_task_that_a_worker_may_have_imported_is_accepted_with_one_warning(
    tasks: Any, queue: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "indirect.py").write_text((HERE / "django_project/services/exports.py").read_text())
    monkeypatch.syspath_prepend(tmp_path)
    monthly = import_module("indirect").monthly.using(queue_name=queue)
    assert [monthly.enqueue().status for _ in range(2)] == ["READY", "READY"]
    assert ["indirect.monthly" in message for message in caplog.messages] == [True]


@pytest.mark.parametrize(
    ("source", "declared"),
    [
        ("from django.tasks import task as job\n@job(priority=1)\nasync def f(): ...", True),
        ("import django.tasks\nif True:\n  @django.tasks.task\n  def f(): ...", True),
        ("from django import tasks\ndef f(): ...\ng = tasks.task(priority=1)(f)", True),
        ("from django.tasks import *\ndef f(): ...\ng = task(f)", True),
        ("from django.tasks import task\ndef f(): ...\nprint(f)", False),
        ("from django.tasks import task\nclass C:\n  @task\n  def f(): ...", False),
        ("import django.tasks\nfrom invoke import task\n@task\ndef f(): ...", False),
    ],
)
def test_a_source_declares_only_what_it_makes_a_task(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: str, declared: bool
) -> None:
    (tmp_path / "candidate.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    assert declares_task("candidate.f") is declared


@pytest.mark.parametrize("lost", ["request", "late request", "reply", "reply of a task that has run"])
def test_enqueue_stores_one_job_although_the_connection_is_lost(
    tasks: Any, client: fitzwire.sync.Client, queue: str, monkeypatch: pytest.MonkeyPatch, lost: str
) -> None:
    commit, commits, ids = client.commit, list[fitzwire.Commit](), list[int]()
    route = default_task_backend.jobs(queue).route

    def losing(parts: fitzwire.Commit) -> list[int]:
        commits.append(parts)
        if lost == "late request" and len(commits) == 2:
            ids.append(commit(commits[0])[0])
        if len(commits) > 1:
            return commit(parts)
        if lost.startswith("reply"):
            ids.append(commit(parts)[0])
        if lost.endswith("has run"):
            with worker("--queue", queue) as process:
                finished(process)
        raise fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown")

    monkeypatch.setattr(client, "commit", losing)
    result = tasks.repeat.using(queue_name=queue).enqueue("a")
    _, job_id = job_of(result)
    assert ids in ([], [job_id])
    result.refresh()
    expected = ("SUCCESSFUL", []) if lost.endswith("has run") else ("READY", [job_id])
    assert (result.status, [job.id for job in client.queue.peek(route)]) == expected


def test_a_worker_waits_for_its_broker(tasks: Any, binary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with TemporaryDirectory() as short:
        monkeypatch.setenv("FITZ_URL", f"unix://{short}/socket")
        with worker(stderr=STDOUT) as impatient, worker(stderr=STDOUT) as patient:
            for process in impatient, patient:
                assert "socket" in " ".join(next_line(process, "Waiting for the broker"))
            impatient.terminate()
            assert impatient.wait() == 0
            with BrokerProcess(binary=binary, args=[f"--unix={short}/socket"]):
                assert "serves" in next_line(patient, "Worker")


def test_the_task_of_a_killed_worker_runs_again_up_to_a_limit(
    tasks: Any, client: fitzwire.sync.Client, queue: str
) -> None:
    def run_until_killed() -> None:
        with worker("--queue", queue) as process:
            assert process.wait() == -signal.SIGKILL

    once = tasks.crash.using(queue_name=queue).enqueue(1)
    client.queue.configure(job_of(once)[0], first_backoff=0.001)
    run_until_killed()
    with worker("--queue", queue) as process:
        finished(process)
        process.terminate()
        process.wait()
    once.refresh()
    assert (once.return_value, len(set(once.worker_ids))) == (2, 2)

    always = tasks.crash.using(queue_name=queue).enqueue(9)
    run_until_killed()
    run_until_killed()
    assert client.queue.wait(*job_of(always), 30).state == "dead"
    always.refresh()
    assert (always.status, always.attempts, always.errors[0].exception_class) == ("FAILED", 2, TaskAbandoned)


def test_sigterm_lets_concurrent_tasks_finish(tasks: Any, queue: str) -> None:
    results = [tasks.hold.using(queue_name=name).enqueue() for name in (queue, "default")]
    with worker("--concurrency", "2") as process:
        assert {next_line(process, "started")[1] for _ in results} == {result.id for result in results}
        process.terminate()
        assert [tasks.hold.get_result(result.id).status for result in results] == ["RUNNING"] * 2
        process.communicate("done" * 2)
    assert process.returncode == 0
    assert [tasks.hold.get_result(result.id).return_value for result in results] == ["done"] * 2


def test_a_task_that_ends_during_an_outage_is_not_run_again(
    tasks: Any, binary: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with TemporaryDirectory() as short:  # a socket's path has a limit
        args = [f"--unix={short}/socket", "--storage=local", f"--data-dir={tmp_path}"]
        with BrokerProcess(binary=binary, args=args) as broker:
            monkeypatch.setenv("FITZ_URL", broker.url)
            monkeypatch.setenv("SHOP_REQUEST_TIMEOUT", "2")
            backend = FitzBackend("default", {"OPTIONS": {"URL": broker.url}})
            result = backend.enqueue(tasks.hold, [], {})
            with worker(stderr=STDOUT) as process, backend.settings.client:
                next_line(process, "started")
                broker.stop()
                process.stdin.write("done")
                process.stdin.flush()
                assert "waits" in next_line(process, "the result of job")
                with BrokerProcess(binary=binary, args=args):
                    assert finished(process) == [result.id]
                    result = backend.get_result(result.id)
    assert (result.return_value, result.attempts) == ("done", 1)


@pytest.mark.parametrize(
    "error",
    [
        fitzwire.BrokerUnavailable(code="kv.busy", retry="backoff", outcome="rejected"),
        fitzwire.Unauthorized(code="kv.unauthorized", retry="never", outcome="rejected"),
    ],
)
def test_a_full_broker_or_a_missing_grant_does_not_use_up_the_attempts_of_a_task(
    tasks: Any, client: fitzwire.sync.Client, queue: str, monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    def reject(*_: object, **__: object) -> None:
        raise error

    result, backend = tasks.repeat.using(queue_name=queue).enqueue("a"), task_backends["default"]
    monkeypatch.setattr(backend.states, "set", reject)
    [message] = client.queue.receive(job_of(result)[0])
    Worker(backend).handle(JsonCodec(Call).decode(message.body), message)
    job = client.queue.get(*job_of(result))
    assert (job.state, job.attempts) == ("delayed", 0)


def test_a_finished_task_is_not_run_again_and_its_result_expires(
    tasks: Any, client: fitzwire.sync.Client, queue: str
) -> None:
    result, backend = tasks.repeat.using(queue_name=queue).enqueue("a"), task_backends["default"]
    [message] = client.queue.receive(job_of(result)[0])
    call = JsonCodec(Call).decode(message.body)
    Worker(backend).handle(call, message)
    entry = backend.states.get_entry(call.key)
    longest = timedelta(days=1, milliseconds=1)  # the broker rounds an expiry up to milliseconds
    assert timedelta(hours=23) < entry.expires_at - datetime.now(UTC) <= longest
    Worker(backend).handle(call, message)  # as a second worker does that has reserved the job meanwhile
    assert backend.states.get_entry(call.key) == entry


def test_a_forked_server_enqueues_on_its_own_connection(tasks: Any, queue: str) -> None:
    program = f"""
import os, django
django.setup()
from shop.tasks import repeat
repeat = repeat.using(queue_name={queue!r})
first = repeat.enqueue("before")
if os.fork() == 0:
    print(repeat.get_result(first.id).args, repeat.enqueue("child").status)
else:
    os.wait()
    print(repeat.enqueue("after").status)
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert done.stdout == "['before'] READY\nREADY\n", done.stderr


@pytest.mark.parametrize("id", ["", "7", "a/b", "0" * 32 + "-1", "0" * 32 + "-" + "9" * 30, None])
def test_an_unknown_result_does_not_exist(tasks: Any, id: Any) -> None:
    with pytest.raises(TaskResultDoesNotExist):
        tasks.repeat.get_result(id)


def test_naive_times_are_in_the_time_zone_of_the_project(tasks: Any, client: fitzwire.sync.Client, queue: str) -> None:
    with override_settings(USE_TZ=False, TIME_ZONE="Asia/Tokyo"):
        due = datetime.now().replace(microsecond=0) + timedelta(hours=1)
        result = tasks.repeat.using(queue_name=queue, run_after=due).enqueue("")
        assert tasks.repeat.get_result(result.id).task.run_after == due
    assert client.queue.get(*job_of(result)).ready_at == (due - timedelta(hours=9)).replace(tzinfo=UTC)


def test_no_error_or_repr_shows_a_token(tasks: Any) -> None:
    options = {"CONNECT": {"token": "s3cr3t"}}
    backend = FitzBackend("default", {"OPTIONS": options})
    with backend.settings.client:
        shown = [backend, backend.settings, backend.states, backend.jobs(None), backend.enqueue(tasks.repeat, [""], {})]
        backend.settings.client.queue.cancel(*job_of(shown[-1]))
    shown.append(SafeExceptionReporterFilter().cleanse_setting("TASKS", {"default": {"OPTIONS": options}}))
    for wrong in {"URL": "fitz://:s3cr3t@localhost"}, {"CONNECT": {"tokn": "s3cr3t"}}, {"TOKEN": "s3cr3t"}:
        with pytest.raises((ImproperlyConfigured, fitzwire.ConfigError)) as raised:
            FitzBackend("default", {"OPTIONS": wrong}).get_result("0" * 32 + "-1")
        shown += [raised.value, raised.value.__cause__]
    assert "s3cr3t" not in repr(shown)


def test_mistakes_are_named(tasks: Any) -> None:
    with pytest.raises(InvalidTask, match="has no task"):
        task(tasks.plain).enqueue()
    with pytest.raises(TypeError, match="Unsupported type"):
        tasks.repeat.enqueue(object())
    for options, problem in (
        ({"LOCATION": ""}, "'LOCATION'. is none of URL"),
        ({"KEEP_RESULTS": 0}, "KEEP_RESULTS"),
        ({"CONNECT": {"tokn": ""}}, "tokn"),
    ):
        with pytest.raises(ImproperlyConfigured, match=problem):
            FitzBackend("default", {"OPTIONS": options})
    with pytest.raises(CommandError, match="concurrency"):
        call_command("fitz_worker", concurrency=0)
    settings = {"default": {"BACKEND": "fitzwire.django.FitzBackend"}}
    with override_settings(TASKS=settings), pytest.raises(CommandError, match="does not list"):
        call_command("fitz_worker", queue=["typo"])


def test_a_worker_exits_when_its_fixed_jwt_expires(tasks: Any, secured: Secured, monkeypatch: Any) -> None:
    monkeypatch.setenv("FITZ_URL", secured.url)
    monkeypatch.setenv("SHOP_JWT", secured.short_jwt())
    with worker(stderr=STDOUT) as process:
        next_line(process, "Worker")
        secured.expire()
        assert "auth.rejected:" in next_line(process, "CommandError")
        assert process.wait() == 1


def test_a_backend_renews_its_jwt_from_a_source(tasks: Any, secured: Secured) -> None:
    tokens = [secured.short_jwt()]
    asked = threading.Event()

    def source() -> str:
        asked.set()
        return tokens[-1]

    backend = FitzBackend("default", {"OPTIONS": {"URL": secured.url, "CONNECT": {"token": source}}})
    with backend.settings.client as client:
        for _ in range(4):
            backend.enqueue(tasks.repeat, ["a"], {})
            asked.clear()
            tokens.append(secured.short_jwt(LIFE - 1))
            secured.advance(LIFE - 1)
            assert asked.wait(120)
            backend.enqueue(tasks.repeat, ["a"], {})
        assert client.status.sessions == 1
