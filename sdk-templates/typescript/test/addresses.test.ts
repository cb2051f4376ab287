// Lists, names, Unix sockets and pinned keys, as far as the scenarios cannot see them.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { BrokerProcess, ManualClock } from '@fitzwire/client/testing';
import { connect as connectBrowser } from '../src/browser.js';
import { endpointOf, parseAddresses, type Target } from '../src/core/address.js';
import { buildBroker, root } from './fitzd.js';
import { lockstep } from './lockstep.js';

const binary = buildBroker('fitzd');
const pin = `sha256:${'aB'.repeat(32)}@`;

function socketPath(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'fitz-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return join(folder, 'a b%');
}

/** Writes an address as the vectors do. */
function meaning(target: Target): string {
  if (target.socket !== undefined) return `unix://${target.socket}`;
  if (target.pipe !== undefined) return target.pipe.replace('\\\\.\\pipe\\', 'pipe://');
  const server = `${target.pin === undefined ? '' : `${target.pin}@`}${endpointOf(target)}`;
  if (!target.webSocket) return `${target.tls ? 'tls' : 'tcp'}://${server}`;
  return `${target.tls ? 'wss' : 'ws'}://${server}${new URL(target.url).pathname}`;
}

test('addresses mean what the vectors of all SDKs say (W-25)', () => {
  const file = new URL('conformance/vectors/testdata/addresses.json', root);
  const vectors: { text: string; tls?: true; means?: string[]; error?: string }[] = JSON.parse(
    readFileSync(file, 'utf8'),
  );
  assert(vectors.length > 0);
  for (const { text, tls = false, means, error } of vectors) {
    const parse = () => parseAddresses(text, { tls }).map(meaning);
    if (error === undefined) assert.deepEqual(parse(), means, text);
    else assert.throws(parse, ({ message }: Error) => message.includes(error) && !message.includes('secret'), text);
  }
});

test('a short address of the environment means TLS if an option or the environment configures it', async (t) => {
  await using broker = await BrokerProcess.start({ binary });
  const { env } = process;
  t.after(() => {
    process.env = env;
  });
  process.env = { ...env, FITZ_URL: `${new URL(broker.url).host}\r` };
  await (await connect()).close();
  await assert.rejects(connect(undefined, { tls: {} }), { code: 'conn.refused' });
  process.env.FITZ_CA_FILE = 'ca.pem';
  await assert.rejects(connect(), { code: 'conn.refused' });
});

test('a browser says that a short address for TCP is not for it', async () => {
  await assert.rejects(connectBrowser('localhost:1'), { code: 'config.invalid', message: /such as ws:\/\/HOST:4190/ });
});

test('a bad address names its cause', async () => {
  for (const [url, message] of [
    ['fitzs://a,fitz://b', /must not mix/],
    ['fitz://a:1,b:2', /needs its scheme/],
    ['fitz://a,pipe://b', /only on Windows/],
    ['unix://run/a', /absolute\/path/],
    ['unix:a', /expected a URL/],
    ['unix:///a%00', /absolute\/path/],
    [`unix:///${'é'.repeat(54)}`, /has 109 bytes, and the limit is 10/],
    ['fitzs://sha256:abc@h', /64 hex digits/],
    [`ws://${pin}h`, /needs TLS/],
    [`unix://${pin}/a`, /needs TLS/],
    ['quic://h:1', /has no QUIC/],
    [`fitzs://a, QUIC://${pin}h`, /has no QUIC/],
  ] as const) {
    await assert.rejects(connect(url), { code: 'config.invalid', message }, url);
  }
});

test('a pin that cannot be checked is rejected before any connection', async () => {
  const dial: Dial = () => assert.fail('it has dialled');
  await assert.rejects(connect(`fitzs://${pin}h`, { dial }), { code: 'config.invalid', message: /dial cannot check/ });
  await assert.rejects(connectBrowser(`wss://a,wss://${pin}h`), { code: 'config.invalid', message: /browser cannot/ });
});

test('every address of a name is tried, and the next session begins with the next one', async (t) => {
  await using broker = await BrokerProcess.start({ binary });
  for (const url of [broker.url, broker.webSocketUrl]) {
    const upstream = Number(new URL(url).port);
    let cut = (): void => {};
    const relay = createServer((near) => {
      const far = createConnection(upstream, '127.0.0.1');
      for (const socket of [near, far]) socket.on('error', () => {});
      near.pipe(far).pipe(near);
      cut = () => void near.destroy();
    }).listen(0, '127.0.0.1');
    t.after(() => relay.close());
    await once(relay, 'listening');
    const { port } = relay.address() as AddressInfo;
    // Nothing listens at the first and the last.
    const found = ['::1', '127.0.0.1', '::1', '0::1'].map((address) => ({ address }));
    t.mock.method(dns, 'lookup', async () => found);
    t.after(syncBuiltinESMExports);
    syncBuiltinESMExports();
    await using client = await connect(url.replace(`127.0.0.1:${upstream}`, `localhost:${port}`));
    relay.close();
    cut();
    for await (const { reason } of client.statusChanges()) {
      if (!/conn.refused/.test(String(reason))) continue;
      assert.match(String(reason), /refused: \[0::1\]:\d+: [^;]+; \[::1\]:\d+: [^;]+; 127.0.0.1:\d+: [^;]+$/);
      break;
    }
    t.mock.restoreAll();
  }
});

test('at most 16 addresses are tried at once, and none is left open', async () => {
  const clock = new ManualClock();
  const open = new Set<string>();
  const dial: Dial = async ({ host }) => {
    open.add(host);
    return { send: () => {}, unsent: 0, leave: () => {}, close: () => void open.delete(host) };
  };
  const hosts = Array.from({ length: 18 }, (_, i) => `n${i}`);
  const connecting = connect(hosts.map((host) => `fitz://${host}`).join(', '), { dial, clock });
  const refused = assert.rejects(connecting, { code: 'conn.refused', message: /; n17:4191: no session within/ });
  await clock.pass(8250);
  assert.deepEqual([...open], hosts.slice(1, 17));
  await clock.until(refused);
  assert.deepEqual([open.size, clock.pending], [0, 0]);
});

test('the backoff starts over after a failover, but not in a crash loop', async () => {
  for (const [fault, lastsMs, want] of [
    ['restart', 1000, [125, 125, 125]],
    ['restart', 999, [125, 250, 500]],
    ['cut', 1000, [125, 250, 500]],
  ] as const) {
    const { clock, broker } = await lockstep();
    const client = await clock.until(connect(broker.url, { dial: broker.dial, clock, random: () => 0 }));
    for (const delayMs of want) {
      await clock.pass(lastsMs);
      broker[fault]();
      await clock.pass(delayMs - 1);
      assert.equal(client.status.state, 'reconnecting');
      await clock.pass(1);
      assert.equal(client.status.state, 'ready');
    }
    await clock.until(client.close());
  }
});

test('a private broker serves a Unix socket', async (t) => {
  const path = socketPath(t);
  await assert.rejects(connect(`unix://${encodeURI(path)}`), { code: 'conn.refused', text: `no socket at ${path}` });
  await using broker = await BrokerProcess.start({ binary, args: ['--unix', path] });
  assert.deepEqual([broker.url, broker.webSocketUrl], [`unix://${encodeURI(path)}`, '']);
  const client = await connect(broker.url);
  assert.equal((await client.lease.query('lease://a/b/c')).held, false);
  await client.close();
  await broker.stop();
  await assert.rejects(connect(broker.url), { text: `no broker listens on the socket ${path}` });
});

test('a private broker exits when its parent is killed', async (t) => {
  const options = JSON.stringify({ binary, args: [`--unix=${socketPath(t)}`] });
  const kit = JSON.stringify(import.meta.resolve('@fitzwire/client/testing'));
  const program = `console.log((await (await import(${kit})).BrokerProcess.start(${options})).url)`;
  const env = { ...process.env, TMPDIR: join(socketPath(t), '..') }; // for the folder that it leaves behind
  const parent = spawn(process.execPath, ['--input-type=module', '-e', program], { env });
  t.after(() => parent.kill('SIGKILL'));
  const [url] = await once(parent.stdout, 'data');
  await using client = await connect(String(url).trim());
  parent.kill('SIGKILL');
  for await (const { state } of client.statusChanges()) if (state === 'reconnecting') break;
});
