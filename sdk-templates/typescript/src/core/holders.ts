// The program's work under leases and held keys, which a shutdown keeps until that work has ended (L-108).
// A GOAWAY does the same for leases (L-109).

import { Deferred, onAbort } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { isInSignalListener, runInScope, scopeOwners } from '../base/scope.js';
import type { Tenure } from './tenure.js';

/** A lease or a held key. */
export type Holdable = Tenure<FitzError, unknown>;

/** The function of `run`, or a handle whose signal the program has read. */
export type HolderKind = 'function' | 'handle';

interface Holder {
  readonly kind: HolderKind;
  /** Resolves when the tenure has ended, or when no shutdown may wait for it. */
  readonly done: Deferred<void>;
  excused: boolean;
}

/** The holders of one client. */
export class Holders {
  static readonly id = 'holders';

  /** Aborts when a shutdown has begun to cancel the holders. No further function starts. */
  readonly cancelling: AbortController = new AbortController();
  readonly #holders: Map<Holdable, Holder> = new Map();

  /** Calls the function that holds a lease. */
  run<T>(held: Holdable, fn: () => T | PromiseLike<T>): Promise<T> {
    this.#add(held, 'function');
    return runInScope(held, fn);
  }

  /** Returns a handle's signal to the program, whose work under it lasts until the handle is released. */
  watch(held: Holdable): AbortSignal {
    held.look();
    const { signal } = held;
    held.cancelIfParted?.();
    if (held.state === 'held' && held.cancelled === undefined && !this.#holders.has(held)) this.#add(held, 'handle');
    return signal;
  }

  #add(held: Holdable, kind: HolderKind): void {
    const done = new Deferred<void>();
    this.#holders.set(held, { kind, done, excused: false });
    onAbort(held.life.signal, () => {
      this.#holders.delete(held);
      done.resolve();
    });
  }

  /** Aborts the signals of all holders, and lets no further function start. Their tenures are still renewed. */
  cancel(closed: FitzError): void {
    this.cancelling.abort(closed);
    for (const held of [...this.#holders.keys()]) held.cancelHolder(closed);
  }

  /** Returns the leases of the functions that the caller runs in. */
  callers(): Holdable[] {
    const callers = (scopeOwners() as Holdable[]).filter((held) => this.#holders.has(held));
    return callers.length > 0 && isInSignalListener() ? [] : callers;
  }

  /** Reports whether a tenure's holder was cancelled and is waited for. */
  isAwaited(held: Holdable): boolean {
    return held.cancelled !== undefined && this.#holders.get(held)?.excused === false;
  }

  /**
   * Lets no shutdown wait for the functions that the caller runs in, because they wait for the shutdown. A handle is
   * never excused: whoever has read its signal may have passed that to other work.
   */
  excuseCaller(): void {
    for (const held of this.callers()) {
      const holder = this.#holders.get(held) as Holder;
      holder.excused = true;
      holder.done.resolve();
    }
  }

  /** Returns the cancelled holders for which a shutdown waits: all, or those of a kind and among some tenures. */
  #awaited(kind: HolderKind | undefined, among: ReadonlySet<Holdable> | undefined): [Holdable, Holder][] {
    return [...this.#holders].filter(
      ([held, holder]) => this.isAwaited(held) && holder.kind === (kind ?? holder.kind) && (among?.has(held) ?? true),
    );
  }

  /** Waits until the tenures of the awaited holders have ended. Undefined: there is none. */
  ended(kind?: HolderKind, among?: ReadonlySet<Holdable>): Promise<unknown> | undefined {
    const awaited = this.#awaited(kind, among);
    return awaited.length === 0 ? undefined : Promise.all(awaited.map(([, { done }]) => done.promise));
  }

  /** Releases the tenures of the awaited holders. It always logs them, because the process may exit next. */
  releaseOverdue(closed: FitzError, kind?: HolderKind, among?: ReadonlySet<Holdable>): void {
    for (const [held] of this.#awaited(kind, among)) {
      console.warn(`fitz: lease is released while its function still runs: ${held.logFields}`);
      held.close(closed);
    }
  }
}
