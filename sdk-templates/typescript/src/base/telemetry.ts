import type { EventName, OperationName } from '../gen/names.js';

/** An operation that begins. */
export interface OperationInfo {
  readonly name: OperationName;
  readonly domain: string;
  /** Concrete route or selector. It belongs into spans and logs, never into the attributes of a metric. */
  readonly route: string;
  /** Host and port of the broker. */
  readonly server: string;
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
   * that fails is logged with `console.error`, and other trouble of consumers, outboxes and stream readers with
   * `console.warn`. Abandoned messages and unknown options are logged in either case.
   */
  event?(event: FitzEvent): void;
  /**
   * Adds headers, such as W3C `traceparent`, to the messages of `send`, `sendMany`, outboxes and commits, to stream
   * records and to RPC calls. It is called after `begin`, with the same `operation` object. The caller's own headers
   * win. The added ones are left out if they would exceed a limit, or if the broker takes no headers there.
   */
  inject?(headers: Record<string, string>, operation: OperationInfo): void;
  /**
   * Called with the headers of a queue message or an RPC call before its handler. The function that it returns must
   * call the handler once, for example inside a trace context, and return the handler's result.
   */
  extract?(headers: Readonly<Record<string, string>>): ((handler: () => unknown) => unknown) | undefined;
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
