import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startBroker } from './fitzd.js';

const here = fileURLToPath(new URL('../../', import.meta.url));
const generated = fileURLToPath(new URL('../../../../generated/typescript/', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'fitz-package-'));
const project = join(folder, 'project');
const tools = join(here, 'node_modules', '.bin');
after(() => rmSync(folder, { recursive: true }));

function run(cwd: string, command: string, args: string[], env: NodeJS.ProcessEnv = {}): string {
  return execFileSync(command, args, { cwd, env: { ...process.env, ...env }, encoding: 'utf8' });
}

/** The blocks of TypeScript of a page, and whether they are to be run. */
function blocks(page: string): { text: string; runs: boolean }[] {
  return [...page.matchAll(/^```ts( run)?\n(.*?)^```$/gms)].map(([, runs, text = '']) => ({
    text,
    runs: runs !== undefined,
  }));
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

test('the package, installed into an empty folder, does what its README and its examples say', async () => {
  const tarball = run(join(here, '../..'), 'go', ['run', './tools/cmd/sdktest', '--pack', folder, 'typescript']).trim();
  run(folder, join(tools, 'publint'), ['--strict', tarball]);
  run(folder, join(tools, 'attw'), ['--profile', 'node16', tarball]); // node10 is the resolution of older versions of Node
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "type": "module", "private": true }');
  run(project, 'npm', ['install', '--silent', '--prefer-offline', tarball, '@opentelemetry/api']);

  const readme = blocks(readFileSync(join(generated, 'README.md'), 'utf8'));
  for (const [i, { text }] of readme.entries()) writeFileSync(join(project, `readme-${i}.ts`), text);
  cpSync(join(generated, 'examples'), project, { recursive: true });
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: options }));
  run(project, join(tools, 'tsc'), []);

  await using broker = await startBroker('fitzd');
  const env = { FITZ_URL: `fitz://${broker.addresses.tcp}` };
  const outputs = readme.flatMap(({ runs }, i) =>
    runs ? [run(project, process.execPath, [`readme-${i}.js`], env)] : [],
  );
  assert(outputs.length >= 3);
  assert.match(outputs[0] ?? '', /^holding lease:\/\/acme\/renderers\/1 as .+\nlease:\/\/acme\/renderers\/1 /);
});
