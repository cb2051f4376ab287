"""The client of the row `celery`: python celery_client.py fitz|redis ADDRESS QUEUE

It starts a prefork worker. For each line of input it runs a group of tasks, and prints how many were right.
"""
# pyright: basic

from __future__ import annotations

import json
import os
import platform
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

from celery import Celery, group
from celery.platforms import set_pdeathsig

import fitzwire.celery  # noqa: F401

PROCESSES = 4
TIMEOUT = 60

app = Celery("celery_client")
app.conf.task_acks_late = True


@app.task(name="double")
def double(number: int) -> int:
    return 2 * number


def run(jobs: int) -> int:
    results = group([app.signature("double", (number,)) for number in range(jobs)]).apply_async().get(TIMEOUT)
    return sum(result == 2 * number for number, result in enumerate(results))


def main(scheme: str, address: str, _queue: str) -> None:
    os.environ["CELERY_BROKER_URL"] = os.environ["CELERY_RESULT_BACKEND"] = f"{scheme}://{address}"
    command = [sys.executable, "-m", "celery", "--quiet", f"--workdir={Path(__file__).parent}", "--app=celery_client"]
    command += ["worker", f"--concurrency={PROCESSES}", "--without-mingle"]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path), "C_FORCE_ROOT": "1"}
    with subprocess.Popen(
        command, env=environment, stdout=sys.stderr, preexec_fn=lambda: set_pdeathsig("SIGKILL")
    ) as worker:
        try:
            run(1)
            versions = {"Python": platform.python_version(), "Celery": version("celery"), "redis-py": version("redis")}
            print(json.dumps(versions), flush=True)
            for line in sys.stdin:
                print(run(json.loads(line)["jobs"]), flush=True)
        finally:
            worker.terminate()


if __name__ == "__main__":
    main(*sys.argv[1:])
