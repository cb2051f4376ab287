import assert from 'node:assert/strict';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import type { AddressInfo } from 'node:net';
import os from 'node:os';
import { test } from 'node:test';
import { createServer } from 'node:tls';
import { connect } from '@fitzwire/client';
import { startBroker } from './fitzd.js';

test('TLS names the server, which proxies route by', async (t) => {
  const names: string[] = [];
  const server = createServer({
    SNICallback: (name, done) => {
      names.push(name);
      done(new Error('no certificate'));
    },
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  for (const scheme of ['fitzs', 'wss']) {
    await assert.rejects(connect(`${scheme}://localhost:${port}`));
    await assert.rejects(connect(`${scheme}://127.0.0.1:${port}`)); // an address is not a name
    await assert.rejects(connect(`${scheme}://localhost:${port}`, { tls: { serverName: 'other' } }));
    assert.deepEqual(names.splice(0), ['localhost', 'other'], scheme);
  }
});

// L-103.
test('the clock counts a sleep of the machine, and a pause of the process only once', {
  skip: process.platform !== 'linux',
}, async (t) => {
  await using broker = await startBroker('fitzd');
  let awakeMs = performance.now();
  let uptimeMs = os.uptime() * 1000 + 60_000; // more than the error of any earlier reading
  let pauseMs = 0;
  const pass = (ms: number): void => {
    awakeMs += ms;
    uptimeMs += ms;
  };
  t.mock.method(performance, 'now', () => awakeMs);
  t.mock.method(os, 'uptime', () => {
    pass(pauseMs);
    pauseMs = 0;
    return uptimeMs / 1000;
  });
  syncBuiltinESMExports();
  pass(10);
  await using client = await connect(broker.addresses.tcp);
  const lease = await client.lease.acquire('lease://a/b/1', { ttlMs: 10_000 });
  pass(10);
  pauseMs = 5000;
  assert.equal(lease.state, 'held');
  assert.equal(Math.round(lease.remainingMs), 3990);
  pass(10);
  uptimeMs += 5000;
  assert.equal(lease.state, 'lost');
});
