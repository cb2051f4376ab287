"""A FastAPI app that starts a typed job, and shows its progress, result or failure: `uvicorn fastapi_jobs:app`.

The worker runs in the same process here. In production, call `consume` in a program of its own.
"""

import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from fastapi import FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse
from pydantic import BaseModel

import fitzwire
from fitzwire import typed


class Report(BaseModel):
    pages: list[str]


class Summary(BaseModel):
    words: int


class Status(BaseModel):
    state: str
    progress: str
    result: Summary | None
    error: str


async def count_words(page: str) -> int:
    if not page:
        raise ValueError("a page is empty")
    return len(page.split())


async def summarize(report: Report, message: fitzwire.QueueMessage) -> Summary:
    words = 0
    for number, page in enumerate(report.pages, 1):
        await message.progress(f"page {number} of {len(report.pages)}")
        words += await count_words(page)
    return Summary(words=words)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncGenerator[None]:
    async with fitzwire.connect() as client:
        app.state.reports = typed.Queue(client, "queue://acme/web/reports", Report, Summary)
        async with app.state.reports.consume(summarize):
            yield


app = FastAPI(lifespan=lifespan)


@app.post("/reports", status_code=202)
async def start(report: Report) -> str:
    return str(await app.state.reports.send(report, max_attempts=1))  # JavaScript would round a 64-bit number


@app.get("/reports/{id}")
async def show(id: str, wait: int = 0) -> Status:
    job = await app.state.reports.wait(id, wait)
    if job.state == "unknown":
        raise HTTPException(404)
    return Status(state=job.state, progress=job.progress, result=job.result, error=job.last_error)


@app.exception_handler(fitzwire.FitzError)
async def failed(_: Request, error: fitzwire.FitzError) -> JSONResponse:
    logging.error("%s", error)
    status = {"config.invalid": 422, "queue.result_dropped": 410}.get(error.code, 503)
    return JSONResponse({"error": error.code}, status)
