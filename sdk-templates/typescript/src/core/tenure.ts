import { Deferred, lookFirst, onAbort, orAbort } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { expiry, marginMs } from '../base/expiry.js';
import { invalid } from '../base/failures.js';
import { renewFraction, renewJitter, retryBackoff } from '../gen/defaults.js';
import type { LeaseState } from '../gen/names.js';
import type { Engine } from './engine.js';

/** Throws if a page could renew a ttl too late while the browser slows its timers down. */
export function checkThrottling({ platform }: Engine, noun: 'lease' | 'held key', ttlMs: number): void {
  const safeTtlMs = (platform.page?.timersMs ?? 0) * renewFraction;
  if (ttlMs >= safeTtlMs) return;
  const limit = `a page in the background may renew a ${noun} of less than ${safeTtlMs / 1000} s too late`;
  throw invalid(`${limit}: hold it in a Worker, or set allowThrottledRenewal`);
}

/**
 * The deadline, the renewals and the lost signal of something that is held for a time: a lease or a key (L-95, L-96).
 * `Grant` is the result of a renewal. A subclass calls `renewed` at the end of its constructor.
 */
export abstract class Tenure<Lost extends FitzError, Grant> {
  readonly engine: Engine;
  readonly life: AbortController = new AbortController();
  state: LeaseState = 'held';
  lost: Lost | undefined;
  /** What a shutdown or a GOAWAY has told the holder. To the program the tenure is lost, but it is still renewed. */
  cancelled: Lost | undefined;
  deadline = 0;

  readonly #autoRenew: boolean;
  #holder: AbortController | undefined; // made on first use
  #ttlMs = 0;
  #failures = 0; // of renewals in a row
  #turn: Promise<unknown> = Promise.resolve(); // the last renewal: the deadline of the broker is that of the last one
  #stopExpiry: () => void = () => {};
  #stopRenewal: () => void = () => {};

  constructor(engine: Engine, autoRenew: boolean) {
    this.engine = engine;
    this.#autoRenew = autoRenew;
    lookFirst(this.life.signal, () => this.look());
  }

  /** The route, and the key if there is one, as fields of a log message. */
  abstract get logFields(): string;

  /** Ends the tenure and sends its RELEASE, because the client closes or leaves its session. A failure is an event. */
  abstract close(closed: FitzError): void;

  /** Tells the holder that the client closes, unless it has no signal or knows already. */
  abstract cancelHolder(closed: FitzError): void;

  /** Tells the holder of the loss if the tenure ends with a session that the client is leaving (L-109). */
  cancelIfParted?(): void;

  /** Sends one renewal. */
  protected abstract send(ttlMs: number, signal: AbortSignal): Promise<Grant>;

  /** Takes the result of a renewal that has succeeded in time. */
  protected granted?(grant: Grant): void;

  /** Takes the error of a renewal, and ends the tenure if the error says that it is over. */
  protected abstract failed(error: unknown): void;

  /** Ends the tenure at its deadline. */
  protected abstract expired(): void;

  /** The signal that the program sees, which a shutdown aborts before the tenure ends. Reading it makes a holder. */
  get signal(): AbortSignal {
    if (this.#holder === undefined) {
      const holder = new AbortController();
      lookFirst(holder.signal, () => this.look());
      onAbort(this.life.signal, () => holder.abort(this.life.signal.reason));
      this.#holder = holder;
    }
    return this.#holder.signal;
  }

  /** Whether the program works under the signal: in the function of `run`, or because it has read a handle's. */
  get hasHolder(): boolean {
    return this.#holder !== undefined;
  }

  /** Aborts the holder's signal as for a loss, and keeps renewing. */
  protected cancel(route: string, error: Lost): void {
    if (this.#holder === undefined || this.state !== 'held' || this.cancelled !== undefined) return;
    this.cancelled = error;
    this.#holder.abort(error);
    this.engine.event({ name: 'fitz.lease.lost', route, error });
  }

  /** Sets the times after a request of that instant has succeeded. */
  protected renewed(sent: number, ttlMs: number): void {
    this.#ttlMs = ttlMs;
    this.#failures = 0;
    this.#expireAt(expiry(sent, ttlMs));
    this.#renewAt(sent + this.engine.spread(ttlMs / renewFraction, renewJitter));
  }

  #expireAt(deadline: number): void {
    this.deadline = deadline;
    this.#stopExpiry();
    this.#stopExpiry = this.#at(deadline, () => this.look());
  }

  #renewAt(instant: number): void {
    this.#stopRenewal();
    if (this.#autoRenew) this.#stopRenewal = this.#at(instant, () => this.renewNow());
  }

  /** Renews in the background. A failure is retried until the deadline. */
  renewNow(): void {
    this.#stopRenewal();
    this.renew(undefined, this.life.signal).catch(() => {});
  }

  #at(instant: number, fn: () => void): () => void {
    const { clock } = this.engine;
    return clock.setTimer(Math.max(instant - clock.now(), 0), fn);
  }

  /** Ends a tenure whose deadline has passed although no timer has come yet (L-104). */
  look(): void {
    if (this.state === 'held' && this.isOver) this.expired();
  }

  /** The time until the deadline, or 0 once the tenure has ended. */
  get remainingMs(): number {
    this.look();
    return this.state === 'held' ? this.deadline - this.engine.clock.now() : 0;
  }

  /**
   * Sends one renewal and acts on its result. A failure does not end the tenure, the deadline does, unless the broker
   * answers that it is gone (L-97). Without a ttl it uses that of the renewal before it, which may still be in flight.
   */
  async renew(ttlMs: number | undefined, signal: AbortSignal): Promise<void> {
    const before = this.#turn;
    const turn = new Deferred<void>();
    this.#turn = turn.promise;
    try {
      await orAbort(before, signal);
      await this.#renew(ttlMs ?? this.#ttlMs, signal);
    } finally {
      before.then(() => turn.resolve());
    }
  }

  async #renew(ttlMs: number, signal: AbortSignal): Promise<void> {
    const { engine } = this;
    signal.throwIfAborted();
    const sent = engine.clock.now();
    const before = this.deadline;
    this.#expireAt(Math.min(before, expiry(sent, ttlMs))); // a shorter ttl counts as soon as it is sent
    try {
      const grant = await this.send(ttlMs, signal);
      if (this.isOver) return; // a late answer changes nothing
      this.renewed(sent, ttlMs);
      this.granted?.(grant);
    } catch (error) {
      this.failed(error);
      if (!this.isOver) {
        if (error instanceof FitzError && error.outcome === 'rejected') this.#expireAt(before); // the broker has not changed it
        this.#renewAt(engine.clock.now() + engine.delay(retryBackoff, this.#failures++));
      }
      throw error;
    }
  }

  protected get isOver(): boolean {
    return this.state !== 'held' || this.engine.clock.now() >= this.deadline;
  }

  /** Sets the final state and stops the timers. The caller then aborts `life`. False: the tenure had ended. */
  protected stop(lost: Lost | undefined): boolean {
    if (this.state !== 'held') return false;
    this.state = lost === undefined ? 'released' : 'lost';
    this.lost = lost;
    this.#stopExpiry();
    this.#stopRenewal();
    return true;
  }

  /**
   * Releases what has expired here. The broker may count it as held for long: a renewal whose answer did not come has
   * moved its deadline. The margin is the program's, to end its work before others begin.
   */
  protected afterMargin(release: () => Promise<unknown>): void {
    this.engine.later(marginMs(this.#ttlMs), () => void release().catch(() => {}));
  }
}
