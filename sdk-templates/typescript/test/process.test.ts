// The real broker of the test kit, and what programs learn from errors and take from the environment.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { BrokerProcess, TestBroker } from '@fitzwire/client/testing';
import { buildBroker } from './fitzd.js';

const jobs = 'queue://a/b/c';
const binary = buildBroker('fitzd');

test('a missing broker is one line, and one that does not start shows its log', async () => {
  await assert.rejects(BrokerProcess.start({ binary: `${binary}-missing` }), {
    message: /^cannot run .*: put fitzd on PATH or set FITZ_BROKER_BINARY to its path .*$/,
  });
  await assert.rejects(BrokerProcess.start({ binary, args: ['--no-such-flag'] }), /unknown flag --no-such-flag/);
});

test('the broker process ignores FITZ_ variables and is gone after stop', async (t) => {
  process.env.FITZ_CONFIG = 'missing.yaml';
  t.after(() => delete process.env.FITZ_CONFIG);
  await using broker = await BrokerProcess.start({ binary });
  await (await connect(broker.url)).close();
  await broker.stop();
  await assert.rejects(connect(broker.url), { code: 'conn.refused' });
});

test('an operation that the in-memory broker lacks says so and leaves the session alone', async () => {
  const broker = new TestBroker();
  await using client = await connect(broker.url, { dial: broker.dial });
  const lease = await client.lease.acquire('lease://a/b/c', { ttlMs: 60_000 });
  const lacking = { retry: 'never', message: /does not implement this operation.*BrokerProcess/ };
  await assert.rejects(queue(client).send(jobs, 'tea'), lacking);
  await assert.rejects(
    queue(client).consume(jobs, async () => {}),
    lacking,
  );
  await assert.rejects(kv(client).get('kv://a/b/c', 'key'), lacking);
  assert.equal(lease.state, 'held');
});

test('an oversized body names its size and limit', async () => {
  const broker = new TestBroker();
  await using client = await connect(broker.url, { dial: broker.dial });
  await assert.rejects(queue(client).send(jobs, new Uint8Array(70_000)), {
    code: 'config.invalid',
    message: /body: 70000 bytes, but at most 65482 bytes fit \(queue_body_max is 65495, shared with route\)/,
  });
});

test('FITZ_TOKEN_FILE is the default of the token', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fitz-token-'));
  process.env.FITZ_TOKEN_FILE = join(folder, 'token');
  t.after(() => {
    delete process.env.FITZ_TOKEN_FILE;
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'token'), '\ufefffrom-the-file\r\n', 'utf16le'); // as PowerShell saves it
  const broker = new TestBroker();
  let sent = '';
  const dial: Dial = async (...args) => {
    const transport = await broker.dial(...args);
    const send = (messages: readonly Uint8Array[]): void => {
      sent += Buffer.concat(messages).toString();
      transport.send(messages);
    };
    return { ...transport, send };
  };
  await (await connect(broker.url, { dial, token: 'from-the-option' })).close();
  assert(sent.includes('from-the-option') && !sent.includes('from-the-file'));
  await (await connect(broker.url, { dial })).close();
  assert(sent.includes('from-the-file'));
  writeFileSync(join(folder, 'token'), Buffer.alloc(5 << 20));
  await assert.rejects(connect(broker.url, { dial }), /larger than/);
});

test('a WebSocket that is cut inside a frame is a lost connection', async (t) => {
  await using broker = await BrokerProcess.start({ binary });
  const relay = createServer((client) => {
    const upstream = createConnection(Number(new URL(broker.webSocketUrl).port), '127.0.0.1');
    for (const socket of [client, upstream]) socket.on('error', () => {});
    client.pipe(upstream);
    upstream.on('data', (data: Buffer) =>
      data.length > 2000 ? client.end(data.subarray(0, 516)) : client.write(data),
    );
  }).listen(0, '127.0.0.1');
  t.after(() => relay.close());
  await once(relay, 'listening');
  await using client = await connect(`ws://127.0.0.1:${(relay.address() as AddressInfo).port}/ws`);
  await queue(client).send(jobs, new Uint8Array(3000));
  await assert.rejects(queue(client).receive(jobs), { code: 'conn.lost' });
});
