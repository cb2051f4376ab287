// The patterns of docs/guides/streams.md.
import { connect } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import type { QueueConsumer, QueueMessage } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

const state = 'kv://acme/shop/state';
const events = 'stream://acme/shop/events';
const invoices = 'queue://acme/shop/invoices';
const text = new TextDecoder();
await using client = await connect();

/** Changes the state and appends the event, both or neither. */
async function order(item: string): Promise<void> {
  const commit = new Commit().put(state, `order/${item}`, 'open').append(events, { type: 'ordered', body: item });
  const [, offset] = await client.commit(commit);
  console.log(`ordered ${item} at offset ${offset}`);
}

/** Applies so many further records to a view. A service would not count, and follow for ever. */
async function project(records: number): Promise<void> {
  const view = 'kv://acme/shop/view';
  const stored = text.decode(await kv(client).get(view, 'position')); // empty at first
  for await (const { body, position, cursor } of stream(client).follow('stream://acme/shop/*', { cursor: stored })) {
    await client.commit(new Commit().put(view, 'latest', body).put(view, 'position', cursor));
    console.log(`projected ${text.decode(body)}, position ${position}`);
    if (--records === 0) break;
  }
}

function startInvoicing(): Promise<QueueConsumer> {
  const invoice = async ({ body, headers }: QueueMessage) => {
    console.log(`invoice for ${text.decode(body)}, offset ${headers['fitz-offset']}`);
  }; // throwing retries the job, and its stream waits
  const options = { types: ['ordered'], concurrency: 8 };
  return stream(client).consume('stream://acme/shop/*', 'queue://acme/shop/invoices', invoice, options);
}

await order('tea');
await order('milk');
await project(1);
await project(1); // goes on where the first has ended
const consumer = await startInvoicing();
// A service would call client.runUntilSignal.
while ((await stream(client).consumerInfo(invoices)).lag > 0) await new Promise((resolve) => setTimeout(resolve, 10));
await consumer.drain();
