// A program runs as a child, and this process passes its signals and exit status through. process.execve does not
// exist on Windows, and would leave nobody to watch npm's shell.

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

/** Matches a script of npm or npx whose last command is one of this package's, and is not put in the background. */
const foregroundScript = /(^|&&|;)\s*['"]?(fitzd|fitz|broker)['"]?(\s[^&;]*)?$/;

/**
 * Calls stop once the shell that npm has started this process with is gone. npm passes SIGTERM only to that shell, and
 * dash, the sh of Debian and Ubuntu, dies without passing it on.
 * @param {() => void} stop
 * @returns {void}
 */
function watchNpmShell(stop) {
  if (!foregroundScript.test(process.env.npm_lifecycle_script ?? '')) return;
  const shell = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === shell) return;
    clearInterval(timer);
    stop();
  }, 100);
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
  let stopping = false;
  // Listen first, so that no signal finds the child running and this process unprepared.
  for (const signal of signals) process.on(signal, () => fromKeyboard(signal) || child.kill(signal));
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping = true));
  // A signal to the whole process group ends the shell too, and a second one would cut the child's drain short.
  if (!windows) watchNpmShell(() => stopping || child.kill('SIGTERM'));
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
