// The second session never becomes the program's problem: its slots, its ticket, and bodies that do not arrive.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import { type Client, type ConnectOptions, connect, type Dial, type FitzError, type FitzEvent } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { ManualClock, runFlow } from '@fitzwire/client/testing';
import { Deferred } from '../src/base/clock.js';
import { nodeDial } from '../src/core/node_transport.js';
import { attachmentBlockBytes } from '../src/gen/bounds.js';
import { jwtWith, startTokenBroker } from './jwt.js';

const broker = await startTokenBroker('fitzd');
after(() => broker.stop());

const large = new Uint8Array(2 * attachmentBlockBytes + 17);
const route = (scheme: string): string => `${scheme}://second/test/${randomUUID()}`;

function jwt(): string {
  return jwtWith(['kv://**#*', 'queue://**#*', 'rpc://**#*']);
}

/** One connection of a client. */
interface Tap {
  deaf: boolean;
  readonly dropped: Deferred<void>;
  readonly cut: () => void;
}

/** A client with one slot of each kind, whose time and connections the test controls. */
async function world(t: TestContext, options: ConnectOptions = {}) {
  const [clock, taps, events]: [ManualClock, Tap[], FitzEvent[]] = [new ManualClock(), [], []];
  const dial: Dial = async (address, receiver, dialling) => {
    const tap: Tap = { deaf: false, dropped: new Deferred(), cut: () => transport.close() };
    const received = (message: Uint8Array): void => (tap.deaf ? tap.dropped.resolve() : receiver.received(message));
    const transport = await nodeDial(undefined)(address, { received, closed: () => receiver.closed() }, dialling);
    taps.push(tap);
    return transport;
  };
  const all = { token: jwt(), transfers: 1, clock, dial, hooks: { event: (one: FitzEvent) => void events.push(one) } };
  const client = await connect(`fitz://${broker.addresses.tcp}`, { ...all, ...options });
  t.after(() => client.close());
  const failures = (): unknown[] =>
    events.filter(({ name }) => name.startsWith('fitz.queue.')).map(({ name, error }) => [name, codeOf(error)]);
  return { client, clock, taps, failures };
}

const codeOf = (error: unknown): string => (error as FitzError).code;

/** Yields its first blocks, and ends when the test says so. It is asked for more only by the holder of a slot. */
class Source {
  readonly paused: Deferred<void> = new Deferred();
  readonly finish: Deferred<void> = new Deferred();

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    yield large;
    this.paused.resolve();
    await this.finish.promise;
  }
}

/** Starts a download that holds the only slot. */
async function holdDownload(client: Client) {
  const attachment = await client.upload(route('kv'), large);
  const holder = client.download(attachment).getReader();
  await holder.read();
  return { attachment, holder };
}

test('large bodies pass attachments that hold every slot', async (t) => {
  const { client } = await world(t);
  const [keyspace, service, upload, call] = [route('kv'), route('rpc'), new Source(), new Source()];
  await rpc(client).serve(
    service,
    async ({ attachment, body }) => {
      if (attachment !== undefined) await buffer(client.download(attachment));
      return body;
    },
    { attachments: true },
  );
  await holdDownload(client);
  const held = Promise.all([client.upload(keyspace, upload), rpc(client).call(service, large, { upload: call })]);
  await Promise.all([upload.paused.promise, call.paused.promise]);
  const options = { signal: AbortSignal.timeout(60_000) };
  await kv(client).put(keyspace, 'template', large, options);
  assert.deepEqual(await kv(client).get(keyspace, 'template', options), large);
  assert.deepEqual(await rpc(client).call(service, large, options), large);
  upload.finish.resolve();
  call.finish.resolve();
  await held;
});

test('a wait for a slot fails only when its holder stands still', async (t) => {
  const { client, clock } = await world(t, { requestTimeoutMs: 2000 });
  const attachment = await client.upload(route('kv'), new Uint8Array(8 * attachmentBlockBytes));
  const holder = client.download(attachment).getReader();
  await holder.read();
  let error: FitzError | undefined;
  buffer(client.download(attachment)).catch((reason: FitzError) => {
    error = reason;
  });
  for (let block = 0; block < 8 - 1; block++) {
    await clock.pass(500);
    await holder.read();
  }
  await holder.cancel();
  await buffer(client.download(attachment));
  assert.equal(error, undefined);

  const stuck = await holdDownload(client);
  const expected = { code: 'request.overload', outcome: 'rejected', message: /sdk_attachments_max/ };
  const began = clock.now();
  await assert.rejects(clock.until(buffer(client.download(attachment))), expected);
  assert(clock.now() - began >= 2000);
  await stuck.holder.cancel();
  await buffer(client.download(attachment));
});

test('a wait for a slot ends with its caller or the client', async (t) => {
  const { client, clock } = await world(t);
  const { attachment } = await holdDownload(client);
  const [stop, reason] = [new AbortController(), new Error('enough')];
  const cancelled = assert.rejects(buffer(client.download(attachment, { signal: stop.signal })), reason);
  const closed = assert.rejects(buffer(client.download(attachment)), { code: 'conn.closed' });
  await clock.pass(1);
  stop.abort(reason);
  await cancelled;
  await client.close();
  await closed;
  assert.equal(clock.pending, 0);
});

/** Starts a consumer of a large job whose body does not arrive. */
async function fetching(t: TestContext) {
  const made = await world(t);
  const [jobs, path] = [queue(made.client), route('queue')];
  await jobs.send(path, large, { maxAttempts: 1 });
  const second = made.taps[1] as Tap;
  second.deaf = true;
  const consumer = await jobs.consume(path, () => assert.fail('the handler has run'), { timeoutMs: 500 });
  await second.dropped.promise;
  const states = async (): Promise<unknown[]> => {
    const all = [];
    for await (const { state, attempts } of jobs.peek(path)) all.push([state, attempts]);
    return all;
  };
  return { ...made, consumer, states };
}

test('a timeout during the fetch uses no attempt', async (t) => {
  const { clock, consumer, states, failures } = await fetching(t);
  clock.advance(500);
  await consumer.drain();
  assert.deepEqual(await states(), [['delayed', 0]]);
  assert.deepEqual(failures(), [['fitz.queue.request_failed', 'request.timeout']]);
});

test('closing a consumer during the fetch releases the job', async (t) => {
  const { consumer, states, failures } = await fetching(t);
  await consumer.close();
  await consumer.drain();
  assert.deepEqual(await states(), [['ready', 0]]);
  assert.deepEqual(failures(), []);
});

test('a draining client finishes an upload with the ticket of its next session', async (t) => {
  const token = t.mock.fn(jwt);
  const { client, clock, taps } = await world(t, { token });
  const source = new Source();
  const uploading = client.upload(route('kv'), source);
  await source.paused.promise;
  const draining = client.drain();
  const changes = client.statusChanges();
  taps[0]?.cut();
  for await (const { state } of changes) {
    if (state === 'reconnecting') await clock.pass(250);
    if (state === 'ready') break;
  }
  source.finish.resolve();
  assert.equal((await uploading).size, BigInt(large.length));
  await draining;
  assert.deepEqual([token.mock.callCount(), taps.length], [2, 4]);
});

test('a worker that may only consume stores and replays a large step, and has a large result', async () => {
  const [url, jobs] = [`tcp://${broker.addresses.tcp}`, route('queue')];
  await using sender = await connect(url, { token: jwt() });
  await using worker = await connect(url, { token: jwtWith(['queue://**#consume']) });
  const id = await queue(sender).send(jobs, '', { keepFinishedMs: 60_000 });
  const draft = 'x'.repeat(20_000);
  await queue(worker).consume(jobs, (job) =>
    job.flow(async (flow) => {
      job.setResult(await flow.step('draft', () => draft));
      await flow.sleep('nap', 60_000);
    }),
  );
  assert.equal(new TextDecoder().decode((await runFlow(sender, jobs, id)).result), draft);
});
