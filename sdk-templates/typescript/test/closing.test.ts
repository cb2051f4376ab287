// A client that closes in good order frees the jobs that it has received.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { ManualClock } from '@fitzwire/client/testing';
import { Deferred } from '../src/base/clock.js';
import { sdkCloseTimeoutMs } from '../src/gen/bounds.js';
import { queueClosing, queueTake } from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { type Fate, Interceptor } from './intercepted.js';
import { engineOf, reserved, world } from './scripted.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const other = await connect(url);
after(() => other.close().finally(broker.stop));

/** A client whose time stands still, a queue with one unique job, and the number of CLOSINGs. */
async function script(fate: Fate = 'pass') {
  const [wire, clock, route] = [new Interceptor(), new ManualClock(), `queue://closing/jobs/${randomUUID()}`];
  const [sent, announced] = [{ closings: 0 }, new Deferred<void>()];
  wire.on(queueClosing, () => {
    sent.closings++;
    announced.resolve();
    return fate;
  });
  const id = await queue(other).send(route, '', { unique: 'nightly' });
  const client = await connect(url, { dial: wire.dial, clock });
  const receive = () => queue(client).receive(route, { reservationMs: 600_000 });
  return { client, clock, route, id, sent, receive, announced: announced.promise };
}

for (const way of ['close', 'drain'] as const) {
  test(`${way} frees a received job that has a unique key`, async () => {
    const { client, route, id, sent, receive } = await script();
    await receive();
    await client[way]();
    assert.equal(sent.closings, 1);
    assert.equal((await queue(other).receive(route, { waitMs: 30_000 }))[0]?.id, id);
  });
}

test('a client that has only consumed announces nothing', async () => {
  const { client, route, sent } = await script();
  await queue(client).consume(route, () => {});
  await client.drain();
  assert.equal(sent.closings, 0);
});

test('a client without a session announces nothing, and waits for none', async () => {
  const { client, route, id, sent, receive } = await script();
  await receive();
  engineOf(client).live?.end(new Error('cut'));
  await client.close();
  assert.deepEqual([sent.closings, (await queue(other).get(route, id)).state], [0, 'running']);
});

test('a rejected CLOSING does not fail the close', async () => {
  const { client, sent, receive } = await script('queue.full');
  await receive();
  await client.close();
  assert.equal(sent.closings, 1);
});

test('close awaits the reply to CLOSING within its timeout', async () => {
  const { client, clock, receive, announced } = await script('drop');
  await receive();
  const closed = client.close();
  await announced;
  await clock.pass(1000);
  assert.notEqual(engineOf(client).live, undefined);
  await clock.pass(sdkCloseTimeoutMs - 1000);
  await closed;
});

test('CLOSING does not go into a session after GOAWAY', async (t) => {
  for (const goaway of [0, 1]) {
    const { client, on, types } = await world(t);
    on(queueTake, () => reserved(1));
    await queue(client).receive('queue://a/b/c');
    Object.assign(engineOf(client).live ?? assert.fail('no session'), { goaway });
    await client.close();
    assert.equal(types.includes(queueClosing.type), goaway === 0);
  }
});
