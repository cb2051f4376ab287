import { Deferred, onAbort } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { failure, ownRefusal } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { type Holdable, Holders } from '../core/holders.js';
import type { LeaseKey } from './acquire.js';

/**
 * Returns the reason of a GOAWAY that waits for one of the functions that have called an acquire. That acquire must not
 * wait for the next session, which opens only after the function has returned (L-109).
 */
export function goawayAround(engine: Engine, callers: readonly Holdable[]): FitzError | undefined {
  if (engine.closed !== undefined) return undefined; // the acquire fails with that error
  return callers.some((held) => engine.service(Holders).isAwaited(held)) ? engine.live?.parted : undefined;
}

/** Lets a client hold or ask for each key once at a time (L-99). */
export class Keys {
  readonly #engine: Engine;
  /** Who waits for a key that is held or asked for, first in first out. */
  readonly #lines: Map<string, Deferred<void>[]> = new Map();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Takes a key, or waits until it is free in this client. */
  async enter(
    key: LeaseKey,
    waitMs: number,
    signal: AbortSignal | undefined,
    callers: readonly Holdable[],
  ): Promise<void> {
    signal?.throwIfAborted();
    const engine = this.#engine;
    const id = idOf(key);
    const line = this.#lines.get(id);
    if (line === undefined) {
      this.#lines.set(id, []);
      return;
    }
    if (waitMs === 0) throw ownRefusal('lease.held', 'this client holds the lease itself, or waits for it');
    if (line.length >= engine.limits.queue) throw failure('request.overload', 'too many waiters for this lease');
    const turn = new Deferred<void>();
    line.push(turn);
    const giveUp = (reason: unknown): void => {
      const place = line.indexOf(turn);
      if (place < 0) return;
      line.splice(place, 1);
      turn.reject(reason);
    };
    const stopTimer = engine.clock.setTimer(waitMs, () =>
      giveUp(ownRefusal('lease.timeout', 'this client still holds the lease itself')),
    );
    const stopSignal = onAbort(signal, () => giveUp(signal?.reason));
    const stopClosed = onAbort(engine.life, () => giveUp(engine.life.reason));
    // After a GOAWAY, an acquire ahead of this one may keep the key until the next session.
    const stopCallers = callers.map((held) =>
      onAbort(held.signal, () => {
        const goaway = goawayAround(engine, callers);
        if (goaway !== undefined) giveUp(goaway);
      }),
    );
    try {
      await turn.promise;
    } finally {
      stopTimer();
      stopSignal();
      stopClosed();
      for (const stop of stopCallers) stop();
    }
  }

  /** Gives a key to the next in its line. */
  leave(key: LeaseKey): void {
    const line = this.#lines.get(idOf(key));
    const next = line?.shift();
    if (next === undefined) this.#lines.delete(idOf(key));
    else next.resolve();
  }
}

function idOf({ route, owner }: LeaseKey): string {
  return `${route}\n${owner}`; // no route has a control character
}
