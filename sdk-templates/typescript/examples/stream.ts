// The patterns of docs/guides/streams.md.
import { connect } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

const state = 'kv://acme/shop/state';
const events = 'stream://acme/shop/events';
const invoices = 'queue://acme/shop/invoices';
const text = new TextDecoder();
await using client = await connect();

function counter(value: Uint8Array | undefined): bigint {
  return value === undefined ? 0n : BigInt(text.decode(value));
}

function outbox(offset: bigint): string {
  return `outbox/${String(offset).padStart(20, '0')}`;
}

/** Changes the state and notes the event in one transaction. Events are numbered like the offsets of their log. */
function order(item: string): Promise<void> {
  return kv(client).update(state, async (tx) => {
    const n = counter(await tx.get('events'));
    await tx.put(`order/${item}`, 'open');
    await tx.put(outbox(n), item);
    await tx.put('events', String(n + 1n));
  });
}

/** Moves the outbox into the log. After a crash at any place it runs again, and no event is there twice. */
async function relay(): Promise<void> {
  const { next } = await stream(client).info(events);
  const writer = stream(client).writer(events, next);
  for await (const { value } of kv(client).scan(state, { prefix: 'outbox/', start: outbox(next) })) {
    const offset = await writer.append([{ type: 'ordered', body: value }]);
    console.log(`relayed ${text.decode(value)} to offset ${offset}`);
  }
  await kv(client).update(state, (tx) => tx.deleteRange('outbox/', outbox(writer.offset)));
}

/** Applies so many further records to a view. A service would not count, and follow for ever. */
async function project(records: number): Promise<void> {
  const view = 'kv://acme/shop/view';
  const from = counter(await kv(client).get(view, 'position'));
  for await (const { body, position } of stream(client).follow('stream://acme/shop/*', { from })) {
    await kv(client).update(
      view,
      async (tx) => {
        await tx.put('latest', body);
        await tx.put('position', String(position));
      },
      { buffered: true },
    );
    console.log(`projected ${text.decode(body)}, position ${position}`);
    if (--records === 0) break;
  }
}

/** Makes a message of every record of one type. */
async function replay(): Promise<void> {
  const reader = stream(client).read('stream://acme/shop/*', { types: ['ordered'] });
  for await (const { body } of reader) await queue(client).send(invoices, body);
  console.log(`replayed up to position ${reader.position}`);
}

await order('tea');
await order('milk');
await relay();
await relay(); // finds nothing to do
await project(1);
await project(1); // goes on where the first has ended
await replay();
for (const message of await queue(client).receive(invoices, { count: 10 })) {
  console.log('invoice for', text.decode(message.body));
  await message.complete();
}
