// What an editor shows of the package speaks to its users. The test reads the built declarations of every exported name,
// and of every type that those mention.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const root = new URL('../../', import.meta.url);

/** A rule id such as Q-31, or a file of the specification. A contract is the user's file. */
const internalReference = /\b(?!CRC-|SHA-|UTF-)[A-Z]{1,3}-\d{2,3}\b|\b(?!contract\.)\w+\.(md|yaml)\b/g;

/** A top-level statement of a declaration file, with its comment. */
const statement = /^(?:\/\*\*[\s\S]*?\*\/\n)?(\w.*(?:\n[ }\]].*)*)/gm;

/** Collects the declarations that a module has under a name, or with `*` all that it exports, and what they mention. */
function collect(module: URL, name: string, found: Map<string, string>): void {
  const key = `${module.href.slice(root.href.length)} ${name}`;
  if (found.has(key)) return;
  found.set(key, '');
  const source = readFileSync(module, 'utf8');
  if (name === '*') found.set(key, /^\/\*\*[\s\S]*?@module/.exec(source)?.[0] ?? '');
  for (const [text, code = ''] of source.matchAll(statement)) {
    const [, list, from] = /^(?:import|export) (?:type )?(\*|\{.*\})(?: from '(.*)')?;/.exec(code) ?? [];
    const all = name === '*' && code.startsWith('export');
    if (list === undefined) {
      if (!all && /\b(?:class|const|function|interface|type) (\w+)/.exec(code)?.[1] !== name) continue;
      found.set(key, found.get(key) + text);
      const mentioned = code.replace(/\/\*[\s\S]*?\*\/|'[^']*'/g, '').match(/\b\w+\b(?![?:(])/g);
      for (const word of new Set(mentioned)) collect(module, word, found);
    } else if (from === undefined || from.startsWith('.')) {
      const target = from === undefined ? module : new URL(from.replace(/js$/, 'd.ts'), module);
      if (list === '*') collect(target, name, found);
      for (const [, original = '', alias = original] of list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g)) {
        if (all || alias === name) collect(target, original, found);
      }
    }
  }
}

test('the public documentation has no rule ids', () => {
  const manifest = readFileSync(new URL('package.json', root), 'utf8');
  const generated = readdirSync(new URL('dist/esm/gen/', root)).filter((file) => file.endsWith('_client.d.ts'));
  const entries = [
    ...(manifest.match(/dist\/esm\/[\w/]+\.d\.ts/g) ?? []),
    ...generated.map((file) => `dist/esm/gen/${file}`),
  ];
  const found = new Map<string, string>();
  for (const entry of entries) collect(new URL(entry, root), '*', found);
  assert.match(found.get('dist/esm/gen/options.d.ts ConsumeOptions') ?? '', /How many handlers/);
  assert.match(found.get('dist/esm/gen/lease.d.ts LeaseItem') ?? '', /ownerId/, 'a type that is only mentioned');
  const references = [...found].flatMap(
    ([key, text]) => text.match(internalReference)?.map((id) => `${key}: ${id}`) ?? [],
  );
  assert.deepEqual(references, []);
});
