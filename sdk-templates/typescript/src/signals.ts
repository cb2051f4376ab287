// The end of a process: signals, and an exit with open clients.

import { Deferred, onAbort } from './base/clock.js';
import { failure } from './base/failures.js';
import type { Engine } from './core/engine.js';
import { log } from './core/log.js';
import { QueueService } from './queue/service.js';
import type { RpcService } from './rpc/service.js';
import { close, drain } from './shutdown.js';

/** SIGBREAK is Ctrl-Break on Windows, with which `fitz` stops its children. Elsewhere it never arrives. */
const signals = ['SIGTERM', 'SIGINT', 'SIGBREAK'] as const;

/** How long a drain runs before it logs what it waits for. */
const slowDrainMs = 5000;

/** Drains a client after a signal or a consumer's failure, and closes it after a second signal. */
export async function runUntilSignal(engine: Engine): Promise<void> {
  const queues = engine.service(QueueService);
  const failed = queues.consumerFailed.signal;
  const stopping = new Deferred<void>();
  let signalled = false;
  const onSignal = (): void => {
    if (signalled) void close(engine);
    signalled = true;
    queues.stopping = true;
    stopping.resolve();
  };
  const stops = [failed, engine.life].map((signal) => onAbort(signal, () => stopping.resolve()));
  for (const name of signals) process.on(name, onSignal);
  if (serving(engine) === 0 && !failed.aborted && engine.closed === undefined) {
    console.warn('fitz: waiting for a signal, but no consumer or RPC worker is running');
  }
  try {
    await stopping.promise;
    stops.push(engine.clock.setTimer(slowDrainMs, () => logSlowDrain(engine)));
    await drain(engine, undefined);
    engine.platform.unobserved?.clear(); // the caller learns that the workers have failed
    failed.throwIfAborted();
    if (engine.expired !== undefined) throw engine.expired;
    if (!signalled) throw engine.closed;
  } finally {
    for (const name of signals) process.off(name, onSignal);
    for (const stop of stops) stop();
  }
}

/** Counts the consumers and RPC workers that have not ended. */
function serving(engine: Engine): number {
  return engine.service(QueueService).consumers.size + (engine.started<typeof RpcService>('rpc')?.workers.size ?? 0);
}

/** Logs the unfinished work, because a supervisor may soon kill the process. */
function logSlowDrain(engine: Engine): void {
  const { outboxes } = engine.service(QueueService);
  const held = [...outboxes].reduce((sum, outbox) => sum + outbox.size(), 0);
  const left = `busy consumers: ${serving(engine)}, outbox messages: ${held}, connection: ${engine.status.state}`;
  console.warn(`fitz: still draining (${left}); a second signal closes`);
}

/** They share one listener, because Node warns of more than ten. */
const open = new Set<Engine>();

function onExit(code: number): void {
  const exiting = failure('conn.closed', 'the process is exiting');
  let count = 0;
  for (const engine of open) {
    const queues = engine.service(QueueService);
    queues.closeOutboxes(exiting);
    count += queues.abandoned;
  }
  if (count === 0 || code !== 0) return;
  process.exitCode = 1;
  log('error', 'the exit code is 1, because outboxes have abandoned messages', { count });
}

/**
 * Logs what a client's outboxes hold at `process.exit` or an uncaught exception, when nothing can be sent any more. The
 * exit fails for those messages, and for abandoned ones that no close has reported.
 */
export function reportAtExit(engine: Engine): void {
  if (open.size === 0) process.on('exit', onExit);
  open.add(engine);
  const forget = (): void => {
    const queues = engine.started<typeof QueueService>('queue');
    if (queues?.abandoned) {
      queues.onAbandonedKnown = forget;
      return;
    }
    open.delete(engine);
    if (open.size === 0) process.off('exit', onExit);
  };
  onAbort(engine.life, forget);
}
