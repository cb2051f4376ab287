// A client that is locked out says so: a rejected JWT, a long outage, a denied notice (A-05, A-08, A-63, N-19).

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  type Client,
  connect,
  type FitzError,
  type Hooks,
  lazyClient,
  type NodeConnectOptions,
} from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { notice } from '@fitzwire/client/notice';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { ManualClock } from '@fitzwire/client/testing';
import { keepingLog } from '../src/base/telemetry.js';
import { sdkRefusalsMax } from '../src/gen/bounds.js';
import { outageLogAfterMs, outageLogIntervalMs, queueLogIntervalMs, tokenBackoff } from '../src/gen/defaults.js';
import { Control } from './control_port.js';
import { jwtWith, startTokenBroker } from './jwt.js';
import { lockstep } from './lockstep.js';

const everything = ['lease://**#*', 'kv://**#*', 'queue://**#*', 'rpc://**#*', 'notice://**#*'];
const [rejected, outage, restored, expired, denied] = [
  'error: the broker rejected the JWT; retrying',
  'warn: no connection to the broker; retrying',
  'warn: connected to the broker again',
  'error: the JWT has expired and cannot be renewed; the client is closed',
  'warn: the broker rejected a notice',
];

/** Collects the default log. `messages` has no details. */
function captureLog(t: TestContext): { lines: string[]; messages: string[] } {
  const [lines, messages]: [string[], string[]] = [[], []];
  for (const level of ['warn', 'error'] as const) {
    t.mock.method(console, level, (line: string) => {
      lines.push(line);
      messages.push(`${level}: ${line.split(': ')[1]}`);
    });
  }
  t.after(() => assert.doesNotMatch(lines.join(), /eyJ/, 'no record contains a JWT'));
  return { lines, messages };
}

/** A real broker that requires JWTs. The test moves its clock and that of the clients separately. */
async function world(t: TestContext) {
  const broker = await startTokenBroker('fitzd-test');
  const control = new Control(Number(broker.addresses.control.split(':').at(-1)));
  const [url, clock, clients]: [string, ManualClock, Client[]] = [
    `fitz://${broker.addresses.tcp}`,
    new ManualClock(),
    [],
  ];
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    control.close();
    await broker.stop();
  });
  let now = Date.parse('2030-01-01T00:00:00Z') / 1000;
  return {
    url,
    clock,
    log: captureLog(t),
    jwt: (seconds: number, permissions = everything): string => jwtWith(permissions, now + seconds),
    async open(options: NodeConnectOptions): Promise<Client> {
      const client = await connect(url, { clock, ...options });
      clients.push(client);
      return client;
    },
    /** Moves the broker's clock by a second. */
    tick(): Promise<void> {
      now++;
      return control.advance(1000);
    },
  };
}

type World = Awaited<ReturnType<typeof world>>;

/** A hook for events that leaves the log on. */
class Events extends EventEmitter {
  readonly names: string[] = [];
  readonly hooks: Hooks = {
    event: keepingLog(({ name }) => {
      this.names.push(name);
      this.emit(name);
    }),
  };
}

/** Moves the broker's clock past a JWT of two seconds and its grace, and waits until the client has left its session. */
async function outlive({ tick, clock }: World, events: Events): Promise<void> {
  const lost = once(events, 'fitz.connection_lost');
  for (let second = 0; second < 10; second++) await tick();
  await lost;
  await clock.pass(0);
}

/** Moves the client's clock past any backoff, and waits for the result of the attempt. */
async function attempt({ clock }: World, events: Events, result = 'fitz.connect_failed'): Promise<void> {
  const over = once(events, result);
  clock.advance(tokenBackoff.capMs);
  await over;
  await clock.pass(0);
}

test('a fixed JWT that has expired closes the client, and everything that waits fails', async (t) => {
  const w = await world(t);
  const events = new Events();
  const client = await w.open({ token: w.jwt(2), requestTimeoutMs: 600_000, hooks: events.hooks });
  const lease = await client.lease.acquire('lease://a/b/c', { ttlMs: 600_000 });
  const key = await kv(client).hold('kv://a/b/c', 'key', 'value', 600_000);
  const consumer = await queue(client).consume('queue://a/b/c', () => {});
  await rpc(client).serve('rpc://a/b/c', () => '');
  const notices = await notice(client).subscribe('notice://a/b/c');
  const observer = client.lease.observe('lease://a/b/*');
  await observer.ready();
  const running = client.runUntilSignal();
  await outlive(w, events);

  const outbox = queue(client).outbox('queue://a/b/c');
  const number = await outbox.put('tea');
  const closed = (error: FitzError): boolean =>
    error.code === 'conn.closed' && (error.cause as FitzError).code === 'auth.rejected';
  const failures = [
    ...[running, consumer.wait(), Array.fromAsync(observer.changes())].map((waiting) =>
      assert.rejects(waiting, { code: 'auth.rejected', message: /expired/ }),
    ),
    assert.rejects(queue(client).send('queue://a/b/c', 'tea'), closed),
    assert.rejects(outbox.wait(number, 'stored'), closed),
    assert.rejects(notices.next(), (error: FitzError) => error.code === 'sub.lost' && closed(error.cause as FitzError)),
  ];
  w.clock.advance(1000);
  await Promise.all(failures);
  await assert.rejects(client.close(), { code: 'outbox.abandoned' });
  await assert.rejects(client.lease.query('lease://a/b/c'), closed);
  assert.deepEqual([client.status.state, (client.status.reason as FitzError).code], ['closed', 'auth.rejected']);
  assert.deepEqual([lease.signal.aborted, key.signal.aborted, w.clock.pending], [true, true, 0]);
  assert.deepEqual(
    w.log.messages.filter((message) => message.startsWith('error')),
    [expired],
  );
});

test('a fixed JWT that has expired ends the wait for the broker, and closes a lazy client', async (t) => {
  const { url, clock, jwt, log } = await world(t);
  const token = jwt(-600);
  await assert.rejects(connect(url, { clock, token }), { code: 'auth.rejected' });
  assert.deepEqual(log.messages, []);
  await assert.rejects(connect(url, { clock, token, waitForBroker: true }), { code: 'auth.rejected' });
  for (const waitForBroker of [false, true]) {
    const client = lazyClient(url, { clock, token, waitForBroker });
    const changes = Array.fromAsync(client.statusChanges());
    await assert.rejects(queue(client).send('queue://a/b/c', 'tea'), { code: 'auth.rejected' });
    assert.equal((await changes).at(-1)?.state, 'closed');
    await assert.rejects(notice(client).publish('notice://a/b', 'tea'), { code: 'auth.rejected' });
  }
  assert.deepEqual([log.messages, clock.pending], [[expired, expired, expired], 0]);
});

test('a JWT from a source is retried, and each new reason for its rejection is logged once', async (t) => {
  const w = await world(t);
  const events = new Events();
  let token = w.jwt(2);
  await w.open({ token: () => token, hooks: events.hooks });
  await outlive(w, events);
  w.log.messages.length = 0; // it has warned that the JWT was not refreshed
  await attempt(w, events);
  assert.deepEqual(w.log.messages, [rejected]);
  assert.match(`${w.log.lines.at(-1)}`, /retrying: server="127.0.0.1:\d+" error=".*auth.rejected: token expired"$/);
  await attempt(w, events);
  assert.deepEqual(w.log.messages, [rejected]);
  await attempt(w, events);
  assert.deepEqual(w.log.messages, [rejected, outage]);
  token += 'x';
  await attempt(w, events);
  token = w.jwt(600);
  await attempt(w, events, 'fitz.connected');
  assert.deepEqual(w.log.messages, [rejected, outage, rejected, restored]);
  assert.deepEqual(
    events.names.filter((name) => /auth|outage|restored/.test(name)),
    ['fitz.auth.rejected', 'fitz.connection_outage', 'fitz.auth.rejected', 'fitz.connection_restored'],
  );
});

for (const kind of ['source', 'file']) {
  test(`a client with a token ${kind} keeps its session and lease across expiries, and logs nothing`, async (t) => {
    const { open, jwt, tick, log } = await world(t);
    const folder = mkdtempSync(join(tmpdir(), 'fitz-token-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const [tokenFile, lifeSeconds] = [join(folder, 'token'), 10];
    writeFileSync(tokenFile, jwt(lifeSeconds));
    const client = await open(kind === 'file' ? { tokenFile } : { token: () => jwt(lifeSeconds) });
    const lease = await client.lease.acquire('lease://a/b/c', { ttlMs: 600_000 });
    for (let second = 0; second < 5 * lifeSeconds; second++) {
      writeFileSync(tokenFile, jwt(lifeSeconds));
      await tick();
      // The first reply follows a TOKEN_NEEDED, and the second request follows the NEW_TOKEN.
      for (let i = 0; i < 2; i++) assert((await client.lease.query('lease://a/b/c')).held);
    }
    assert.deepEqual([client.status.sessions, lease.lost, log.lines], [1, undefined, []]);
  });
}

test('a short outage logs nothing, and a long one is logged at intervals until it ends', async (t) => {
  const { lines, messages } = captureLog(t);
  const { clock, broker } = await lockstep();
  let problem: Error | undefined;
  const token = (): Promise<string> => (problem ? Promise.reject(problem) : Promise.resolve(''));
  await using client = await connect(broker.url, { dial: broker.dial, clock, token });
  const lockOut = async (ms: number): Promise<void> => {
    problem = new Error(`the issuer rejects ${jwtWith([])}`);
    broker.cut();
    await clock.pass(ms);
  };
  const letIn = async (): Promise<void> => {
    problem = undefined;
    await clock.pass(outageLogAfterMs);
    assert.equal(client.status.state, 'ready');
  };
  for (let i = 0; i < 2; i++) {
    await lockOut(outageLogAfterMs - 1);
    await letIn();
  }
  assert.deepEqual(messages, []);
  await lockOut(outageLogIntervalMs);
  assert.deepEqual(messages, [outage]);
  assert.match(`${lines[0]}`, / count=\d+ error=".*token source: the issuer rejects \.\.\."$/);
  await clock.pass(outageLogIntervalMs);
  await letIn();
  assert.deepEqual(messages, [outage, outage, restored]);
});

test('a client that waits for its first session logs the outage, unless a hook or its calls get the errors', async (t) => {
  const { messages } = captureLog(t);
  const clock = new ManualClock();
  const url = 'fitz://broker';
  const options = { clock, dial: () => Promise.reject(new Error('down')) };
  const [giveUp, events]: [AbortController, string[]] = [new AbortController(), []];
  const hooks = { event: ({ name }: { name: string }) => void events.push(name) };
  const waiting = [{}, { hooks }].map((more) =>
    assert.rejects(connect(url, { ...options, ...more, waitForBroker: true, signal: giveUp.signal })),
  );
  await clock.pass(outageLogIntervalMs);
  giveUp.abort();
  await Promise.all(waiting);
  assert.deepEqual([messages, events.includes('fitz.connection_outage')], [[outage], true]);

  await using lazy = lazyClient(url, options);
  for (let i = 0; i < 2; i++) {
    await assert.rejects(notice(lazy).publish('notice://a/b', 'tea'), { code: 'conn.refused' });
    await clock.pass(outageLogIntervalMs);
  }
  assert.deepEqual(messages, [outage]);
  lazy.lease.observe('lease://a/b/*'); // it retries, and fails no call
  await clock.pass(outageLogAfterMs);
  assert.deepEqual(messages, [outage, outage]);
});

test('rejected notices are logged at a limited rate, and all are counted before a close returns', async (t) => {
  const { open, jwt, log } = await world(t);
  const client = await open({ token: jwt(600, ['notice://a/open#write']) });
  await Promise.all(Array.from({ length: 50 }, () => notice(client).publish('notice://a/shut', 'tea')));
  await client.close();
  assert.deepEqual(log.messages, [denied, denied]);
  assert.match(`${log.lines[0]}`, /route="notice:\/\/a\/shut" error=".*notice.unauthorized \(3009\)/);
  assert.match(`${log.lines[1]}`, / omitted=49$/);
});

test('the next publish to a denied route fails, for a limited number of routes and until a flush', async (t) => {
  const { open, jwt, log, clock } = await world(t);
  const client = await open({ token: jwt(600, ['notice://a/open#write']) });
  const notices = notice(client);
  const answered = (): Promise<void> => assert.rejects(notices.subscribe('notice://a/shut'));
  const routes = Array.from({ length: sdkRefusalsMax + 1 }, (_, i) => `notice://a/${i}`);
  await Promise.all(routes.map((route) => notices.publish(route, 'tea')));
  await answered();
  await notices.publish('notice://a/open', 'tea');
  await notices.publish(`notice://a/${sdkRefusalsMax}`, 'beyond the limit');
  await answered();
  const route = `notice://a/${sdkRefusalsMax - 1}`;
  await assert.rejects(notices.publish(route, 'tea'), { code: 'notice.unauthorized', outcome: 'rejected', route });
  assert.deepEqual(log.messages, [denied]);
  clock.block(queueLogIntervalMs);
  await notices.publish(route, 'sent again');
  assert.equal((await notices.flush()).find((refusal) => refusal.route === route)?.count, 2);
  assert.deepEqual(log.messages, [denied, denied]);
  await notices.publish(route, 'after the flush');
});
