// Builds the package before npm packs it or installs its folder. For a folder outside the project npm only makes a
// link, and installs none of the dependencies that the build and the package need.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

const folder = new URL('..', import.meta.url);
const manifest = JSON.parse(readFileSync(new URL('package.json', folder), 'utf8'));

// The outer npm passes its options on in the environment, so the flags undo those that would skip or move the work.
// Standard output is left to the outer npm, whose caller may parse it.
function npm(...args) {
  const here = ['--prefix=.', '--global=false', '--dry-run=false', '--ignore-scripts'];
  const options = { cwd: folder, stdio: ['ignore', 2, 2], shell: process.platform === 'win32' };
  execFileSync('npm', [...args, ...here], options);
}

const needed = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
if (!needed.every((name) => existsSync(new URL(`node_modules/${name}`, folder)))) {
  npm('install', '--include=dev', '--include=optional', '--no-package-lock', '--no-audit', '--no-fund');
}
npm('run', 'build');
