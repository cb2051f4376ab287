import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { connect } from '@fitzwire/client';
import { buildSync } from 'esbuild';
import { buildBroker, root, startBroker } from './fitzd.js';

const here = fileURLToPath(new URL('../../', import.meta.url));
const generated = fileURLToPath(new URL('../../../../generated/typescript/', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'fitz-package-'));
const project = join(folder, 'project');
const tools = join(here, 'node_modules', '.bin');
after(() => rmSync(folder, { recursive: true }));

function run(cwd: string, command: string, args: string[], env: NodeJS.ProcessEnv = {}): string {
  return execFileSync(command, args, { cwd, env: { ...process.env, ...env }, encoding: 'utf8' });
}

/** Starts a program of the project, which ends with the test at the latest. */
function start(t: TestContext, args: string[], env: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, args, {
    cwd: project,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => child.kill('SIGKILL'));
  const ended = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    line: async (): Promise<string> => (await lines.next()).value ?? 'the program has ended',
    async interrupt(): Promise<void> {
      child.kill('SIGINT');
      assert.deepEqual(await ended, [0, null]);
    },
  };
}

/** The blocks of TypeScript of a page. */
function blocks(page: string): string[] {
  return [...page.matchAll(/^```ts(?: run)?\n(.*?)^```$/gms)].map(([, text = '']) => text);
}

/** Makes a bundle for browsers of all that entries of the installed package export. */
function bundle(...entries: string[]): string {
  const stdin = { contents: entries.map((entry) => `export * from '${entry}';`).join(''), resolveDir: project };
  const built = buildSync({ stdin, bundle: true, minify: true, platform: 'browser', format: 'esm', write: false });
  return built.outputFiles.map(({ text }) => text).join('');
}

const options = {
  target: 'ES2022',
  lib: ['ES2022', 'ESNext.Disposable'],
  module: 'NodeNext',
  strict: true,
  skipLibCheck: false,
  types: ['node'],
  typeRoots: [join(here, 'node_modules', '@types')],
};

test('the package, installed into an empty folder, does what its README and its examples say', async (t) => {
  const tarball = run(join(here, '../..'), 'go', [
    'run',
    './internal/dev/cmd/sdktest',
    '--pack',
    folder,
    'typescript',
  ]).trim();
  run(folder, join(tools, 'publint'), ['--strict', tarball]);
  run(folder, join(tools, 'attw'), [tarball]); // also the resolution node10, which --module commonjs selects before TypeScript 6
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "type": "module", "private": true }');
  run(project, 'npm', ['install', '--silent', '--prefer-offline', tarball]);
  assert(!existsSync(join(project, 'node_modules/@opentelemetry/api')), 'the peer is optional');
  run(project, 'npm', ['install', '--silent', '--prefer-offline', '@opentelemetry/api']);

  const readme = blocks(readFileSync(join(generated, 'README.md'), 'utf8'));
  for (const [i, text] of readme.entries()) writeFileSync(join(project, `readme-${i}.ts`), text);
  cpSync(join(generated, 'examples'), project, { recursive: true });
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: options }));
  run(project, join(tools, 'tsc'), []);

  await using broker = await startBroker('fitzd');
  const env = { FITZ_URL: `fitz://${broker.addresses.tcp}`, FITZ_BROKER_BINARY: buildBroker('fitzd') };
  const isWorker = (text: string): boolean => text.includes('runUntilSignal');
  const outputs = readme.flatMap((text, i) =>
    isWorker(text) ? [] : [run(project, process.execPath, [`readme-${i}.js`], env)],
  );
  const worker = start(t, [`readme-${readme.findIndex(isWorker)}.js`], env);
  assert.equal(await worker.line(), 'mailing in en at attempt 1');
  await worker.interrupt();
  assert(outputs.some((output) => output.includes('the worker handles a job')));
  assert.match(outputs[0] ?? '', /^completed, total 6/);
  assert.match(run(project, process.execPath, ['readme-0.ts'], env), /^completed, total 6/); // without a compiler

  const first = readFileSync(join(here, 'test/packaged.ts'), 'utf8');
  const expectReport = (file: string, address: string): void => {
    const output = run(folder, process.execPath, [file], { FITZ_URL: address });
    const { job, record, entry, payload, lent } = JSON.parse(output);
    assert.match(job.id, /^\d+$/);
    assert.deepEqual([record.id, entry.value, entry.attachment.size, lent], [job.id, '9007199254740993', '1', false]);
    assert.match(payload, /"offset":0,/, 'a payload keeps its integers');
    assert.doesNotMatch(output, /s3cr3t|token/i);
  };

  await t.test('a program compiles as CommonJS, and can stringify every result', () => {
    mkdirSync(join(project, 'commonjs'));
    writeFileSync(join(project, 'commonjs/package.json'), '{}');
    writeFileSync(join(project, 'commonjs/first.ts'), first);
    const config = { compilerOptions: { ...options, module: 'CommonJS' } };
    writeFileSync(join(project, 'commonjs/tsconfig.json'), JSON.stringify(config));
    run(join(project, 'commonjs'), join(tools, 'tsc'), []);
    expectReport(join(project, 'commonjs/first.js'), broker.addresses.tcp);
  });

  await t.test("a program for browsers compiles without Node's types", () => {
    mkdirSync(join(project, 'web'));
    writeFileSync(join(project, 'web/page.ts'), `export { connect } from '@fitzwire/client';`);
    const web = { ...options, module: 'Preserve', lib: [...options.lib, 'DOM'], types: [], typeRoots: [] };
    writeFileSync(join(project, 'web/tsconfig.json'), JSON.stringify({ compilerOptions: web }));
    run(join(project, 'web'), join(tools, 'tsc'), []);
  });

  await t.test('a bundle for Node runs without node_modules, over TCP and WebSocket', () => {
    const stdin = { contents: first, loader: 'ts', resolveDir: project } as const;
    for (const format of ['esm', 'cjs'] as const) {
      const outfile = join(folder, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
      buildSync({ stdin, bundle: true, minify: true, platform: 'node', format, outfile });
      for (const address of [broker.addresses.tcp, `${broker.addresses.http}/ws`]) expectReport(outfile, address);
    }
  });

  await t.test("a bundle keeps the program's own workarounds for require and bigint", () => {
    const js = `import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      BigInt.prototype.toJSON = function () { return Number(this); };`;
    const stdin = { contents: first, loader: 'ts', resolveDir: project } as const;
    const outfile = join(folder, 'banner.mjs');
    buildSync({ stdin, bundle: true, platform: 'node', format: 'esm', banner: { js }, outfile });
    const { job, record } = JSON.parse(run(folder, process.execPath, [outfile], env));
    assert.deepEqual([typeof job.id, typeof record.id], ['number', 'number']);
  });

  await t.test('the browser bundle imports nothing of Node and has at most 41 KiB compressed', (t) => {
    const bytes = gzipSync(bundle('@fitzwire/client')).length;
    t.diagnostic(`${bytes} bytes with gzip`);
    assert(bytes <= 41 * 1024);
  });

  await t.test('only a bundle that imports notices has their code', () => {
    const without = bundle('@fitzwire/client');
    const both = bundle('@fitzwire/client', '@fitzwire/client/notice');
    for (const mark of [
      'notice.publish',
      'notice.subscribe"',
      'notice.flush',
      'concreteRoute',
      'all notices',
      '"gap"',
    ]) {
      assert(both.includes(mark) && !without.includes(mark), mark);
    }
  });

  await t.test('only a bundle that imports calls has their code', () => {
    const without = bundle('@fitzwire/client', '@fitzwire/client/notice');
    const both = bundle('@fitzwire/client', '@fitzwire/client/rpc');
    for (const mark of ['rpc.call', 'rpc.serve', 'callId'])
      assert(both.includes(mark) && !without.includes(mark), mark);
  });

  await t.test('only a bundle that imports a durable domain has its code', () => {
    const marks = { kv: 'kv.begin', queue: 'queue.send', stream: 'stream.begin', schedule: 'schedule.create' };
    for (const [domain, mark] of Object.entries(marks)) {
      const others = ['notice', 'rpc', ...Object.keys(marks)].filter((name) => name !== domain);
      const without = bundle('@fitzwire/client', ...others.map((name) => `@fitzwire/client/${name}`));
      assert(bundle(`@fitzwire/client/${domain}`).includes(mark) && !without.includes(mark), mark);
    }
  });

  await t.test('only a bundle that imports queues has their service', () => {
    const mark = 'consumerFailed';
    assert(bundle('@fitzwire/client/queue').includes(mark) && !bundle('@fitzwire/client').includes(mark));
  });

  await t.test('only a bundle that imports commits has their code', () => {
    const without = bundle(...['', '/kv', '/queue', '/stream'].map((entry) => `@fitzwire/client${entry}`));
    assert(bundle('@fitzwire/client/commit').includes('commit_parts_max') && !without.includes('commit_parts_max'));
  });

  await t.test('only a bundle that imports typed handles or OpenTelemetry has their code', () => {
    const without = bundle(
      ...['', '/notice', '/rpc', '/kv', '/queue', '/stream'].map((one) => `@fitzwire/client${one}`),
    );
    for (const [entry, mark] of Object.entries({ typed: 'withRejectUndecodable', otel: 'opentelemetry' })) {
      assert(bundle(`@fitzwire/client/${entry}`).includes(mark) && !without.includes(mark), mark);
    }
  });

  await t.test('the example of typed payloads runs', () => {
    assert.equal(run(project, process.execPath, ['typed.js'], env), 'completed, total 6\n');
  });

  await t.test('the example of telemetry runs', () => {
    assert.match(run(project, process.execPath, ['telemetry.js'], env), /^holding /);
  });

  await t.test('another leader goes on', async (t) => {
    await using client = await connect(env.FITZ_URL);
    const first = start(t, ['leader.js'], env);
    assert.match(await first.line(), /^leading /);
    const second = start(t, ['leader.js'], env);
    while ((await client.lease.query('lease://demo/leaders/report')).pendingWaiters === 0);
    await first.interrupt();
    assert.match(await second.line(), /^leading /);
    await second.interrupt();
  });

  await t.test('a fleet shares evenly', async (t) => {
    await using client = await connect(env.FITZ_URL);
    const observer = client.lease.observe('lease://demo/fleet/*');
    const names = ['one', 'two'];
    const workers = names.map((name) => start(t, ['balance.js', name], env));
    for (const worker of workers) assert.match(await worker.line(), /has joined/);
    for await (const _ of observer.changes()) {
      const owners = [...(observer.snapshot() ?? [])].map(({ ownerId }) => ownerId);
      if (owners.length === 60 && names.every((name) => owners.filter((owner) => owner === name).length >= 27)) break;
    }
    for (const worker of workers) await worker.interrupt();
  });
});

test('the manifest that npm reads from a git URL describes the same package', () => {
  const manifest = (name: string) => JSON.parse(readFileSync(new URL(name, root), 'utf8'));
  const [fromGit, packed] = [manifest('package.json'), manifest('generated/typescript/package.json')];
  const peers = ['peerDependencies', 'peerDependenciesMeta'];
  for (const key of ['name', 'version', 'license', 'type', 'sideEffects', 'engines', 'dependencies', ...peers]) {
    assert.deepEqual(fromGit[key], packed[key], key);
  }
  for (const key of ['main', 'types', 'typesVersions']) {
    assert.equal(
      JSON.stringify(fromGit[key]),
      JSON.stringify(packed[key]).replaceAll('dist/', 'generated/typescript/dist/'),
    );
  }
  const moved = JSON.stringify(packed.exports).replaceAll('./dist/', './generated/typescript/dist/');
  const { './*': anyClient, ...exports } = fromGit.exports;
  for (const subpath of Object.keys(packed.exports)) {
    exports[subpath] ??= JSON.parse(JSON.stringify(anyClient).replaceAll('*', subpath.slice('./'.length)));
  }
  assert.equal(JSON.stringify(exports), moved);
  for (const [name, version] of Object.entries(fromGit.devDependencies)) {
    assert.equal(version, packed.devDependencies[name], name);
  }
  assert.match(packed.dependencies.ws, /^\^/, 'an exact version would keep users from security fixes');
});
