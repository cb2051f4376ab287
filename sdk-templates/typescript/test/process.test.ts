// The real broker of the test kit, and what programs learn from errors and take from the environment.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { BrokerProcess } from '@fitzwire/client/testing';
import { nodeDial } from '../src/core/node_transport.js';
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

test('FITZ_TOKEN_FILE is the default of the token', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fitz-token-'));
  process.env.FITZ_TOKEN_FILE = join(folder, 'token');
  t.after(() => {
    delete process.env.FITZ_TOKEN_FILE;
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'token'), '\ufefffrom-the-file\r\n', 'utf16le'); // as PowerShell saves it
  await using broker = await BrokerProcess.start({ binary });
  let sent = '';
  const dial: Dial = async (...args) => {
    const transport = await nodeDial(undefined)(...args);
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
