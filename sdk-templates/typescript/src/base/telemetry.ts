import type { EventName, OperationName } from '../gen/names.js';

/** An operation that begins. */
export interface OperationInfo {
  readonly name: OperationName;
  readonly domain: string;
  /** Concrete route or selector. It belongs into spans and logs, never into the attributes of a metric. */
  readonly route: string;
  /** Host and port of the broker. */
  readonly server: string;
  /**
   * True for a request that the SDK sends of its own accord: a consumer's polls, renewals and outcomes, the polls of
   * `follow`, watches and observers, and the transfer of a large body. A tracer makes no span for it. The SDK always
   * sets it, but an operation that a test builds may omit it.
   */
  readonly background?: boolean | undefined;
  /**
   * How many messages it has tried to send, or has received for the program. It is set by the time the operation ends.
   * A consumer's polls report none, because the hook `process` sees each of their jobs.
   */
  readonly messages?: number | undefined;
  /** The headers of each job that `receive` got. It is set by the time the operation ends. */
  readonly receivedHeaders?: readonly Readonly<Record<string, string>>[] | undefined;
  /** Works like `receivedHeaders` for the queue of each job, which differs from `route` if that has a wildcard. */
  readonly receivedRoutes?: readonly string[] | undefined;
}

/** The job or call that a handler is about to get. */
export interface ProcessInfo {
  readonly name: 'queue.process' | 'rpc.process';
  /** Concrete route. It belongs into spans and logs, never into the attributes of a metric. */
  readonly route: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The job's ID. It is undefined for a call. */
  readonly messageId: bigint | undefined;
  /** The job's attempt, starting at 1. It is undefined for a call. */
  readonly attempt: number | undefined;
  /** Host and port of the broker. */
  readonly server: string;
}

/** One try of the function of a flow's step. */
export interface StepInfo {
  /** The job's queue. */
  readonly route: string;
  /** The job's ID. */
  readonly messageId: bigint;
  /** The step's name with its count, such as `mail` or `mail#2`. It may contain IDs, so keep it out of metrics. */
  readonly step: string;
  /** The number of the try in this run of the handler, starting at 1. */
  readonly try: number;
}

/** Something that happened without being the result of a call. */
export interface FitzEvent {
  readonly name: EventName;
  readonly route?: string;
  /** How many, where that means something. */
  readonly count?: number;
  readonly error?: unknown;
}

/**
 * Functions that are called for what a client does. An exception of a hook changes no result and is reported as
 * uncaught, like that of an event listener: by default it ends a Node process.
 */
export interface Hooks {
  /** Called when an operation begins. The function that it returns is called when the operation ends, with its error. */
  begin?(operation: OperationInfo): ((error?: unknown) => void) | undefined;
  /**
   * Called for what happens in the background, after the client has acted on it. Without this hook, a queue handler
   * that fails and a rejected JWT are logged with `console.error`. A long outage, a rejected notice and other trouble of
   * consumers, outboxes and stream readers are logged with `console.warn`. Abandoned messages are logged in either
   * case.
   */
  event?(event: FitzEvent): void;
  /**
   * Adds headers, such as W3C `traceparent`, to the messages of `send`, `sendMany`, outboxes and commits, to stream
   * records and to RPC calls. It is called after `begin`, with the same `operation` object. The caller's own headers
   * win. The added ones are left out if they would exceed a limit, or if the broker takes no headers there.
   */
  inject?(headers: Record<string, string>, operation: OperationInfo): void;
  /**
   * Called before the handler of a job or an RPC call. `extract` follows at once, with the same `headers` object. The
   * function that it returns is called when the handler has ended, with its error.
   */
  process?(info: ProcessInfo): ((error?: unknown) => void) | undefined;
  /**
   * Called with the headers of a queue message or an RPC call before its handler. The function that it returns must
   * call the handler once, for example inside a trace context, and return the handler's result. A queue handler's
   * failure is logged inside that call, so a log line has the handler's context.
   */
  extract?(headers: Readonly<Record<string, string>>): ((handler: () => unknown) => unknown) | undefined;
  /**
   * Called before each try of the function of a flow's step, in that function's async context. The function that it
   * returns is called when the try has ended, with its error. A step that is replayed calls neither.
   */
  step?(info: StepInfo): ((error?: unknown) => void) | undefined;
}

/** Calls a function inside a trace context, and returns its result. */
type Within = <T>(fn: () => T) => T;

/** Gives what the hook `step` returns a context, in which the step's function then runs. */
export function withContext<F extends object>(done: F, within: Within): F {
  return Object.assign(done, { '~within': within });
}

export function contextOf(done: object): Within | undefined {
  return (done as { '~within'?: Within })['~within'];
}

/** Marks an event hook that only counts, so that the SDK still logs trouble. */
export function keepingLog(hook: (event: FitzEvent) => void): (event: FitzEvent) => void {
  return Object.assign(hook, { '~keepsLog': true });
}

/** Reports whether an event hook takes the place of the SDK's log. */
export function replacesLog(hooks: Hooks | undefined): boolean {
  return hooks?.event !== undefined && !('~keepsLog' in hooks.event);
}

/** Calls a hook. What it throws is reported like an exception that nobody catches, and changes no result. */
export function callHook<T>(hook: () => T): T | undefined {
  try {
    return hook();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
    return undefined;
  }
}
