// The consumer of docs/guides/queues.md.
import { connect, FitzError } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { type QueueMessage, queue } from '@fitzwire/client/queue';

const orders = 'queue://acme/shop/orders';
await using client = await connect();

/** Stores an order under the id of its message, and returns whether that is new. */
async function book({ id, body }: QueueMessage, signal: AbortSignal): Promise<boolean> {
  try {
    await kv(client).insert('kv://acme/shop/orders', String(id), body, { signal });
    return true;
  } catch (error) {
    if (error instanceof FitzError && error.code === 'kv.key_exists') return false;
    throw error;
  }
}

for (const order of ['tea', 'milk']) await queue(client).send(orders, order);
const consumer = await queue(client).consume(orders, async (message, signal) => {
  const order = new TextDecoder().decode(message.body);
  if (await book(message, signal)) {
    console.log('booked', order);
    if (order === 'milk') throw new Error('a failure behind the work, so that the message comes again');
  } else {
    console.log(order, 'was booked before');
    void consumer.drain(); // a service would do this at its signal to stop
  }
});
await consumer.wait();
