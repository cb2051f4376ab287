// Workers and producers under a clock that the test moves: blocked event loops, logs and backpressure.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { sleep } from '../src/base/clock.js';
import { sdkCloseTimeoutMs } from '../src/gen/bounds.js';
import { inFlight, queueLogIntervalMs, queue as queueMax, requestTimeoutMs } from '../src/gen/defaults.js';
import {
  QueueOutcome,
  queueEnqueue,
  queueEnqueueBatch,
  queueKeep,
  queueReadBody,
  queueSettle,
  queueTake,
} from '../src/gen/queue.js';
import { reserved, world } from './scripted.js';

const route = 'queue://shop/jobs/emails';

/** A client whose first TAKE gets so many jobs. Later ones come back empty after a second. */
async function shop(t: TestContext, jobs: number) {
  const made = await world(t);
  const [log, outcomes, reservations]: [string[], unknown[], bigint[]] = [[], [], []];
  t.mock.method(console, 'warn', (line: string) => void log.push(line));
  t.mock.method(console, 'error', () => {});
  made.on(queueTake, ({ reservation }, later) => {
    if (reservations.push(reservation) === 1) return reserved(jobs);
    made.clock.setTimer(1000, () => later.reply(reserved(0)));
    return undefined;
  });
  made.on(queueKeep, ({ reservation }) => ({ granted: reservation * 1000n }));
  made.on(queueSettle, ({ settlements }) => {
    outcomes.push(...settlements.map(({ outcome, reason }) => reason ?? outcome));
    return { stale: [] };
  });
  /** Lets time pass, and closes the client. */
  const run = async (ms: number): Promise<void> => {
    await made.clock.pass(ms);
    await made.clock.until(made.client.close());
    await made.clock.pass(1000);
  };
  return { ...made, jobs: queue(made.client), log, outcomes, reservations, run };
}

test('returns after a timeout are retried, and logged at a limited rate', async (t) => {
  const { jobs, log, outcomes, run } = await shop(t, 3);
  await jobs.consume(route, (_, signal) => once(signal, 'abort'), { concurrency: 3, timeoutMs: 100 });
  await run(queueLogIntervalMs);
  assert.deepEqual(outcomes, Array(3).fill('handler timed out after 100 ms'));
  const head = `fitz: queue handler was interrupted; its job is not completed: route="${route}"`;
  assert.deepEqual(log, [
    `${head} id=1 attempt=1 error="TimeoutError: handler timed out after 100 ms"`,
    `${head} omitted=2`,
  ]);
});

test('a handler that cannot see its signal completes its job however late it returns', async (t) => {
  const { jobs, clock, outcomes, run } = await shop(t, 1);
  await jobs.consume(route, () => sleep(clock, 8000), { timeoutMs: 100 });
  await run(9000);
  assert.deepEqual(outcomes, ['handler timed out after 100 ms', QueueOutcome.complete]);
});

test('a handler that blocks and returns completes its job, and raises the reservation', async (t) => {
  const { jobs, clock, log, outcomes, reservations, run } = await shop(t, 1);
  await jobs.consume(route, (_message, _signal) => clock.block(40_000));
  await run(45_000);
  assert.deepEqual(outcomes, [QueueOutcome.complete]);
  assert.equal(reservations.at(-1), 80n);
  assert.match(log[0] ?? '', /queue consumer stalled.*"event loop blocked for 40s"/);
});

for (const [title, blockMs, outcome] of [
  ['a block during an unanswered KEEP is a stall', 29_000, 'event loop blocked for 29s'],
  ['an unanswered KEEP alone is no stall', 0, QueueOutcome.release],
] as const) {
  test(title, async (t) => {
    const { jobs, clock, on, outcomes, run } = await shop(t, 1);
    on(queueKeep, () => undefined);
    await jobs.consume(route, (_, signal) => once(signal, 'abort'));
    await clock.pass(1);
    await clock.pass(1100);
    clock.block(blockMs);
    await run(35_000);
    assert.deepEqual(outcomes, [outcome]);
  });
}

for (const closesFirst of [true, false]) {
  const when = closesFirst ? 'before' : 'after';
  test(`a stuck job that is closed ${when} its session ends is released only at its deadline`, async (t) => {
    const { jobs, broker, clock, outcomes, run } = await shop(t, 1);
    const consumer = await jobs.consume(route, () => sleep(clock, 31_000));
    await clock.pass(1);
    if (closesFirst) await consumer.close();
    broker.cut();
    await clock.pass(1000);
    await consumer.close();
    await clock.pass(20_000);
    const early = [...outcomes];
    await clock.pass(8900);
    const inTime = [...outcomes];
    await run(2000);
    assert.deepEqual([early, inTime], [[], [QueueOutcome.release]]);
  });
}

test('a message whose session ends while its body is read is released in the next one', async (t) => {
  const { jobs, broker, clock, on, outcomes, run } = await shop(t, 0);
  on(queueTake, () => ({ waited: 0n, deliveries: [{ messageId: 1n, token: 1n, attempt: 1, sentAt: 0n }] }));
  on(queueReadBody, () => void broker.cut());
  await assert.rejects(clock.until(jobs.receive(route)), { code: 'conn.lost' });
  await run(1000);
  assert.deepEqual(outcomes, [QueueOutcome.release]);
});

test('a received message of an ended session is released once', async (t) => {
  const { jobs, broker, clock, outcomes, run } = await shop(t, 1);
  const [message] = await jobs.receive(route);
  assert.ok(message);
  broker.cut();
  await clock.pass(1000);
  await assert.rejects(message.complete(), { code: 'handle.stale' });
  await assert.rejects(message.reject('no'), { code: 'handle.stale' });
  await run(1);
  assert.deepEqual(outcomes, [QueueOutcome.release]);
});

test('runUntilSignal fails with the error of a stuck consumer, and closes the client', async (t) => {
  const { jobs, client, clock, log } = await shop(t, 1);
  await jobs.consume(route, () => new Promise(() => {}), { concurrency: 1, timeoutMs: 100, stopWhenStuck: true });
  await assert.rejects(clock.until(client.runUntilSignal()), { code: 'consumer.stuck' });
  assert.equal(client.status.state, 'closed');
  assert.match(log.join(), /queue consumer stopped: .*consumer\.stuck/);
});

test('a slow drain logs what it waits for, and fails if a second signal abandons messages', async (t) => {
  const { jobs, client, clock, on, log } = await shop(t, 1);
  on(queueEnqueueBatch, () => undefined);
  await jobs.outbox(route).put('');
  await jobs.consume(route, (_, signal) => once(signal, 'abort'));
  await clock.pass(1);
  const ended = assert.rejects(client.runUntilSignal(), { code: 'outbox.abandoned' });
  const signal = () => process.listeners('SIGTERM').at(-1)?.('SIGTERM'); // a real one would also reach the test runner
  signal();
  await clock.pass(1);
  await clock.pass(6000);
  signal();
  await clock.pass(2 * sdkCloseTimeoutMs);
  await ended;
  assert.match(log[0] ?? '', /still draining \(busy consumers: 1, outbox messages: 1, connection: \w+\)/);
});

test('a KEEP that keeps a handler from starting is logged', async (t) => {
  const { jobs, on, log, run } = await shop(t, 1);
  const handler = t.mock.fn();
  on(queueKeep, () => 'queue.full');
  await jobs.consume(route, handler, { reservationMs: 600_000 });
  await run(2000);
  assert.equal(handler.mock.callCount(), 0);
  assert.match(log[0] ?? '', /queue request failed: .* id=1 .*queue\.full/);
});

test('a generator function is rejected as a handler', async (t) => {
  const { jobs, sent } = await shop(t, 1);
  for (const handler of [function* () {}, async function* () {}]) {
    await assert.rejects(jobs.consume(route, handler), { code: 'config.invalid', message: /generator/ });
  }
  assert.deepEqual(sent, []);
});

test('runUntilSignal fails when the program closes the client', async (t) => {
  const { client } = await world(t);
  await Promise.all([assert.rejects(client.runUntilSignal(), { code: 'conn.closed' }), client.close()]);
});

test('a send after a freeze is written only to a new session', async (t) => {
  const { jobs, client, clock, on } = await shop(t, 0);
  on(queueEnqueue, () => ({ messageId: BigInt(client.status.sessions) }));
  clock.block(35_000);
  assert.equal(await clock.until(jobs.send(route, '')), 2n);
});

test('a call beyond the default queue fails with overload only at its timeout', async (t) => {
  const { jobs, clock, on } = await shop(t, 0);
  on(queueEnqueue, () => undefined);
  for (let i = 0; i < inFlight + queueMax; i++) jobs.send(route, '').catch(() => {});
  await assert.rejects(clock.until(jobs.send(route, '')), { code: 'request.overload', outcome: 'rejected' });
  assert.equal(clock.now(), requestTimeoutMs);
});

test('an object as a body, a short route and a bad name fail early, and say what is right', async (t) => {
  const { jobs, sent } = await shop(t, 0);
  const code = 'config.invalid';
  await assert.rejects(jobs.send(route, { to: 'ada' } as never), { code, message: /not an object.*JSON\.stringify/ });
  const message = /a queue route has 3 parts after "queue:\/\/", for example "queue:\/\/shop\/jobs\/emails"/;
  await assert.rejects(jobs.send('queue://emails', ''), { code, message });
  await assert.rejects(
    jobs.consume('emails', () => {}),
    { code, message },
  );
  const dial = () => assert.fail('it has dialled');
  for (const serviceName of [' ', 'a\nb', 'é'.repeat(65)]) {
    await assert.rejects(connect('fitz://broker', { dial, serviceName }), { code, message: /serviceName/ });
  }
  assert.deepEqual(sent, []);
});
