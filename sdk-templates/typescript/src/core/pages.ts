import { named, violation } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import { Sequence } from '../base/sequence.js';
import type { OperationName } from '../gen/names.js';
import type { Engine } from './engine.js';
import { ask, checked } from './method.js';

/** How the replies of a paged operation are read. */
interface Paging<Q, A, T> {
  readonly items: (reply: A, signal: AbortSignal) => readonly T[] | AsyncIterable<T>;
  readonly more: (reply: A) => boolean;
  readonly next: (reply: A) => unknown;
  /** The field of the request that takes what `next` returns. */
  readonly cursor: keyof Q;
}

/** Yields the items of a listing, and requests each page when the reader reaches it. */
export function paged<Q, A, T>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  first: () => Q,
  signal: AbortSignal | undefined,
  { items, more, next, cursor }: Paging<Q, A, T>,
): AsyncIterableIterator<T> {
  const name = op.name as OperationName;
  return new Sequence(signal, async (emit, either) => {
    for (let request = checked(name, route, first); ; ) {
      const reply = await ask(engine, op, route, () => request, either);
      for await (const item of items(reply, either)) if (!(await emit(item))) return;
      if (!more(reply)) return;
      const following = next(reply);
      if (following === undefined || following === '' || following === request[cursor]) {
        throw named(name, route, violation('the page cursor does not advance'));
      }
      request = { ...request, [cursor]: following };
    }
  });
}
