"""Lists, names, Unix sockets and pinned keys, as far as the scenarios cannot see them."""

from __future__ import annotations

import asyncio
import json
import os
import re
import ssl
import subprocess
import sys
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import quote, urlsplit

import pytest
from faults import Faults
from fitzd import ROOT
from network import Network

from fitzwire import Address, ConfigError, ConnectionRefused, connect, sync
from fitzwire._core.address import Target, resolve_addresses
from fitzwire._core.pin import key_of
from fitzwire.testing import BrokerProcess, ManualClock

PIN = f"sha256:{'aB' * 32}@"
LEASE = "lease://a/b/c"


@pytest.fixture
def path() -> Iterator[Path]:
    """Where a socket can be. pytest's own folders are too deep."""
    with TemporaryDirectory() as folder:
        yield Path(folder, "a b%")


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("url", "cause"),
    [
        ("fitzs://a,fitz://b", "must not mix"),
        ("fitz://a:1,b:2", "needs its scheme"),
        ("fitz://a,pipe://b", "only on Windows"),
        ("unix://run/a", "absolute/path"),
        ("unix:a", "expected a URL"),
        ("unix:///a%00", "absolute/path"),
        (f"unix:///{'é' * 54}", "has 109 bytes, and the limit is 10"),
        ("fitzs://sha256:abc@h", "64 hex digits"),
        (f"ws://{PIN}h", "needs TLS"),
        (f"unix://{PIN}/a", "needs TLS"),
        ("quic://h:1", "has no QUIC"),
        (f"fitzs://a, QUIC://{PIN}h", "has no QUIC"),
        (f"fitzs://{PIN}h", "dial cannot check a pinned key"),
    ],
)
async def test_a_bad_address_names_its_cause(url: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        await connect(url, dial=Faults().dial)


@pytest.mark.asyncio
async def test_every_address_of_a_name_is_tried_and_the_next_session_begins_with_the_next(
    binary: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def getaddrinfo(*_: Any, **__: Any) -> list[Any]:
        return [(0, 0, 0, "", (ip, 0)) for ip in ("::1", "127.0.0.1", "::1", "0::1")]  # only 127.0.0.1 listens

    monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", getaddrinfo)
    with BrokerProcess(binary=binary) as broker:
        async with connect(f"fitz://localhost:{urlsplit(broker.url).port}", clock=(clock := ManualClock())) as client:
            broker.stop()
            async for status in client.status_changes():
                if status.reason is not None and status.reason.code == "conn.refused":
                    assert re.findall(r"(?:^|; )(\S+):\d+: ", status.reason.text) == ["[0::1]", "[::1]", "127.0.0.1"]
                    break
                if status.state == "reconnecting":
                    await clock.pass_time(0.25)


@pytest.mark.asyncio
async def test_at_most_16_addresses_are_tried_at_once_and_none_is_left() -> None:
    clock, dialling, hosts = ManualClock(), list[str](), [f"n{i}" for i in range(18)]

    async def dial(address: Address, *_: Any) -> Any:
        dialling.append(address.host)
        try:
            await asyncio.Event().wait()
        finally:
            dialling.remove(address.host)

    url = ", ".join(f"fitz://{host}" for host in hosts)
    connecting = asyncio.ensure_future(connect(url, dial=dial, clock=clock))
    await clock.pass_time(8.25)
    assert dialling == hosts[1:17]
    with pytest.raises(ConnectionRefused, match="connect timeout"):
        await clock.until(connecting)
    assert (dialling, clock.pending) == ([], 0)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("fault", "lasts", "delays"),
    [("restart", 1, [0.125] * 3), ("restart", 0.999, [0.125, 0.25, 0.5]), ("cut", 1, [0.125, 0.25, 0.5])],
)
async def test_the_backoff_starts_over_after_a_failover_but_not_in_a_crash_loop(
    fault: str, lasts: float, delays: list[float]
) -> None:
    clock = ManualClock()
    broker = Network(clock)
    async with connect(broker.url, dial=broker.dial, clock=clock, random=lambda: 0) as client:
        for delay in delays:
            await clock.pass_time(lasts)
            getattr(broker, fault)()
            await clock.pass_time(delay - 0.001)
            before = client.status.state
            await clock.pass_time(0.001)
            assert (before, client.status.state) == ("reconnecting", "ready")


def test_a_private_broker_serves_a_unix_socket(binary: Path, path: Path) -> None:
    url = f"unix://{quote(str(path))}"
    with pytest.raises(ConnectionRefused, match=f"no socket at {path}$"):
        sync.connect(url)
    with BrokerProcess(binary=binary, args=["--unix", str(path)]) as broker:
        assert (broker.url, broker.websocket_url) == (url, "")
        with sync.connect(f"{url}-missing,{url}") as client:
            assert not client.lease.query(LEASE).held
    with pytest.raises(ConnectionRefused, match=f"no broker listens on the socket {path}$"):
        sync.connect(url)


@pytest.mark.asyncio
async def test_a_private_broker_exits_when_its_parent_is_killed(binary: Path, path: Path) -> None:
    start = f"BrokerProcess(binary={str(binary)!r}, args={[f'--unix={path}']!r})"
    program = f"from fitzwire.testing import BrokerProcess; broker = {start}; print(broker.url); input()"
    environment = {**os.environ, "TMPDIR": str(path.parent)}  # for the folder that it leaves behind
    pipe = subprocess.PIPE
    parent = await asyncio.create_subprocess_exec(
        sys.executable, "-uc", program, stdin=pipe, stdout=pipe, env=environment
    )
    assert parent.stdout is not None
    async with connect((await parent.stdout.readline()).decode().strip()) as client:
        parent.kill()
        await parent.communicate(b"")
        async for status in client.status_changes():
            if status.state == "reconnecting":
                break


def test_a_pinned_key_leaves_the_callers_context_alone(binary: Path, tmp_path: Path) -> None:
    key, certificate = tmp_path / "key.pem", tmp_path / "cert.pem"
    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=other"
    subprocess.run([*make.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
    public = subprocess.check_output(["openssl", "pkey", "-in", key, "-pubout", "-outform", "DER"])
    with BrokerProcess(binary=binary, args=[f"--tls-cert={certificate}", f"--tls-key={key}"]) as broker:
        url = f"fitzs://sha256:{sha256(public).hexdigest()}@{urlsplit(broker.url).netloc}"
        sync.connect(url).close()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        with pytest.raises(ConnectionRefused, match="a context with CERT_NONE"):
            sync.connect(url, ssl=context)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        sync.connect(url, ssl=context).close()

    der = ssl.PEM_cert_to_DER_cert(certificate.read_text())
    indefinite = der[:4] + b"\x30\x80" + der[8:]
    for damaged in (indefinite, *(der[:size] for size in range(len(der)))):
        with pytest.raises(ValueError, match="not in DER"):
            key_of(damaged)


def meaning(target: Target) -> str:
    """Writes an address as the vectors do."""
    if target.socket:
        return f"unix://{target.socket}"
    if target.pipe:
        return target.pipe.replace("\\\\.\\pipe\\", "pipe://")
    server = f"{target.pin}@{target.server}" if target.pin else target.server
    if target.websocket:
        return f"{'wss' if target.tls else 'ws'}://{server}{target.path}"
    return f"{'tls' if target.tls else 'tcp'}://{server}"


def test_addresses_mean_what_the_vectors_of_all_sdks_say() -> None:
    vectors = json.loads((ROOT / "conformance/vectors/testdata/addresses.json").read_text())
    assert vectors
    for vector in vectors:
        text, tls = vector["text"], vector.get("tls", False)
        if "means" in vector:
            assert [meaning(target) for target in resolve_addresses(text, tls)] == vector["means"], text
            continue
        with pytest.raises(ConfigError, match=re.escape(vector["error"])) as raised:
            resolve_addresses(text, tls)
        assert "secret" not in str(raised.value)


def test_a_short_address_means_tls_if_an_option_or_the_environment_configures_it(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    for address in f"{broker['http']}/ws", f"{broker['tcp']}\r":
        monkeypatch.setenv("FITZ_URL", address)
        sync.connect().close()
    with pytest.raises(ConnectionRefused):
        sync.connect(server_name="broker")
    monkeypatch.setenv("FITZ_CA_FILE", "ca.pem")
    with pytest.raises(ConnectionRefused):
        sync.connect()
