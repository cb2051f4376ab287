// A worker that runs flows, and stops before their jobs are ready again.
import assert from 'node:assert/strict';
import type { Client } from 'sdk/browser.js';
import { type Flow, type QueueMessage, queue } from 'sdk/queue.js';

/** Runs the flows of the next jobs, one after the other, and expects each to suspend its job. */
export async function suspend(
  client: Client,
  route: string,
  body: (flow: Flow, job: QueueMessage) => Promise<unknown>,
  count = 1,
): Promise<void> {
  const runs: Promise<unknown>[] = [];
  let allStarted = (): void => {};
  const started = new Promise<void>((resolve) => {
    allStarted = resolve;
  });
  const handle = async (job: QueueMessage): Promise<void> => {
    const run = job.flow((flow) => body(flow, job));
    if (runs.push(run) === count) allStarted();
    await run;
  };
  const worker = await queue(client).consume(route, handle, { concurrency: 1 });
  await started;
  for (const run of runs) await assert.rejects(run, { code: 'job.suspended' });
  await worker.drain();
}

/** Runs a flow without calls for the next job, which has made some before, and so diverges. */
export async function diverge(client: Client, route: string): Promise<void> {
  let started = (_: { run: Promise<unknown> }): void => {};
  const first = new Promise<{ run: Promise<unknown> }>((resolve) => {
    started = resolve;
  });
  const worker = await queue(client).consume(route, async (job) => {
    const run = job.flow(async () => {});
    started({ run });
    await run;
  });
  await assert.rejects((await first).run, { code: 'config.invalid' });
  await worker.drain();
}
