// The headers of messages, records and calls, which also pass the trace context of their sender on.

import { textBytes } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import { stringifiable } from '../base/stringify.js';
import { callHook, type OperationInfo, type ProcessInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { encodePairs } from '../core/method.js';

export interface Header {
  readonly key: string;
  readonly value: string;
}

/** A request that is one message, or that lists messages as its entries. */
interface Messages {
  readonly headers?: readonly Header[] | undefined;
  readonly entries?: readonly Messages[];
}

/** Copies the headers of a record or call. None are undefined, which leaves the field off the wire. */
export function encodeHeaders(headers: Readonly<Record<string, string>> | undefined): Header[] | undefined {
  const pairs = headers === undefined ? [] : encodePairs('headers', headers);
  return pairs.length === 0 ? undefined : pairs.map(([key, value]) => ({ key, value }));
}

export function decodeHeaders(headers: readonly Header[] | undefined): Record<string, string> {
  return headers === undefined ? {} : Object.fromEntries(headers.map(({ key, value }) => [key, value]));
}

/** What a header takes besides its name and value. */
const headerBytes = 8;

/** Returns the size of encoded headers, without their count. */
export function bytesOfHeaders(headers: readonly Header[]): number {
  return headers.reduce((bytes, { key, value }) => bytes + headerBytes + textBytes(key) + textBytes(value), 0);
}

/** A job, or a call, which has no ID and no attempt. */
interface Handled extends Pick<ProcessInfo, 'route' | 'headers'> {
  readonly id?: bigint;
  readonly attempt?: number;
}

/** Turns what a handler has thrown, or undefined after its return, into the error that the hook `process` gets. */
type FailureOf = (error: unknown) => unknown;

/** Calls a handler between the two calls of the hook `process`, and within the trace context of the hook `extract`. */
export function handleTraced<T>(
  engine: Engine,
  name: ProcessInfo['name'],
  { route, headers, id: messageId, attempt }: Handled,
  handler: () => T,
  failureOf?: FailureOf,
): T | Promise<T> {
  const { hooks, server } = engine;
  const done =
    hooks?.process &&
    callHook(() => hooks.process?.(stringifiable(engine, { name, route, headers, messageId, attempt, server })));
  const within = hooks?.extract && callHook(() => hooks.extract?.(headers));
  const run = typeof within === 'function' ? () => within(handler) as T : handler;
  if (typeof done !== 'function') return run();
  return reportEnd(run, failureOf ? (error) => done(failureOf(error)) : done);
}

/** Settles as `run` does, after calling what a hook has returned. */
export async function reportEnd<T>(run: () => T | Promise<T>, done: (error?: unknown) => void): Promise<T> {
  try {
    const result = await run();
    callHook(() => done());
    return result;
  } catch (error) {
    callHook(() => done(error ?? new Error(`the handler threw ${error}`))); // undefined would mean a success
    throw error;
  }
}

/** Calls `send` with the headers of the hook `inject`, or without them if there are none or they do not fit. */
export async function sendTraced<A>(
  engine: Engine,
  info: OperationInfo,
  send: (added?: readonly Header[]) => Promise<A>,
): Promise<A> {
  const injected = injectedHeaders(engine, info);
  if (injected.length === 0) return send();
  try {
    return await send(injected);
  } catch (error) {
    // Nothing was stored: the headers do not fit. Tracing must not make a send fail.
    if (!(error instanceof FitzError) || error.outcome === 'unknown') throw error;
    if (!['config.invalid', 'stream.record_too_large'].includes(error.code)) throw error;
    return send();
  }
}

/** Returns the headers of the hook `inject`. */
export function injectedHeaders(engine: Engine, info: OperationInfo): readonly Header[] {
  return (engine.hooks?.inject && callHook(() => headersFor(engine, info))) ?? [];
}

function headersFor({ hooks }: Engine, operation: OperationInfo): Header[] {
  const headers: Record<string, string> = {};
  hooks?.inject?.(headers, operation);
  const pairs = encodePairs('the headers of the hook inject', headers);
  return pairs.filter(([key]) => key !== '').map(([key, value]) => ({ key, value }));
}

/** Adds headers to every message of a request, unless the message has its own of that name. */
export function withHeaders<Q extends Messages>(request: Q, injected: readonly Header[]): Q {
  const { entries, headers: own = [] } = request;
  if (entries !== undefined) return { ...request, entries: entries.map((entry) => withHeaders(entry, injected)) };
  const added = injected.filter(({ key }) => !own.some((header) => header.key === key));
  return { ...request, headers: [...own, ...added] };
}
