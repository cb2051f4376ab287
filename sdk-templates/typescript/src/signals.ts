// The end of a process: signals, and an exit with open clients.

import { Deferred, onAbort } from './base/clock.js';
import { failure } from './base/failures.js';
import type { Client } from './client.js';

const signals = ['SIGTERM', 'SIGINT'] as const;

/** How long a drain runs before it logs what it waits for. */
const slowDrainMs = 5000;

/** Drains a client after a signal or a consumer's failure, and closes it after a second signal. */
export async function runUntilSignal(client: Client): Promise<void> {
  const failed = client.consumerFailed.signal;
  const stopping = new Deferred<void>();
  let signalled = false;
  const onSignal = (): void => {
    if (signalled) void client.close();
    signalled = true;
    stopping.resolve();
  };
  const stops = [failed, client.life].map((signal) => onAbort(signal, () => stopping.resolve()));
  for (const name of signals) process.on(name, onSignal);
  try {
    await stopping.promise;
    stops.push(client.clock.setTimer(slowDrainMs, () => logSlowDrain(client)));
    await client.drain();
    failed.throwIfAborted();
    if (!signalled) throw client.closed;
  } finally {
    for (const name of signals) process.off(name, onSignal);
    for (const stop of stops) stop();
  }
}

/** Logs the unfinished work, because a supervisor may soon kill the process. */
function logSlowDrain({ workers, outboxes, status }: Client): void {
  const held = [...outboxes].reduce((sum, outbox) => sum + outbox.size(), 0);
  const left = `busy consumers: ${workers.size}, outbox messages: ${held}, connection: ${status.state}`;
  console.warn(`fitz: still draining (${left}); a second signal closes`);
}

/** They share one listener, because Node warns of more than ten. */
const open = new Set<Client>();

function onExit(): void {
  for (const client of open) client.closeOutboxes(failure('conn.closed', 'the process is exiting'));
}

/** Logs what a client's outboxes hold at `process.exit` or an uncaught exception, when nothing can be sent any more. */
export function reportAtExit(client: Client): void {
  if (open.size === 0) process.on('exit', onExit);
  open.add(client);
  onAbort(client.life, () => {
    open.delete(client);
    if (open.size === 0) process.off('exit', onExit);
  });
}
