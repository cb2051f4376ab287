// Job control under a clock that the test moves: fractions of seconds, results, progress, and waiting for a job.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { Commit } from '@fitzwire/client/commit';
import { type QueueEntry, type QueueMessage, queue } from '@fitzwire/client/queue';
import { Deferred, sleep } from '../src/base/clock.js';
import {
  queueDelaySecsMax,
  queueProgressBytesMax,
  queueResultBytesMax,
  queueValueBytesMax,
} from '../src/gen/bounds.js';
import { type CommitPart, commitApply } from '../src/gen/commit.js';
import { requestTimeoutMs } from '../src/gen/defaults.js';
import {
  type QueueJobRecord,
  QueueJobState,
  QueueOutcome,
  type QueueSettlement,
  queueComplete,
  queueEnqueue,
  queueEnqueueBatch,
  queueKeep,
  queueProgress,
  queueSettle,
  queueTake,
  queueWait,
} from '../src/gen/queue.js';
import { engineOf, reserved, world } from './scripted.js';

const route = 'queue://shop/jobs/emails';
const invalid = { code: 'config.invalid' };
const stale = { code: 'handle.stale' };

/** A client whose first TAKE gets so many jobs. Later ones come back empty after a second. */
async function shop(t: TestContext, count: number) {
  const made = await world(t);
  const [batches, parts]: [(readonly QueueSettlement[])[], CommitPart[]] = [[], []];
  t.mock.method(console, 'warn', () => {});
  t.mock.method(console, 'error', () => {});
  let takes = 0;
  made.on(queueTake, (_, later) => {
    takes++;
    if (takes === 1) return reserved(count);
    made.clock.setTimer(1000, () => later.reply(reserved(0)));
    return undefined;
  });
  made.on(queueKeep, ({ reservation }) => ({ granted: reservation * 1000n }));
  made.on(queueSettle, ({ settlements }) => {
    batches.push(settlements);
    return { stale: [] };
  });
  made.on(commitApply, (request) => {
    parts.push(...request.parts);
    return { verdict: { kind: 'committed', results: request.parts.map(() => 0n) } } as const;
  });
  const jobs = queue(made.client);
  return {
    ...made,
    jobs,
    batches,
    parts,
    outcomes: () => batches.flat().map(({ outcome, result }) => [outcome, result && Buffer.from(result).toString()]),
    receiveThree: async () => (await jobs.receive(route, { count: 3 })) as [QueueMessage, QueueMessage, QueueMessage],
    /** Lets time pass, and closes the client. */
    async run(ms: number): Promise<void> {
      await made.clock.pass(ms);
      await made.clock.until(made.client.close());
      await made.clock.pass(1000);
    },
  };
}

test('a delay and an expiry are rounded up to milliseconds, but not for the error of a float', async (t) => {
  const { jobs, client, on, parts } = await shop(t, 0);
  const seen: Partial<Record<'delay' | 'delayFraction' | 'expiresAfter' | 'expiresAfterFraction', unknown>>[] = [];
  on(queueEnqueue, (request) => ({ messageId: BigInt(seen.push(request)) }));
  on(queueEnqueueBatch, ({ entries }) => ({ firstId: BigInt(seen.push(...entries)), duplicate: false }));
  const longestMs = queueDelaySecsMax * 1000;
  for (const [ms, seconds, fraction] of [
    [0, undefined, undefined],
    [1e-9, undefined, 1],
    [999.001, 1n, undefined],
    [1500, 1n, 500],
    [2000, 2n, undefined],
    [(0.1 + 0.2) * 10_000, 3n, undefined],
    [30 * 1.07 * 1000, 32n, 100],
    [longestMs - 1, BigInt(queueDelaySecsMax - 1), 999],
    [longestMs, BigInt(queueDelaySecsMax), undefined],
  ] as const) {
    const times = { delayMs: ms, expiresAfterMs: ms };
    await jobs.send(route, '', times);
    await jobs.submit(route, '', times);
    await jobs.sendMany(route, [{ body: '', ...times }]);
    await jobs.submitMany(route, [{ body: '', ...times }]);
    await client.commit(new Commit().send(route, { body: '', ...times }));
    seen.push(...parts.splice(0).filter((part) => part.kind === 'send'));
    const all = seen.splice(0).map((one) => [one.delay, one.delayFraction, one.expiresAfter, one.expiresAfterFraction]);
    assert.deepEqual(all, Array(5).fill([seconds, fraction, seconds, fraction]), `${ms} ms`);
  }
  for (const delayMs of [-0.5, Number.NaN, Number.POSITIVE_INFINITY, longestMs + 0.5, '5' as never, 5n as never]) {
    await assert.rejects(jobs.send(route, '', { delayMs }), { ...invalid, message: /delayMs must be from 0 to / });
  }
});

test('a copy of the last result travels with the completion, and with no other outcome', async (t) => {
  const { jobs, outcomes, run } = await shop(t, 5);
  const handle = async (message: QueueMessage): Promise<string> => {
    const result = Buffer.from(`of ${message.id}`);
    if (message.id === 5n) return 'returned';
    message.setResult('first');
    message.setResult(result);
    result.fill(0);
    if (message.id === 2n) await message.complete();
    if (message.id === 3n) await message.snooze(1);
    if (message.id === 4n) throw new Error('no');
    return 'returned';
  };
  await jobs.consume(route, handle, { concurrency: 5 });
  await run(10);
  assert.deepEqual(
    outcomes().sort(),
    [
      [QueueOutcome.complete, 'of 1'],
      [QueueOutcome.complete, 'of 2'],
      [QueueOutcome.snooze, undefined],
      [QueueOutcome.retry, undefined],
      [QueueOutcome.complete, 'returned'],
    ].sort(),
  );
});

test('large results are spread over SETTLEs that fit', async (t) => {
  const { jobs, batches, run } = await shop(t, 9);
  // Four of them fit a record only if their overhead is forgotten.
  await jobs.consume(route, (message) => message.setResult(new Uint8Array(16_330)), { concurrency: 9 });
  await run(10);
  assert.deepEqual(
    batches.map(({ length }) => length),
    [3, 3, 3],
  );
});

test('an overdue handler that succeeds still has its result', async (t) => {
  const { jobs, clock, outcomes, run } = await shop(t, 1);
  const handle = (message: QueueMessage) => sleep(clock, 8000).then(() => message.setResult('late'));
  await jobs.consume(route, handle, { timeoutMs: 100 });
  await run(9000);
  assert.deepEqual(outcomes(), [
    [QueueOutcome.retry, undefined],
    [QueueOutcome.complete, 'late'],
  ]);
});

test('a received message sends its result with SETTLE or its commit, and takes none after its outcome', async (t) => {
  const { on, outcomes, parts, sent, receiveThree } = await shop(t, 3);
  on(queueComplete, () => ({}));
  on(queueProgress, () => ({}));
  const messages = await receiveThree();
  const [settled, committed, plain] = messages;
  await settled.progress('x'.repeat(queueProgressBytesMax));
  await assert.rejects(settled.progress(50 as never), { ...invalid, message: /must be a string/ });
  settled.setResult('done');
  assert.throws(() => settled.setResult(new Uint8Array(queueValueBytesMax + 1)), invalid);
  await settled.complete();
  committed.setResult(new Uint8Array(queueResultBytesMax));
  await committed.commit(new Commit());
  const completing = plain.complete();
  assert.throws(() => plain.setResult(''), stale);
  await completing;
  for (const message of messages) {
    assert.throws(() => message.setResult(''), stale);
    await assert.rejects(message.progress(''), stale);
  }
  assert.deepEqual(sent, ['queue.take', 'queue.progress', 'queue.settle', 'commit.apply', 'queue.complete']);
  assert.deepEqual(outcomes(), [[QueueOutcome.complete, 'done']]);
  assert(parts[0]?.kind === 'complete');
  assert.deepEqual([parts[0].token, parts[0].result?.length], [1n, queueResultBytesMax]);
});

test('a handler whose job is gone is cancelled, and its outcome is sent when it returns', async (t) => {
  const { jobs, clock, on, outcomes, run } = await shop(t, 1);
  const [cancelled, returns] = [new Deferred<unknown>(), new Deferred<void>()];
  on(queueKeep, () => 'queue.message_not_found');
  await jobs.consume(route, async (message, signal) => {
    message.setResult('unfinished');
    cancelled.resolve(await once(signal, 'abort'));
    await returns.promise;
  });
  await clock.until(cancelled.promise);
  await clock.pass(1000);
  assert.deepEqual(outcomes(), []);
  returns.resolve();
  await clock.pass(1);
  assert.deepEqual(outcomes(), [[QueueOutcome.release, undefined]]);
  await run(0);
});

test('a handler outlasts a report without a session, and reports in the next', async (t) => {
  const { jobs, broker, client, clock, on, outcomes, run } = await shop(t, 1);
  const reports: unknown[] = [];
  on(queueProgress, ({ progress }) => {
    reports.push([progress, client.status.sessions]);
    return {};
  });
  await jobs.consume(route, async (message) => {
    await sleep(clock, 2000);
    broker.cut();
    await message.progress('lost');
    await sleep(clock, 2000);
    await message.progress('half');
  });
  await run(5000);
  assert.deepEqual(reports, [['half', 2]]);
  assert.deepEqual(outcomes(), [[QueueOutcome.complete, undefined]]);
});

test('an outbox rejects the options that would end it, and counts the others', async (t) => {
  const { jobs, clock, on } = await shop(t, 0);
  on(queueEnqueueBatch, () => ({ firstId: 1n, duplicate: false }));
  const outbox = jobs.outbox(route, { level: 'accepted' });
  const inMs = (ms: number): Date => new Date(clock.wall().getTime() + ms);
  const rows: [Omit<QueueEntry, 'body'>, RegExp | undefined][] = [
    [{ delayMs: 1500, expiresAfterMs: 1500 }, /longer than delayMs/],
    [{ delayMs: 1000, expiresAfterMs: 999 }, /longer than delayMs/],
    [{ delayMs: 1500, expiresAfterMs: 1501 }, undefined],
    [{ replace: true }, /replace needs unique/],
    [{ replace: true, unique: 'a' }, undefined],
    [{ replace: false }, undefined],
    [{ runAt: inMs(0), delayMs: 1 }, /cannot be combined/],
    [{ runAt: inMs(5000), expiresAfterMs: 5000 }, /end after runAt/],
    [{ runAt: inMs(5000), expiresAfterMs: 5001 }, undefined],
    [{ runAt: inMs(queueDelaySecsMax * 1000 + 1) }, /queue_delay_secs_max/],
    [{ priority: 101 }, /priority: must be from -100 to 100/],
    [{ unique: 'x'.repeat(129) }, /queue_unique_bytes_max/],
  ];
  for (const [options, message] of rows) {
    const put = outbox.putEntry({ body: '', ...options });
    await (message === undefined ? put : assert.rejects(put, { ...invalid, message }));
  }
  assert.equal((await outbox.drain()).accepted, 4);

  const small = jobs.outbox(route, { level: 'accepted', full: 'drop', maxBytes: 10 });
  const entry = { body: '', group: 'abc', unique: 'def' };
  assert.deepEqual(await Promise.all([small.putEntry(entry), small.putEntry(entry)]), [1n, 0n]);
  await small.drain();
});

const completed: QueueJobRecord = {
  id: 1n,
  state: QueueJobState.completed,
  attempts: 0,
  maxAttempts: 0,
  priority: 0,
  group: '',
  unique: '',
  lastError: '',
  progress: '',
  result: new Uint8Array(),
  resultDropped: false,
};

test('waiting for a job outlasts the request timeout and a lost session, and delays no drain', async (t) => {
  const { jobs, broker, client, clock, on, sent } = await shop(t, 0);
  const waitMs = 3 * requestTimeoutMs;
  on(queueWait, ({ wait }, later) => {
    if (sent.length === 2) clock.setTimer(Number(wait), () => later.reply({ record: completed }));
    return undefined;
  });
  const waiting = jobs.wait(route, 1n, waitMs);
  await clock.pass(1000);
  broker.cut();
  assert.equal((await clock.until(waiting)).state, 'completed');
  assert.equal(Math.floor(clock.now()), waitMs, 'the second request asks only for the rest');

  const abandoned = assert.rejects(jobs.wait(route, 1n, waitMs), { code: 'conn.closed', operation: 'queue.wait' });
  await clock.pass(1);
  assert.equal(engineOf(client).live?.work.pending, 1);
  await Promise.all([client.drain(), abandoned]); // the clock stands still
});
