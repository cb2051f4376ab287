// A process whose worker has failed unnoticed must not report success, or its supervisor would not restart it.

import { log } from './core/log.js';
import type { WorkerFailures } from './core/platform.js';

/** Those that contain an error. They share one listener, because Node warns of more than ten. */
const failing = new Set<UnobservedFailures>();

/** Decides only at the exit, because until then the program can await the worker or choose a code. */
function onExit(code: number): void {
  if (code !== 0 || process.exitCode !== undefined) return;
  process.exitCode = 1;
  const [first] = failing;
  log('error', 'the exit code is 1, because a worker has failed and nothing awaited it', { error: first?.error });
}

/** The errors that have stopped a client's workers, until the program gets them. They make the exit code 1. */
export class UnobservedFailures implements WorkerFailures {
  readonly #errors: Set<unknown> = new Set();

  /** The earliest one. */
  get error(): unknown {
    return this.#errors.values().next().value;
  }

  add(error: unknown): void {
    this.#errors.add(error);
    if (failing.size === 0) process.on('exit', onExit);
    failing.add(this);
  }

  delete(error: unknown): void {
    this.#errors.delete(error);
    if (this.#errors.size === 0) this.clear();
  }

  clear(): void {
    this.#errors.clear();
    failing.delete(this);
    if (failing.size === 0) process.off('exit', onExit);
  }
}
