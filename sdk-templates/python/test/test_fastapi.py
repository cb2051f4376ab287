"""The FastAPI example, with a real broker."""

from __future__ import annotations

import asyncio
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import httpx
import pytest

from fitzwire.testing import BrokerProcess

EXAMPLES = Path(__file__).resolve().parents[1] / "examples"


@pytest.mark.asyncio
async def test_the_app_shows_progress_result_and_failure(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FITZ_URL", f"tcp://{broker['tcp']}")
    monkeypatch.syspath_prepend(EXAMPLES)  # pyright: ignore[reportUnknownMemberType]
    import fastapi_jobs

    count_words, reached, proceed = fastapi_jobs.count_words, asyncio.Event(), asyncio.Event()

    async def pausing(page: str) -> int:
        reached.set()
        await proceed.wait()
        return await count_words(page)

    monkeypatch.setattr(fastapi_jobs, "count_words", pausing)
    transport = httpx.ASGITransport(fastapi_jobs.app)  # in memory
    async with (
        fastapi_jobs.lifespan(fastapi_jobs.app),
        httpx.AsyncClient(transport=transport, base_url="http://localhost") as web,
    ):
        id = (await web.post("/reports", json={"pages": ["green tea", "milk"]})).json()
        await reached.wait()
        running = (await web.get(f"/reports/{id}")).json()
        proceed.set()
        assert running == {"state": "running", "progress": "page 1 of 2", "result": None, "error": ""}
        done = (await web.get(f"/reports/{id}?wait=30")).json()
        assert (done["state"], done["result"]) == ("completed", {"words": 3})

        id = (await web.post("/reports", json={"pages": [""]})).json()
        failed = (await web.get(f"/reports/{id}?wait=30")).json()
        assert (failed["state"], failed["result"], failed["error"]) == ("dead", None, "ValueError: a page is empty")
        assert [(await web.get(f"/reports/{id}")).status_code for id in (987654321, -1)] == [404, 422]


def test_uvicorn_serves_until_sigterm_and_does_not_start_without_a_broker(binary: Path) -> None:
    command = [sys.executable, "-m", "uvicorn", "fastapi_jobs:app", "--port=0", f"--app-dir={EXAMPLES}"]
    with BrokerProcess(binary=binary) as broker:
        environment = {**os.environ, "FITZ_URL": broker.url}
        with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as server:
            assert server.stderr is not None
            try:
                url = next(found[0] for line in server.stderr if (found := re.search(r"http://[\d.:]+", line)))
                with httpx.Client(base_url=url, timeout=60, trust_env=False) as web:
                    id = web.post("/reports", json={"pages": ["green tea"]}).json()
                    assert web.get(f"/reports/{id}?wait=30").json()["result"] == {"words": 2}
                    assert web.get("/reports/abc").json() == {"error": "config.invalid"}
            finally:
                server.send_signal(signal.SIGTERM)
            assert "Application shutdown complete" in server.stderr.read()
    failed = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert failed.returncode != 0 and "conn.refused" in failed.stderr
