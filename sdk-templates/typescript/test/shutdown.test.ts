// How real processes end: signals, and an exit with messages in an outbox.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { startBroker } from './fitzd.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const client = await connect(url);
after(() => client.close().finally(broker.stop));

function node(t: TestContext, ...args: string[]) {
  const child = spawn(process.execPath, args, {
    cwd: new URL('..', import.meta.url),
    env: { ...process.env, FITZ_URL: url },
  });
  t.after(() => child.kill('SIGKILL'));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return { child, exit: once(child, 'exit'), log: text(child.stderr), line: async () => (await lines.next()).value };
}

function program(t: TestContext, body: string) {
  const head = `import { connect } from '@fitzwire/client'; import { queue } from '@fitzwire/client/queue';`;
  return node(t, '--input-type=module', '-e', `${head} const client = await connect(); ${body}`);
}

async function left(route: string): Promise<string[]> {
  const all: string[] = [];
  for await (const { state, attempts } of queue(client).peek(route)) all.push(`${state} ${attempts}`);
  return all;
}

test('the example worker finishes its job after SIGTERM', async (t) => {
  const route = 'queue://shop/mail/welcome';
  await queue(client).send(route, 'ada');
  const worker = node(t, 'examples/worker.js');
  assert.equal(await worker.line(), 'mailing ada');
  worker.child.kill('SIGTERM');
  assert.equal(await worker.line(), 'mailed ada');
  assert.deepEqual(await worker.exit, [0, null]);
  assert.deepEqual(await left(route), []);
});

test('a second signal closes the client, and releases the job of a handler that hangs', async (t) => {
  const route = 'queue://shop/mail/hangs';
  await queue(client).send(route, '');
  const worker = program(
    t,
    `await queue(client).consume('${route}', () => new Promise(() => console.log('started')));
    await client.runUntilSignal();
    console.log(client.status.state, process.listenerCount('SIGINT'), process.listenerCount('SIGTERM'));`,
  );
  assert.equal(await worker.line(), 'started');
  worker.child.kill('SIGTERM');
  worker.child.kill('SIGINT');
  assert.equal(await worker.line(), 'closed 0 0');
  assert.deepEqual(await worker.exit, [0, null]);
  assert.deepEqual(await left(route), ['ready 0']);
});

test('Ctrl-Break drains the client, whose leader finishes under its lease', async (t) => {
  // Only Windows can send the signal, so the program emits its event, as Node does there.
  const leader = program(
    t,
    `const route = 'lease://shop/leaders/break';
    await queue(client).consume('queue://shop/idle/jobs', () => {});
    const ended = client.runUntilSignal();
    await client.lease.run(route, { ttlMs: 60_000 }, async (_, signal) => {
      await new Promise((resolve) => { signal.onabort = resolve; process.emit('SIGBREAK'); });
      console.log('held', (await client.lease.query(route)).held);
    }).catch((error) => console.log(error.reason));
    await ended;
    console.log(client.status.state, process.listenerCount('SIGBREAK'));`,
  );
  const lines = [await leader.line(), await leader.line(), await leader.line()];
  assert.deepEqual(
    [lines, await leader.exit],
    [
      ['held true', 'client_closed', 'closed 0'],
      [0, null],
    ],
  );
});

test('an exit logs what an outbox still holds, and fails', async (t) => {
  const producer = program(t, `void queue(client).outbox('queue://shop/mail/exit').put('a'); process.exit();`);
  assert.match(await producer.log, /^fitz: outbox abandoned messages: route=".*exit" count=1 .*exiting"$/m);
  assert.deepEqual(await producer.exit, [1, null]);
});

test('waiting for a signal with nothing to run is logged (Q-35)', async (t) => {
  const warning = 'fitz: waiting for a signal, but no consumer or RPC worker is running\n';
  for (const [start, log] of [
    ['', warning],
    [`await queue(client).consume('queue://shop/idle/jobs', () => {});`, ''],
    [`await (await import('@fitzwire/client/rpc')).rpc(client).serve('rpc://shop/idle/calls', () => '');`, ''],
  ]) {
    const worker = program(
      t,
      `${start} const ended = client.runUntilSignal(); process.kill(process.pid); await ended;`,
    );
    assert.deepEqual([await worker.exit, await worker.log], [[0, null], log]);
  }
});
