// The package @fitzwire/broker. Its programs are in one optional dependency for each platform, of which the package
// manager installs the one that fits.

const { existsSync, readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

/**
 * Returns the path of a program, or throws an error of one line that says how to get it.
 * @param {string} program
 * @returns {string}
 */
function find(program) {
  /** @type {{ name: string, version: string, optionalDependencies: Record<string, string> }} */
  const { name, version, optionalDependencies } = JSON.parse(readFileSync(join(__dirname, 'package.json'), 'utf8'));
  const platform = `${process.platform}-${process.arch}`;
  const carrier = `${name}-${platform}`;
  if (!(carrier in optionalDependencies)) {
    throw new Error(
      `${name} ${version} has no ${program} for ${platform}: ` +
        'run "./task build" in a clone of Fitz, which needs Go, and put its bin folder on PATH',
    );
  }
  let folder;
  try {
    folder = dirname(require.resolve(`${carrier}/package.json`));
  } catch (cause) {
    // Either optional dependencies were omitted, or node_modules or the lock file comes from another platform.
    throw new Error(
      `${program} is in the package ${carrier}, which is not installed: run "npm install --include=optional" on ` +
        'this platform, and if that does not help, delete node_modules and package-lock.json first',
      { cause },
    );
  }
  const path = join(folder, 'bin', process.platform === 'win32' ? `${program}.exe` : program);
  if (!existsSync(path)) {
    throw new Error(`the package ${carrier} has lost its ${program}: delete node_modules and run "npm install"`);
  }
  return path;
}

exports.fitzdPath = () => find('fitzd');
exports.fitzPath = () => find('fitz');
