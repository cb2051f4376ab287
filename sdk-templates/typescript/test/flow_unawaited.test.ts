// A call that a flow's code does not await is reported, and does not end the worker's process.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  flowDuringWaitMessage,
  flowRunningTwiceMessage,
  flowStrayBranchMessage,
  flowUnfinishedWaitMessage,
} from '../src/gen/defaults.js';
import { jobs, newRoute, url } from './flow_shop.js';

const worker = fileURLToPath(new URL('flow_unawaited_worker.js', import.meta.url));

/** Runs one of the worker's flows, and returns the job's state and the reports. It rejects if the process fails. */
async function work(flow: string): Promise<unknown[]> {
  const route = newRoute();
  await jobs.configure(route, { firstBackoffMs: 600_000 });
  const id = await jobs.send(route, '', { keepFinishedMs: 600_000 });
  const { stdout } = await promisify(execFile)(process.execPath, [worker, url, route, flow]);
  return [(await jobs.get(route, id))?.state, ...stdout.split('\n').filter(Boolean)];
}

const failed = 'step "mail" failed: FinalError: no such address';
const unfinished = `step "cancel" ${flowUnfinishedWaitMessage}`;
const duringWait = (step: string): string => `config.invalid: step "${step}" ${flowDuringWaitMessage}`;
const notRun = (step: string): string =>
  `step "${step}" has not run, because the flow's code returned without awaiting it`;

for (const [flow, ...expected] of [
  ['a callback of a wait, beside a step', 'dead', duringWait('ship')],
  ['a helper that waits, beside a step', 'dead', duringWait('ship')],
  ['a helper that waits when the function returns', 'dead', `config.invalid: ${unfinished}`],
  ['a wait that suspends the job before the function returns', 'blocked', unfinished],
  ['a wait that suspends the job before the function throws', 'blocked', unfinished],
  ['a helper with steps, beside a wait', 'dead', duringWait('text')],
  ['a helper with steps when the function returns', 'completed', notRun('text')],
  ['a helper with steps when the function throws', 'delayed', '503'],
  ['a helper whose step fails after the function has returned', 'completed', failed],
  ['a helper whose step fails beside the last step', 'completed', failed],
  ['a helper that makes a call after the handler has ended', 'completed', notRun('mail')],
  ['two helpers with the same steps', 'dead', `config.invalid: step "mail" ${flowRunningTwiceMessage}`],
  ['a Promise.all of steps when the function returns', 'completed', `step "text" ${flowStrayBranchMessage}`, failed],
  ['callbacks of a step that fails', 'completed', failed],
  ['a callback of a step that fails before the function throws', 'delayed', failed, '503'],
  ['a callback of the step whose failure the function throws', 'dead', failed],
  ['a callback that passes on a failure after the handler has ended', 'completed', failed],
  ['a callback that catches a failure', 'completed'],
] as const) {
  test(`the worker survives ${flow}`, async () => assert.deepEqual(await work(flow), expected));
}

test("a callback's own error is still an unhandled rejection", async () => {
  await assert.rejects(work('a callback with an error of its own'), { code: 1, stderr: /SyntaxError/ });
});
