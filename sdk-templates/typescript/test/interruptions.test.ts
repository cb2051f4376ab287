// Steps and waits whose requests fail.
// The broker is real, and the client's clock manual.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { connect, type FitzError, type FitzEvent } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type ConsumeOptions, type Flow, type QueueHandler, queue } from '@fitzwire/client/queue';
import { ManualClock } from '@fitzwire/client/testing';
import { Deferred } from '../src/base/clock.js';
import { queueStepPauseMs } from '../src/gen/defaults.js';
import {
  QueueOutcome,
  type QueueSettlement,
  queueAwaitStep,
  queueSetStep,
  queueSettle,
  queueSteps,
} from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { type Fate, Interceptor } from './intercepted.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const operator = await connect(url);
after(() => operator.close().finally(broker.stop));

const requestTimeoutMs = 500;
const jobs = queue(operator);
const failureOf = (call: Promise<unknown>): Promise<FitzError> => call.then(assert.fail as never, (error) => error);

/** Gives the first requests these fates, and lets the later ones pass. */
function first(...fates: Fate[]): () => Fate {
  return () => fates.shift() ?? 'pass';
}

/** A client with a queue of one job. */
async function shop(t: TestContext, options: ConsumeOptions = {}) {
  const [wire, clock, route] = [new Interceptor(), new ManualClock(), `queue://steps/shop/${randomUUID()}`];
  const [reports, settles] = [[] as FitzEvent[], new EventEmitter()];
  const outcomes = on(settles, 'outcome');
  wire.on(queueSettle, ({ settlements }) => {
    for (const settlement of settlements) settles.emit('outcome', settlement);
    return 'pass';
  });
  const event = (one: FitzEvent): void => void (one.name.startsWith('fitz.queue') && reports.push(one));
  const client = await connect(url, { dial: wire.dial, clock, requestTimeoutMs, hooks: { event } });
  t.after(() => client.close());
  await jobs.configure(route, { firstBackoffMs: 60_000 });
  const id = await jobs.send(route, '', { keepFinishedMs: 60_000 });
  const consume = (handler: QueueHandler) => queue(client).consume(route, handler, { concurrency: 1, ...options });
  /** Runs a handler, and returns its outcome once the broker has it. */
  const run = async (handler: QueueHandler): Promise<QueueSettlement> => {
    const consumer = await consume(handler);
    const settlement = (await outcomes.next()).value?.[0];
    await consumer.drain();
    return settlement;
  };
  return { client, wire, clock, route, id, reports, consume, run, record: () => jobs.get(route, id) };
}

test("a handler resends a step's value after each timeout", async (t) => {
  const { wire, clock, run } = await shop(t);
  const stored = new Deferred<void>();
  let [sent, runs] = [0, 0];
  wire.on(queueSetStep, () => {
    stored.resolve();
    return ++sent <= 3 ? 'drop' : 'pass';
  });
  const outcome = run((job) => job.flow((flow) => flow.step('ship', () => void runs++)));
  await stored.promise;
  for (let ms = 0; sent <= 3 && ms < 8000; ms += 100) await clock.pass(100);
  assert.deepEqual([(await outcome).outcome, sent, runs], [QueueOutcome.complete, 4, 1]);
});

test('the resending ends when the handler is cancelled, and a catch cannot send children', async (t) => {
  const { wire, clock, consume } = await shop(t);
  const [stored, caught] = [new Deferred<void>(), new Deferred<FitzError>()];
  wire.on(queueSetStep, () => {
    stored.resolve();
    return 'drop';
  });
  const refund = t.mock.fn();
  const code = (flow: Flow) => flow.step('ship', () => {}).catch(() => flow.send('refund', refund));
  const consumer = await consume(async (job) => caught.resolve(await failureOf(job.flow(code))));
  await stored.promise;
  await clock.pass(requestTimeoutMs + 300);
  await consumer.close();
  assert.deepEqual([(await caught.promise).code, refund.mock.callCount()], ['handle.stale', 0]);
});

for (const request of ['STEPS', 'SET_STEP', 'AWAIT_STEP']) {
  for (const ending of ['returns', 'throws']) {
    test(`after a transient error of ${request} no step begins, and a handler that ${ending} snoozes`, async (t) => {
      const { wire, clock, run, reports, record } = await shop(t);
      if (request === 'SET_STEP') wire.on(queueSetStep, first('queue.full'));
      if (request === 'AWAIT_STEP') wire.on(queueAwaitStep, first('queue.full'));
      if (request === 'STEPS') {
        // A read is retried after a pause, so each attempt fails and lets the pause pass.
        wire.on(queueSteps, ({ name }) => {
          if (name === undefined) return 'pass';
          setImmediate(() => void clock.pass(200));
          return 'queue.full';
        });
      }
      const refund = t.mock.fn();
      let [cause, refused] = [undefined as unknown, [] as FitzError[]];
      const { outcome, delay } = await run(async (job) => {
        const ship = (flow: Flow): Promise<unknown> =>
          request === 'AWAIT_STEP' ? flow.wait('ship') : flow.step('ship', () => {});
        cause = await failureOf(job.flow((flow) => ship(flow).catch(() => flow.step('refund', refund))));
        const calls = [
          () => job.complete(),
          () => job.commit(new Commit()),
          () => job.retry('why'),
          () => job.reject('why'),
          () => job.snooze(1),
        ];
        refused = await Promise.all(calls.map((call) => failureOf(call())));
        if (ending === 'throws') throw new Error('refund failed');
      });
      assert.deepEqual([outcome, delay], [QueueOutcome.snooze, BigInt(queueStepPauseMs)]);
      assert.deepEqual(
        refused.map(({ code }) => code),
        Array(5).fill('handle.stale'),
      );
      assert.equal(refund.mock.callCount(), 0);
      assert.deepEqual(
        reports.map(({ name, error }) => [name, error]),
        [['fitz.queue.request_failed', cause]],
      );
      assert.equal((await record()).attempts, 0);
    });
  }
}

for (const [ending, completeOnReturn] of [
  ['returns', false],
  ['returns', true],
  ['throws', false],
] as const) {
  test(`a timed-out handler that ${ending} in an outage is retried (completeOnReturn: ${completeOnReturn})`, async (t) => {
    const { wire, clock, run } = await shop(t, { timeoutMs: 200, completeOnReturn });
    const stored = new Deferred<void>();
    wire.on(queueSetStep, () => {
      stored.resolve();
      return 'drop';
    });
    const settled = run(async (job, _signal) => {
      const error = await failureOf(job.flow((flow) => flow.step('ship', () => {})));
      if (ending === 'throws') throw error;
    });
    await stored.promise;
    await clock.pass(requestTimeoutMs);
    const { outcome, reason } = await settled;
    assert.deepEqual([outcome, reason], [QueueOutcome.retry, 'handler timed out after 200 ms']);
  });
}

test('a running step stores its value before the snooze', async (t) => {
  const { wire, run, route, id } = await shop(t);
  wire.on(queueSetStep, ({ name }) => (name === 'ship' ? 'queue.full' : 'pass'));
  const [started, interrupted] = [new Deferred<void>(), new Deferred<void>()];
  const { outcome } = await run((job) =>
    job.flow(async (flow) => {
      void flow.step('mail', async () => {
        started.resolve();
        await interrupted.promise;
        await jobs.get(route, id); // time for the snooze to overtake
      });
      await started.promise;
      await flow.step('ship', () => {}).finally(() => interrupted.resolve());
    }),
  );
  const steps: string[] = [];
  for await (const { name } of jobs.steps(route, id)) steps.push(name);
  assert.deepEqual([outcome, steps], [QueueOutcome.snooze, ['mail']]);
});

test("a wait that ends with its handler's cancellation releases the job", async (t) => {
  const { client, wire, consume, record } = await shop(t);
  const waiting = new Deferred<void>();
  wire.on(queueAwaitStep, () => {
    waiting.resolve();
    return 'drop';
  });
  await consume((job) => job.flow((flow) => flow.wait('approved')));
  await waiting.promise;
  await client.close();
  const { state, attempts } = await record();
  assert.deepEqual([state, attempts], ['ready', 0]);
});
