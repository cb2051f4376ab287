// Sends a typed job, handles it, and waits for its result.
import { connect } from '@fitzwire/client';
import { json, typedQueue } from '@fitzwire/client/typed';

type Order = { customer: string; item: string; quantity: number };
type Receipt = { total: number };

await using client = await connect();
// To validate the payloads, replace json() with a schema of zod, valibot or another Standard Schema library.
const orders = typedQueue(client, 'queue://acme/shop/orders', json<Order>(), json<Receipt>());
await orders.consume((order) => ({ total: order.quantity * 3 }));

const id = await orders.send({ customer: 'ada', item: 'tea', quantity: 2 }, { group: 'ada' });
const job = await orders.wait(id, 10_000);
console.log(`${job.state}, total ${job.result?.total}`);
