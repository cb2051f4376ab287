import { orAbort, underBoth } from '../base/clock.js';
import type { FitzError, LeaseLostError } from '../base/error.js';
import { failure, leaseLost } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { Holders } from '../core/holders.js';
import { type CallOptions, checkTtl } from '../core/options.js';
import type { Session } from '../core/session.js';
import { Tenure } from '../core/tenure.js';
import { signalOf } from '../core/unknown.js';
import { leaseRelease, leaseRenew } from '../gen/lease.js';
import type { LeaseLostReason, LeaseState } from '../gen/names.js';
import { type LeaseKey, lostBy, release, renew, type Terms } from './acquire.js';
import { LeaseService, lossReason } from './service.js';

/** Leases that are held by a handle that the program has lost sight of. */
const unseen: FinalizationRegistry<Held> = new FinalizationRegistry((held) => {
  held.unseen = true;
});

/** The reason of every signal whose lease was released. Each new one would capture a stack, which takes long. */
const released: DOMException = /* @__PURE__ */ new DOMException('the lease was released', 'AbortError');

/** A lease without its handle. */
export class Held extends Tenure<LeaseLostError, bigint> {
  readonly session: Session;
  readonly key: LeaseKey;
  /** The program has lost sight of the handle. */
  unseen = false;
  token: bigint;
  /** The end of its RELEASE, once that was begun. */
  freed: Promise<void> | undefined;

  readonly #leases: LeaseService;

  constructor(session: Session, { key, ttlMs, autoRenew }: Terms, token: bigint, sent: number) {
    super(session.engine, autoRenew);
    this.session = session;
    this.key = key;
    this.token = token;
    this.#leases = this.engine.service(LeaseService);
    this.#leases.held.add(this);
    this.renewed(sent, ttlMs);
  }

  override get logFields(): string {
    return `route=${quote(this.key.route)}`;
  }

  override cancelHolder(closed: FitzError): void {
    this.cancel(this.key.route, leaseLost(this.key.route, 'client_closed', closed));
  }

  override cancelIfParted(): void {
    const { parted } = this.session;
    if (parted === undefined) return;
    this.cancel(this.key.route, leaseLost(this.key.route, lossReason(this.session, parted), parted));
  }

  override close(closed: FitzError): void {
    this.release(closed)?.catch(() => {});
  }

  override renewNow(): void {
    if (this.unseen) {
      // it is renewed without end
      this.unseen = false;
      this.engine.event({ name: 'fitz.lease.leaked', route: this.key.route });
    }
    super.renewNow();
  }

  /** Also ends a lease whose session the broker may have ended (L-104). */
  override look(): void {
    if (this.state === 'held') this.session.look();
    super.look();
  }

  protected override send(ttlMs: number, signal: AbortSignal): Promise<bigint> {
    return renew(this.session, this.key, this.token, ttlMs, signal);
  }

  protected override granted(token: bigint): void {
    this.token = token;
    this.engine.event({ name: 'fitz.lease.renewed', route: this.key.route });
  }

  protected override failed(error: unknown): void {
    const reason = lostBy(error);
    if (reason !== undefined) this.lose(reason, error);
    if (!this.isOver) this.engine.event({ name: 'fitz.lease.renew_failed', route: this.key.route, error });
  }

  protected override expired(): void {
    this.lose('expired');
  }

  /** Ends the lease once. False: it had ended. After true the key is still to be left. */
  #end(lost?: LeaseLostError): boolean {
    if (!this.stop(lost)) return false;
    this.#leases.held.delete(this);
    unseen.unregister(this); // a listener of the signal may keep the handle, and the registry would keep the listener
    this.life.abort(lost ?? released);
    if (lost !== undefined) this.engine.event({ name: 'fitz.lease.lost', route: this.key.route, error: lost });
    return true;
  }

  /** Ends a lease that others may hold from now on. */
  lose(reason: LeaseLostReason, cause?: unknown): void {
    if (!this.#end(leaseLost(this.key.route, reason, cause))) return;
    if (reason !== 'expired' || cause !== undefined) return this.#leases.keys.leave(this.key);
    this.afterMargin(() => this.#free());
  }

  /** Releases the lease, also because the client is closed. Undefined: it had ended. */
  release(closed?: unknown): Promise<void> | undefined {
    const untold = closed !== undefined && this.cancelled === undefined;
    if (!this.#end(untold ? leaseLost(this.key.route, 'client_closed', closed) : undefined)) return undefined;
    this.freed = this.#free();
    return this.freed;
  }

  /** Releases a lease that is over here, and leaves its key after that, so that the broker hears of both in that order. */
  async #free(): Promise<void> {
    try {
      await release(this.session, this.key, this.token);
    } finally {
      this.#leases.keys.leave(this.key);
    }
  }
}

/**
 * A lease that is held. Only an acquire returns one, and renews itself until it is released or lost. Its members look
 * at the clock before they answer.
 */
export class Lease implements AsyncDisposable {
  readonly #held: Held;

  /** @internal */
  constructor(held: Held) {
    this.#held = held;
    unseen.register(this, held, held);
  }

  /** @internal */
  static heldOf(lease: Lease): Held {
    return lease.#held;
  }

  /** The lease's route. */
  get route(): string {
    return this.#held.key.route;
  }

  /** The logical owner. */
  get ownerId(): string {
    return this.#held.key.owner;
  }

  /**
   * A number that grows whenever the route gets a holder, also across broker restarts. A resource that rejects smaller
   * ones than it has seen is safe from holders that do not know yet that they lost the lease.
   */
  get fencingToken(): bigint {
    this.#held.look();
    return this.#held.token;
  }

  /** Identity of the broker process that granted the lease. */
  get brokerLifetime(): string {
    return this.#held.session.lifetime;
  }

  get state(): LeaseState {
    return this.lost === undefined ? this.#held.state : 'lost';
  }

  /** Time until the lease is lost unless it is renewed. */
  get remainingMs(): number {
    return this.#held.cancelled === undefined ? this.#held.remainingMs : 0;
  }

  /**
   * Aborts when the lease ends: with a LeaseLostError as its reason, or with an AbortError when it was released. That
   * is before the broker can give the lease to somebody else because the ttl is over or because it has heard nothing of
   * the session for too long, and never waits for the network.
   *
   * Reading it tells the client that work runs under the lease. A close or drain then aborts the signal, and renews the
   * lease until you release it or the shutdown's time is up. So release the lease even if it is lost, and
   * before a shutdown that its own work awaits. When the broker stops in order, the client does the same, and keeps
   * its session at most for the close timeout.
   */
  get signal(): AbortSignal {
    return this.#held.engine.service(Holders).watch(this.#held);
  }

  /** How the lease was lost, undefined when it was not. */
  get lost(): LeaseLostError | undefined {
    this.#held.look();
    return this.#held.lost ?? this.#held.cancelled;
  }

  /**
   * Replaces the ttl, from now on and for the renewals that follow. It may shorten the lease. A failure does not end the
   * lease unless the broker answers that it is gone.
   */
  async extend(ttlMs: number, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    const { engine } = this.#held.session;
    return await engine.operation(leaseRenew, this.route, async () => {
      checkTtl(ttlMs);
      if (this.state === 'released') throw failure('handle.stale', 'the lease was released');
      const held = this.#held;
      held.look();
      const ended = held.hasHolder ? held.signal : held.life.signal; // an extension makes no holder
      await underBoth(ended, signal, (working) => held.renew(ttlMs, working)).catch((error: unknown) => {
        throw this.lost ?? error;
      });
      if (this.lost !== undefined) throw this.lost;
    });
  }

  /**
   * Ends the lease. It has ended here at once, and the promise waits for the answer of the broker; when the signal
   * aborts first, the release continues. It does nothing for a lease that has ended already. A lease whose signal a
   * shutdown or a stopping broker has aborted has not ended: the client waits for this call.
   */
  async release(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.#held.session.engine.operation(leaseRelease, this.route, async () => {
      this.#held.look();
      const released = this.#held.release();
      released?.catch(() => {});
      if (released !== undefined) await orAbort(released, signal);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => {}); // a failure is an event
  }
}
