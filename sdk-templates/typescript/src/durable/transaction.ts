import { Deferred, onAbort, orAbort, underBoth } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed, codeOf, failure, isUnsent } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { whenLate } from '../core/requests.js';
import type { Service } from '../core/service.js';
import { encode, type Follow, type Session } from '../core/session.js';
import type { ErrorCode } from '../gen/errors.js';
import type { OperationName } from '../gen/names.js';
import { Writes } from './levels.js';
import { busy, retrying } from './writing.js';

/** How a transaction begins, and how it ends without a commit. */
export interface Terms<Q, Begun> {
  readonly name: OperationName;
  readonly begin: Operation<Q, Begun>;
  readonly request: Q;
  readonly rollback: (session: Session, begun: Begun) => void;
}

/** A BEGIN that fails with one of these is sent again: a transaction ends with its session (K-31). */
const repeatable: readonly ErrorCode[] = [...busy, 'conn.lost', 'conn.goaway'];

/** Runs a function in a transaction, which is rolled back unless the function commits it (K-30, S-60). */
export async function transact<Q, Begun, T>(
  engine: Engine,
  terms: Terms<Q, Begun>,
  signal: AbortSignal | undefined,
  body: (transaction: Transaction, begun: Begun) => Promise<T>,
): Promise<T> {
  const { transaction, begun } = await open(engine, terms, signal);
  try {
    return await body(transaction, begun);
  } finally {
    transaction.end();
    // Also behind a COMMIT that has failed: the broker may not have accepted that.
    if (!transaction.committed) terms.rollback(transaction.session, begun);
  }
}

/** Begins a transaction. One that is granted after the caller has left is rolled back. */
function open<Q, Begun>(
  engine: Engine,
  { name, begin, request, rollback }: Terms<Q, Begun>,
  signal: AbortSignal | undefined,
): Promise<{ transaction: Transaction; begun: Begun }> {
  const { length } = encode(begin, request);
  const send = async (session: Session) => {
    const transaction = new Transaction(session, name, begin.subject(request), signal);
    const arrived = whenLate(begin, (begun) => rollback(session, begun));
    try {
      return { transaction, begun: await transaction.read(begin, () => request, undefined, { arrived }) };
    } catch (error) {
      transaction.end();
      throw error;
    }
  };
  return retrying(engine, repeatable, signal, () => length, send);
}

/** Counts the open transactions of each session. A transaction's function can outlast its session. */
class Transactions implements Service {
  static readonly id = 'transactions';

  readonly #open: WeakMap<Session, number> = new WeakMap();

  count(session: Session, change: 1 | -1): void {
    this.#open.set(session, (this.#open.get(session) ?? 0) + change);
  }

  busy(session: Session): boolean {
    return (this.#open.get(session) ?? 0) > 0;
  }
}

/**
 * A transaction of KV or an append session of a stream. It belongs to one session, which is not quiet until it ends.
 * Requests are made when an operation is called, and sent when it has its turn.
 */
export class Transaction {
  readonly session: Session;
  readonly name: OperationName;
  readonly route: string;
  committed = false;
  readonly #signal: AbortSignal | undefined;
  readonly #stopSignal: () => void;
  readonly #life: AbortController = new AbortController(); // its reason is why nothing more can be done
  readonly #writes: Promise<unknown>[] = []; // that are not confirmed, the oldest first; fulfilled with their errors
  #turn: Promise<unknown> = Promise.resolve();
  #ended = false;

  constructor(session: Session, name: OperationName, route: string, signal: AbortSignal | undefined) {
    this.session = session;
    this.name = name;
    this.route = route;
    this.#signal = signal;
    this.#stopSignal = onAbort(signal, () => this.#life.abort(signal?.reason));
    session.engine.service(Transactions).count(session, 1);
  }

  /** Sends a request that changes nothing, when every write before it has succeeded. */
  read<Q, A>(op: Operation<Q, A>, make: () => Q, signal?: AbortSignal, more?: Follow): Promise<A> {
    const request = early(make);
    return this.#inTurn(signal, 0, (either) => this.#exchange(op, request, either, more));
  }

  /** Sends a write without waiting for its reply. Unconfirmed writes take at most half of the requests in flight. */
  write<Q, A>(op: Operation<Q, A>, make: () => Q, signal?: AbortSignal, prepare?: Prepare<Q>): Promise<void> {
    const made = early(make);
    const unconfirmed = Math.max(Math.floor(this.session.engine.limits.inFlight / 2) - 1, 0);
    return this.#writing(signal, unconfirmed, undefined, async (either) => {
      const request = await this.#prepared(made, prepare, either);
      const sent = new Deferred<void>();
      const reply = this.#exchange(op, request, this.#life.signal, { sent: sent.resolve });
      await orAbort(Promise.race([sent.promise, reply]), either);
      this.#writes.push(
        reply.then(
          () => undefined,
          (error: unknown) => error,
        ),
      );
    });
  }

  /** Sends a write and waits for its reply. The transaction goes on after the refusal that is expected. */
  tryWrite<Q, A>(
    op: Operation<Q, A>,
    make: () => Q,
    expected: ErrorCode,
    signal?: AbortSignal,
    prepare?: Prepare<Q>,
  ): Promise<A> {
    const made = early(make);
    return this.#writing(signal, 0, expected, async (either) =>
      this.#exchange(op, await this.#prepared(made, prepare, either), either),
    );
  }

  async #prepared<Q>(made: () => Q, prepare: Prepare<Q> | undefined, signal: AbortSignal): Promise<() => Q> {
    if (prepare === undefined) return made;
    const request = await this.#rejecting(signal, () => prepare(made(), signal));
    return () => request;
  }

  /** Runs what needs no turn, such as fetching a large value, at most until the transaction ends. */
  during<T>(signal: AbortSignal | undefined, run: Step<T>): Promise<T> {
    return underBoth(this.#life.signal, signal, (either) => this.#rejecting(either, () => run(either)));
  }

  /** Waits until every write has succeeded. */
  confirm(): Promise<void> {
    return this.#inTurn(undefined, 0, async () => {});
  }

  /** Sends COMMIT. Only its error can have the outcome unknown. */
  commit<Q, A>(op: Operation<Q, A>, request: Q): Promise<void> {
    return this.#inTurn(undefined, 0, async (signal) => {
      this.#ended = true;
      try {
        await this.session.exchange(op, request, signal);
        this.committed = true;
        this.session.engine.service(Writes).count++;
      } catch (error) {
        signal.throwIfAborted();
        throw isUnsent(error) ? this.rejected(error) : this.#own(error);
      }
    });
  }

  /** Gives up what is under way. */
  end(): void {
    this.#ended = true;
    this.#stopSignal();
    this.#life.abort(this.#stale('the transaction has ended'));
    this.session.engine.service(Transactions).count(this.session, -1);
    this.session.settle();
  }

  /** Runs an operation behind those that were called before, when at most so many writes are unconfirmed (K-32). */
  #inTurn<T>(signal: AbortSignal | undefined, unconfirmed: number, run: Step<T>): Promise<T> {
    const result = this.#turn.then(() =>
      underBoth(this.#life.signal, signal, async (either) => {
        if (this.#ended) throw this.#stale('the transaction has ended');
        this.#signal?.throwIfAborted(); // that of a lease looks at the clock when it is asked
        either.throwIfAborted();
        while (this.#writes.length > unconfirmed) {
          const error = await orAbort(this.#writes[0] as Promise<unknown>, either);
          this.#writes.shift();
          if (error !== undefined) this.#life.abort(error);
          either.throwIfAborted();
        }
        return await run(either);
      }),
    );
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Is inTurn for a write, whose failure lets everything behind it fail. */
  #writing<T>(signal: AbortSignal | undefined, unconfirmed: number, expected: ErrorCode | undefined, run: Step<T>) {
    const result = this.#inTurn(signal, unconfirmed, run).catch((error: unknown) => {
      if (signal?.aborted) this.#life.abort(this.#stale('a write in the transaction was cancelled'));
      else if (expected === undefined || codeOf(error) !== expected) this.#life.abort(error);
      throw error;
    });
    this.#turn = result.catch(() => {});
    return result;
  }

  #exchange<Q, A>(op: Operation<Q, A>, request: () => Q, signal: AbortSignal, more?: Follow): Promise<A> {
    return this.#rejecting(signal, () => this.session.exchange(op, request(), signal, more));
  }

  async #rejecting<T>(signal: AbortSignal, run: () => T | Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      signal.throwIfAborted();
      throw this.rejected(error);
    }
  }

  /** Returns a failure in front of COMMIT, by which nothing is applied. */
  rejected(error: unknown): unknown {
    const cause = this.#own(isUnsent(error) ? this.session.over : error);
    return cause instanceof FitzError ? changed(cause, { outcome: 'rejected' }) : cause;
  }

  /** Returns the error of a request as one of the transaction. */
  #own(error: unknown): unknown {
    return error instanceof FitzError ? changed(error, { operation: this.name, route: this.route }) : error;
  }

  #stale(text: string): unknown {
    return this.#own(failure('handle.stale', text));
  }
}

/** Completes a write when it has its turn, for example by uploading its value. */
export type Prepare<Q> = (request: Q, signal: AbortSignal) => Q | Promise<Q>;

type Step<T> = (signal: AbortSignal) => Promise<T>;

/** Calls a function now, and returns what has its result, or throws its error, later. */
export function early<T>(make: () => T): () => T {
  try {
    const result = make();
    return () => result;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}
