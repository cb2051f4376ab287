import { atMost, Deferred, sleep, underBoth } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { codeOf, failure, textOf } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { insist } from '../core/requests.js';
import type { Service } from '../core/service.js';
import type { Follow, Session } from '../core/session.js';
import { attachmentDrop, attachmentTicket } from '../gen/attachment.js';
import { sdkTransferIdleMs } from '../gen/bounds.js';
import { retryBackoff } from '../gen/defaults.js';
import { Slots } from './slots.js';

/** One transfer while it runs. */
export interface Transfer {
  readonly link: Link;
  readonly name: 'attachment.upload' | 'attachment.download';
  readonly route: string;
  /** Aborts when the program gives the transfer up, or the client is closed. */
  readonly signal: AbortSignal;
  /** Where it holds a slot, until it ends. */
  slots?: Slots;
}

/** Sends a request at once, past the limits of ordinary requests. */
export const atOnce: Follow = { labelled: () => {} };

/** Returns the error of a transfer that has made no progress for the request timeout. */
export function stalled(cause?: unknown): unknown {
  if (codeOf(cause) === 'attachment.busy') return cause;
  const why = cause === undefined ? '' : `: ${textOf(cause)}`;
  return failure('request.timeout', `the transfer makes no progress${why}`, cause, 'rejected');
}

/** Keeps the second session of a client, which carries only blocks, so that they delay no other request. */
export class Link implements Service {
  static readonly id = 'transfer';

  readonly engine: Engine;
  /** How many transfers are moving blocks. */
  flows = 0;
  // Separate limits, so that no transfer waits for its own other end, and no large body for an attachment.
  readonly #slots: Record<string, Slots> = {};
  #running = 0;
  #idle: Deferred<void> | undefined;
  #session: Session | undefined;
  #goingAway = false; // the broker has announced the end of the session
  #issuer: Session | undefined; // the main session whose ticket was asked for last
  #dialing: Promise<void> | undefined;
  #leaving: Promise<void> | undefined;
  #stopTimer: () => void = () => {};

  constructor(engine: Engine) {
    this.engine = engine;
  }

  /** Runs a transfer as an operation, and keeps the session open meanwhile. A body's is in the background. */
  run<T>(
    name: Transfer['name'],
    route: string,
    isBody: boolean,
    signal: AbortSignal | undefined,
    body: (transfer: Transfer) => Promise<T>,
  ): Promise<T> {
    const { engine } = this;
    const run = async (): Promise<T> => {
      this.#running++;
      this.#stopTimer();
      let transfer: Transfer | undefined;
      try {
        return await underBoth(engine.life, signal, (either) => {
          transfer = { link: this, name, route, signal: either };
          return body(transfer);
        });
      } finally {
        transfer?.slots?.leave();
        this.#running--;
        this.#rest();
      }
    };
    return engine.operation({ name, domain: attachmentDrop.domain }, route, run, isBody);
  }

  /** Waits for a slot, which the transfer keeps until it ends. */
  async takeSlot(transfer: Transfer, kind: 'upload' | 'download' | 'call', isBody: boolean): Promise<void> {
    const key = kind + isBody;
    this.#slots[key] ??= new Slots(this.engine);
    await this.#slots[key].enter(transfer.signal);
    transfer.slots = this.#slots[key];
  }

  /** Fulfilled when no transfer runs. It is undefined if none does. */
  get idle(): Promise<void> | undefined {
    if (this.#running > 0) this.#idle ??= new Deferred();
    return this.#idle?.promise;
  }

  get #live(): Session | undefined {
    return this.#session?.over === undefined ? this.#session : undefined;
  }

  /** Returns the session, or dials until the request timeout. */
  async session(signal: AbortSignal): Promise<Session> {
    const { engine } = this;
    const { clock } = engine;
    const until = clock.now() + engine.limits.requestTimeoutMs;
    let cause: unknown;
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      if (this.#live !== undefined) return this.#live;
      if (attempt > 1) await sleep(clock, engine.delay(retryBackoff, attempt - 2), signal);
      if (clock.now() >= until) throw stalled(cause);
      try {
        if (this.#live === undefined) this.#dialing ??= this.#dial();
        if (this.#dialing !== undefined) await atMost(clock, until - clock.now(), this.#dialing, signal);
      } catch (error) {
        if (signal.aborted || codeOf(error) !== 'conn.refused') throw error;
        cause = error;
      }
    }
  }

  async #dial(): Promise<void> {
    this.#issuer = undefined;
    try {
      const session = await this.engine.dialSecond(this.#ticket.bind(this));
      if (this.engine.life.aborted) return session.end(this.engine.life.reason);
      this.#session = session;
      this.#goingAway = false;
      void session.leaving.promise.then(() => {
        this.#goingAway = true;
        this.#rest();
      });
      this.#rest();
    } catch (error) {
      if (this.#issuer === undefined || codeOf(error) !== 'auth.rejected') throw error;
      throw failure('conn.refused', `the broker has rejected the ticket: ${(error as FitzError).text}`);
    } finally {
      this.#dialing = undefined;
    }
  }

  /** Asks the main session for its ticket, unless the broker needs none (T-53). */
  async #ticket(main: Session, signal: AbortSignal): Promise<string | undefined> {
    if (!main.hasToken) return undefined;
    if (main.over !== undefined) throw failure('conn.refused', 'no main session');
    this.#issuer = main;
    return (await main.exchange(attachmentTicket, {}, signal, atOnce)).ticket;
  }

  /** Ends the session with its ticket, which the broker may notice only later. It outlasts a GOAWAY (T-52). */
  ended(main: Session): void {
    if (main !== this.#issuer || main.warned || this.engine.life.aborted) return; // `close` leaves in order
    this.#live?.end(failure('conn.lost', 'the main session has ended'));
  }

  /** Cancels a pipe or an unfinished upload, and does not wait. Without a session the broker's idle limit does that. */
  drop(id: string): void {
    if (this.#live !== undefined) insist(this.#live, attachmentDrop, { id });
  }

  /** Ends a session with an earlier broker process, which may be frozen or unreachable. */
  opened({ lifetime }: Session, restarted: boolean): void {
    if (restarted && this.#live?.lifetime !== lifetime)
      this.#live?.end(failure('conn.lost', 'the broker has restarted'));
  }

  /** Plans the end of a session that no transfer uses. */
  #rest(): void {
    if (this.#running > 0) return;
    this.#idle?.resolve();
    this.#idle = undefined;
    this.#stopTimer();
    if (this.#live === undefined) return;
    if (this.#goingAway) this.#leave();
    else this.#stopTimer = this.engine.clock.setTimer(sdkTransferIdleMs, () => this.#leave());
  }

  #leave(): void {
    this.#leaving = this.#live?.leave(failure('conn.closed', 'the client was closed')) ?? this.#leaving;
  }

  /** Ends the session of a client whose life has ended, and waits for that. */
  async close(): Promise<void> {
    this.#stopTimer();
    this.#leave();
    await Promise.allSettled([this.#leaving, this.#dialing]);
  }
}
