// Says which format each build has: the package itself is ESM. Bundlers read sideEffects from the nearest manifest.
import { writeFileSync } from 'node:fs';

for (const [folder, type] of [
  ['esm', 'module'],
  ['cjs', 'commonjs'],
]) {
  const manifest = JSON.stringify({ type, sideEffects: false });
  writeFileSync(new URL(`../dist/${folder}/package.json`, import.meta.url), `${manifest}\n`);
}
