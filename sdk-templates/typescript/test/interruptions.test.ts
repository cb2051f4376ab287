// Steps whose requests fail, waits that their handler cancels, and the warnings about steps.
// The broker is real, and the client's clock manual.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { connect, type FitzError, type FitzEvent } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type ConsumeOptions, type QueueHandler, type QueueMessage, queue } from '@fitzwire/client/queue';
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

/** A client with a queue of one job. `logs` leaves the hook for events out. */
async function shop(t: TestContext, logs = false, options: ConsumeOptions = {}) {
  const [wire, clock, route] = [new Interceptor(), new ManualClock(), `queue://steps/shop/${randomUUID()}`];
  const [reports, settles] = [[] as FitzEvent[], new EventEmitter()];
  const outcomes = on(settles, 'outcome');
  wire.on(queueSettle, ({ settlements }) => {
    for (const settlement of settlements) settles.emit('outcome', settlement);
    return 'pass';
  });
  const event = (one: FitzEvent): void => void (one.name.startsWith('fitz.queue') && reports.push(one));
  const client = await connect(url, { dial: wire.dial, clock, requestTimeoutMs, hooks: logs ? {} : { event } });
  t.after(() => client.close());
  await jobs.configure(route, { firstBackoffMs: 60_000 });
  const id = await jobs.send(route, '', { keepFinishedMs: 60_000 });
  const consume = (handler: QueueHandler) => queue(client).consume(route, handler, { concurrency: 1, ...options });
  /** Runs a handler for so many deliveries, and returns the last outcome once the broker has it. */
  const run = async (handler: QueueHandler, deliveries = 1): Promise<QueueSettlement> => {
    const consumer = await consume(handler);
    for (let i = 1; i < deliveries; i++) await outcomes.next();
    const settlement = (await outcomes.next()).value?.[0];
    await consumer.drain();
    return settlement;
  };
  const names = (): string[] => reports.map(({ name }) => name);
  return { client, wire, clock, route, id, reports, names, consume, run, record: () => jobs.get(route, id) };
}

test("a handler resends a step's value after each timeout", async (t) => {
  const { wire, clock, run } = await shop(t);
  const stored = new Deferred<void>();
  let [sent, runs] = [0, 0];
  wire.on(queueSetStep, () => {
    stored.resolve();
    return ++sent <= 3 ? 'drop' : 'pass';
  });
  const outcome = run((job) => job.step('ship', () => void runs++));
  await stored.promise;
  for (let ms = 0; sent <= 3 && ms < 8000; ms += 100) await clock.pass(100);
  assert.deepEqual([(await outcome).outcome, sent, runs], [QueueOutcome.complete, 4, 1]);
});

test('the resending ends when the handler is cancelled, and a catch cannot send children', async (t) => {
  const { wire, clock, consume } = await shop(t);
  const [stored, caught] = [new Deferred<void>(), new Deferred<QueueMessage>()];
  wire.on(queueSetStep, () => {
    stored.resolve();
    return 'drop';
  });
  const finish = new Deferred<void>();
  const consumer = await consume(async (job) => {
    await job.step('ship', () => {}).catch(() => caught.resolve(job));
    await finish.promise;
  });
  await stored.promise;
  await clock.pass(requestTimeoutMs + 300);
  await consumer.close();
  const job = await caught.promise;
  assert.throws(() => job.asParent('refund'), { code: 'handle.stale', message: /step "ship" was interrupted/ });
  finish.resolve();
});

test('a received message sends its value once, and its other steps may begin', async (t) => {
  const { client, wire, clock, route } = await shop(t);
  const stored = new Deferred<void>();
  wire.on(queueSetStep, ({ name }) => {
    stored.resolve();
    return name === 'ship' ? 'drop' : 'pass';
  });
  const [job = assert.fail('no job')] = await queue(client).receive(route);
  const failed = failureOf(job.step('ship', () => {}));
  await stored.promise;
  await clock.pass(requestTimeoutMs);
  assert.equal((await failed).code, 'request.timeout');
  await job.step('other', () => {});
});

for (const request of ['STEPS', 'SET_STEP', 'AWAIT_STEP']) {
  for (const ending of ['returns', 'throws']) {
    test(`after a transient error of ${request} no other step begins, and a handler that ${ending} snoozes`, async (t) => {
      const { wire, clock, run, reports, record } = await shop(t);
      if (request === 'SET_STEP') wire.on(queueSetStep, first('queue.full'));
      if (request === 'AWAIT_STEP') wire.on(queueAwaitStep, first('queue.full'));
      if (request === 'STEPS') {
        // A read is retried after a pause, so each attempt fails and lets the pause pass.
        wire.on(queueSteps, () => {
          setImmediate(() => void clock.pass(200));
          return 'queue.full';
        });
      }
      let [cause, refused] = [undefined as unknown, [] as FitzError[]];
      const { outcome, delay } = await run(async (job) => {
        cause = await failureOf(request === 'AWAIT_STEP' ? job.wait('ship') : job.step('ship', () => {}));
        const calls = [
          () => job.step('refund', assert.fail),
          () => job.wait('refund'),
          () => job.sleep('refund', 0),
          async () => job.asParent('refund'),
          () => job.step('ship', assert.fail),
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
        Array(10).fill('handle.stale'),
      );
      for (const error of refused.slice(0, 4)) {
        assert.match(error.message, /step "ship" was interrupted/);
        assert.equal(error.cause, cause);
      }
      assert.deepEqual(
        reports.map(({ name, error }) => [name, error]),
        [['fitz.queue.request_failed', cause]],
      );
      assert.equal((await record()).attempts, 0);
    });
  }
}

for (const [ending, completeOnReturn, report] of [
  ['returns', false, 'fitz.queue.handler_interrupted'],
  ['returns', true, 'fitz.queue.handler_failed'],
  ['throws', false, 'fitz.queue.handler_failed'],
] as const) {
  test(`a timed-out handler that ${ending} after a rejected step is retried, with ${report}`, async (t) => {
    const { wire, clock, run, names } = await shop(t, false, { timeoutMs: 200, completeOnReturn });
    const stored = new Deferred<void>();
    wire.on(queueSetStep, () => {
      stored.resolve();
      return 'drop';
    });
    let refused: FitzError | undefined;
    const settled = run(async (job, _signal) => {
      await job.step('ship', () => {}).catch(() => {});
      refused = await failureOf(job.step('refund', assert.fail));
      if (ending === 'throws') throw refused;
    });
    await stored.promise;
    await clock.pass(requestTimeoutMs);
    const { outcome, reason } = await settled;
    assert.deepEqual([outcome, reason], [QueueOutcome.retry, 'handler timed out after 200 ms']);
    assert.deepEqual([refused?.code, names()], ['handle.stale', [report]]);
  });
}

test('a step that succeeds at its second call lets the others begin', async (t) => {
  const { wire, run, names } = await shop(t);
  wire.on(queueSetStep, first('queue.full'));
  const { outcome } = await run(async (job) => {
    await job.step('ship', () => {}).catch(() => job.step('ship', () => {}));
    await job.step('mail', () => {});
  });
  assert.deepEqual([outcome, names()], [QueueOutcome.complete, []]);
});

test('an interruption that rejects no call leaves the outcome to the handler', async (t) => {
  const { wire, run, names } = await shop(t);
  wire.on(queueSetStep, first('queue.full'));
  const { outcome } = await run((job) => job.step('ship', () => {}));
  assert.deepEqual([outcome, names()], [QueueOutcome.retry, ['fitz.queue.handler_failed']]);
});

test("neither a permanent error nor a transient one of the step's own function interrupts a step", async (t) => {
  const { client, wire, run } = await shop(t);
  wire.on(queueSetStep, first('queue.unauthorized', 'queue.full'));
  const { outcome } = await run(async (job) => {
    await failureOf(job.step('ship', () => {}));
    await failureOf(job.step('signal', () => queue(client).setStep(job.route, job.id, 'x', '').then()));
    await job.step('refund', () => {});
  });
  assert.equal(outcome, QueueOutcome.complete);
});

test('a running step stores its value before the snooze', async (t) => {
  const { wire, run, route, id } = await shop(t);
  wire.on(queueSetStep, ({ name }) => (name === 'ship' ? 'queue.full' : 'pass'));
  const [started, refused] = [new Deferred<void>(), new Deferred<void>()];
  const { outcome } = await run(async (job) => {
    void job.step('mail', async () => {
      started.resolve();
      await refused.promise;
      await jobs.get(route, id); // time for the snooze to overtake
    });
    await started.promise;
    await failureOf(job.step('ship', () => {}).catch(() => job.step('refund', assert.fail)));
    refused.resolve();
  });
  const steps: string[] = [];
  for await (const { name } of jobs.steps(route, id)) steps.push(name);
  assert.deepEqual([outcome, steps], [QueueOutcome.snooze, ['mail']]);
});

for (const fate of ['drop', 'pass'] as const) {
  const effect = fate === 'drop' ? 'fails the attempt' : 'reports nothing if the job was suspended';
  test(`a wait that its handler cancels in flight ${effect}`, async (t) => {
    const { wire, run, reports, record } = await shop(t);
    const impatient = new AbortController();
    wire.on(queueAwaitStep, () => {
      queueMicrotask(() => impatient.abort());
      return fate;
    });
    const { outcome, reason } = await run((job) => job.wait('approved', { signal: impatient.signal }));
    const why = `the handler cancelled its wait for step "approved"; use the wait's timeout instead`;
    assert.deepEqual([outcome, reason], [QueueOutcome.retry, why]);
    const { state, attempts } = await record();
    const reported = reports.map(({ name, error }) => `${name}: ${(error as Error).message}`);
    const expected = fate === 'drop' ? ['delayed', 1, [`fitz.queue.handler_failed: ${why}`]] : ['blocked', 0, []];
    assert.deepEqual([state, attempts, reported], expected);
  });
}

test("a wait that ends with its handler's cancellation releases the job", async (t) => {
  const { client, wire, consume, record } = await shop(t);
  const waiting = new Deferred<void>();
  wire.on(queueAwaitStep, () => {
    waiting.resolve();
    return 'drop';
  });
  await consume((job, signal) => job.wait('approved', { signal }));
  await waiting.promise;
  await client.close();
  const { state, attempts } = await record();
  assert.deepEqual([state, attempts], ['ready', 0]);
});

/** Makes both mistakes twice. */
const careless: QueueHandler = async (job) => {
  await job.step('charge', () => {});
  await job.step('charge', assert.fail);
  await job.sleep('charge', 0);
  await failureOf(job.step('ship', () => assert.fail('no stock')));
  await job.step('refund', () => {});
  await job.step('mail', () => {});
};

test('a consumer reports each mistake with steps once', async (t) => {
  const { run, reports, route, id } = await shop(t);
  await jobs.send(route, '');
  assert.equal((await run(careless, 2)).outcome, QueueOutcome.complete);
  assert.deepEqual(
    reports.map((one) => [one.name, one.route, (one.error as Error).message]),
    [
      ['fitz.queue.step_repeated', route, `job ${id}: step "charge" has already returned a result`],
      ['fitz.queue.step_after_failure', route, `job ${id}: step "refund" begins after step "ship" has failed`],
    ],
  );
});

test('the mistakes are logged without a hook', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  await (await shop(t, true)).run(careless);
  assert.deepEqual(
    warn.mock.calls.map((call) => String(call.arguments[0]).split(': route=')[0]),
    [
      'fitz: step name is used twice; the second use returns the first result',
      'fitz: step begins after another failed; a retry runs the failed step again, so return its failure as a value',
    ],
  );
});

test('a step that is retried, and a wait for children, are no mistakes', async (t) => {
  const { client, run, names, route } = await shop(t);
  const { outcome } = await run(async (job) => {
    await job.step('ship', () => assert.fail('no stock')).catch(() => job.step('ship', () => {}));
    await queue(client).sendMany(`${route}-children`, [], { parent: job.asParent('pack') });
    await job.wait('pack');
    for await (const _ of job.results('pack'));
    job.asParent('pack');
    await job.step('mail', () => {});
  });
  assert.deepEqual([outcome, names()], [QueueOutcome.complete, []]);
});
