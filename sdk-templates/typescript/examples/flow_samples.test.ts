// Tests the flows of flow_samples.ts and saga.ts against a real broker. `runFlow` skips sleeps and sends signals.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { FinalError, type Flow, queue } from '@fitzwire/client/queue';
import { BrokerProcess, type RunFlowOptions, runFlow } from '@fitzwire/client/testing';
import { json, typedQueue } from '@fitzwire/client/typed';
import * as samples from './flow_samples.js';
import { type Order, type Shop, saga } from './saga.js';

const broker = await BrokerProcess.start();
const client = await connect(broker.url);
after(() => client.close().finally(() => broker.stop()));

/** Records its effects. */
class FakeShop implements samples.Shop {
  readonly effects: string[] = [];
  shipErrors: Error[] = [];
  looks = 0;

  async charge(provider = 'bank'): Promise<string> {
    if (provider === 'card') throw new Error('declined');
    this.effects.push('charge');
    return `${provider}-1`;
  }

  async refund(charge: string): Promise<void> {
    this.effects.push(`refund ${charge}`);
  }

  async ship(): Promise<void> {
    const error = this.shipErrors.shift();
    if (error !== undefined) throw error;
    this.effects.push('ship');
  }

  async mail(to: string): Promise<void> {
    this.effects.push(`mail ${to}`);
  }

  async isDelivered(): Promise<boolean> {
    this.looks++;
    return this.looks === 4;
  }
}

/** Starts a worker on a queue of its own, and sends it a job. */
async function start(code: (flow: Flow) => Promise<unknown>) {
  const jobs = typedQueue(client, `queue://acme/shop/${randomUUID()}`, json(), json());
  await jobs.consume((_, job) => job.flow(code));
  return { route: jobs.route, id: await jobs.send(null) };
}

/** Runs a flow to its end, and returns its result. */
async function run(code: (flow: Flow) => Promise<unknown>, options?: RunFlowOptions): Promise<unknown> {
  const { route, id } = await start(code);
  const { state, lastError, result } = await runFlow(client, route, id, options);
  assert.equal(state, 'completed', lastError);
  return json().decode(result);
}

test('an approved order is shipped', async () => {
  const shop = new FakeShop();
  const route = 'queue://acme/shop/orders';
  const decide = (flow: Flow) => samples.decision(flow, shop);
  await queue(client).consume(route, (job) => job.flow(decide));
  const id = await queue(client).send(route, '');
  const signals = { approved: [{ by: 'Ada' }] };
  const record = await runFlow(client, route, id, { signals });
  assert.equal(record.state, 'completed');
  assert.deepEqual(shop.effects, ['ship']);
});

test('a rejected or unanswered order is not shipped', async () => {
  const shop = new FakeShop();
  assert.equal(await run((flow) => samples.decision(flow, shop), { signals: { rejected: [null] } }), 'rejected');
  assert.equal(await run((flow) => samples.decision(flow, shop)), 'expired');
  assert.deepEqual(shop.effects, []);
});

/** A shop for the saga that records its calls. Its carrier answers with `shipError`. */
function recordingShop(shipError?: Error): Shop & { calls: string[] } {
  const calls: string[] = [];
  const record = (prefix: string, error?: Error) => async (key: string) => {
    calls.push(prefix + key);
    if (error !== undefined) throw error;
  };
  return {
    calls,
    charge: record(''),
    ship: record('', shipError),
    cancelShipment: record('cancel '),
    refund: record(''),
  };
}

test('a failed shipment is cancelled and refunded', async () => {
  const shop = recordingShop(new FinalError('no answer'));
  const orders = typedQueue(client, 'queue://acme/shop/sagas', json<Order>(), json());
  await orders.consume((order, job) => job.flow((flow) => saga(flow, shop, order)));
  const id = await orders.send({ number: '17' });
  const record = await runFlow(client, orders.route, id);
  assert.equal(await json().decode(record.result), 'refunded');
  assert.deepEqual(shop.calls, ['17/charge', '17/ship', 'cancel 17/ship', '17/refund']);
});

test('a shipped order is not refunded', async () => {
  const shop = recordingShop();
  assert.equal(await run((flow) => saga(flow, shop, { number: '17' })), 'shipped');
  assert.deepEqual(shop.calls, ['17/charge', '17/ship']);
});

test('a fallback charges the second provider', async () => {
  assert.equal(await run((flow) => samples.fallback(flow, new FakeShop())), 'invoice-1');
});

test('a loop mails everyone once', async () => {
  const shop = new FakeShop();
  await run((flow) => samples.loop(flow, shop));
  assert.deepEqual(shop.effects, ['mail ada', 'mail bob', 'mail cy']);
});

test('an approval arrives or expires', async () => {
  assert.equal(await run(samples.approval, { signals: { approval: [{ by: 'Ada' }] } }), 'approved by Ada');
  assert.equal(await run(samples.approval), 'expired');
});

test('polling ends at the first yes', async () => {
  const shop = new FakeShop();
  await run((flow) => samples.polling(flow, shop));
  assert.equal(shop.looks, 4);
});

test('1,000 children run, ten at a time', async () => {
  const counting = typedQueue(client, 'queue://acme/shop/counting', json<number>(), json<number>());
  await counting.consume((page) => page % 2, { concurrency: 10 });
  assert.equal(await run((flow) => samples.fanOut(flow, counting, 1000)), 500);
});

test('each payment counts once', async () => {
  assert.equal(await run((flow) => samples.instalments(flow, 100), { signals: { paid: [50, 30, 20] } }), 'paid');
  assert.equal(await run((flow) => samples.instalments(flow, 100), { signals: { paid: [50, 30] } }), '20 overdue');
});

test('a cancelled order is refunded', async () => {
  const shop = new FakeShop();
  await run((flow) => samples.cancellable(flow, shop), { signals: { cancel: [null] } });
  assert.deepEqual(shop.effects, ['charge', 'refund bank-1']);
});

test('a step is tried again, but not after a final error', async () => {
  const shop = new FakeShop();
  shop.shipErrors = [new Error('503'), new samples.NoSuchAddress('Atlantis')];
  assert.equal(await run((flow) => samples.retries(flow, shop)), 'undeliverable');
  assert.deepEqual(shop.effects, []);
});

test('a waiting job continues with new code', async () => {
  const shop = new FakeShop();
  let code = samples.original;
  const { route, id } = await start((flow) => code(flow, shop));
  await runFlow(client, route, id, { until: 'packed' });
  code = samples.upgraded;
  await runFlow(client, route, id, { signals: { packed: [null] } });
  assert.deepEqual(shop.effects, ['charge', 'ship']);
});

test('a new job takes the patched code', async () => {
  const shop = new FakeShop();
  await run((flow) => samples.upgraded(flow, shop), { signals: { packed: [null] } });
  assert.deepEqual(shop.effects, ['charge', 'mail customer', 'ship']);
});

test('a query shows how far a flow has come', async () => {
  const { route, id } = await start((flow) => samples.original(flow, new FakeShop()));
  await runFlow(client, route, id, { until: 'packed' });
  assert.deepEqual(await samples.query(queue(client), route, id), ['charge is done', 'packed is open']);
});

test('an agent takes several turns', async () => {
  const agent: samples.Agent = {
    think: async (transcript) => (transcript.length < 3 ? { tool: 'search' } : { answer: transcript.join(' ') }),
    use: async (tool) => `${tool} result`,
  };
  const answer = await run((flow) => samples.agentLoop(flow, agent, 'why?'), { signals: { consent: [false, true] } });
  assert.equal(answer, 'why? denied search result');
});
