"""What tools find in the source."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).resolve().parents[1]
# With the client of the comparative benchmarks, and the peers in the ZeroMQ library's tests.
SOURCES = ". ../../internal/dev/peers/jobs ../../tools/zmq"


@pytest.mark.parametrize("tool", [f"ruff check {SOURCES}", f"ruff format --check {SOURCES}", "pyright"])
def test_tools_find_nothing(tool: str) -> None:
    done = subprocess.run([sys.executable, "-m", *tool.split()], cwd=HERE, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout


def test_mypy_accepts_the_examples(tmp_path: Path) -> None:
    """Many programs are checked with mypy, which infers less than pyright. Only errors in the examples count."""
    options = ["--follow-imports=silent", "--disable-error-code=import-untyped", f"--cache-dir={tmp_path}"]
    check = [sys.executable, "-m", "mypy", *options, "examples"]
    done = subprocess.run(check, cwd=HERE, env={**os.environ, "MYPYPATH": "src"}, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_everything_that_programs_see_has_a_type() -> None:
    verify = [sys.executable, "-m", "pyright", "--verifytypes", "fitzwire", "--ignoreexternal", "--outputjson"]
    # It looks for the package with the first Python on PATH.
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    done = subprocess.run(verify, env={**os.environ, "PATH": path}, capture_output=True, text=True)
    report = json.loads(done.stdout)["typeCompleteness"]
    exported = [symbol for symbol in report["symbols"] if symbol["isExported"]]
    assert exported and [symbol["name"] for symbol in report["symbols"] if symbol["isTypeAmbiguous"]] == []
    unknown = [symbol["name"] for symbol in exported if not symbol["isTypeKnown"]]
    # Django's base classes are not installed here. ./task test:django checks the types of that package.
    assert [name for name in unknown if not name.startswith("fitzwire.django.")] == []


def test_reference_pages_are_made_without_a_warning(tmp_path: Path) -> None:
    modules = [f"fitzwire.{name}" for name in ("sync", "testing", "typed", "typed.sync", "otel")]
    make = [sys.executable, "-m", "pdoc", "fitzwire", *modules, "-o", tmp_path]
    done = subprocess.run(make, env={**os.environ, "PYTHONWARNINGS": "error"}, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    assert "wait_lost" in (tmp_path / "fitzwire.html").read_text()
    for page in "fitzwire.html", "fitzwire/sync.html":  # these methods are generated
        text = (tmp_path / page).read_text()
        assert 'id="QueueClient.send"' in text and 'id="KvClient.increment"' in text
    assert "ManualClock" in (tmp_path / "fitzwire" / "testing.html").read_text()
