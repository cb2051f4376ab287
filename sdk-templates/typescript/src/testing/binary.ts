// Finds fitzd for BrokerProcess. Static imports of Node's modules would keep the test kit out of browser bundles.

export const binaryVariable = 'FITZ_BROKER_BINARY';

/** The SDK does not depend on it. The type keeps compilers and bundlers from resolving it. */
const brokerPackage: string = '@fitzwire/broker';

interface BrokerPackage {
  fitzdPath(): string;
}

/** Returns the program that FITZ_BROKER_BINARY names, else fitzd on PATH, else that of the package @fitzwire/broker. */
export async function findBinary(): Promise<string> {
  const named = process.env[binaryVariable];
  if (named) return named;
  const { join, sep } = process.getBuiltinModule('node:path');
  const onPath = findOnPath();
  if (onPath !== undefined) {
    // Package managers put the package's launcher on PATH. Killing that would not wait for the broker itself.
    const target = process.getBuiltinModule('node:fs').realpathSync(onPath);
    return (target.split(sep).includes('node_modules') ? requireFrom(target)?.fitzdPath() : undefined) ?? onPath;
  }
  const installed = (await importBesideKit()) ?? requireFrom(join(process.cwd(), 'package.json'));
  if (installed !== undefined) return installed.fitzdPath();
  const build = 'build that package in a clone of Fitz as docs/operating/install.md describes';
  const others = `put fitzd on PATH or set ${binaryVariable} to its path`;
  throw new Error(`cannot run fitzd: install it with "npm install -D ${brokerPackage}", ${build}, ${others}`);
}

function findOnPath(): string | undefined {
  const { delimiter, resolve } = process.getBuiltinModule('node:path');
  const name = process.platform === 'win32' ? 'fitzd.exe' : 'fitzd';
  const folders = process.env.PATH?.split(delimiter) ?? [];
  return folders.map((folder) => resolve(folder, name)).find(isProgram);
}

function isProgram(path: string): boolean {
  const fs = process.getBuiltinModule('node:fs');
  try {
    fs.accessSync(path, fs.constants.X_OK);
    return fs.statSync(path).isFile();
  } catch {
    return false;
  }
}

function importBesideKit(): Promise<BrokerPackage | undefined> {
  return import(/* webpackIgnore: true */ /* @vite-ignore */ brokerPackage).catch(ignoreMissing);
}

function requireFrom(file: string): BrokerPackage | undefined {
  try {
    return process.getBuiltinModule('node:module').createRequire(file)(brokerPackage);
  } catch (error) {
    return ignoreMissing(error);
  }
}

/** Throws any error but that of a package which is not installed. */
function ignoreMissing(error: unknown): undefined {
  if (!(error as NodeJS.ErrnoException).code?.endsWith('MODULE_NOT_FOUND')) throw error;
}
