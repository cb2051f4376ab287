import { Deferred, onAbort, underBoth } from '../base/clock.js';
import { checkSubject, codeOf, failure, invalid, isUnsent } from '../base/failures.js';
import type { CallOptions, Client } from '../client.js';
import { checkNumber, checkOwner, checkSeconds, checkTtl } from '../core/options.js';
import { checkOptions } from '../core/unknown.js';
import { acquireWaitMs, renewFraction, subscriptionBuffer } from '../gen/defaults.js';
import { leaseAcquire, leaseSubscribe } from '../gen/lease.js';
import { LeaseMethods } from '../gen/lease_methods.js';
import { grant, type LeaseKey, ownRefusal } from './acquire.js';
import type { Lease } from './handle.js';
import { type LeaseChange, type LeaseEntry, type ListOptions, leasePages, Pager } from './list.js';
import { InventoryObserver, type ObserveOptions } from './observer.js';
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
  /** How long to wait in line while another owner holds, in whole seconds. */
  readonly waitMs?: number;
}

/** How to subscribe. */
export interface SubscribeOptions extends CallOptions {
  /**
   * Items that are kept for the reader beyond the turn of the event loop in which they arrive. One more ends a
   * subscription of leases, and drops the oldest notice.
   */
  readonly buffer?: number;
}

/** Largest buffer of a subscription. */
const bufferMax = 1 << 16;

export const acquireDefaults = { waitMs: acquireWaitMs as number, autoRenew: true };
export const subscribeDefaults = { buffer: subscriptionBuffer as number };

/** Returns the buffer of a subscription. */
export function bufferOf({ buffer }: SubscribeOptions): number {
  return checkNumber('buffer', buffer ?? subscribeDefaults.buffer, 1, bufferMax);
}

/** The operations on leases of one client. */
export class LeaseClient extends LeaseMethods {
  /** Acquires that are under way or wait in a line. @internal */
  acquiring = 0;

  readonly #client: Client;
  /** Who waits for a key that is held or asked for, first in first out. */
  readonly #lines: Map<string, Deferred<void>[]> = new Map();

  /** @internal */
  constructor(client: Client) {
    super(client);
    this.#client = client;
  }

  /**
   * Takes the lease of a concrete route, and waits in line while another owner holds it. When the signal aborts, no lease
   * is left behind.
   *
   * Within one client a route can be held once by an owner. A second acquire of it waits until the first lease is released
   * or lost (L-99). A wait of more than 30 s is served by asking again, and every new request joins the tail of the line
   * (L-101).
   */
  acquire(route: string, options: AcquireOptions): Promise<Lease> {
    checkOptions(options, ['waitMs', 'ttlMs', 'ownerId', 'autoRenew', 'allowThrottledRenewal', 'signal'], this.#client);
    return this.#acquire(route, options?.waitMs ?? acquireDefaults.waitMs, options);
  }

  /** Takes the lease unless it is held, by another owner or by this client. */
  async tryAcquire(route: string, options: TryAcquireOptions): Promise<Lease | undefined> {
    checkOptions(options, ['ttlMs', 'ownerId', 'autoRenew', 'allowThrottledRenewal', 'signal'], this.#client);
    try {
      return await this.#acquire(route, 0, options);
    } catch (error) {
      if (codeOf(error) === 'lease.held') return undefined;
      throw error;
    }
  }

  /**
   * Takes the lease, calls fn with a signal that aborts when the lease ends or the signal of the options aborts, and
   * releases the lease when fn has ended. Rejects with the error of fn, or with a LeaseLostError when the lease was lost
   * and fn has no error of its own (L-105, L-106).
   */
  async run<T>(
    route: string,
    options: AcquireOptions,
    fn: (lease: Lease, signal: AbortSignal) => Promise<T> | T,
  ): Promise<T> {
    const lease = await this.acquire(route, options);
    return underBoth(lease.signal, options.signal, async (working) => {
      try {
        const result = await fn(lease, working);
        if (lease.lost !== undefined) throw lease.lost;
        return result;
      } catch (error) {
        const aborted = error === lease.lost || (error as Error | undefined)?.name === 'AbortError';
        throw lease.lost !== undefined && aborted ? lease.lost : error;
      } finally {
        await lease.release().catch(() => {}); // a failure is an event
      }
    });
  }

  /** Lists the leases that match a selector. Nothing is sent before the first loop. */
  list(selector: string, options: ListOptions = {}): Pager<LeaseEntry> {
    checkOptions(options, ['pageSize', 'cursor', 'signal'], this.#client);
    return new Pager(() => leasePages(this.#client, this.#client, String(selector), options));
  }

  /**
   * Yields every change of the leases that match a selector.
   *
   * The subscription ends with a SubscriptionLostError when a change may have been missed: on a disconnect, when the
   * broker ends it, when the reader is too slow. It is not restored; subscribe and list again, or use an observer, which
   * does both.
   */
  subscribe(selector: string, options: SubscribeOptions = {}): Promise<Subscription<LeaseChange>> {
    checkOptions(options, ['buffer', 'signal'], this.#client);
    const client = this.#client;
    const { signal } = options;
    return client.operation(leaseSubscribe, selector, async () => {
      const buffer = bufferOf(options);
      for (;;) {
        const session = await client.ready(signal);
        const { registrations } = session;
        const watcher = new LeaseWatcher(client, selector, buffer, (self) => registrations.unwatch(selector, self));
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
   * selector that the broker refuses is reported by `ready`.
   */
  observe(selector: string, options: ObserveOptions = {}): InventoryObserver {
    checkOptions(
      options,
      [
        'expectedTtlMs',
        'reconcileMinMs',
        'reconcileMaxMs',
        'reconcileJitter',
        'pageSize',
        'changeBuffer',
        'includeRenewals',
        'maxItems',
      ],
      this.#client,
    );
    return new InventoryObserver(this.#client, selector, options);
  }

  async #acquire(route: string, waitMs: number, options: AcquireOptions): Promise<Lease> {
    const client = this.#client;
    return client.operation(leaseAcquire, route, async () => {
      // JavaScript may leave them out.
      const { ttlMs, signal, ownerId, autoRenew = acquireDefaults.autoRenew } = options ?? {};
      const key = { route, owner: ownerId === undefined ? client.owner : checkOwner(ownerId) };
      checkSubject(leaseAcquire, route);
      checkTtl(ttlMs);
      checkSeconds('waitMs', waitMs, 0, Number.MAX_SAFE_INTEGER);
      const safeTtlMs = (client.platform.page?.timersMs ?? 0) * renewFraction;
      if (autoRenew && ttlMs < safeTtlMs && !options.allowThrottledRenewal) {
        const limit = `a page in the background may renew a lease of less than ${safeTtlMs / 1000} s too late`;
        throw invalid(`${limit}: hold it in a Worker, or set allowThrottledRenewal`);
      }
      this.acquiring++;
      try {
        const began = client.clock.now();
        await this.#enter(key, waitMs, signal);
        try {
          return await grant(client, { key, ttlMs, waitMs, began, autoRenew, signal });
        } catch (error) {
          this.leave(key);
          throw error;
        }
      } finally {
        this.acquiring--;
      }
    });
  }

  /** Takes a key, or waits until it is free in this client. */
  async #enter(key: LeaseKey, waitMs: number, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    const client = this.#client;
    const id = idOf(key);
    const line = this.#lines.get(id);
    if (line === undefined) {
      this.#lines.set(id, []);
      return;
    }
    if (waitMs === 0) throw ownRefusal('lease.held', 'this client holds the lease itself, or waits for it');
    if (line.length >= client.limits.queue) throw failure('request.overload', 'too many waiters for this lease');
    const turn = new Deferred<void>();
    line.push(turn);
    const giveUp = (reason: unknown): void => {
      const place = line.indexOf(turn);
      if (place < 0) return;
      line.splice(place, 1);
      turn.reject(reason);
    };
    const stopTimer = client.clock.setTimer(waitMs, () =>
      giveUp(ownRefusal('lease.timeout', 'this client still holds the lease itself')),
    );
    const stopSignal = onAbort(signal, () => giveUp(signal?.reason));
    const stopClosed = onAbort(client.life, () => giveUp(client.life.reason));
    try {
      await turn.promise;
    } finally {
      stopTimer();
      stopSignal();
      stopClosed();
    }
  }

  /** Gives a key to the next in its line. @internal */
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
