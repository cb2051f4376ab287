"""A client whose JWT is rejected, expires or lacks a permission, on a real broker whose clock the test moves."""

from __future__ import annotations

import asyncio
import logging
import subprocess
import sys
from collections.abc import Awaitable
from pathlib import Path
from typing import Any

import pytest
from faults import Faults, faulty
from secured import LIFE, Secured, jwt

from fitzwire import AuthError, Client, ConnectionClosed, SubscriptionLost, Unauthorized, connect
from fitzwire._gen.bounds import SDK_REFUSALS_MAX
from fitzwire._gen.defaults import OUTAGE_LOG_AFTER, OUTAGE_LOG_INTERVAL, QUEUE_LOG_INTERVAL
from fitzwire._gen.session import NEW_TOKEN
from fitzwire.testing import settle

ALLOWED, DENIED = "notice://a/open/x", "notice://a/shut/x"
WAIT = 60


def logged(caplog: pytest.LogCaptureFixture, *names: str) -> list[tuple[str, str]]:
    """Takes the levels and messages of the events whose names begin with one of these."""
    found = [(one.levelname, one.getMessage()) for one in caplog.records if one.getMessage().startswith(names)]
    caplog.clear()
    return [(level, text.partition(": ")[2]) for level, text in found]


async def cut(faults: Faults) -> None:
    faults.tap.transport.close()
    await faults.events["fitz.connection_lost"].get()


async def attempt(faults: Faults, result: str = "fitz.connect_failed") -> None:
    """Passes the client's backoff, and waits for the result of its next attempt to connect."""
    await settle()
    faults.clock.advance(max(faults.clock.next or 0, 1))
    await faults.events[result].get()
    await settle()


async def read_all(items: Any) -> None:
    async for _ in items:
        pass


async def ignore(_: object) -> None:
    pass


@pytest.mark.asyncio
async def test_an_expired_fixed_jwt_closes_the_client_and_fails_all_that_waits(
    secured: Secured, caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), faulty(secured.addresses, token=(token := secured.short_jwt())) as both:
        client, faults = both
        consumer = await client.queue.consume("queue://a/b/c", ignore)
        worker = await client.rpc.serve("rpc://a/b/c", ignore)
        observer = await client.lease.observe("lease://a/b/*")
        await observer.ready()
        lease = await client.lease.acquire("lease://a/b/c", ttl=600)
        notices = await client.notice.subscribe(ALLOWED)
        secured.expire()
        await faults.events["fitz.connection_lost"].get()
        outbox = client.queue.outbox("queue://a/b/d")
        number = await outbox.put("unsent")
        calls: list[Awaitable[object]] = [
            client.run_until_signal(),
            consumer.wait(),
            observer.refresh(),
            outbox.wait(number, "accepted"),
            client.kv.get("kv://a/b/c", "key"),
            client.notice.publish(ALLOWED, ""),
            client.rpc.call("rpc://a/b/c", ""),
        ]
        streams = [notices, client.kv.watch_prefix("kv://a/b/c", ""), client.stream.follow("stream://a/b/c")]
        failing = asyncio.gather(*calls, return_exceptions=True)
        ending = asyncio.gather(*map(read_all, streams), return_exceptions=True)
        await attempt(faults)
        errors = await failing
        assert [type(error) for error in errors] == [AuthError] * 3 + [ConnectionClosed] * 4
        for error in errors[3:]:
            assert isinstance(error, ConnectionClosed) and isinstance(error.__cause__, AuthError)
            assert "its JWT has expired" in str(error) and error.__cause__.text in str(error)
        assert [(type(one), type(one and one.__cause__)) for one in await ending] == [(SubscriptionLost, AuthError)] * 3
        for later in worker.drain(), client.run_until_signal():
            with pytest.raises(AuthError, match=r"auth\.rejected.*expired"):
                await later
        for later in client.kv.get("kv://a/b/c", "key"), client.rpc.serve("rpc://a/b/d", ignore):
            with pytest.raises(ConnectionClosed, match="its JWT has expired"):
                await later
        assert (client.status.state, type(client.status.reason), lease.state) == ("closed", AuthError, "lost")
        assert faults.clock.pending == 0 and token not in caplog.text
        [(level, text)] = logged(caplog, "fitz.auth")
        assert level == "ERROR" and text.startswith("the JWT has expired and cannot be renewed; the client is closed")


@pytest.mark.asyncio
async def test_a_client_that_waits_for_the_broker_does_not_wait_with_an_expired_fixed_jwt(secured: Secured) -> None:
    with pytest.raises(AuthError, match="expired"):
        await asyncio.wait_for(connect(secured.url, token=jwt(exp=1), wait_for_broker=True), WAIT)


def test_a_blocking_worker_exits_with_an_error_when_its_fixed_jwt_expires(secured: Secured) -> None:
    program = """if True:
        import sys, fitzwire.sync
        with fitzwire.sync.connect(sys.argv[1], token=sys.argv[2]) as client:
            client.queue.consume("queue://a/b/c", print)
            print(flush=True)
            client.run_until_signal()
    """
    command = [sys.executable, "-c", program, secured.url, secured.short_jwt()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None and process.stdout.readline()
            secured.expire()
            errors = process.communicate(timeout=WAIT)[1]
        finally:
            process.kill()
    assert process.returncode == 1 and "cannot be renewed" in errors and "AuthError" in errors


@pytest.mark.asyncio
async def test_a_jwt_from_a_file_is_retried_and_each_new_rejection_is_logged(
    secured: Secured, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (file := tmp_path / "jwt").write_text(jwt())
    async with asyncio.timeout(WAIT), faulty(secured.addresses, token_file=file) as (client, faults):
        await cut(faults)
        for token, reasons in [(jwt(exp=1), ["expired"]), (jwt(exp=2), []), (jwt(aud="other"), ["not accepted"])]:
            file.write_text(token)
            await attempt(faults)
            assert token not in caplog.text
            for (level, text), reason in zip(logged(caplog, "fitz.auth", "fitz.connection_o"), reasons, strict=True):
                assert level == "ERROR" and text.startswith("the broker rejected the JWT; retrying") and reason in text
        file.write_text(jwt())
        await attempt(faults, "fitz.connected")
        assert logged(caplog, "fitz.connection_r") == [("WARNING", "connected to the broker again")]
        assert client.status.state == "ready"


@pytest.mark.asyncio
async def test_only_a_long_outage_is_logged_and_once_in_an_interval(
    secured: Secured, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (file := tmp_path / "jwt").write_text(jwt())
    async with asyncio.timeout(WAIT), faulty(secured.addresses, token_file=file) as (_, faults):
        for seconds, records in [(1, 0), (OUTAGE_LOG_AFTER + 1.5 * OUTAGE_LOG_INTERVAL, 2), (1, 0)]:
            file.unlink()
            await cut(faults)
            began = faults.clock.now()
            due = began + OUTAGE_LOG_AFTER
            while faults.clock.now() < began + seconds:
                await attempt(faults)
                found = logged(caplog, "fitz.connection_o")
                assert len(found) == faults.clock.reached(due)
                for level, text in found:
                    assert level == "WARNING" and text.startswith("no connection to the broker; retrying")
                    assert str(file) in text
                    due, records = faults.clock.now() + OUTAGE_LOG_INTERVAL, records - 1
            file.write_text(jwt())
            await attempt(faults, "fitz.connected")
            assert (records, len(logged(caplog, "fitz.connection_r"))) == (0, seconds > OUTAGE_LOG_AFTER)


@pytest.mark.asyncio
@pytest.mark.parametrize("option", ["token", "token_file"])
async def test_a_session_and_its_lease_outlast_jwts_that_are_renewed(
    secured: Secured, tmp_path: Path, caplog: pytest.LogCaptureFixture, option: str
) -> None:
    caplog.set_level(logging.WARNING)
    (file := tmp_path / "jwt").write_text(secured.short_jwt())
    options: dict[str, Any] = {option: file.read_text if option == "token" else file}
    async with asyncio.timeout(WAIT), faulty(secured.addresses, **options) as (client, faults):
        lease = await client.lease.acquire("lease://a/b/c", ttl=600)
        for _ in range(4 * LIFE):
            file.write_text(secured.short_jwt())
            secured.advance(1)
            for _ in "TOKEN_NEEDED", "NEW_TOKEN":  # each has arrived after one more round trip
                await client.kv.get("kv://a/b/c", "key")
                await settle()
        assert len(faults.tap.values(NEW_TOKEN.type)) >= 4
        assert (client.status.sessions, lease.state, caplog.text) == (1, "held", "")


def notifier(secured: Secured) -> Any:
    return faulty(secured.addresses, token=jwt("notice://a/open/**#*", "kv://**#*"))


async def reject(client: Client, *routes: str) -> None:
    """Publishes, and waits for the rejections without a flush."""
    for route in routes:
        await client.notice.publish(route, "")
    await client.notice.publish(ALLOWED, "")
    async with client.notice.subscribe(ALLOWED):
        await settle()


@pytest.mark.asyncio
async def test_a_denied_notice_is_logged_and_fails_the_next_publish_to_its_route(
    secured: Secured, caplog: pytest.LogCaptureFixture
) -> None:
    async with notifier(secured) as (client, faults):
        for seconds, records in [(0, 1), (0, 0), (QUEUE_LOG_INTERVAL, 1)]:
            faults.clock.freeze(seconds)
            await reject(client, DENIED)
            assert faults.events["fitz.notice.rejected"].get_nowait().route == DENIED
            assert len(logged(caplog, "fitz.notice")) == records
            with pytest.raises(Unauthorized, match=r"notice\.publish"):
                await client.notice.publish(DENIED, "")
        assert [(one.route, one.count) for one in await client.notice.flush()] == [(DENIED, 3)]


@pytest.mark.asyncio
async def test_the_next_record_counts_the_denied_notices_that_were_not_logged(
    secured: Secured, caplog: pytest.LogCaptureFixture
) -> None:
    async with notifier(secured) as (client, faults):
        await reject(client, *(f"{DENIED}{number}" for number in range(50)))
        assert (len(logged(caplog, "fitz.notice")), faults.events["fitz.notice.rejected"].qsize()) == (1, 50)
        faults.clock.freeze(QUEUE_LOG_INTERVAL)
        await reject(client, DENIED)
        assert "(49 more since the last record)" in caplog.text


@pytest.mark.asyncio
async def test_denied_routes_are_limited_and_forgotten_by_a_flush_and_a_new_session(secured: Secured) -> None:
    async with notifier(secured) as (client, faults):
        routes = [f"{DENIED}{number}" for number in range(SDK_REFUSALS_MAX + 1)]
        await reject(client, *routes)
        with pytest.raises(Unauthorized):
            await client.notice.publish(routes[-2], "")
        await client.notice.publish(routes[-1], "")
        await client.notice.flush()
        await reject(client, routes[0])
        await cut(faults)
        await attempt(faults, "fitz.connected")
        await client.notice.publish(routes[0], "")


def test_a_program_that_publishes_and_closes_at_once_logs_the_rejection(secured: Secured) -> None:
    program = """if True:
        import os, sys, fitzwire.sync
        with fitzwire.sync.connect(sys.argv[1], token=sys.argv[2]) as client:
            client.notice.publish(sys.argv[3], "")
        os._exit(0)
    """
    command = [sys.executable, "-c", program, secured.url, jwt("kv://**#*"), DENIED]
    [line] = subprocess.run(command, capture_output=True, text=True, check=True, timeout=WAIT).stderr.splitlines()
    assert "the broker rejected a notice" in line and DENIED in line and "notice.unauthorized" in line
