"""The kombu transport and the result backend, without a worker."""
# pyright: basic, reportPrivateImportUsage=false, reportOptionalMemberAccess=false

from __future__ import annotations

import asyncio
import ssl
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from celery import Celery
from celery.exceptions import BackendStoreError
from celery.exceptions import TimeoutError as ResultTimeout
from celery_rig import WAIT, Rig, rig_on, token_broker
from kombu import Connection, Exchange, Queue
from secured import jwt

import fitzwire
from fitzwire._queue import receive
from fitzwire.celery import _live, _purge, _session, _waiter
from fitzwire.celery._bindings import topic_matches
from fitzwire.celery._chords import Chord
from fitzwire.celery._link import close_links
from fitzwire.celery._settings import masked, read_settings

PIN = "sha256:" + "ab" * 32


@pytest.fixture
def rig(broker: dict[str, str]) -> Iterator[Rig]:
    with rig_on(f"fitz://{broker['tcp']}") as rig:
        yield rig


@pytest.fixture
def connection(rig: Rig) -> Iterator[Any]:
    with rig.app.connection_for_write() as connection:
        yield connection


class Reader:
    """Consumes queues without acknowledging."""

    def __init__(self, connection: Any, *queues: Queue, **options: Any) -> None:
        self._connection, self._messages = connection, []
        self.consumer = connection.Consumer(list(queues), on_message=self._messages.append, **options)
        self.consumer.consume()

    def next(self) -> Any:
        while not self._messages:
            self._connection.drain_events(timeout=WAIT)
        return self._messages.pop(0)


def send(connection: Any, queue: str, *bodies: object, **options: Any) -> None:
    for body in bodies:
        connection.Producer().publish(body, routing_key=queue, **options)


@pytest.mark.parametrize(
    ("urls", "address", "realm", "options"),
    [
        ("fitz://", "fitz://localhost", "celery", ()),
        ("fitz://:a%2Fb@[::1]:7/shop", "fitz://[::1]:7", "shop", (("token", "a/b"),)),
        ("fitzs://a:1/0;fitzs://b:2", "fitzs://a:1,fitzs://b:2", "0", ()),
        (f"fitzs://{PIN}@a,fitzs://{PIN}@b//", f"fitzs://{PIN}@a,fitzs://{PIN}@b", "celery", ()),
    ],
)
def test_urls_name_addresses_realm_and_token(urls: str, address: str, realm: str, options: object) -> None:
    settings = read_settings(urls, {})
    assert (settings.endpoint.url, settings.realm, settings.endpoint.options) == (address, realm, options)


@pytest.mark.parametrize(
    ("urls", "options", "said"),
    [
        ("fitz://guest:secret@a", {}, "no user names"),
        ("fitz://:secret@a?db=1", {}, "a Celery URL is"),
        ("fitz://a/x;fitz://:secret@b/y", {}, "same realm"),
        ("fitz://:secret@a", {"token": "other"}, "not both"),
        ("fitzs://a", {"ssl": {"ca_certs": "ca.pem"}}, "SSLContext"),
        ("fitz://a", {"reservation": "30"}, "whole seconds"),
    ],
)
def test_bad_settings_name_the_cause_and_not_the_token(urls: str, options: dict[str, Any], said: str) -> None:
    with pytest.raises(fitzwire.ConfigError, match=said) as raised:
        read_settings(urls, options)
    assert "secret" not in str(raised.value) + masked(urls, "**")


@pytest.mark.parametrize(
    "url",
    ["fitz://:s3cr3t@a", "fitz://:s3cr3t@a,fitz://:s3cr3t@b", "fitz://s3cr3t@a", "fitz://:s3cr3t", "fitz://a?t=s3cr3t"],
)
def test_no_setting_shows_a_token(url: str) -> None:
    with Celery(set_as_current=False) as app:
        settings = {"CELERY_BROKER_URL": url, "CELERY_BROKER_READ_URL": [url, url], "CELERY_RESULT_BACKEND": url}
        settings |= {
            "CELERY_BROKER_TRANSPORT_OPTIONS": {"token": "s3cr3t"},
            "CELERY_CACHE_BACKEND": "redis://:s3cr3t@a",
        }
        app.config_from_object(settings, namespace="CELERY")
        shown = [app.bugreport(), repr(app.conf.table(with_defaults=True)), repr(app.connection())]
    assert [("fitz://" in one, "s3cr3t" in one) for one in shown] == [(True, False)] * 3


def test_celerys_tls_setting_is_not_ignored(rig: Rig) -> None:
    with Connection(rig.settings["broker_url"], ssl=True) as connection, pytest.raises(ValueError, match="fitzs://"):
        connection.connect()


def test_tls_and_a_token_that_is_granted_only_its_realm(binary: Path, tmp_path: Path) -> None:
    key, certificate = tmp_path / "key.pem", tmp_path / "cert.pem"
    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=fitz"
    subprocess.run([*make.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
    token = jwt(*(f"{scheme}://shop/**#*" for scheme in ("queue", "kv", "notice")))
    flags = [f"--tls-cert={certificate}", f"--tls-key={key}"]
    options = {"ssl": ssl.create_default_context(cafile=certificate), "server_name": "fitz"}
    with token_broker(binary, tmp_path, *flags) as broker, ExitStack() as cleanup:
        cleanup.callback(close_links)
        host = broker.url.removeprefix("fitz://")
        url = f"fitzs://:{token}@{host}/shop"
        app: Any = cleanup.enter_context(Celery(broker=url, backend=url, set_as_current=False))
        app.conf.update(broker_transport_options=options, result_backend_transport_options=options)
        result = app.send_task("add")
        app.control.revoke(result.id)
        assert (result.state, app.control.purge()) == ("PENDING", 1)
        assert token not in app.bugreport() + app.backend.as_uri()
        with Connection(f"fitzs://:wrong@{host}", transport_options=options) as stranger:
            with pytest.raises(fitzwire.AuthError):
                stranger.transport.establish_connection()
        with Connection(url.replace("/shop", "/other"), transport_options=options) as outsider:
            with pytest.raises(fitzwire.NoticeError, match="unauthorized"):
                outsider.Producer().publish("", exchange=Exchange("news", "fanout"))


def test_a_call_from_the_clients_own_thread_fails_instead_of_hanging(rig: Rig) -> None:
    options = {"token": lambda: rig.task("add").delay().id}
    with rig.app.connection_for_write(transport_options=options) as connection:
        with pytest.raises(fitzwire.FitzError) as raised:
            connection.transport.establish_connection()
    assert "cannot use Celery" in f"{raised.value} {raised.value.__cause__}"


def test_the_sdk_does_not_import_celery() -> None:
    check = "import sys, fitzwire.sync; assert 'kombu' not in sys.modules; sys.modules['celery'] = None\n"
    done = subprocess.run([sys.executable, "-c", check + "import fitzwire.celery"], capture_output=True, text=True)
    assert 'pip install "fitzwire[celery]"' in done.stderr


@pytest.mark.parametrize(("options", "order"), [({}, [9, 3, 0]), ({"lowest_priority_first": True}, [0, 3, 9])])
def test_priorities_decide_the_order(rig: Rig, options: dict[str, bool], order: list[int]) -> None:
    with rig.app.connection_for_write(transport_options=options) as connection:
        for priority in 3, 9, 0:
            send(connection, "q", priority, priority=priority)
        reader = Reader(connection, Queue("q"))
        assert [reader.next().payload for _ in order] == order


def test_queues_share_the_prefetch_count_and_none_starves(rig: Rig, connection: Any, monkeypatch: Any) -> None:
    for queue in "abc":
        send(connection, queue, *[queue] * 20)
    reader, served = Reader(connection, *map(Queue, "abc"), prefetch_count=1), []
    for _ in range(12):
        message = reader.next()
        served.append(message.payload)
        message.ack()
    assert min(map(served.count, "abc")) >= 2, served
    held, release, released = reader.next(), fitzwire.QueueMessage.release, []
    monkeypatch.setattr(fitzwire.QueueMessage, "release", lambda message: released.append(1) or release(message))
    with pytest.raises(TimeoutError):
        connection.drain_events(timeout=0.4)
    assert len(released) <= 3, "a full channel keeps fetching"
    for queue in "abc":  # whatever was fetched besides is released for others
        left = 20 - served.count(queue) - (held.payload == queue)
        while left:
            left -= len(rig.fitz.queue.receive(rig.route(queue), count=left, wait=WAIT) or pytest.fail("hoarded"))


@pytest.mark.parametrize(("prefetch", "size"), [(1, 10), (4, 10), (2, 70_000)])
def test_twelve_backlogged_queues_download_each_message_about_once(
    rig: Rig, connection: Any, monkeypatch: pytest.MonkeyPatch, prefetch: int, size: int
) -> None:
    queues, downloads, reserved = [f"q{number}" for number in range(12)], [], receive.Reserved
    for queue in queues:
        send(connection, queue, *[[queue, "x" * size]] * 4)
    monkeypatch.setattr(receive, "Reserved", lambda *args: downloads.append(1) or reserved(*args))
    monkeypatch.setattr("fitzwire.celery._intake.SURPLUS_SECONDS", 0)  # as if the tasks were slow
    reader, served = Reader(connection, *map(Queue, ["empty", *queues]), prefetch_count=prefetch), []
    for _ in range(48):
        message = reader.next()
        served.append(message.payload[0])
        message.ack()
    assert len(downloads) < 2 * 48
    assert set(served[:36]) == set(queues), "a queue has starved"


def test_a_paused_queue_leaves_its_turn_to_the_others(rig: Rig, connection: Any) -> None:
    send(connection, "paused", 1, 2)
    reader = Reader(connection, Queue("paused"), Queue("other"), prefetch_count=1)
    first = reader.next()
    rig.fitz.queue.configure(rig.route("paused"), paused=True)
    send(connection, "other", 3, 4, 5)
    for expected in 3, 4, 5:
        first.ack()
        first = reader.next()
        assert first.payload == expected


def test_consumers_of_a_transient_topic_queue_compete(rig: Rig, connection: Any) -> None:
    queue = Queue("thumbs", exchange := Exchange("media", "topic"), "image.#", durable=False, auto_delete=True)
    with rig.app.connection_for_read() as one, rig.app.connection_for_read() as other:
        readers = [Reader(each, queue, prefetch_count=1) for each in (one, other)]
        for number in range(2):
            connection.Producer().publish(number, exchange=exchange, routing_key="image.resize")
        assert sorted(reader.next().payload for reader in readers) == [0, 1]


@pytest.mark.parametrize("exchange", ["celeryev", "own-events"])
def test_a_monitors_queue_is_not_stored(rig: Rig, connection: Any, exchange: str) -> None:
    rig.app.conf.event_exchange = exchange
    Reader(connection, rig.app.events.Receiver(connection).queue)
    assert list(rig.fitz.kv.scan(f"kv://{rig.realm}/state/bindings")) == []


def test_a_due_eta_does_not_raise_the_prefetch_count(rig: Rig, connection: Any) -> None:
    rig.task("add").apply_async(eta=datetime.now(UTC))
    reader = Reader(connection, Queue("celery"), prefetch_count=1)
    reader.next()
    reader.consumer.qos(prefetch_count=2)  # as a worker does
    rig.task("add").delay()
    assert (rig.info().running, rig.info().ready) == (1, 1)


def test_closing_confirms_acknowledgements_and_releases_the_rest(rig: Rig, connection: Any) -> None:
    send(connection, "q", 1, 2, 3)
    reader = Reader(connection, Queue("q"))
    reader.next().ack()
    connection.drain_events(timeout=WAIT)  # each call delivers one, though they have arrived together
    connection.drain_events(timeout=WAIT)
    reader.next().reject()
    connection.close()
    assert [(one.state, one.attempts) for one in rig.fitz.queue.peek(rig.route("q"))] == [("dead", 1), ("ready", 0)]


def test_an_exit_frees_an_unacknowledged_message_of_a_limited_queue(rig: Rig, connection: Any) -> None:
    program = """
import sys, kombu, fitzwire.celery
print(kombu.Queue("q")(kombu.Connection(sys.argv[1])).get().payload)
"""
    send(connection, "q", 1)
    rig.fitz.queue.configure(rig.route("q"), concurrency=1)
    assert subprocess.check_output([sys.executable, "-c", program, rig.settings["broker_url"]]) == b"1\n"
    assert [(one.state, one.attempts) for one in rig.fitz.queue.peek(rig.route("q"))] == [("ready", 0)]


def test_a_requeued_message_is_marked_as_redelivered(connection: Any) -> None:
    send(connection, "q", 1)
    reader = Reader(connection, Queue("q"))
    (first := reader.next()).requeue()
    assert [message.delivery_info["redelivered"] for message in (first, reader.next())] == [False, True]


def test_an_expired_message_vanishes_and_a_foreign_one_is_a_dead_letter(rig: Rig, connection: Any) -> None:
    send(connection, "q", "stale", expiration=0)
    rig.fitz.queue.send(rig.route("q"), "[]")
    send(connection, "q", "fresh", expiration=3600)
    message = Reader(connection, Queue("q")).next()
    assert message.payload == "fresh"
    message.ack()
    connection.close()
    assert [one.last_error for one in rig.fitz.queue.peek(rig.route("q"))] == ["not a message of fitzwire.celery"]


def test_a_retried_publish_is_stored_once(rig: Rig, connection: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    real, lost = _session.Session.send, []

    async def lose_the_reply(*args: Any) -> None:
        await real(*args)
        if not lost:
            lost.append(True)
            raise fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown")

    monkeypatch.setattr(_session.Session, "send", lose_the_reply)
    connection.Producer().publish("once", routing_key="q", retry=True)
    assert (lost, rig.info("q").ready) == ([True], 1)


def test_the_broker_holds_an_eta_until_it_is_due_or_the_task_expires(rig: Rig) -> None:
    eta = datetime.now(UTC).replace(microsecond=0) + timedelta(days=7)
    rig.task("add").apply_async(eta=eta)
    rig.task("add").apply_async(eta=eta, expires=eta - timedelta(days=1))
    assert [one.ready_at for one in rig.fitz.queue.peek(rig.route())] == [eta, eta - timedelta(days=1)]


def test_a_purge_removes_and_counts_only_the_backlog(rig: Rig, connection: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(_purge, "BATCH", 2)
    queue, route, large = rig.fitz.queue, rig.route(), "x" * 300_000
    for _ in "dead", "running":
        rig.task("echo").delay()
    queue.receive(route)[0].reject("")
    queue.receive(route)
    rig.task("echo").apply_async(countdown=3600)
    for argument in "small", large:
        rig.task("echo", argument).apply_async(eta=datetime.now(UTC))
    kept = [(one.id, one.state) for one in queue.peek(route)]
    assert [state for _, state in kept] == ["dead", "reserved", "delayed", "ready", "ready"]
    for argument in 1, 2, 3, large:
        rig.task("echo", argument).delay()
    queue.send(route, "not from Celery")
    assert [rig.app.control.purge(), rig.app.control.purge()] == [5, 0]
    assert [(one.id, one.state) for one in queue.peek(route)] == kept
    assert (connection.default_channel.queue_delete("celery"), list(queue.peek(route))) == (5, [])


def test_a_purge_counts_truly_if_a_reply_is_lost_or_a_worker_is_faster(rig: Rig, monkeypatch: Any) -> None:
    real, route = fitzwire.QueueClient.cancel, rig.route()
    taken, finished, unanswered = (rig.fitz.queue.send(route, "") for _ in range(3))

    async def cancel(queue: fitzwire.QueueClient, route: str, id: int) -> None:
        if id == taken:
            await queue.receive(route)
        elif id == finished:
            await real(queue, route, id, force=True)
        await real(queue, route, id)
        assert id == unanswered
        raise fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown")

    monkeypatch.setattr(fitzwire.QueueClient, "cancel", cancel)
    assert (rig.app.control.purge(), [one.id for one in rig.fitz.queue.peek(route)]) == (1, [taken])


@pytest.mark.parametrize(
    ("pattern", "matches"),
    [("a.*", ["a.b"]), ("a.#", ["a", "a.b", "a.b.c"]), ("#.#.c", ["a.b.c"]), ("*", ["a", "a/*"]), ("a/*", ["a/*"])],
)
def test_stored_and_live_queues_match_topics_alike(connection: Any, pattern: str, matches: list[str]) -> None:
    exchange, keys = Exchange("topics", "topic"), ["a", "a.b", "a.b.c", "a/*"]
    assert [key for key in keys if topic_matches(pattern.split("."), key.split("."))] == matches
    stored, live = Queue("s", exchange, pattern), Queue("l", exchange, pattern, durable=False, exclusive=True)
    readers = [Reader(connection, queue) for queue in (stored, live)]
    for queue in stored, live:
        queue(connection).bind_to(exchange.name, "the.end.now")
        queue(connection).bind_to(exchange.name, "the.*.now")
    for key in [*keys, "the.end.now", matches[0]]:
        connection.Producer().publish(key, exchange=exchange, routing_key=key)
    for reader in readers:
        expected = [*matches, "the.end.now", matches[0]]
        assert sorted(reader.next().payload for _ in expected) == sorted(expected)


def test_a_live_queue_stores_nothing_and_carries_large_messages(rig: Rig, connection: Any) -> None:
    exchange, large = Exchange("news", "fanout"), "x" * 200_000
    reader = Reader(connection, Queue("mine", exchange, auto_delete=True), no_ack=True)
    for body in large, "small":
        connection.Producer().publish(body, exchange=exchange)
    assert rig.info("mine").ready == 0
    assert list(rig.fitz.kv.scan(f"kv://{rig.realm}/state/bindings")) == []
    assert [reader.next().payload, reader.next().payload] == [large, "small"]


def test_a_full_live_queue_says_so(connection: Any, monkeypatch: pytest.MonkeyPatch, caplog: Any) -> None:
    monkeypatch.setattr(_live, "BYTES_MAX", 1)
    exchange = Exchange("news", "fanout")
    queue = Queue("mine", exchange, auto_delete=True)(connection)
    queue.declare()
    for number in range(3):
        connection.Producer().publish(number, exchange=exchange)
    assert (queue.get(no_ack=True).payload, queue.get()) == (0, None)
    assert caplog.text.count("the queue mine is full") == 1


def test_an_expiring_queue_stops_growing_without_its_owner(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    exchange = Exchange("events", "topic")
    with rig.app.connection_for_read() as monitor:
        Queue("monitor", exchange, "#", expires=60)(monitor).declare()
    with rig.app.connection_for_write() as connection:
        connection.Producer().publish("kept", exchange=exchange)
        later = datetime.now(UTC).timestamp() + 61
        monkeypatch.setattr("time.time", lambda: later)
        connection.Producer().publish("not routed", exchange=exchange)
    assert rig.info("monitor").ready == 1


def test_a_forked_child_publishes_and_leaves_the_parents_message_alone(rig: Rig) -> None:
    program = """
import os, sys, kombu, fitzwire.celery
with kombu.Connection(sys.argv[1]) as connection:
    queue = connection.SimpleQueue("q")
    queue.put("parent")
    held = queue.get(timeout=60)
    if os.fork() == 0:
        queue.put("child")
        sys.exit()
    assert os.wait()[1] == 0
    print(held.payload, queue.get(timeout=60).payload)
    held.ack()
"""
    assert subprocess.check_output([sys.executable, "-c", program, rig.settings["broker_url"]]) == b"parent child\n"
    assert rig.info("q").ready == 1


def test_a_success_is_final_and_results_expire(rig: Rig) -> None:
    backend = rig.app.backend
    for state in "STARTED", "SUCCESS", "STARTED":
        backend.store_result("7", state, state)
    entry = rig.fitz.kv.get_entry(f"kv://{rig.realm}/state/results", backend.get_key_for_task("7"))
    assert rig.app.AsyncResult("7").get(timeout=0) == "SUCCESS"
    assert entry and entry.expires_at and entry.expires_at > datetime.now(UTC) + timedelta(hours=23)
    with pytest.raises(BackendStoreError, match="body_max"):
        backend.store_result("8", "x" * (17 << 20), "SUCCESS")
    with pytest.raises(ResultTimeout):
        rig.app.AsyncResult("8").get(timeout=0.01)


def test_results_stay_for_ever_if_they_expire_after_zero_seconds(broker: dict[str, str]) -> None:
    with rig_on(f"fitz://{broker['tcp']}", result_expires=0) as rig:
        backend, route = rig.app.backend, f"kv://{rig.realm}/state/results"
        backend.store_result("7", 5, "SUCCESS")
        backend.store_result("8", KeyError(), "FAILURE")
        rig.app.GroupResult("g", [rig.app.AsyncResult("7")]).save()
        entries = [rig.fitz.kv.get_entry(route, pair.key) for pair in rig.fitz.kv.scan(route)]
        assert [entry.expires_at for entry in entries] == [None] * 3


@pytest.mark.parametrize("serializer", ["json", "pickle"])
def test_a_revocation_is_stored_with_any_serializer(broker: dict[str, str], serializer: str) -> None:
    with rig_on(f"fitz://{broker['tcp']}", task_serializer=serializer) as rig:
        ids = [rig.task("add").apply_async(countdown=3600).id for _ in range(3)]
        rig.app.control.revoke(tuple(ids[:2]))
        markers = [rig.fitz.kv.get(f"kv://{rig.realm}/state/delayed", id) for id in ids]
        assert markers == [b"revoked", b"revoked", b"waiting"]


def test_a_tasks_result_waits_while_the_broker_is_full(broker: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    real, rejections = fitzwire.KvClient.set, iter(range(6))  # their pauses exceed the outage_timeout

    def set_when_there_is_room(*args: Any, **options: Any) -> Any:
        for _ in rejections:
            raise fitzwire.BrokerUnavailable(code="kv.busy", retry="backoff", outcome="rejected")
        return real(*args, **options)

    monkeypatch.setattr(fitzwire.KvClient, "set", set_when_there_is_room)
    monkeypatch.setattr("fitzwire.celery._backend.WORKER_PATIENCE", 0)
    monkeypatch.setattr("fitzwire.celery._backend.is_in_task", lambda: True)
    with rig_on(f"fitz://{broker['tcp']}", result_backend_transport_options={"outage_timeout": 1}) as rig:
        rig.app.backend.store_result("7", 5, "SUCCESS")
        assert rig.app.AsyncResult("7").result == 5


def test_a_waiter_sees_each_state_without_polling(rig: Rig) -> None:
    backend, seen, following = rig.app.backend, [], {"A": "B", "B": "SUCCESS"}

    def advance(meta: dict[str, Any]) -> None:
        seen.append(meta["status"])
        if meta["status"] in following:
            backend.store_result("7", 5, following[meta["status"]])

    backend.store_result("7", None, "A")
    assert rig.app.AsyncResult("7").get(timeout=WAIT, interval=3600, on_message=advance) == 5
    assert seen == ["A", "B", "SUCCESS"]


def test_a_waiter_sees_every_one_of_many_quick_states_once(rig: Rig) -> None:
    backend, result, seen = rig.app.backend, rig.app.AsyncResult("7"), []

    def store_more(meta: dict[str, Any]) -> None:
        seen.append(meta["result"])
        if meta["result"] == 2:
            for step in range(3, 9):
                backend.store_result("7", step, "PROGRESS")
            backend.store_result("7", 9, "SUCCESS")

    backend.store_result("7", KeyError(), "FAILURE")  # of an earlier run
    for step in 0, 1:
        backend.store_result("7", step, "PROGRESS")
    with pytest.raises(ResultTimeout):
        result.get(timeout=0, on_message=store_more)
    backend.store_result("7", 2, "PROGRESS")
    assert (result.get(timeout=WAIT, on_message=store_more), seen) == (9, list(range(10)))


def test_a_waiter_sees_a_state_that_is_stored_again(rig: Rig) -> None:
    """Each retry of a task stores the same one."""
    backend, seen, following = rig.app.backend, [], iter(["SUCCESS"])

    def finish(meta: dict[str, Any]) -> None:
        seen.append(meta["status"])
        for state in following:
            backend.store_result("7", 5, state)

    for _ in range(3):
        backend.store_result("7", KeyError(), "RETRY")
    assert (rig.app.AsyncResult("7").get(WAIT, on_message=finish), seen) == (5, [*["RETRY"] * 3, "SUCCESS"])


@pytest.mark.parametrize("option", ["callback", "on_message"])
def test_a_wait_in_a_callback_has_its_own_timeout(rig: Rig, option: str) -> None:
    backend, values = rig.app.backend, []

    def wait_for_another(*_: object) -> None:
        inner = rig.app.AsyncResult("inner")
        values.append(inner.get(WAIT, interval=0.01, on_interval=lambda: backend.store_result("inner", 2, "SUCCESS")))

    backend.store_result("outer", 1, "SUCCESS")
    assert (rig.app.AsyncResult("outer").get(timeout=0, **{option: wait_for_another}), values) == (1, [2])


def test_a_waiter_for_a_large_group_sees_its_last_member_fail_first(rig: Rig) -> None:
    members = [rig.app.AsyncResult(str(number)) for number in range(_waiter.WATCHES_MAX + 1)]
    with pytest.raises(KeyError):
        rig.app.GroupResult("g", members).get(
            WAIT, interval=0.01, on_interval=lambda: rig.app.backend.mark_as_failure(members[-1].id, KeyError())
        )


def test_a_waiter_for_a_chain_outlasts_an_outage(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    """Celery reads the states of the earlier tasks while it waits for the last."""
    backend, answers = rig.app.backend, iter([None])

    def read_parent(_: bytes) -> None:
        for answer in answers:
            return answer
        backend.store_result("last", 5, "SUCCESS")
        monkeypatch.undo()
        raise fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown")

    monkeypatch.setattr(backend, "get", read_parent)
    assert rig.app.AsyncResult("last", parent=rig.app.AsyncResult("first")).get(WAIT, interval=0.01) == 5


def test_a_chord_counts_a_repeated_part_once_and_cleans_up(rig: Rig, broker: dict[str, str]) -> None:
    chord = Chord(f"kv://{rig.realm}/state/chords", "g", 60)

    async def run() -> None:
        async with fitzwire.connect(f"fitz://{broker['tcp']}") as client:
            await chord.set_size(client, 2)
            assert [await chord.add_part(client, "a", b"1") for _ in range(2)] == [None, None]
            assert [await chord.add_part(client, "b", b"2") for _ in range(2)] == [[b"1", b"2"]] * 2
            assert await chord.add_part(client, "a", b"1") is None
            await chord.finish(client)
            assert await chord.add_part(client, "b", b"2") is None

    asyncio.run(run())
    assert [pair.key for pair in rig.fitz.kv.scan(chord.route)] == [b"g/done"]
