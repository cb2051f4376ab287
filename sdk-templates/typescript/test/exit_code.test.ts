// A process whose worker has failed unobserved exits with code 1. The processes and the broker are real.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { tokenBackoff } from '../src/gen/defaults.js';
import { Control } from './control_port.js';
import { startBroker } from './fitzd.js';
import { jwtWith, startTokenBroker } from './jwt.js';

/** Starts a program with a client whose clock moves only to reconnect. The program calls `ready` once it works. */
function launch(t: TestContext, url: string, token: string, body: string) {
  const program = `
    import { once } from 'node:events';
    import { createServer } from 'node:http';
    import { connect } from '@fitzwire/client';
    import { queue } from '@fitzwire/client/queue';
    import { rpc } from '@fitzwire/client/rpc';
    import { stream } from '@fitzwire/client/stream';
    import { ManualClock } from '@fitzwire/client/testing';
    const [clock, failure, name] = [new ManualClock(), Promise.withResolvers(), 'a/b/p' + process.pid];
    function event({ name }) {
      if (name === 'fitz.connection_lost') setImmediate(() => clock.advance(${tokenBackoff.capMs}));
      if (name === 'fitz.queue.consumer_failed') failure.resolve();
    }
    const client = await connect('${url}', { clock, token: '${token}', hooks: { event } });
    const consume = () => queue(client).consume('queue://' + name, () => {});
    const serve = () => rpc(client).serve('rpc://' + name, () => '');
    const closed = () => Array.fromAsync(client.statusChanges());
    const ready = () => console.log('ready');
    ${body}`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  t.after(() => child.kill());
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code], log]) => ({ code, log }));
  return { ready: Promise.race([once(child.stdout, 'data'), ended]), ended };
}

/** Asserts the exit code, and that only the SDK's own code is explained in the log. */
function assertEnd({ code, log }: { code: number; log: string }, expected: number, error: string): void {
  assert.equal(code, expected, log);
  assert.match(log, expected === 1 ? new RegExp(`^fitz: the exit code is 1, .*${error}.*\n$`) : /^$/);
}

const afterExpiry: Record<string, [code: number, body: string]> = {
  'an unobserved consumer': [1, 'await consume(); ready();'],
  'an unobserved RPC worker': [1, 'await serve(); ready();'],
  'a server that still answers': [
    1,
    `const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
    await consume(); ready(); await closed();
    await fetch('http://127.0.0.1:' + server.address().port);
    server.close();`,
  ],
  'an exit without a code': [1, 'await consume(); ready(); await closed(); process.exit();'],
  'a wait for one of the workers': [
    0,
    'await serve(); const worker = await consume(); ready(); await worker.wait().catch(() => {});',
  ],
  'a late runUntilSignal': [
    0,
    'await serve(); ready(); await closed(); await client.runUntilSignal().catch(() => {});',
  ],
  'workers that had ended, or never started': [
    0,
    `await (await consume()).drain(); await (await serve()).drain(); ready(); await closed();
    await Promise.allSettled([consume(), serve()]);`,
  ],
  'a chosen code': [3, 'await consume(); process.exitCode = 3; ready();'],
  'a chosen code of zero': [0, 'await consume(); ready(); await closed(); process.exit(0);'],
};

test('the exit code after a fixed JWT has expired', async (t) => {
  await using broker = await startTokenBroker('fitzd-test');
  const control = new Control(Number(broker.addresses.control.split(':').at(-1)));
  using _ = { [Symbol.dispose]: () => control.close() };
  const token = jwtWith(['queue://**#*', 'rpc://**#*'], Date.parse('2030-01-01T00:00:02Z') / 1000);
  const cases = Object.entries(afterExpiry).map(([name, [code, body]]) => {
    return { name, code, ...launch(t, `fitz://${broker.addresses.tcp}`, token, body) };
  });
  await Promise.all(cases.map(({ ready }) => ready));
  for (let second = 0; second < 10; second++) await control.advance(1000);
  for (const { name, code, ended } of cases) {
    await t.test(`is ${code} for ${name}`, async () => assertEnd(await ended, code, 'token expired'));
  }
});

test('the exit code after the stream consumer of a worker was deleted', async (t) => {
  await using broker = await startBroker('fitzd');
  for (const [code, last] of [
    [1, 'client.close()'],
    [0, 'worker.wait().catch(() => client.close())'],
  ] as const) {
    const body = `
      const worker = await stream(client).consume('stream://' + name, 'queue://' + name, () => {});
      await stream(client).deleteConsumer('queue://' + name);
      await failure.promise;
      await ${last};`;
    const { ended } = launch(t, `fitz://${broker.addresses.tcp}`, '', body);
    await t.test(`is ${code} after ${last}`, async () => assertEnd(await ended, code, 'consumer_not_found'));
  }
});
