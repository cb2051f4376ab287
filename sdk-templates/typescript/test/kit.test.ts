// How BrokerProcess finds fitzd, and applies a contract.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { BrokerProcess } from '@fitzwire/client/testing';
import { buildBroker, root } from './fitzd.js';

const binary = buildBroker('fitzd');
const contract = `contract: app
format: 1
types: {Job: {type: object, properties: {to: {type: string}}}}
queues: {jobs: {route: "queue://a/b/c", job: Job, policy: {max_attempts: 5}}}
`;

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'fitz-kit-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function put(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
}

/** Returns a project that has the SDK, and a function that starts a broker with its kit and returns all output. */
function newProject(t: TestContext): [string, (cwd: string, env?: object, type?: string) => string] {
  const project = newFolder(t);
  for (const name of ['package.json', 'dist/esm', 'dist/cjs']) {
    const source = fileURLToPath(new URL(`sdk-templates/typescript/${name}`, root));
    cpSync(source, join(project, 'node_modules/@fitzwire/client', name), { recursive: true });
  }
  const start = `BrokerProcess.start().then((b) => b.stop()).then(() => 'started', (e) => e.message).then(console.log)`;
  put(join(project, 'main.cjs'), `const { BrokerProcess } = require('@fitzwire/client/testing'); ${start}`);
  put(join(project, 'main.mjs'), `import { BrokerProcess } from '@fitzwire/client/testing'; ${start}`);
  const run = (cwd: string, env = {}, type = 'mjs'): string => {
    const { stdout, stderr } = spawnSync(process.execPath, [join(project, `main.${type}`)], { cwd, env });
    return `${stderr}${stdout}`.trim();
  };
  return [project, run];
}

function installBroker(folder: string, body: string): void {
  put(join(folder, 'node_modules/@fitzwire/broker/index.js'), `exports.fitzdPath = () => { ${body} };`);
}

test('the kit looks at FITZ_BROKER_BINARY, PATH, the package beside it and that of the working directory', (t) => {
  const [[project, run], elsewhere] = [newProject(t), newFolder(t)];
  assert.match(
    run(elsewhere),
    /^cannot run fitzd: install it with "npm install -D @fitzwire\/broker", .*install\.md.*$/,
  );
  installBroker(elsewhere, `return ${JSON.stringify(binary)}`);
  assert.equal(run(elsewhere), 'started');
  installBroker(project, `throw new Error('no build for this platform')`);
  for (const type of ['mjs', 'cjs']) assert.equal(run(elsewhere, {}, type), 'no build for this platform');
  symlinkSync(binary, join(elsewhere, 'fitzd'));
  assert.equal(run(elsewhere, { PATH: elsewhere }), 'started');
  assert.match(run(elsewhere, { PATH: elsewhere, FITZ_BROKER_BINARY: 'missing' }), /^cannot run missing/);

  // As in npm test, which puts the package's launcher on PATH.
  put(join(elsewhere, 'node_modules/.bin/fitzd'), '#!/bin/sh\nexit 1\n');
  assert.equal(run(project, { PATH: join(elsewhere, 'node_modules/.bin') }), 'started');

  put(join(project, 'fitz.contract.yaml'), contract);
  assert.match(run(project, { PATH: elsewhere }), /^fitz: BrokerProcess does not apply fitz.contract.yaml.*\nstarted$/);
});

test('a contract is applied before the start resolves, and a bad one fails it', async (t) => {
  const file = join(newFolder(t), 'app.yaml');
  put(file, contract);
  await using broker = await BrokerProcess.start({ binary, contract: file });
  await using client = await connect(broker.url);
  assert.equal((await queue(client).info('queue://a/b/c')).policy.maxAttempts, 5);
  put(file, contract.replace('max_attempts', 'max_attemps'));
  await assert.rejects(BrokerProcess.start({ binary, contract: file }), /max_attemps/);
});
