// What is particular to transfers in TypeScript: its streams, signals and checksum. The scenarios cover the protocol.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';
import * as zlib from 'node:zlib';
import { type Attachment, type AttachmentSource, connect, type FitzError } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { attachmentBlockBytes, attachmentWindowMax } from '../src/gen/bounds.js';
import { type QueueEnqueueRequest, queueEnqueue } from '../src/gen/queue.js';
import { askAttaching } from '../src/transfer/bodies.js';
import { crc32 } from '../src/transfer/crc.js';
import { startBroker } from './fitzd.js';
import { engineOf } from './scripted.js';

const broker = await startBroker('fitzd');
// With one slot, a transfer that keeps its slot stops the next.
const client = await connect(`fitz://${broker.addresses.tcp}`, { transfers: 1 });
after(async () => {
  await client.close();
  await broker.stop();
});

const route = 'queue://acme/video/encode';
const content = randomBytes(2 * attachmentBlockBytes + 17);

const contentOf = (attachment: Attachment): Promise<Buffer> => buffer(client.download(attachment));

/** An endless source that reports how much was read, and its cancellation. */
function endless() {
  const seen = { blocks: 0, cancelled: Promise.resolve() };
  let cancel = (): void => {};
  seen.cancelled = new Promise((resolve) => {
    cancel = resolve;
  });
  const pull = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    seen.blocks++;
    controller.enqueue(new Uint8Array(attachmentBlockBytes));
  };
  return { seen, stream: new ReadableStream<Uint8Array>({ pull, cancel: () => cancel() }) };
}

test('the checksum for browsers is that of zlib', () => {
  for (const initial of [0, 1, 2 ** 32 - 1]) {
    for (const data of [content.subarray(0, 0), content]) assert.equal(crc32(data, initial), zlib.crc32(data, initial));
  }
});

test('every kind of source arrives whole', async () => {
  async function* reusing(): AsyncIterable<Uint8Array> {
    const chunk = new Uint8Array(1000);
    for (let at = 0; at < content.length; at += chunk.length) {
      yield chunk.subarray(0, 0);
      yield chunk.subarray(0, content.copy(chunk, 0, at));
    }
  }
  const blob = new Blob([content]);
  for (const source of [content, blob, blob.stream(), Readable.from([content]), reusing()]) {
    const attachment = await client.upload(route, source);
    assert.equal(attachment.size, BigInt(content.length));
    assert.deepEqual(await contentOf(attachment), content);
  }
});

test('what is no source is invalid, and a stream that fails is the cause', async () => {
  const locked = new ReadableStream();
  locked.getReader();
  for (const source of ['film.mov', undefined, {}, locked]) {
    await assert.rejects(client.upload(route, source as AttachmentSource), { code: 'config.invalid' });
  }
  await assert.rejects(client.upload(route, createReadStream(new URL('missing', import.meta.url))), (error) => {
    const { code, cause } = error as FitzError;
    return code === 'attachment.aborted' && (cause as NodeJS.ErrnoException).code === 'ENOENT';
  });
});

test('a signal ends an upload whose source is silent, and frees its slot', async () => {
  const [stop, reason] = [new AbortController(), new Error('enough')];
  async function* stuck(): AsyncIterable<Uint8Array> {
    yield content;
    stop.abort(reason);
    await new Promise(() => {});
  }
  await assert.rejects(client.upload(route, stuck(), { signal: stop.signal }), (error) => error === reason);
  assert.deepEqual(await contentOf(await client.upload(route, content)), content);
});

test('a download that is cancelled, or aborted between two reads, frees its slot', async () => {
  const attachment = await client.upload(route, content);
  client.download(attachment); // never read, so it takes no slot
  for await (const _ of client.download(attachment)) break;
  const [stop, reason] = [new AbortController(), new Error('enough')];
  const reader = client.download(attachment, { signal: stop.signal }).getReader();
  await reader.read();
  stop.abort(reason);
  assert.deepEqual(await contentOf(attachment), content);
  await assert.rejects(reader.read(), (error) => error === reason);
});

test('a call reads its source no faster than its sink takes the answer, and cancels it at its end', async () => {
  await using worker = await rpc(client).serve(
    'rpc://acme/video/copy',
    ({ attachment, upload }, signal) => upload(client.download(attachment as Attachment, { signal })),
    { attachments: true },
  );
  const { seen, stream } = endless();
  const [full, room] = [new Error('the disk is full'), 400];
  let written = 0;
  const download = new WritableStream<Uint8Array>({
    write(): void {
      written++;
      assert(seen.blocks - written <= 5 * attachmentWindowMax); // four windows, and what the streams hold
      if (written === room) throw full;
    },
  });
  await assert.rejects(rpc(client).call(worker.pattern, '', { upload: stream, download }), {
    code: 'attachment.aborted',
    cause: full,
  });
  assert.equal(download.locked, false);
  await seen.cancelled;
});

test('an invalid entry does not end an outbox', async () => {
  const outbox = queue(client).outbox(route, { level: 'accepted' });
  for (const options of [{ delayMs: 2000, expiresAfterMs: 2000 }, { headers: { '': 'a' } }]) {
    await assert.rejects(outbox.putEntry({ body: '', ...options }), { code: 'config.invalid' });
  }
  await outbox.put('valid');
  assert.equal((await outbox.drain()).accepted, 1);
});

test('a generated method with a list of files moves its large body, and names its attachment', async () => {
  const route = 'queue://acme/video/generated';
  const attachment = await client.upload(route, Uint8Array.of(7));
  const make = (): QueueEnqueueRequest => ({ route, body: content });
  await askAttaching(engineOf(client), queueEnqueue, route, make, undefined, attachment, {
    inlineMax: () => 1024,
    named: (request, files) => ({ ...request, files }),
  });
  const [message] = await queue(client).receive(route, { attachments: true });
  assert(message?.attachment && content.equals(message.body));
  assert.deepEqual([...(await contentOf(message.attachment))], [7]);
});
