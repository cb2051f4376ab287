// The causes and the stack trace of a failed attempt, and the reason for a thrown value that is no error.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { type Client, connect } from '@fitzwire/client';
import { type ConsumeOptions, type QueueHandler, queue } from '@fitzwire/client/queue';
import { typedQueue } from '@fitzwire/client/typed';
import { queueReasonBytesMax, queueTraceBytesMax } from '../src/gen/bounds.js';
import { startBroker } from './fitzd.js';

const broker = await startBroker('fitzd');
const quiet = { hooks: { event: () => {} } };
const client = await connect(`tcp://${broker.addresses.tcp}`, quiet);
after(async () => {
  await client.close();
  await broker.stop();
});

let routes = 0;
const newRoute = (): string => `queue://traces/jobs/q${routes++}`;

/** Waits until a job is a dead letter, and returns its last failure. */
async function failureOf(on: Client, route: string, id: bigint) {
  const { state, lastError } = await queue(on).wait(route, id, 60_000);
  const failure = (await queue(on).failures(route, id)).at(-1);
  assert.ok(state === 'dead' && failure !== undefined);
  assert.equal(failure.reason, lastError);
  return failure;
}

async function fail(handler: QueueHandler, options: ConsumeOptions = {}, on = client) {
  const route = newRoute();
  const id = await queue(on).send(route, '', { maxAttempts: 1 });
  await using _ = await queue(on).consume(route, handler, options);
  return await failureOf(on, route, id);
}

const throwing = (error: unknown) => () => Promise.reject(error);

function chargeCard(): never {
  throw new RangeError('no funds');
}

test('causes are listed depth first, and the trace has their frames but no properties', async () => {
  class Refused extends Error {}
  const suppressed = Object.assign(new Error('both'), { name: 'SuppressedError', error: 'close', suppressed: 7 });
  const { reason, causes, trace } = await fail(() => {
    try {
      chargeCard();
    } catch (cause) {
      const group = new AggregateError([new Refused('a\r\nb \ud800', { cause }), suppressed, { message: 'slow' }]);
      throw Object.assign(new TypeError('fetch failed', { cause: group }), { token: 'hunter2' });
    }
  });
  assert.equal(reason, 'TypeError: fetch failed');
  assert.deepEqual(causes.split('\n'), [
    'AggregateError',
    'Refused: a b \ufffd',
    'RangeError: no funds',
    'SuppressedError: both',
    'String: close',
    'Number: 7',
    'Object: slow',
  ]);
  assert.match(trace, /^TypeError: fetch failed\n.*\nCaused by: RangeError: no funds\n +at chargeCard /s);
  assert.doesNotMatch(trace, /hunter2/);
});

test('cycles, endless chains and getters that throw do not keep a job from failing', async (t) => {
  t.mock.method(console, 'error', () => {});
  await using logging = await connect(`tcp://${broker.addresses.tcp}`);
  const top = new Error('top');
  top.cause = new Error('inner', { cause: top });
  assert.equal((await fail(throwing(top), {}, logging)).causes, 'Error: inner');
  const getter = { get: chargeCard };
  const broken = Object.defineProperties(new Error(), { stack: getter, message: getter, cause: getter });
  assert.equal((await fail(throwing(new Error('top', { cause: broken })), {}, logging)).causes, 'Error');
  const endless = (): Error => Object.defineProperty(new Error('more'), 'cause', { get: endless });
  const lines = Math.floor((queueReasonBytesMax + 1) / 'Error: more\n'.length);
  assert.equal((await fail(throwing(endless()), {}, logging)).causes, Array(lines).fill('Error: more').join('\n'));
});

test('long causes leave the root cause, and those that fit stay whole', async () => {
  const chain = (...texts: string[]) => texts.reduceRight<unknown>((cause, text) => new Error(text, { cause }), null);
  const long = [...'abcde'].map((letter) => letter.repeat(600));
  const { causes } = await fail(throwing(chain('top', ...long, 'disk full')));
  const cut = long.slice(0, 3).map((text) => `Error: ${text}`.slice(0, 255));
  assert.deepEqual(causes.split('\n'), [...cut, 'Error: disk full']);
  assert.equal((await fail(throwing(chain('top', ...long.slice(0, 1))))).causes, `Error: ${long[0]}`);
});

test('500 jobs that fail at once with long traces are all settled', async () => {
  const route = newRoute();
  const entries = Array.from({ length: 500 }, () => ({ body: '', maxAttempts: 1 }));
  const { firstId } = await queue(client).sendMany(route, entries);
  const handler = throwing(new Error('top', { cause: new Error('€'.repeat(9000)) }));
  await using _ = await queue(client).consume(route, handler, { concurrency: 500 });
  for (const i of entries.keys()) {
    const { causes, trace } = await failureOf(client, route, firstId + BigInt(i));
    assert.match(causes, /^Error: €{82}$/);
    assert.match(trace, /^Error: top\n.*€\n\.\.\.\n€+\n +at /s);
    assert.ok(Buffer.byteLength(trace) > queueTraceBytesMax - 8);
  }
});

test('a trace shrinks to fit the smallest frame', async () => {
  await using small = await startBroker('fitzd', '--limit=frame_recv_max=4644');
  await using near = await connect(`tcp://${small.addresses.tcp}`, quiet);
  const long = 'x'.repeat(9000);
  const { trace } = await fail(throwing(new Error(long, { cause: new Error(long) })), {}, near);
  assert.match(trace, /x\n\.\.\.\nx/);
});

test('with traces off, a failure has only its reason', async () => {
  const failure = await fail(throwing(new Error('top', { cause: new Error('inner') })), { traces: false });
  assert.deepEqual([failure.reason, failure.causes, failure.trace], ['top', '', '']);
});

test("the trace of a failed step shows its function's frames, also if the failure was stored", async () => {
  for (const refunds of [false, true]) {
    const { causes, trace } = await fail((message) =>
      message.flow(async (flow) => {
        try {
          await flow.step('charge', chargeCard);
        } finally {
          if (refunds) await flow.step('refund', () => 1);
        }
      }),
    );
    assert.equal(causes, 'RangeError: no funds');
    assert.match(trace, /at chargeCard /);
  }
});

test('a handler that times out has the error that it then throws as the cause', async () => {
  const handler: QueueHandler = (_, signal) =>
    new Promise((resolve) => signal.addEventListener('abort', resolve)).then(chargeCard);
  const { reason, causes } = await fail(handler, { timeoutMs: 1 });
  assert.deepEqual([reason, causes], ['handler timed out after 1 ms', 'RangeError: no funds']);
});

test('a job that does not decode has a trace, unless the option is off', async () => {
  for (const rejects of [false, true]) {
    for (const traces of [true, false]) {
      const jobs = typedQueue(client, newRoute());
      const id = await queue(client).send(jobs.route, '{', { maxAttempts: 1 });
      await using _ = await (rejects ? jobs.withRejectUndecodable() : jobs).consume(() => {}, { traces });
      assert.equal((await failureOf(client, jobs.route, id)).trace.includes('payload.invalid'), traces);
    }
  }
});

test('a thrown value that is no error is readable in the reason, the log and a step', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  await using logging = await connect(`tcp://${broker.addresses.tcp}`);
  const cycle: Record<string, unknown> = { id: 1n };
  cycle.self = cycle;
  for (const [thrown, text] of [
    [{ status: 429, message: 'slow down' }, 'slow down'],
    [Object.assign(Object.create(null), { status: 429 }), '{status: 429}'],
    [[{ code: 7 }], '[{code: 7}]'],
    [cycle, '{id: 1, self: {id: 1, self: {...}}}'],
    [new Map(), 'Map {}'],
    [{ toString: () => 'its own' }, 'its own'],
    ['plain', 'plain'],
  ]) {
    assert.equal((await fail(throwing(thrown), {}, logging)).reason, text);
    assert.ok(String(logged.mock.calls.at(-1)?.arguments[0]).endsWith(`error="${text}"`));
    const { reason } = await fail((message) => message.flow((flow) => flow.step('call', throwing(thrown))));
    assert.equal(reason, `StepFailed: step "call" failed: ${text}`);
  }
});
