// How jobs end: undecodable bodies, reports that do not fit, and recalls.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { FitzEvent, OperationInfo } from '@fitzwire/client';
import { type QueueMessage, queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';
import { json, typedQueue } from '@fitzwire/client/typed';
import { queueProgressBytesMax, queueValueBytesMax } from '../src/gen/bounds.js';
import { requestTimeoutMs, resultKeepMs } from '../src/gen/defaults.js';
import {
  type QueueDelivery,
  QueueOutcome,
  type QueueSettlement,
  queueEnqueue,
  queueEnqueueBatch,
  queueKeep,
  queueProgress,
  queueRecall,
  queueSettle,
  queueTake,
  queueWait,
} from '../src/gen/queue.js';
import { streamCreateConsumer, streamWatchConsumer } from '../src/gen/stream.js';
import { reserved, world } from './scripted.js';

const route = 'queue://shop/jobs/emails';
const { complete, reject, release, retry } = QueueOutcome;

/** A client whose first TAKE gets these jobs, which have empty bodies. Later ones come back empty after a second. */
async function shop(t: TestContext, ...jobs: Partial<QueueDelivery>[]) {
  const [events, operations, settled]: [FitzEvent[], OperationInfo[], QueueSettlement[]] = [[], [], []];
  const hooks = {
    event: (event: FitzEvent) => void (event.name.startsWith('fitz.queue') && events.push(event)),
    begin: (operation: OperationInfo) => void operations.push(operation),
  };
  const made = await world(t, { hooks });
  const { clock, client, on } = made;
  const deliveries = reserved(jobs.length).deliveries.map((delivery, i) => ({ ...delivery, ...jobs[i] }));
  let takes = 0;
  on(queueTake, (_, later) => {
    takes++;
    if (takes === 1) return { waited: 0n, deliveries };
    clock.setTimer(1000, () => later.reply(reserved(0)));
    return undefined;
  });
  on(queueSettle, ({ settlements }) => {
    settled.push(...settlements);
    return { stale: [] };
  });
  /** Lets the handlers run, closes the client, and returns the settlements by job. */
  const finish = async (): Promise<QueueSettlement[]> => {
    await clock.pass(10);
    await clock.until(client.close());
    await clock.pass(1000);
    return settled.sort((a, b) => Number(a.messageId - b.messageId));
  };
  return { ...made, events, operations, finish };
}

test('a job that does not decode is retried with the mark, whatever its attempt', async (t) => {
  const { client, events, finish } = await shop(t, {}, { attempt: 1000 });
  await typedQueue(client, route).consume(() => assert.fail('nothing decodes'), { concurrency: 2 });
  const settled = await finish();
  assert.deepEqual(
    settled.map(({ outcome, undecodable }) => [outcome, undecodable]),
    Array(2).fill([retry, true]),
  );
  for (const { reason = '' } of settled) assert.match(reason, /^payload\.invalid: /);
  assert.equal(events.filter(({ name }) => name === 'fitz.queue.handler_failed').length, 2);
});

test('the typed keep is a default', async (t) => {
  const { client, on } = await shop(t);
  const seen: { keepFinished?: unknown; defaultKeepFinished?: unknown }[] = [];
  on(queueEnqueue, (request) => ({ messageId: BigInt(seen.push(request)) }));
  on(queueEnqueueBatch, ({ entries }) => ({ firstId: BigInt(seen.push(...entries)), duplicate: false }));
  const numbers = typedQueue(client, route, json<number>(), json<number>());
  await numbers.send(1);
  await numbers.sendMany([
    { body: 2, defaultKeepFinishedMs: 5 },
    { body: 3, keepFinishedMs: 0 },
  ]);
  await typedQueue(client, route).send(4);
  assert.deepEqual(
    seen.map(({ keepFinished, defaultKeepFinished }) => `${keepFinished} ${defaultKeepFinished}`),
    [`undefined ${resultKeepMs}`, 'undefined 5', '0 undefined', 'undefined undefined'],
  );
});

test('only an escaped error of setResult makes a dead letter at once', async (t) => {
  const cycle = new Error('the upload has failed');
  cycle.cause = cycle;
  const rows: [(error: unknown) => unknown, QueueOutcome][] = [
    [(error) => error, reject],
    [(cause) => new Error('export', { cause }), reject],
    [(error) => new AggregateError([cycle, error]), reject],
    [(error) => new Error(`export: ${error}`), reject],
    [() => cycle, retry],
  ];
  const { client, finish } = await shop(t, ...rows.map(() => ({})));
  const handle = (message: QueueMessage): void => {
    try {
      message.setResult(new Uint8Array(queueValueBytesMax + 1));
    } catch (error) {
      throw rows[Number(message.id) - 1]?.[0](error);
    }
  };
  await queue(client).consume(route, handle, { concurrency: rows.length });
  assert.deepEqual(
    (await finish()).map(({ outcome }) => outcome),
    rows.map(([, outcome]) => outcome),
  );
});

test('progress is repaired and cut', async (t) => {
  const fits = `\ufffd${'é'.repeat((queueProgressBytesMax - 4) / 2)}`;
  const { client, events, finish, on } = await shop(t, {});
  const texts: string[] = [];
  on(queueProgress, ({ progress }) => {
    texts.push(progress);
    return {};
  });
  await queue(client).consume(route, (message) => message.progress(`\ud800${'é'.repeat(queueProgressBytesMax)}`));
  assert.equal((await finish())[0]?.outcome, complete);
  assert.deepEqual([...texts, ...events.map(({ name }) => name)], [fits]);
});

test('a job that is recalled while it awaits its first KEEP never starts', async (t) => {
  const { client, clock, finish, on, push } = await shop(t, { keepFirst: true });
  on(queueKeep, (_, later) => void clock.setTimer(5, () => later.reply({ granted: 30_000n })));
  const handle = t.mock.fn();
  await queue(client).consume(route, handle);
  await clock.pass(1);
  push(queueRecall, { messageIds: [1n] });
  const [settled] = await finish();
  assert.deepEqual([settled?.outcome, settled?.unstarted, handle.mock.callCount()], [release, true, 0]);
});

test('the release of a job that an abandoned receive gets is marked as unstarted', async (t) => {
  const { client, clock, finish, on } = await shop(t);
  on(queueTake, (_, later) => void clock.setTimer(5, () => later.reply(reserved(1))));
  const cancel = new AbortController();
  const abandoned = assert.rejects(queue(client).receive(route, { waitMs: 1000, signal: cancel.signal }));
  await clock.pass(1);
  cancel.abort();
  await abandoned;
  const [settled] = await finish();
  assert.deepEqual([settled?.outcome, settled?.unstarted], [release, true]);
});

test('a wait outlasts an outage, and says how long it has known the job', async (t) => {
  const { client, broker, clock, on } = await shop(t);
  const waitMs = 6 * requestTimeoutMs;
  const asked: [bigint, bigint | undefined][] = [];
  let askedAt = 0;
  on(queueWait, ({ wait, knownFor }) => {
    askedAt = clock.now();
    return asked.push([wait, knownFor]) === 1 ? undefined : 'queue.unauthorized';
  });
  const ended = assert.rejects(queue(client).wait(route, 1n, waitMs), { code: 'queue.unauthorized' });
  await clock.pass(1);
  broker.refuse(true);
  broker.cut();
  await clock.pass(4 * requestTimeoutMs);
  broker.refuse(false);
  await clock.until(ended);
  assert.deepEqual(asked, [
    [BigInt(waitMs), undefined],
    [BigInt(Math.ceil(waitMs - askedAt)), BigInt(Math.floor(askedAt))],
  ]);
});

test('a stream consumer is watched in the background', async (t) => {
  const { client, clock, events, finish, on, operations } = await shop(t);
  const seen: unknown[] = [];
  on(streamCreateConsumer, () => ({ created: true }));
  on(streamWatchConsumer, ({ receipt, types }) => {
    const answers = [{ receipt: Uint8Array.of(7) }, 'stream.busy', 'stream.consumer_not_found'] as const;
    return answers[seen.push([receipt?.[0], types]) - 1];
  });
  const types = ['ordered'];
  const consumer = await stream(client).consume('stream://shop/orders/*', route, () => {}, { types });
  types.pop();
  await assert.rejects(clock.until(consumer.wait()), { code: 'stream.consumer_not_found' });
  await finish();
  assert.deepEqual(
    seen,
    [undefined, 7, 7].map((receipt) => [receipt, ['ordered']]),
  );
  assert.deepEqual(
    events.slice(-2).map(({ name }) => name),
    ['fitz.queue.request_failed', 'fitz.queue.consumer_failed'],
  );
  const watches = operations.filter(({ name }) => name === 'stream.watch_consumer');
  assert.deepEqual(
    watches.map(({ background }) => background),
    [false, true, true],
  );
});
