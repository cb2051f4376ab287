// A first program, which package.test.ts compiles and bundles in several ways. It prints one line of JSON with every
// kind of object that the SDK returns.
import { inspect } from 'node:util';
import { connect, type Hooks } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { schedule } from '@fitzwire/client/schedule';
import { stream } from '@fitzwire/client/stream';
import { ManualClock } from '@fitzwire/client/testing';
import { json, typedKv, typedQueue, typedStream } from '@fitzwire/client/typed';

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

async function main(): Promise<void> {
  const [jobs, keys, log] = ['queue', 'kv', 'stream'].map((name) => `${name}://packaged/${process.pid}/x`) as [
    string,
    string,
    string,
  ];
  const seen: unknown[] = [];
  const hooks: Hooks = { event: (event) => void seen.push(event), process: (info) => void seen.push(info) };
  const client = await connect(undefined, { token: 's3cr3t', hooks });
  const [queues, values, streams] = [queue(client), kv(client), stream(client)];
  const attachment = await client.upload(keys, new Uint8Array(1));
  await values.set(keys, 'key', '9007199254740993', { attachment });
  await streams.append(log, [{ body: '1' }, { body: 'no JSON' }]);
  const submitted = await queues.submit(jobs, '1');
  const batches = [await queues.sendMany(jobs, [{ body: '2' }]), await queues.submitMany(jobs, [{ body: '3' }])];
  const [job] = await queues.receive(jobs);
  const records = await all(streams.read(log));
  const consumer = await queues.consume(jobs, (message) => void seen.push(message));
  const report = {
    job,
    record: await queues.get(jobs, submitted.messageId),
    entry: await typedKv(client, keys).getEntry('key'),
    payload: new TextDecoder().decode(await json().encode(records[0])),
    inspected: inspect(client, { depth: null }),
    lent: 'require' in globalThis,
    others: [
      [client, client.status, client.stats(), queues, values, streams, schedule(client), consumer, ManualClock.name],
      [submitted, batches, await queues.info(jobs), await all(queues.peek(jobs)), queues.outbox(jobs)],
      [
        attachment,
        await values.getEntry(keys, 'key'),
        await values.getMany(keys, ['key']),
        await all(values.scan(keys)),
      ],
      [records, await streams.info(log), await streams.last(log), await all(typedStream(client, log).read())],
      [await typedQueue(client, jobs).get(submitted.messageId), await all(typedKv(client, keys).scan())],
      [await values.hold(keys, 'held', '1', 30_000), await queues.send('bad', '').catch((error: unknown) => error)],
      [await client.lease.acquire(`lease://packaged/${process.pid}/x`, { ttlMs: 30_000 }), seen],
    ],
  };
  await client.drain();
  console.log(JSON.stringify(report));
}

void main();
