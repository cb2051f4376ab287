// Node 20 has no exec, so a program runs as a child, and this process passes its signals and exit status through.

const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const { isatty } = require('node:tty');

const windows = process.platform === 'win32';

/** @type {NodeJS.Signals[]} */
const signals = windows ? ['SIGINT', 'SIGBREAK'] : ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'];

/**
 * Reports whether the child gets a signal from the keyboard too. A second copy would make fitzd skip its drain.
 * @param {NodeJS.Signals} signal
 * @returns {boolean}
 */
function fromKeyboard(signal) {
  return windows || (isatty(0) && (signal === 'SIGINT' || signal === 'SIGQUIT'));
}

/**
 * Kills the child if this process is killed, because SIGKILL cannot be forwarded. The watchdog's input closes when
 * this process dies. Windows needs no watchdog: there, Node's children die with it.
 * @param {import('node:child_process').ChildProcess} child
 * @returns {void}
 */
function killWithParent(child) {
  const watchdog = spawn('/bin/sh', ['-c', `read -r _; kill -KILL ${child.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  watchdog.on('error', (error) => console.error(`SIGKILL will not reach process ${child.pid}: ${error.message}`));
  child.prependListener('exit', () => watchdog.kill('SIGKILL'));
}

/**
 * Runs the program that find returns with this process's arguments.
 * @param {() => string} find
 * @returns {void}
 */
exports.run = (find) => {
  /** @param {unknown} error */
  const fail = (error) => {
    console.error(error instanceof Error ? error.message : error);
    process.exit(1);
  };
  /** @type {import('node:child_process').ChildProcess} */
  let child;
  // Listen first, so that no signal finds the child running and this process unprepared.
  for (const signal of signals) process.on(signal, () => fromKeyboard(signal) || child.kill(signal));
  try {
    child = spawn(find(), process.argv.slice(2), { stdio: 'inherit' });
  } catch (error) {
    return fail(error);
  }
  child.on('error', fail);
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code);
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    process.exit(128 + constants.signals[signal]); // Node ignores some signals, such as SIGPIPE
  });
  if (!windows && child.pid !== undefined) killWithParent(child);
};
