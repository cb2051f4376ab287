// How jobs end: undecodable bodies, reports that do not fit, recalls, and what an earlier release gets instead.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { FitzEvent, OperationInfo } from '@fitzwire/client';
import { type QueueMessage, queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';
import { json, typedQueue } from '@fitzwire/client/typed';
import { queueProgressBytesMax, queueResultBytesMax } from '../src/gen/bounds.js';
import { queueUndecodableAttempts, requestTimeoutMs, resultKeepMs } from '../src/gen/defaults.js';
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
import { Capability } from '../src/gen/session.js';
import { streamCreateConsumer, streamWatchConsumer } from '../src/gen/stream.js';
import { reserved, world } from './scripted.js';

const route = 'queue://shop/jobs/emails';
const earlier = Capability.levels | Capability.jobControl;
const current = earlier | Capability.jobEndings;
const { complete, reject, release, retry } = QueueOutcome;

/** A client whose first TAKE gets these jobs, which have empty bodies. Later ones come back empty after a second. */
async function shop(t: TestContext, capabilities: bigint, ...jobs: Partial<QueueDelivery>[]) {
  const [events, operations, settled]: [FitzEvent[], OperationInfo[], QueueSettlement[]] = [[], [], []];
  const hooks = {
    event: (event: FitzEvent) => void (event.name.startsWith('fitz.queue') && events.push(event)),
    begin: (operation: OperationInfo) => void operations.push(operation),
  };
  const made = await world(t, { hooks }, capabilities);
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

test('a job that does not decode is retried, and on an earlier release not forever', async (t) => {
  const attempt = queueUndecodableAttempts;
  for (const [capabilities, expected] of [
    [current, Array(3).fill([retry, true])],
    [earlier, [retry, reject, retry].map((outcome) => [outcome, undefined])],
  ] as const) {
    const jobs = [{ attempt: attempt - 1 }, { attempt }, { attempt, maxAttempts: 100 }];
    const { client, events, finish } = await shop(t, capabilities, ...jobs);
    await typedQueue(client, route).consume(() => assert.fail('nothing decodes'), { concurrency: 3 });
    const settled = await finish();
    assert.deepEqual(
      settled.map(({ outcome, undecodable }) => [outcome, undecodable]),
      expected,
    );
    for (const { reason = '' } of settled) assert.match(reason, /^payload\.invalid: /);
    assert.equal(events.filter(({ name }) => name === 'fitz.queue.handler_failed').length, 3);
  }
});

test('the typed keep is a default, unless the broker knows none', async (t) => {
  const { client, broker, clock, offer, on } = await shop(t, current);
  const seen: { keepFinished?: unknown; defaultKeepFinished?: unknown }[] = [];
  on(queueEnqueue, (request) => ({ messageId: BigInt(seen.push(request)) }));
  on(queueEnqueueBatch, ({ entries }) => ({ firstId: BigInt(seen.push(...entries)), duplicate: false }));
  const numbers = typedQueue(client, route, json<number>(), json<number>());
  const send = async (): Promise<unknown[]> => {
    await numbers.send(1);
    await numbers.sendMany([
      { body: 2, defaultKeepFinishedMs: 5 },
      { body: 3, keepFinishedMs: 0 },
    ]);
    await typedQueue(client, route).send(4);
    return seen.splice(0).map(({ keepFinished, defaultKeepFinished }) => `${keepFinished} ${defaultKeepFinished}`);
  };
  const others = ['0 undefined', 'undefined undefined'];
  assert.deepEqual(await send(), [`undefined ${resultKeepMs}`, 'undefined 5', ...others]);
  offer(earlier);
  broker.cut();
  await clock.pass(0);
  // The first job waits for the session, and only there finds the earlier release.
  assert.deepEqual(await clock.until(send()), [`${resultKeepMs} undefined`, '5 undefined', ...others]);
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
  for (const capabilities of [current, Capability.levels]) {
    const { client, finish } = await shop(t, capabilities, ...rows.map(() => ({})));
    const handle = (message: QueueMessage): void => {
      try {
        message.setResult(new Uint8Array(queueResultBytesMax + 1));
      } catch (error) {
        throw rows[Number(message.id) - 1]?.[0](error);
      }
    };
    await queue(client).consume(route, handle, { concurrency: rows.length });
    assert.deepEqual(
      (await finish()).map(({ outcome }) => outcome),
      rows.map(([, outcome]) => outcome),
    );
  }
});

test('progress is repaired and cut, and fails no handler on a broker without it', async (t) => {
  const fits = `\ufffd${'é'.repeat((queueProgressBytesMax - 4) / 2)}`;
  for (const [capabilities, expected] of [
    [current, [fits]],
    [Capability.levels, ['fitz.queue.request_failed']],
  ] as const) {
    const { client, events, finish, on } = await shop(t, capabilities, {});
    const texts: string[] = [];
    on(queueProgress, ({ progress }) => {
      texts.push(progress);
      return {};
    });
    await queue(client).consume(route, (message) => message.progress(`\ud800${'é'.repeat(queueProgressBytesMax)}`));
    assert.equal((await finish())[0]?.outcome, complete);
    assert.deepEqual([...texts, ...events.map(({ name }) => name)], expected);
  }
});

test('a job that is recalled while it awaits its first KEEP never starts', async (t) => {
  const { client, clock, finish, on, push } = await shop(t, current, { keepFirst: true });
  on(queueKeep, (_, later) => void clock.setTimer(5, () => later.reply({ granted: 30_000n })));
  const handle = t.mock.fn();
  await queue(client).consume(route, handle);
  await clock.pass(1);
  push(queueRecall, { messageIds: [1n] });
  const [settled] = await finish();
  assert.deepEqual([settled?.outcome, settled?.unstarted, handle.mock.callCount()], [release, true, 0]);
});

test('a release is marked as unstarted only for a broker that knows the mark', async (t) => {
  for (const [capabilities, mark] of [
    [current, true],
    [earlier, undefined],
  ] as const) {
    const { client, clock, finish, on } = await shop(t, capabilities);
    on(queueTake, (_, later) => void clock.setTimer(5, () => later.reply(reserved(1))));
    const cancel = new AbortController();
    const abandoned = assert.rejects(queue(client).receive(route, { waitMs: 1000, signal: cancel.signal }));
    await clock.pass(1);
    cancel.abort();
    await abandoned;
    const [settled] = await finish();
    assert.deepEqual([settled?.outcome, settled?.unstarted], [release, mark]);
  }
});

test('a wait outlasts an outage, and says how long it has known the job if the broker understands that', async (t) => {
  for (const capabilities of [current, earlier]) {
    const { client, broker, clock, on } = await shop(t, capabilities);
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
      [BigInt(Math.ceil(waitMs - askedAt)), capabilities === current ? BigInt(Math.floor(askedAt)) : undefined],
    ]);
  }
});

test('a stream consumer is watched in the background as soon as the broker is upgraded', async (t) => {
  const streams = current | Capability.streamControl | Capability.transfer;
  const { client, broker, clock, events, finish, offer, on, operations } = await shop(t, streams);
  const seen: unknown[] = [];
  on(streamCreateConsumer, () => ({ created: true }));
  on(streamWatchConsumer, ({ receipt, types }) => {
    const answers = [{ receipt: Uint8Array.of(7) }, 'stream.busy', 'stream.consumer_not_found'] as const;
    return answers[seen.push([receipt?.[0], types]) - 1];
  });
  const types = ['ordered'];
  const consumer = await stream(client).consume('stream://shop/orders/*', route, () => {}, { types });
  types.pop();
  await clock.pass(2000);
  offer(streams | Capability.consumerWatch);
  broker.cut();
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
    [true, true, true],
  );
});
