// Builds and runs the programs in frameworks/, with the built SDK. It is not a unit test: ./task test:frameworks.
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { root } from './fitzd.js';
import { lateBroker } from './late_broker.js';

const sdk = fileURLToPath(new URL('sdk-templates/typescript', root));
const project = fileURLToPath(new URL('.task/frameworks', root));
const next = 'node_modules/next/dist/bin/next';
const route = 'queue://acme/web/reports';

function optionsFor(url: string) {
  return { cwd: project, env: { ...process.env, FITZ_URL: url, PORT: '0', NEXT_TELEMETRY_DISABLED: '1' } };
}

async function run(program: string, args: string[], url = ''): Promise<void> {
  await promisify(execFile)(program, args, optionsFor(url)).catch((error) => assert.fail(error + error.stdout));
}

before(async () => {
  for (const app of ['express', 'next']) rmSync(join(project, app), { recursive: true, force: true });
  cpSync(join(sdk, 'frameworks'), project, { recursive: true });
  const [wanted, installed] = [readFileSync(join(project, 'package-lock.json')), join(project, 'node_modules/.wanted')];
  if (!existsSync(installed) || !wanted.equals(readFileSync(installed))) {
    await run('npm', ['ci', '--no-audit', '--no-fund', '--ignore-scripts']);
    writeFileSync(installed, wanted);
  }
  // A copy, because bundlers treat a linked package as the app's own source.
  const copy = join(project, 'node_modules/@fitzwire/client');
  rmSync(copy, { recursive: true, force: true });
  for (const name of ['package.json', 'dist/esm', 'dist/cjs']) {
    cpSync(join(sdk, name), join(copy, name), { recursive: true });
  }
  await run('node_modules/.bin/tsc', ['-p', 'express']);
});

function start(t: TestContext, url: string, ...args: string[]): ChildProcess {
  const child = spawn(process.execPath, args, { ...optionsFor(url), stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  t.after(async () => {
    child.kill();
    await exited;
  });
  return child;
}

/** Starts a web server, and returns it with the URL of its reports. */
async function serve(t: TestContext, url: string, ...args: string[]): Promise<[ChildProcess, string]> {
  const server = start(t, url, ...args);
  let output = '';
  const port = await new Promise((resolve, reject) => {
    server.once('exit', () => reject(new Error(output)));
    server.stdout?.on('data', (data) => {
      output += data;
      const found = /(?:port: |127\.0\.0\.1:)(\d+)\D/.exec(output);
      if (found) resolve(found[1]);
    });
  });
  return [server, `http://127.0.0.1:${port}/reports`];
}

async function ask(url: string, body?: unknown): Promise<[number, { id?: string }]> {
  const post = { method: 'POST', body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  const response = await fetch(url, body === undefined ? {} : post);
  return [response.status, await response.json()];
}

/** Uses an app whose broker is down at first. */
async function use(t: TestContext, broker: Awaited<ReturnType<typeof lateBroker>>, reports: string): Promise<void> {
  const report = { pages: ['green tea', 'milk'] };
  assert.deepEqual(await ask(`${reports}/abc`), [400, { error: 'config.invalid' }]);
  assert.equal(broker.connections, 0);
  assert.deepEqual(await ask(reports, report), [503, { error: 'conn.refused' }]);

  Object.assign(broker, { up: true, connections: 0 });
  const started = await Promise.all([1, 2, 3].map(() => ask(reports, report)));
  const worker = start(t, broker.directUrl, 'express/worker.js');
  for (const [status, { id }] of started) {
    assert.deepEqual([status, typeof id], [202, 'string']);
    let shown = await ask(`${reports}/${id}`);
    while ('state' in shown[1] && shown[1].state === 'ready') shown = await ask(`${reports}/${id}`);
    assert.deepEqual(shown, [200, { state: 'completed', result: { words: 3 } }]);
  }
  assert.deepEqual(await ask(`${reports}/987654321`), [404, { state: 'unknown' }]);
  assert.equal(broker.connections, 1);
  worker.kill();
  assert.deepEqual(await once(worker, 'exit'), [0, null]);
}

test('Express starts without a broker, and answers a request in flight after SIGTERM', async (t) => {
  await using broker = await lateBroker();
  const [server, reports] = await serve(t, broker.url, 'express/server.js');
  await use(t, broker, reports);

  await using client = await connect(broker.directUrl);
  const id = await queue(client).send(route, '{}', { keepFinishedMs: 60_000 });
  const asked = broker.nextRequest();
  const shown = ask(`${reports}/${id}`);
  await asked;
  const exited = once(server, 'exit');
  server.kill();
  await queue(client).cancel(route, id);
  assert.deepEqual(await shown, [200, { state: 'cancelled' }]);
  assert.deepEqual(await exited, [0, null]);
});

test('next build needs no broker, and its server connects on first use', async (t) => {
  await using broker = await lateBroker();
  await run(process.execPath, [next, 'build', 'next'], broker.url);
  const [server, reports] = await serve(t, broker.url, next, 'start', 'next', '--hostname=127.0.0.1', '--port=0');
  await use(t, broker, reports);
  server.kill();
  await once(server, 'exit');
});

test('a hot reload keeps the connection', async (t) => {
  await using broker = await lateBroker();
  broker.up = true;
  const [, reports] = await serve(t, broker.url, next, 'dev', 'next', '--hostname=127.0.0.1', '--port=0');
  assert.equal((await ask(reports, { pages: [] }))[0], 202);

  const module = join(project, 'next/lib/fitz.ts');
  writeFileSync(module, readFileSync(module, 'utf8').replace(route, `${route}2`));
  await using client = await connect(broker.directUrl);
  // Next.js announces no reload, so the test asks until the edited route gets a job.
  while ((await queue(client).receive(`${route}2`)).length === 0) {
    assert.equal((await ask(reports, { pages: [] }))[0], 202);
    await setTimeout(50);
  }
  assert.equal(broker.connections, 1);
});
