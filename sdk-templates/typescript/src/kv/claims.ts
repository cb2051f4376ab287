// Attempts to hold a key, each until its RELEASE is answered (K-39).

import { onAbort, underBoth } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed, codeOf, failure, isTransient, isUnsent, isUnsupported } from '../base/failures.js';
import { quote, quoteKey } from '../base/logging.js';
import type { Named } from '../base/operation.js';
import { replacesLog } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import type { Service } from '../core/service.js';
import { decode, type Session, waitOf } from '../core/session.js';
import { retryBackoff } from '../gen/defaults.js';
import { kvPermanent, kvRelease } from '../gen/kv.js';

/** A key with the random ID under which this client holds it, or may hold it. */
export interface Claim {
  readonly route: string;
  readonly key: Uint8Array;
  readonly holder: string;
}

/** A claim that was granted and has a handle. */
interface Granted {
  readonly deadline: number;
  readonly hasHolder: boolean;
  look(): void;
  renewNow(): void;
  close(): void;
}

/** Reports whether a request that is safe to resend may succeed the next time. */
export function isResendable(error: unknown): boolean {
  return isUnsent(error) || (isTransient(error) && !isUnsupported(error) && codeOf(error) !== 'protocol.violation');
}

/** Returns an error that names the route and key of a claim, unless it is none of the SDK or has its operation. */
export function aboutKey<E>({ route, key }: Claim, { name }: Named, error: E): E {
  if (!(error instanceof FitzError) || error.operation !== undefined) return error;
  return changed(error, { operation: name, route, text: `held key ${quoteKey(key)}: ${error.text}` });
}

/** The held keys of one client. */
export class Claims implements Service {
  static readonly id = 'claims';

  readonly types: readonly number[] = [kvPermanent.type];
  readonly held: Set<Granted> = new Set();
  /** Aborts when the client closes, while its session can still carry CANCEL and RELEASE. */
  readonly closing: AbortController = new AbortController();
  /** Those that were sent and have no handle yet. */
  readonly asked: Set<Claim> = new Set();
  readonly #engine: Engine;
  readonly #releases: Set<Promise<unknown>> = new Set(); // they never reject

  constructor(engine: Engine) {
    this.#engine = engine;
    const stopLooking = engine.platform.page?.onAwake(() => {
      for (const key of this.held) key.look();
    });
    if (stopLooking !== undefined) onAbort(engine.life, stopLooking);
  }

  opened(): void {
    for (const key of this.held) key.renewNow();
  }

  /** Warns that a key which this client held or waits for has no holder and no time to live (K-65). */
  received(_session: Session, _type: number, value: Uint8Array): boolean {
    const { concreteRoute: route, key } = decode(kvPermanent, value, 'a warning about a key');
    const warning = 'fitz: key is permanent: nobody can hold it until it is deleted';
    this.#engine.event({ name: 'fitz.kv.key_permanent', route });
    if (!replacesLog(this.#engine.hooks)) console.warn(`${warning}: route=${quote(route)} key=${quoteKey(key)}`);
    return true;
  }

  timeLeftMs(): number {
    let first = Infinity;
    for (const key of this.held) first = Math.min(first, key.deadline);
    return first - this.#engine.clock.now();
  }

  /** Releases a claim in the background, if it was sent and will get no handle. */
  abandon(claim: Claim): void {
    if (this.asked.delete(claim)) void this.release(claim);
  }

  /** Sends RELEASE. False: the key was lost before. A failure is an event, so the result need not be awaited. */
  release(claim: Claim): Promise<boolean> {
    const engine = this.#engine;
    const late = new AbortController();
    const stopTimer = engine.clock.setTimer(engine.limits.requestTimeoutMs, () => {
      late.abort(failure('request.timeout', 'the release was not confirmed in time'));
    });
    const released = underBoth(engine.life, late.signal, (either) => this.#release(claim, either)).catch(
      (error: unknown) => {
        throw aboutKey(claim, kvRelease, error);
      },
    );
    const forget = (): void => {
      stopTimer();
      this.#releases.delete(over);
    };
    const over: Promise<void> = released.then(forget, (error: unknown) => {
      forget();
      engine.event({ name: 'fitz.lease.release_failed', route: claim.route, error });
    });
    this.#releases.add(over);
    return released;
  }

  /** Uses any session that lives, because a client that drains or closes has none for new calls. */
  async #release(claim: Claim, signal: AbortSignal): Promise<boolean> {
    const engine = this.#engine;
    const request = { ...claim, wait: waitOf(engine) };
    let doubtful = false; // an earlier attempt may have deleted the key
    for (let attempt = 0; ; ) {
      signal.throwIfAborted();
      const session = engine.live;
      if (session === undefined) {
        await engine.changed(signal);
        continue;
      }
      try {
        return (await session.exchange(kvRelease, request, signal, { priority: true })).released || doubtful;
      } catch (error) {
        if (!isResendable(error)) throw error;
        doubtful ||= error instanceof FitzError && error.outcome === 'unknown';
      }
      if (session.over === undefined) await engine.pause(engine.delay(retryBackoff, attempt++), signal);
    }
  }

  /**
   * Cancels the holds that wait, loses and releases the keys, and waits for all releases. With `bare` it leaves the
   * keys that have a holder.
   */
  close(reason: FitzError, which: 'bare' | 'all'): Promise<unknown> {
    this.closing.abort(reason);
    for (const claim of this.asked) this.abandon(claim);
    for (const key of this.held) if (which === 'all' || !key.hasHolder) key.close();
    return Promise.all(this.#releases);
  }
}
