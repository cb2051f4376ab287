// A call that a flow's code does not await is reported, and does not end the worker's process.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  flowCancelledMessage,
  flowDuringWaitMessage,
  flowRunningTwiceMessage,
  flowStrayBranchMessage,
  flowUnfinishedWaitMessage,
  flowUnhandledFailureMessage,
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
const unhandled = `step "mail" ${flowUnhandledFailureMessage}`;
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
  ['a helper whose step fails before a wait', 'dead', `config.invalid: ${unhandled}`],
  ['a helper that wraps a failure', 'dead', `config.invalid: ${unhandled}`],
  ['a helper that fails after the handler has ended', 'completed', unhandled],
  ['a helper that is cancelled beside the code', 'cancelled'],
  ['a helper that is cancelled alone', 'cancelled', `step "mail" ${flowCancelledMessage}`],
] as const) {
  test(`the worker survives ${flow}`, async () => assert.deepEqual(await work(flow), expected));
}

test("a callback's own error is still an unhandled rejection", async () => {
  await assert.rejects(work('a callback with an error of its own'), { code: 1, stderr: /SyntaxError/ });
});

/** Runs the worker for one job, however its process ends. */
async function exitOf(flow: string, listener = '', flags: string[] = [], env: NodeJS.ProcessEnv = {}) {
  const route = newRoute();
  const id = await jobs.send(route, '', { keepFinishedMs: 600_000 });
  const args = [...flags, worker, url, route, flow, listener];
  const ended = await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...env } }).catch((e) => e);
  const { code = 0, stdout, stderr } = ended as { code?: number; stdout: string; stderr: string };
  return { route, id, code, lines: stdout.split('\n').filter(Boolean), stderr };
}

describe('beside the listener for failures, another rejection', { concurrency: 2 }, () => {
  const flow = 'another rejection between two failures';
  const [own, dead] = ['SyntaxError: its own', `config.invalid: ${unhandled}`];
  const mode = (name: string): string => `--unhandled-rejections=${name}`;
  const warnings = (stderr: string): number => stderr.split(`UnhandledPromiseRejectionWarning: ${own}`).length - 1;

  test('ends the process', async () => {
    const { code, lines, stderr } = await exitOf(flow);
    assert.deepEqual([code, lines, stderr.includes(own)], [1, [], true]);
  });

  test("goes to the program's own listener", async () => {
    const { code, lines } = await exitOf(flow, 'rejection');
    assert.deepEqual([code, lines], [0, [`once: ${own}`, dead]]);
  });

  test('goes to a listener for uncaught exceptions', async () => {
    const { code, lines } = await exitOf(flow, 'exception');
    assert.deepEqual([code, lines], [0, [`unhandledRejection: ${own}`, dead]]);
  });

  test('is one warning if the command line says so', async () => {
    const { code, lines, stderr } = await exitOf(flow, '', [mode('warn')], { NODE_OPTIONS: mode('throw') });
    assert.deepEqual([code, lines, warnings(stderr)], [0, [dead], 1]);
  });

  test('is one warning and sets the exit code if NODE_OPTIONS says so', async () => {
    const { code, lines, stderr } = await exitOf(flow, '', [], { NODE_OPTIONS: mode('warn-with-error-code') });
    assert.deepEqual([code, lines, warnings(stderr)], [1, [dead], 1]);
  });
});

test('process.exit in a step counts as it does in a handler without a flow', async () => {
  const [inStep, inHandler] = await Promise.all(
    ['an exit in a step', 'an exit in a handler'].map(async (flow) => {
      const { route, id, code, lines } = await exitOf(flow);
      const [next] = await jobs.receive(route, { waitMs: 30_000 });
      const { state, attempts, lastError } = await jobs.get(route, id);
      return { code, lines, attempt: next?.attempt, state, attempts, lastError };
    }),
  );
  assert.deepEqual(inStep, inHandler);
  assert.deepEqual([inStep?.code, inStep?.lines], [3, []]);
});
