// How the failures of a consumer become visible.

import type { Client } from '../client.js';
import { FitzError } from '../error.js';
import { printable, quote } from '../log.js';
import type { QueueMessage } from './message.js';

/** How many errors of a chain of causes are logged. A chain can be a cycle. */
const causesMax = 4;

/** Makes an event of a request that has failed. */
export function reportRequest(client: Client, route: string, error: unknown): void {
  if (error instanceof FitzError) client.event({ name: 'fitz.queue.request_failed', route, error });
}

/** Makes an event of a handler's failure, or logs it if the program has no hook for events. */
export function reportHandler(client: Client, { route, id, attempt }: QueueMessage, error: unknown): void {
  if (client.hooks?.event !== undefined) return client.event({ name: 'fitz.queue.handler_failed', route, error });
  const lines = [`fitz: queue handler failed: route=${quote(route)} id=${id} attempt=${attempt} ${describe(error)}`];
  let cause = error;
  for (let depth = 1; depth < causesMax && cause instanceof Error && cause.cause !== undefined; depth++) {
    cause = cause.cause;
    lines.push(`  caused by ${describe(cause)}`);
  }
  console.error(lines.join('\n'));
}

/** Returns the text of whatever a handler threw: an error's message, after its name if that says more than "Error". */
export function reasonOf(error: unknown): string {
  try {
    if (!(error instanceof Error)) return String(error);
    return error.name === 'Error' && error.message ? String(error.message) : String(error);
  } catch {
    return 'the handler threw a value that cannot be converted to a string';
  }
}

/** Returns an error on one line, and below it the frames of its stack, indented. */
function describe(error: unknown): string {
  const frames = error instanceof Error ? framesOf(error) : [];
  return [`error=${quote(reasonOf(error))}`, ...frames.map((frame) => `    ${printable(frame.trim())}`)].join('\n');
}

/** Returns the lines of a stack without the message that V8 puts in front of them. */
function framesOf({ stack, message }: Error): string[] {
  if (typeof stack !== 'string') return [];
  const head = typeof message === 'string' ? stack.indexOf(`${message}\n`) : -1;
  const frames = head < 0 ? stack : stack.slice(head + message.length);
  return frames.split('\n').filter((line) => line.trim() !== '');
}
