// What JSON.stringify makes of results, with and without the option keepBigInts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, connect } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';
import { typedKv, typedQueue, typedStream } from '@fitzwire/client/typed';
import { startBroker } from './fitzd.js';

async function first<T>(items: AsyncIterable<T>): Promise<T> {
  for await (const item of items) return item;
  throw new Error('no item');
}

/** Returns every kind of result that has a bigint, by name. */
async function resultsOf(client: Client, area: string, processed: Promise<unknown>): Promise<Record<string, unknown>> {
  const [jobs, keys, log] = [`queue://json/${area}/x`, `kv://json/${area}/x`, `stream://json/${area}/x`];
  const [queues, values, streams] = [queue(client), kv(client), stream(client)];
  const attachment = await client.upload(keys, new Uint8Array(1));
  await values.set(keys, 'key', '1', { attachment });
  await streams.append(log, [{ body: '1' }]);
  const submitted = await queues.submit(jobs, '1');
  const [job] = await queues.receive(jobs);
  await queues.send(jobs, '2');
  const results = {
    attachment,
    submitted,
    job,
    peeked: await first(queues.peek(jobs)),
    jobRecord: await queues.get(jobs, submitted.messageId),
    entry: await values.getEntry(keys, 'key'),
    pair: await first(values.scan(keys)),
    record: await first(streams.read(log)),
    last: await streams.last(log),
    info: await streams.info(log),
    typedJob: await typedQueue(client, jobs).withRejectUndecodable().get(submitted.messageId),
    typedEntry: await typedKv(client, keys).getEntry('key'),
    typedPair: await first(typedKv(client, keys).scan()),
    typedRecord: await first(typedStream(client, log).withRejectUndecodable().read()),
    held: await values.hold(keys, 'held', '1', 30_000),
  };
  const parent = await new Promise((resolve) => {
    void queues.consume(jobs, (message) =>
      message.flow((flow) =>
        flow.send('children', (made) =>
          queues.sendMany(`${jobs}-children`, [], { parent: made }).then(() => resolve(made)),
        ),
      ),
    );
  });
  return { ...results, parent, processed: await processed };
}

test('keepBigInts shows a replacer every bigint, and changes no other client', async () => {
  await using broker = await startBroker('fitzd');
  const open = async (keepBigInts: boolean) => {
    let process!: (info: unknown) => undefined;
    const processed = new Promise((resolve) => {
      process = (info) => void resolve(info);
    });
    return { client: await connect(broker.addresses.tcp, { keepBigInts, hooks: { process } }), processed };
  };
  const [kept, usual] = [await open(true), await open(false)];
  await using _kept = kept.client;
  await using _usual = usual.client;
  const [keeping, converting] = await Promise.all([
    resultsOf(kept.client, 'kept', kept.processed),
    resultsOf(usual.client, 'usual', usual.processed),
  ]);

  // The holder has the value before any toJSON, so this finds each object that has changed what the replacer gets.
  for (const [name, result] of Object.entries(keeping)) {
    let bigints = 0;
    JSON.stringify(result, function (this: Record<string, unknown>, key, value) {
      if (!(this[key] instanceof Date || ArrayBuffer.isView(this[key])))
        assert.equal(value, this[key], `${name}.${key}`);
      if (typeof value !== 'bigint') return value;
      bigints++;
      return String(value);
    });
    assert(bigints > 0, name);
    assert.throws(() => JSON.stringify(result), TypeError, name);
  }
  for (const [name, result] of Object.entries(converting)) assert.match(JSON.stringify(result), /:"\d+"/, name);
});
