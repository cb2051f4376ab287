// How the failures of a consumer or an outbox become visible.

import { printable, quote } from '../base/logging.js';
import { type FitzEvent, replacesLog } from '../base/telemetry.js';
import { fieldOf, reasonOf } from '../base/thrown.js';
import type { Engine } from '../core/engine.js';
import { LimitedLog, log } from '../core/log.js';
import type { QueueMessage } from './message.js';

/** How many errors of a chain of causes are logged. A chain can be a cycle. */
const causesMax = 4;

const texts = {
  'fitz.queue.handler_interrupted': 'queue handler was interrupted; its job is not completed',
  'fitz.queue.stalled': 'queue consumer stalled; raising its reservation',
  'fitz.queue.stuck': 'queue consumer is stuck: every handler is overdue',
  'fitz.queue.consumer_failed': 'queue consumer stopped',
  'fitz.queue.request_failed': 'queue request failed',
  'fitz.queue.step_overdue': 'step still runs, but its job no longer waits for it; it may run again',
  'fitz.queue.result_ignored': 'queue handler returned a value that is not stored as its result',
  'fitz.stream.consumer_missing': 'stream consumer does not exist, so its queue gets no jobs',
  failureHeld: 'step delays the failure of another step',
  stillRunning: 'step still runs after its cancellation',
  'fitz.outbox.resent': 'outbox resends messages that may already be stored',
  'fitz.outbox.abandoned': 'outbox abandoned messages',
} as const;

/** What a warning is about: its event, or a case of an event that has its own log message and limits. */
export type Topic = keyof typeof texts;

type Warning = FitzEvent & { readonly name: Topic; readonly route: string };

/** Makes events for one consumer or outbox, or logs them at a limited rate if the program has no hook for events. */
export class Reporter {
  readonly #engine: Engine;
  readonly #log: LimitedLog;
  readonly #reportedOnce: Set<Topic> = new Set();

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#log = new LimitedLog(engine.clock);
  }

  report(warning: Warning, message?: QueueMessage, topic: Topic = warning.name): void {
    const engine = this.#engine;
    engine.event(warning);
    // A loss is always logged: the process may exit before a hook runs.
    if (warning.name === 'fitz.outbox.abandoned') return log('warn', texts[topic], warning);
    if (!replacesLog(engine.hooks)) this.#log.warn(texts[topic], { ...warning, job: message });
  }

  /** Reports the first warning of its topic, and no later one. */
  reportOnce(name: Warning['name'], message: QueueMessage, describe: () => string, topic: Topic = name): void {
    if (this.#reportedOnce.has(topic)) return;
    this.#reportedOnce.add(topic);
    this.report({ name, route: message.route, error: new Error(`job ${message.id}: ${describe()}`) }, message, topic);
  }

  /** Logs how many records were omitted since the last one of each kind. */
  flush(): void {
    this.#log.flush();
  }
}

/** Makes an event of a handler's failure, or logs it if the program has no hook for events. */
export function reportHandler(engine: Engine, { route, id, attempt }: QueueMessage, error: unknown): void {
  engine.event({ name: 'fitz.queue.handler_failed', route, error });
  if (replacesLog(engine.hooks)) return;
  const lines = [`fitz: queue handler failed: route=${quote(route)} id=${id} attempt=${attempt} ${describe(error)}`];
  let cause = fieldOf(error, 'cause');
  for (let depth = 1; depth < causesMax && cause !== undefined; depth++) {
    lines.push(`  caused by ${describe(cause)}`);
    cause = fieldOf(cause, 'cause');
  }
  console.error(lines.join('\n'));
}

/** Returns an error on one line, and below it the frames of its stack, indented. */
function describe(error: unknown): string {
  const frames = error instanceof Error ? framesOf(error) : [];
  return [`error=${quote(reasonOf(error))}`, ...frames.map((frame) => `    ${printable(frame.trim())}`)].join('\n');
}

/** Returns the lines of a stack without the message that V8 puts in front of them. */
function framesOf(error: Error): string[] {
  const [stack, message] = [fieldOf(error, 'stack'), fieldOf(error, 'message')];
  if (typeof stack !== 'string') return [];
  const head = typeof message === 'string' ? stack.indexOf(`${message}\n`) : -1;
  const frames = head < 0 ? stack : stack.slice(head + (message as string).length);
  return frames.split('\n').filter((line) => line.trim() !== '');
}
