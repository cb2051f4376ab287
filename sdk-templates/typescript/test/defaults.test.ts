// Results, successors, outboxes and readers are right without an option. The broker is real.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect, type FitzError, type FitzEvent, lazyClient } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type QueueHandler, queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { type ReadOptions, stream } from '@fitzwire/client/stream';
import { typedQueue, typedStream } from '@fitzwire/client/typed';
import { streamConsumerCheckIntervalMs } from '../src/gen/defaults.js';
import { queueTake } from '../src/gen/queue.js';
import { streamConsumerInfo, streamFetch } from '../src/gen/stream.js';
import { startBroker } from './fitzd.js';
import { page, reserved, world } from './scripted.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const events: FitzEvent[] = [];
const client = await connect(url, { hooks: { event: (event) => void events.push(event) } });
after(() => client.close().finally(broker.stop));

const jobs = queue(client);
const text = new TextDecoder();
const keepFinishedMs = 60_000;

test("a handler's string or bytes are its result, and the first other value is reported (Q-220)", async () => {
  const route = 'queue://defaults/results/a';
  const handlers: [QueueHandler, result: string][] = [
    [() => 'receipt 17', 'receipt 17'],
    [async () => Buffer.from('bytes'), 'bytes'],
    [() => new Response('buffer').arrayBuffer(), 'buffer'],
    [() => null, ''],
    [() => ({ total: 1 }), ''],
    [() => 17, ''],
    [
      (job) => {
        job.setResult('set');
        return 'returned';
      },
      'set',
    ],
    [(job) => job.complete().then(() => 'late'), ''],
  ];
  await using _ = await jobs.consume(route, (job, signal) => handlers[Number(text.decode(job.body))]?.[0](job, signal));
  for (const [index, [, expected]] of handlers.entries()) {
    const { state, result } = await jobs.wait(route, await jobs.send(route, `${index}`, { keepFinishedMs }), 60_000);
    assert.deepEqual([state, text.decode(result)], ['completed', expected]);
  }
  const reported = events.filter((event) => event.route === route);
  assert.deepEqual(
    reported.map(({ name }) => name),
    ['fitz.queue.result_ignored'],
  );
  assert.match(String(reported[0]?.error), /its type is object/);
});

test("a worker's close rejects options", async () => {
  await using consumer = await jobs.consume('queue://defaults/close/a', () => {});
  await using worker = await rpc(client).serve('rpc://defaults/close/a', () => '');
  for (const open of [consumer, worker]) {
    await assert.rejects(Reflect.apply(open.close, open, [{ force: true }]), { code: 'config.invalid' });
  }
});

test("a handler's send with its own unique key fails, except in the commit that completes it (Q-221)", async () => {
  const [route, unique] = ['queue://defaults/series/a', 'daily'];
  const next = { body: '1', unique, delayMs: 3_600_000 };
  const [tried, checked] = [Promise.withResolvers<unknown[]>(), Promise.withResolvers<void>()];
  const codeOf = (call: Promise<unknown>) => call.then(() => 'sent').catch((error: FitzError) => error.code);
  const id = await jobs.send(route, '', { unique, keepFinishedMs });
  await using _ = await jobs.consume(route, async (job) => {
    const own = [
      jobs.send(route, '', { unique }),
      jobs.submitMany(route, [{ body: '' }, next]),
      typedQueue(client, route).submit(1, { unique }),
      jobs.outbox(route).putEntry(next),
      client.commit(new Commit().send(route, next)),
      jobs.send('queue://defaults/series/other', '', { unique }),
    ].map(codeOf);
    const inStep = job.flow((flow) => flow.step('send', () => codeOf(jobs.send(route, '', { unique }))));
    tried.resolve(await Promise.all([inStep, ...own]));
    await checked.promise;
    await job.commit(new Commit().send(route, next));
  });
  const codes = await tried.promise;
  const outside = await jobs.send(route, '', { unique }).finally(checked.resolve);
  assert.deepEqual([codes, outside], [[...Array(6).fill('job.own_key'), 'sent'], id]);
  assert.equal((await jobs.wait(route, id, 60_000)).state, 'completed');
  assert.equal((await jobs.getUnique(route, unique)).state, 'delayed');
});

test('the first close fails with the abandoned messages that no drain has counted (X-29)', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const listeners = process.listenerCount('exit');
  const away = lazyClient(url, { dial: () => Promise.reject(new Error('down')) });
  for (const [count, drained] of [
    [2, false],
    [4, true],
    [1, false],
  ] as const) {
    const outbox = queue(away).outbox('queue://defaults/outbox/a');
    for (let i = 0; i < count; i++) await outbox.put('');
    if (drained) assert.equal((await outbox.drain(0)).unsent, count);
  }
  await assert.rejects(away[Symbol.asyncDispose](), { code: 'outbox.abandoned', message: /abandoned 3 messages/ });
  assert.equal(away.status.state, 'closed');
  await away.close();
  assert.equal(process.listenerCount('exit'), listeners);
});

test('a drain fails with the messages of an outbox that an error has ended (X-29)', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const own = await connect(url);
  const outbox = queue(own).outbox('queue://defaults/outbox/b', { level: 'replicated' });
  await assert.rejects(outbox.wait(await outbox.put(''), 'replicated'), { code: 'commit.level_unreachable' });
  await assert.rejects(own.drain(), { code: 'outbox.abandoned', message: /abandoned 1 message,/ });
});

test('a reader continues at a cursor or a decimal position, and rejects one that is not its own (S-67)', async () => {
  const log = 'stream://defaults/cursors/a';
  await stream(client).append(log, [{ body: '0' }, { body: '1' }, { body: '2' }]);
  const reader = typedStream<number>(client, log).read({ cursor: '' });
  assert.equal(reader.cursor, '');
  const [first, , last] = await Array.fromAsync(reader);
  assert.deepEqual([first?.cursor, reader.cursor], [`${reader.dataId}-1@${log}`, last?.cursor]);
  const read = (options: ReadOptions) => Array.fromAsync(stream(client).read(log, options), ({ offset }) => offset);
  const dataId = String(reader.dataId);
  for (const options of [{ cursor: first?.cursor }, { cursor: '1' }, { from: '1' }, { from: '1', dataId }]) {
    assert.deepEqual(await read(options), [1n, 2n]);
  }
  assert.deepEqual(await read({ cursor: null }), [0n, 1n, 2n]);
  assert.deepEqual(await read({ cursor: null, from: 2n }), [2n]);
  for (const options of [{ from: 4n }, { cursor: `${BigInt(dataId) ^ 1n}-1@${log}` }]) {
    await assert.rejects(read(options), { code: 'stream.log_replaced' });
  }
  for (const options of [
    ...[`1-1@${log}x`, `0-1@${log}`, `1-${2n ** 64n}@${log}`, '1-1', ' 1', 1 as never].map((cursor) => ({ cursor })),
    ...[{ from: 1n }, { dataId }, { fromEnd: true }].map((other) => ({ cursor: '1', ...other })),
    ...['', '0x1', 1 as never].map((from) => ({ from })),
    { failOnRemoved: true, skipRemoved: true },
  ]) {
    await assert.rejects(read(options), { code: 'config.invalid', operation: 'stream.read' });
  }
});

test('a reader skips only the records that were removed before it began (S-65)', async (t) => {
  const { client: scripted, on } = await world(t);
  const [log, all] = ['stream://a/b/c', 'stream://a/b/*'];
  // Each flag is a FETCH's `until` if it has one, and otherwise its `failOnRemoved`.
  const cases: [selector: string, ReadOptions, flags: (boolean | bigint)[], firstCursor: string][] = [
    [log, {}, [false, true, true], `7-1@${log}`],
    [all, {}, [false, 2n, true], `7-1@${all}`],
    [all, { cursor: `7-1@${all}` }, [true, true, true], `7-2@${all}`],
    [all, { from: 1n }, [true, true, true], `7-2@${all}`],
    [all, { failOnRemoved: true }, [true, true, true], `7-1@${all}`],
    [log, { from: 1n, skipRemoved: true }, [false, false, false], `7-2@${log}`],
  ];
  for (const [selector, options, ...expected] of cases) {
    const [flags, cursors]: [(boolean | bigint)[], string[]] = [[], []];
    on(streamFetch, ({ position, failOnRemoved, until }) => {
      flags.push(until ?? failOnRemoved);
      return { ...page(log, position), end: position + 2n };
    });
    for await (const { cursor } of stream(scripted).read(selector, options)) if (cursors.push(cursor) === 3) break;
    assert.deepEqual([flags, cursors[0]], expected);
  }
});

test('a missing stream consumer is logged until an answer ends the check (PL-09)', async (t) => {
  const { client: scripted, clock, on, sent } = await world(t);
  const warn = t.mock.method(console, 'warn', () => {});
  const answers = ['stream.consumer_not_found', 'stream.consumer_not_found', 'stream.unauthorized'] as const;
  const asked = () => sent.filter((name) => name === streamConsumerInfo.name).length;
  on(streamConsumerInfo, () => answers[asked() - 1]);
  on(queueTake, ({ wait }, later) => {
    if (!wait) return reserved(0);
    clock.setTimer(1000, () => later.reply(reserved(0)));
    return undefined;
  });
  const handle = typedQueue(scripted, 'queue://a/b/c').withConsumerCheck().withRejectUndecodable();
  const worker = await handle.consume(() => {});
  for (let ms = 0; ms < 4 * streamConsumerCheckIntervalMs; ms += 1000) await clock.pass(1000);
  await worker.drain();
  await clock.pass(1000);
  assert.deepEqual([asked(), warn.mock.callCount()], [3, 2]);
  assert.match(warn.mock.calls[0]?.arguments[0], /route="queue:\/\/a\/b\/c".*fitz contract apply/);
});
