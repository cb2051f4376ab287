"""How BrokerProcess finds fitzd, and applies a contract."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from fitzwire.testing import BrokerProcess

CONTRACT = """\
contract: app
format: 1
types: {Job: {type: object, properties: {to: {type: string}}}}
queues: {jobs: {route: "queue://a/b/c", job: Job, policy: {max_attempts: 5}}}
"""

POLICY_TEST = """\
import fitzwire.sync

def test_policy(fitz_broker):
    with fitzwire.sync.connect(fitz_broker.url) as client:
        assert client.queue.info("queue://a/b/c").policy.max_attempts == 5
"""


def test_the_kit_looks_at_the_variable_then_path_then_the_package(
    binary: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def unsupported() -> str:
        raise FileNotFoundError("no build for this platform")

    monkeypatch.delenv("FITZ_BROKER_BINARY", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setitem(sys.modules, "fitzwire_broker", None)
    advice = r'^cannot run fitzd: install it with "pip install fitzwire-broker", .*install\.md.*$'
    with pytest.raises(RuntimeError, match=advice):
        BrokerProcess()
    monkeypatch.setitem(sys.modules, "fitzwire_broker", SimpleNamespace(find_fitzd=lambda: str(binary)))
    BrokerProcess().stop()
    monkeypatch.setitem(sys.modules, "fitzwire_broker", SimpleNamespace(find_fitzd=unsupported))
    with pytest.raises(RuntimeError, match=r"^cannot run fitzd: no build for this platform$"):
        BrokerProcess()
    (tmp_path / "fitzd").symlink_to(binary)
    BrokerProcess().stop()
    monkeypatch.setenv("FITZ_BROKER_BINARY", "missing")
    with pytest.raises(RuntimeError, match=r"^cannot run missing"):
        BrokerProcess()


def test_the_fixture_applies_the_contract_of_the_settings_or_says_that_it_does_not(
    binary: Path, tmp_path: Path
) -> None:
    def run_pytest(folder: Path, settings: str) -> subprocess.CompletedProcess[str]:
        (tmp_path / "pytest.ini").write_text(f"[pytest]\n{settings}\n")
        command = [sys.executable, "-m", "pytest", "-p", "fitzwire.testing._fixtures"]
        environment = {**os.environ, "FITZ_BROKER_BINARY": str(binary), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)

    (tmp_path / "fitz.contract.yaml").write_text(CONTRACT)
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests" / "test_policy.py").write_text(POLICY_TEST)
    applied = run_pytest(tmp_path / "tests", "fitz_contract = fitz.contract.yaml")
    assert applied.returncode == 0, applied.stdout
    ignored = run_pytest(tmp_path, "")
    assert ignored.returncode == 1 and "does not apply fitz.contract.yaml" in ignored.stdout
    (tmp_path / "tests" / "test_policy.py").write_text("def test_passes(fitz_broker): pass")
    for settings, warnings in ("filterwarnings = error", 1), ("fitz_contract =", 0):
        passed = run_pytest(tmp_path, settings)
        assert (passed.returncode, passed.stdout.count("does not apply")) == (0, warnings), passed.stdout


def test_a_bad_contract_fails_the_start(binary: Path, tmp_path: Path) -> None:
    (tmp_path / "app.yaml").write_text(CONTRACT.replace("max_attempts", "max_attemps"))
    with pytest.raises(RuntimeError, match="max_attemps"):
        BrokerProcess(binary=binary, contract=tmp_path / "app.yaml")
