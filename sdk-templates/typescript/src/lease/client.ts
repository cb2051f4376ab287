import { underBoth } from '../base/clock.js';
import { checkSubject, codeOf, isUnsent, named } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { Holders } from '../core/holders.js';
import { type CallOptions, checkOwner, checkSeconds, checkTtl } from '../core/options.js';
import { bufferOf } from '../core/registration.js';
import { checkThrottling } from '../core/tenure.js';
import { checkOptions } from '../core/unknown.js';
import { acquireWaitMs } from '../gen/defaults.js';
import { leaseAcquire, leaseSubscribe } from '../gen/lease.js';
import { LeaseMethods } from '../gen/lease_methods.js';
import {
  type ListOptions,
  listOptionNames,
  type ObserveOptions,
  observeOptionNames,
  type SubscribeOptions,
  subscribeOptionNames,
} from '../gen/options.js';
import { grant, hasParted, restOfWait } from './acquire.js';
import { Lease } from './handle.js';
import { type LeaseChange, type LeaseEntry, leasePages, Pager } from './list.js';
import { InventoryObserver } from './observer.js';
import { LeaseService } from './service.js';
import { LeaseWatcher, Subscription } from './subscription.js';

/** How to take a lease without waiting for it. */
export interface TryAcquireOptions extends CallOptions {
  /** Life of the lease when it is not renewed, in whole seconds. */
  readonly ttlMs: number;
  /** Logical owner; the default is that of the client. */
  readonly ownerId?: string;
  /** False: the lease ends with its ttl unless `extend` is called. */
  readonly autoRenew?: boolean;
  /** Renew also a short lease in a page, which loses it when the browser slows its timers down. */
  readonly allowThrottledRenewal?: boolean;
}

/** How to take a lease. */
export interface AcquireOptions extends TryAcquireOptions {
  /** How long to wait while another owner holds the lease, in whole seconds. */
  readonly waitMs?: number;
}

export const acquireDefaults = { waitMs: acquireWaitMs as number, autoRenew: true };

const acquireOptions = ['waitMs', 'ttlMs', 'ownerId', 'autoRenew', 'allowThrottledRenewal', 'signal'] as const;

/** The operations on leases of one client. */
export class LeaseClient extends LeaseMethods {
  readonly #engine: Engine;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /**
   * Takes the lease of a concrete route, and waits while another owner holds it. When the signal aborts, no lease is
   * left behind.
   *
   * Within one client a route can be held once by an owner. A second acquire of it waits until the first lease is
   * released or lost. A wait of more than 30 s is served by asking again, which keeps the position in the wait queue.
   *
   * While the broker stops in order, it waits for the next session. In Node, it rejects with `conn.goaway` instead if
   * it is called from a function of `run` that the client is waiting for.
   */
  async acquire(route: string, options: AcquireOptions): Promise<Lease> {
    checkOptions(options, acquireOptions);
    return await this.#acquire(route, options?.waitMs ?? acquireDefaults.waitMs, options, options?.signal);
  }

  /** Takes the lease unless it is held, by another owner or by this client. */
  async tryAcquire(route: string, options: TryAcquireOptions): Promise<Lease | undefined> {
    checkOptions(options, ['ttlMs', 'ownerId', 'autoRenew', 'allowThrottledRenewal', 'signal']);
    try {
      return await this.#acquire(route, 0, options, options?.signal);
    } catch (error) {
      if (codeOf(error) === 'lease.held') return undefined;
      throw error;
    }
  }

  /**
   * Takes the lease, calls fn with a signal that aborts when the lease ends or the signal of the options aborts, and
   * releases the lease when fn has ended. Rejects with the error of fn, or with a LeaseLostError when the lease was
   * lost and fn has no error of its own.
   *
   * When the client closes or drains, the signal aborts as for a lost lease, with the reason `client_closed`. The lease
   * is renewed until fn has ended or the shutdown's time is up, so that the next holder does not start before.
   *
   * When the broker stops in order, the signal aborts with the reason `broker_restarted` or `disconnected`. The client
   * keeps its session and the lease until fn has ended or the broker closes the session after its grace period. It
   * waits at most for that period plus the close timeout. A call whose fn has not begun acquires its lease in the next
   * session, or rejects with `conn.goaway` as `acquire` does.
   */
  run<T>(
    route: string,
    options: AcquireOptions,
    fn: (lease: Lease, signal: AbortSignal) => Promise<T> | T,
  ): Promise<T> {
    const running: Promise<T> = this.#run(route, options, fn).catch((error: unknown) => {
      // A program may await this only after its shutdown, and Node must not end the process for it meanwhile.
      const { code, reason } = (error ?? {}) as { code?: string; reason?: string };
      if (code === 'lease.lost' && reason === 'client_closed') running.catch(() => {});
      throw error;
    });
    return running;
  }

  async #run<T>(
    route: string,
    options: AcquireOptions,
    fn: (lease: Lease, signal: AbortSignal) => Promise<T> | T,
  ): Promise<T> {
    checkOptions(options, acquireOptions);
    const holders = this.#engine.service(Holders);
    const { signal: cancelling } = holders.cancelling;
    const waitMs = options?.waitMs ?? acquireDefaults.waitMs;
    const began = this.#engine.clock.now();
    const callers = holders.callers();
    const acquire = (): Promise<Lease> =>
      underBoth(cancelling, options?.signal, (either) => this.#acquire(route, waitMs, options, either, began, callers));
    let lease = await acquire();
    // No await may come between this check and the call of fn, or fn could miss its cancellation.
    while (cancelling.aborted || hasParted(Lease.heldOf(lease).session)) {
      await lease[Symbol.asyncDispose]();
      if (cancelling.aborted) throw named('lease.acquire', route, cancelling.reason);
      lease = await acquire();
    }
    const held = Lease.heldOf(lease);
    return underBoth(held.signal, options.signal, async (working) => {
      try {
        const result = await holders.run(held, () => fn(lease, working));
        if (lease.lost !== undefined) throw lease.lost;
        return result;
      } catch (error) {
        const aborted =
          error === lease.lost || error === held.cancelled || (error as Error | undefined)?.name === 'AbortError';
        throw lease.lost !== undefined && aborted ? lease.lost : error;
      } finally {
        await lease.release().catch(() => {}); // a failure is an event
      }
    });
  }

  /** Lists the leases that match a selector. Nothing is sent before the first loop. */
  list(selector: string, options: ListOptions = {}): Pager<LeaseEntry> {
    checkOptions(options, listOptionNames);
    return new Pager(() => leasePages(this.#engine, this.#engine, String(selector), options));
  }

  /**
   * Yields every change of the leases that match a selector.
   *
   * The subscription ends with a SubscriptionLostError when a change may have been missed: on a disconnect, when the
   * broker ends it, when the reader is too slow. It is not restored; subscribe and list again, or use an observer, which
   * does both.
   */
  async subscribe(selector: string, options: SubscribeOptions = {}): Promise<Subscription<LeaseChange>> {
    checkOptions(options, subscribeOptionNames);
    const engine = this.#engine;
    const { signal } = options;
    return await engine.operation(leaseSubscribe, selector, async () => {
      const buffer = bufferOf(options, 'lease');
      for (;;) {
        const session = await engine.ready(signal);
        const { registrations } = session;
        const watcher = new LeaseWatcher(engine, selector, buffer, (self) => registrations.unwatch(selector, self));
        try {
          await registrations.watch(selector, watcher, signal);
          return new Subscription(selector, watcher.changes);
        } catch (error) {
          if (!isUnsent(error)) throw error;
        }
      }
    });
  }

  /**
   * Starts an observer, which lives until it is closed. It waits for nothing: a bad selector or option throws here, a
   * selector that the broker rejects is reported by `ready`.
   */
  observe(selector: string, options: ObserveOptions = {}): InventoryObserver {
    checkOptions(options, observeOptionNames);
    return new InventoryObserver(this.#engine, selector, options);
  }

  async #acquire(
    route: string,
    waitMs: number,
    options: AcquireOptions,
    signal: AbortSignal | undefined,
    began = this.#engine.clock.now(),
    callers = this.#engine.service(Holders).callers(),
  ): Promise<Lease> {
    const engine = this.#engine;
    return engine.operation(leaseAcquire, route, async () => {
      // JavaScript may leave them out.
      const { ttlMs, ownerId, autoRenew = acquireDefaults.autoRenew } = options ?? {};
      const leases = engine.service(LeaseService);
      const key = { route, owner: ownerId === undefined ? leases.owner : checkOwner(ownerId) };
      checkSubject(leaseAcquire, route);
      checkTtl(ttlMs);
      checkSeconds('waitMs', waitMs, 0, Number.MAX_SAFE_INTEGER);
      if (autoRenew && !options.allowThrottledRenewal) checkThrottling(engine, 'lease', ttlMs);
      leases.acquiring++;
      try {
        await leases.keys.enter(key, restOfWait(waitMs, engine.clock.now() - began), signal, callers);
        try {
          return await grant(engine, { key, ttlMs, waitMs, began, autoRenew, signal, callers });
        } catch (error) {
          leases.keys.leave(key);
          throw error;
        }
      } finally {
        leases.acquiring--;
      }
    });
  }
}
