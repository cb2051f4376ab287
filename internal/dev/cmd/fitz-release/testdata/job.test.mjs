import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@fitzwire/client';
import { BrokerProcess } from '@fitzwire/client/testing';
import { json, typedQueue } from '@fitzwire/client/typed';

test('the worker bills an order', async (t) => {
  const broker = await BrokerProcess.start();
  const client = await connect(broker.url);
  t.after(() => client.close().then(() => broker.stop()));
  const orders = typedQueue(client, 'queue://acme/shop/orders', json(), json());
  await orders.consume((quantity) => quantity * 3);
  const job = await orders.wait(await orders.send(2), 30_000);
  assert.equal(job.result, 6);
});
