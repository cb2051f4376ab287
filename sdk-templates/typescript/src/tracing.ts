// Passes the trace context of a sender on in the headers of its messages.

import { type Client, callHook } from './client.js';
import { codeOf } from './failures.js';
import { ask, encodePairs } from './method.js';
import type { Operation } from './operation.js';
import type { OperationInfo } from './telemetry.js';

interface Header {
  readonly key: string;
  readonly value: string;
}

/** A request that is one message, or that lists messages as its entries. */
interface Messages {
  readonly headers?: readonly Header[] | undefined;
  readonly entries?: readonly Messages[];
}

/** Is `ask` for a request with messages, which get the headers of the hook `inject`. */
export function askTraced<Q extends Messages, A>(
  client: Client,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
): Promise<A> {
  if (client.hooks?.inject === undefined) return ask(client, op, route, make, signal);
  return client.operation(op, route, async (info) => {
    const request = make();
    const injected = callHook(() => headersFor(client, info)) ?? [];
    if (injected.length === 0) return client.exchange(op, request, signal);
    try {
      return await client.exchange(op, withHeaders(request, injected), signal);
    } catch (error) {
      // Nothing was sent: the headers do not fit, or the broker has none. Tracing must not make a send fail.
      if (codeOf(error) !== 'config.invalid' && codeOf(error) !== 'conn.unsupported') throw error;
      return client.exchange(op, request, signal);
    }
  });
}

function headersFor({ hooks }: Client, operation: OperationInfo): Header[] {
  const headers: Record<string, string> = {};
  hooks?.inject?.(headers, operation);
  const pairs = encodePairs('the headers of the hook inject', headers);
  return pairs.filter(([key]) => key !== '').map(([key, value]) => ({ key, value }));
}

/** Adds headers to every message of a request, unless the message has its own of that name. */
function withHeaders<Q extends Messages>(request: Q, injected: readonly Header[]): Q {
  const { entries, headers: own = [] } = request;
  if (entries !== undefined) return { ...request, entries: entries.map((entry) => withHeaders(entry, injected)) };
  const added = injected.filter(({ key }) => !own.some((header) => header.key === key));
  return { ...request, headers: [...own, ...added] };
}
