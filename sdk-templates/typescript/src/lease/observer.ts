import { type Channel, follow, listen } from '../base/channel.js';
import { atMost, Deferred, onAbort, orAbort, sleep } from '../base/clock.js';
import { FitzError, type SubscriptionLostError } from '../base/error.js';
import { checkSubject, codeOf, failure, invalid, isTransient, named } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { CallOptions } from '../core/options.js';
import type { Watcher } from '../core/registration.js';
import type { Session } from '../core/session.js';
import { signalOf } from '../core/unknown.js';
import { gapBackoff, gapBackoffResetMs } from '../gen/defaults.js';
import { SubscriptionLimitError } from '../gen/errors.js';
import { leaseList } from '../gen/lease.js';
import type { ObserverState, StaleReason } from '../gen/names.js';
import { checkObserveOptions, type ObserveOptions, type ObserveSettings } from '../gen/options.js';
import { aged, differences, find, Inventory, type Item, sameHolding, sorted } from './inventory.js';
import { type LeaseChange, type LeaseEntry, leaseChanges, leasePages } from './list.js';
import { Selector } from './selector.js';
import { LeaseService } from './service.js';

/** The state of an observer at one moment. */
export interface ObserverStatus {
  readonly state: ObserverState;
  /** Why the inventory is not current. */
  readonly reason?: StaleReason | undefined;
  /** Whether there is an inventory. */
  readonly synced: boolean;
  /** Whether a listing is running, or has failed and is being retried. */
  readonly refreshing: boolean;
  /** A number that grows with every gap. */
  readonly generation: number;
  readonly brokerLifetime?: string;
  /** Time of the last complete listing, wall clock. */
  readonly lastSyncAt?: Date;
  readonly lastError?: unknown;
  /** How many listings have completed. */
  readonly passes: number;
  /** Differences that a listing found and no change explained. */
  readonly driftFound: number;
  /** Changes that were received. */
  readonly notifications: number;
  /** Changes that slow loops lost, and that the broker dropped. */
  readonly dropped: number;
  /** Changes that the reader of `statusChanges` has missed before this one, because it was too slow. */
  readonly missed?: number;
}

/**
 * One step of an inventory. Applying all changes since a reset to its inventory gives the current one, apart from
 * renewals.
 */
export type InventoryChange =
  | { readonly kind: 'reset'; readonly inventory: Inventory }
  | { readonly kind: 'added'; readonly after: LeaseEntry }
  | { readonly kind: 'changed'; readonly before: LeaseEntry; readonly after: LeaseEntry }
  | { readonly kind: 'removed'; readonly before: LeaseEntry }
  | { readonly kind: 'stale'; readonly reason: StaleReason }
  | { readonly kind: 'fresh' };

/** Returns the time between two listings without its jitter (OB-40). */
function intervalOf({ expectedTtlMs = Infinity, reconcileMinMs: min, reconcileMaxMs: max }: ObserveSettings): number {
  if (max < min) throw invalid(`reconcileMaxMs must be at least reconcileMinMs (${min}), not ${max}`);
  return Math.min(Math.max(expectedTtlMs / 2, min), max);
}

/** A change of a route; without an item it is free. */
interface Pushed {
  readonly revision: number;
  readonly item: Item | undefined;
}

/**
 * Keeps an inventory of the leases that match a selector: it subscribes, lists once, and applies every change from then
 * on. After every gap (a lost connection, a restart of the broker, a registration that the broker has ended) the
 * inventory is stale until a new listing is complete; nothing is replayed.
 */
export class InventoryObserver implements AsyncDisposable {
  readonly selector: Selector;
  readonly #engine: Engine;
  readonly #options: ObserveSettings;
  readonly #intervalMs: number;
  readonly #life: AbortController = new AbortController(); // its reason is why the observer has ended
  readonly #readers: Set<Channel<ObserverStatus>> = new Set();
  readonly #loops: Set<Channel<InventoryChange>> = new Set();
  #wanted = new Deferred<void>(); // resolved when a listing is wanted
  readonly #waiting: Set<Deferred<void>> = new Set(); // for a listing to become the view, or for the end
  #now: ObserverStatus = {
    state: 'starting',
    synced: false,
    refreshing: false,
    generation: 1,
    passes: 0,
    driftFound: 0,
    notifications: 0,
    dropped: 0,
  };
  #over = false;

  #view: Item[] = [];
  #shared = false; // an inventory has the memory of the view
  #version = 0; // of the view; 0: there is none
  #revision = 0; // of the family at the view
  #source: Watcher | undefined; // whose changes count; undefined: behind a gap
  #live = false; // the view follows the changes of the source
  /** Newest change of each route while a listing runs or is tried again; undefined: none does, or it is in vain. */
  #changed: Map<string, Pushed> | undefined;
  #drift: Set<string> = new Set(); // routes that the last listing found different, until a change explains them
  #begun = 0; // listings
  #listed = 0; // number of the listing that made the view
  #syncedAt = 0;

  /** @internal */
  constructor(engine: Engine, selector: string, options: ObserveOptions) {
    this.#engine = engine;
    try {
      this.#options = checkObserveOptions(options);
      this.#intervalMs = intervalOf(this.#options);
      checkSubject(leaseList, selector); // of leases, and of no other domain
      this.selector = Selector.parse(selector);
      engine.enqueue(0)(); // a client that was closed takes no observer
    } catch (error) {
      throw named('lease.observe', selector, error);
    }
    engine.service(LeaseService).observers.add(this);
    this.#life.signal.addEventListener('abort', () => this.#finish(this.#life.signal.reason), { once: true });
    void this.#run();
  }

  /**
   * Follows one session after the other. The first recovery from a gap begins at once, the next ones after a growing delay,
   * until a minute has passed without a gap (OB-43).
   */
  async #run(): Promise<void> {
    const { clock } = this.#engine;
    const life = this.#life.signal;
    try {
      for (let attempt = 0; ; attempt++) {
        while (this.#engine.usable === undefined) {
          await this.#engine.changed(life);
          life.throwIfAborted();
        }
        const began = clock.now();
        await this.#follow(this.#engine.usable);
        if (clock.now() - began >= gapBackoffResetMs) attempt = 0;
        if (attempt > 0) await sleep(clock, this.#engine.delay(gapBackoff, attempt - 1), life);
        life.throwIfAborted();
      }
    } catch {
      // the observer has ended
    }
  }

  /** Keeps the view in one session until the next gap. */
  async #follow(session: Session): Promise<void> {
    const engine = this.#engine;
    const selector = this.selector.text;
    const gap = new AbortController();
    const stop = onAbort(this.#life.signal, () => gap.abort(this.#life.signal.reason));
    const watcher: Watcher<LeaseChange> = {
      source: leaseChanges,
      pushed: (change) => this.#push(watcher, change),
      ended: (lost) => {
        this.#gap(watcher, lost);
        gap.abort(lost);
      },
    };
    this.#begin(watcher, session.lifetime);
    try {
      await session.registrations.watch(selector, watcher, gap.signal);
      for (let failures = 0; !gap.signal.aborted; ) {
        let waitMs: number;
        this.#wanted = new Deferred();
        try {
          await this.#list(session, gap.signal); // OB-41
          waitMs = engine.spread(this.#intervalMs, this.#options.reconcileJitter);
          failures = 0;
        } catch (error) {
          gap.signal.throwIfAborted();
          this.#fail(error);
          waitMs = engine.delay(gapBackoff, failures++);
        }
        await atMost(engine.clock, waitMs, this.#wanted.promise, gap.signal);
      }
    } catch (error) {
      if (!gap.signal.aborted) this.#fail(error);
    } finally {
      stop();
      session.registrations.unwatch(selector, watcher);
    }
  }

  /** Lets the changes of a registration count that is about to be made. */
  #begin(watcher: Watcher, lifetime: string): void {
    this.#source = watcher;
    const { reason, brokerLifetime } = this.#now;
    if (reason === 'disconnected' && brokerLifetime !== lifetime) this.#move('broker_restarted'); // the same gap (OB-30)
  }

  /**
   * Notes why a registration or a listing has failed. Some errors end the observer, but none of a selector that was
   * accepted once (OB-37).
   */
  #fail(error: unknown): void {
    if (this.#over) return;
    this.#now = { ...this.#now, lastError: error };
    const overdue = this.#engine.clock.now() - this.#syncedAt >= 3 * this.#intervalMs; // OB-36
    this.#move(this.#live && overdue ? 'no_recent_pass' : this.#now.reason);
    const refused = error instanceof FitzError && error.fromBroker && !isTransient(error);
    if (
      (refused && this.#version === 0) ||
      codeOf(error) === 'obs.view_too_large' ||
      error instanceof SubscriptionLimitError
    ) {
      this.#life.abort(error);
    }
  }

  /** Makes the view anew out of a complete listing and of the changes that come meanwhile. */
  async #list(session: Session, signal: AbortSignal): Promise<void> {
    const { pageSize, maxItems } = this.#options;
    const number = ++this.#begun;
    this.#changed = new Map(); // from now on changes are kept for it
    this.#move(this.#now.reason);
    const found: Item[] = [];
    let revision = 0;
    const { listings } = this.#engine.service(LeaseService);
    await listings.enter(signal);
    try {
      for await (const page of leasePages(this.#engine, session, this.selector.text, { pageSize, signal })) {
        const seen = this.#engine.clock.now();
        for (const entry of page.items) found.push({ entry, seen });
        if (found.length > maxItems) throw tooLarge();
        revision = page.revision;
      }
    } finally {
      listings.leave();
    }
    signal.throwIfAborted();
    this.#install(number, sorted(found), revision, session.lifetime);
  }

  /** Makes a listing the view, together with the changes that are newer. */
  #install(number: number, listed: Item[], revision: number, brokerLifetime: string): void {
    const { changeBuffer, includeRenewals, maxItems } = this.#options;
    const changed = this.#changed;
    if (changed === undefined) throw failure('request.overload', 'the listing has missed changes');
    let next = listed;
    let newest = revision; // assigned and not compared with the old one: it starts again at 0 with the broker
    const newer = [...changed.values()].filter((change) => change.revision > revision);
    if (newer.length > 0) {
      next = listed.filter(({ entry }) => (changed.get(entry.route)?.revision ?? 0) <= revision);
      for (const change of newer) {
        newest = Math.max(newest, change.revision);
        if (change.item !== undefined) next.push(change.item);
      }
      sorted(next);
    }
    if (next.length > maxItems) throw tooLarge();
    const first = this.#version === 0;
    const stale = this.#now.reason !== undefined;
    const driftFound = this.#now.driftFound + this.#drift.size;
    this.#drift = new Set();
    const changes: InventoryChange[] = [];
    let moved = first;
    for (const [before, after] of differences(this.#view, next)) {
      const renewal = before !== undefined && after !== undefined && sameHolding(before, after);
      if (renewal && before.entry.renewals === after.entry.renewals) continue;
      moved = true;
      if (this.#live && !renewal) this.#drift.add((before ?? (after as Item)).entry.route);
      if (changes.length <= changeBuffer && (!renewal || includeRenewals)) changes.push(this.#change(before, after));
    }
    if (moved) this.#version++;
    this.#view = next;
    this.#shared = false;
    this.#revision = newest;
    this.#changed = undefined;
    this.#live = true;
    this.#listed = number;
    this.#syncedAt = this.#engine.clock.now();
    const { passes: before } = this.#now;
    this.#now = {
      ...this.#now,
      synced: true,
      brokerLifetime,
      lastSyncAt: this.#wall(),
      passes: before + 1,
      driftFound,
    };
    this.#move(undefined);
    if (first || changes.length > changeBuffer) this.#put([{ kind: 'reset', inventory: this.#inventory() }]);
    else this.#put(stale ? [...changes, { kind: 'fresh' }] : changes);
    for (const waiting of this.#waiting) waiting.resolve();
  }

  /** Applies a change when it is read. */
  #push(watcher: Watcher, { route, revision, held }: LeaseChange): void {
    if (this.#source !== watcher) return;
    const item = held && { entry: held, seen: this.#engine.clock.now() };
    const { notifications } = this.#now;
    this.#now = { ...this.#now, notifications: notifications + 1 };
    this.#drift.delete(route);
    this.#changed?.set(route, { revision, item });
    if ((this.#changed?.size ?? 0) > this.#options.maxItems) this.#changed = undefined; // the listing is made again
    if (!this.#live || revision <= this.#revision) return;
    const place = find(this.#view, route);
    const before = this.#view[place];
    if (before === undefined && item !== undefined && this.#view.length === this.#options.maxItems) {
      this.#life.abort(tooLarge());
      return;
    }
    this.#revision = revision;
    if (before === undefined && item === undefined) return; // LI-04
    if (this.#shared) this.#view = [...this.#view];
    this.#shared = false;
    if (item === undefined) this.#view.splice(place, 1);
    else if (before === undefined) this.#view.splice(~place, 0, item);
    else this.#view[place] = item;
    this.#version++;
    this.#put([this.#change(before, item)]);
  }

  /** Freezes the view: changes may have been missed (OB-30). */
  #gap(watcher: Watcher, lost: SubscriptionLostError): void {
    if (this.#source !== watcher) return;
    this.#source = undefined;
    this.#live = false;
    this.#changed = undefined;
    const { dropped, generation } = this.#now;
    this.#now = { ...this.#now, lastError: lost, dropped: dropped + lost.dropped, generation: generation + 1 };
    this.#move(lost.reason as StaleReason);
  }

  /** Notes why the view is not current, and derives the state from that and everything else. */
  #move(cause: StaleReason | undefined): void {
    const listing = this.#changed !== undefined;
    let state: ObserverState = 'starting';
    if (this.#over) state = cause === 'closed' ? 'closed' : 'failed';
    else if (this.#live && cause === undefined) state = 'ready';
    else if (!this.#live && listing) state = 'syncing';
    else if (this.#version > 0) state = 'stale';
    const reason = this.#version === 0 && !this.#over ? undefined : cause; // there is nothing that could be stale
    const before = this.#now;
    this.#now = { ...before, state, reason, refreshing: listing };
    if (before.state === state && before.reason === reason) return;
    if (before.reason === undefined && reason !== undefined && !this.#over) this.#put([{ kind: 'stale', reason }]);
    for (const reader of this.#readers) reader.put([this.#now]);
    this.#engine.event({ name: 'fitz.observer.state', route: this.selector.text, error: this.#now.lastError });
  }

  /** Notes why the observer has ended. */
  #finish(reason: unknown): void {
    const closed = codeOf(reason) === 'conn.closed';
    this.#over = true;
    this.#source = undefined;
    this.#live = false;
    this.#changed = undefined;
    if (!closed) this.#now = { ...this.#now, lastError: reason };
    this.#move(closed ? 'closed' : 'failed');
    for (const reader of this.#readers) reader.end();
    for (const loop of this.#loops) loop.end(closed ? undefined : reason);
    for (const waiting of this.#waiting) waiting.resolve();
    this.#engine.service(LeaseService).observers.delete(this);
  }

  #wall(): Date {
    return this.#engine.clock.wall?.() ?? new Date();
  }

  // Changes.

  /** Makes the difference of one route. */
  #change(before: Item | undefined, after: Item | undefined): InventoryChange {
    const now = this.#engine.clock.now();
    if (before === undefined) return { kind: 'added', after: (after as Item).entry };
    if (after === undefined) return { kind: 'removed', before: aged(before, now) };
    return { kind: 'changed', before: aged(before, now), after: after.entry };
  }

  /** Hands changes that were made together to every loop. */
  #put(changes: readonly InventoryChange[]): void {
    for (const loop of this.#loops) loop.put(changes);
  }

  /**
   * Yields what changes, beginning with a reset to the current inventory as soon as there is one. Every loop gets every
   * change; one that is too slow loses what it has not read and gets a reset instead. The loop ends when the observer
   * is closed, and rejects when the observer has failed.
   */
  changes(options: CallOptions = {}): AsyncIterableIterator<InventoryChange> {
    const signal = signalOf(options);
    return listen(
      this.#loops,
      this.#options.changeBuffer,
      (unread, changes) => {
        const { dropped } = this.#now;
        this.#now = { ...this.#now, dropped: dropped + unread.length + changes.length };
        return [{ kind: 'reset', inventory: this.#inventory() }];
      },
      (loop) => {
        if (this.#version > 0) loop.put([{ kind: 'reset', inventory: this.#inventory() }]);
        if (this.#over) loop.end(this.#now.state === 'closed' ? undefined : this.#life.signal.reason);
      },
      signal,
    );
  }

  // The view.

  /** The current inventory, undefined when there is none yet. */
  snapshot(): Inventory | undefined {
    this.#engine.usable?.look(); // a timer may be late (L-104)
    return this.#version === 0 ? undefined : this.#inventory();
  }

  #inventory(): Inventory {
    this.#shared = true;
    const { brokerLifetime = '', reason } = this.#now;
    return new Inventory(this.#view, this.#engine.clock.now(), {
      version: this.#version,
      brokerLifetime,
      takenAt: this.#wall(),
      stale: reason !== undefined,
    });
  }

  /** The current status. */
  get status(): ObserverStatus {
    this.#engine.usable?.look();
    return this.#now;
  }

  /** Yields the current status and then every change of state and reason, until the observer has ended. */
  statusChanges(options: CallOptions = {}): AsyncIterableIterator<ObserverStatus> {
    const signal = signalOf(options);
    return follow(
      this.#readers,
      this.#engine.limits.statusEvents,
      () => this.#now,
      () => this.#over,
      signal,
    );
  }

  /**
   * Waits for the first complete inventory. Rejects with the reason for which the observer has ended; when the signal
   * aborts, the observer continues.
   */
  async ready(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.#await(1, signal);
  }

  /** Asks for a complete listing, and waits until it has become the inventory. */
  async refresh(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    const next = this.#begun + 1;
    this.#wanted.resolve();
    return await this.#await(next, signal);
  }

  /** Waits until a listing of that number or a later one is the view. */
  async #await(number: number, signal: AbortSignal | undefined): Promise<void> {
    const life = this.#life.signal;
    while (!life.aborted && this.#listed < number) {
      const moved = new Deferred<void>();
      this.#waiting.add(moved);
      await orAbort(moved.promise, signal).finally(() => this.#waiting.delete(moved));
    }
    if (life.aborted) throw named('lease.observe', this.selector.text, life.reason);
  }

  /** Ends the observer at once. The last inventory can still be read. */
  close(): void {
    this.#life.abort(this.#engine.expired ?? failure('conn.closed', 'the observer was closed'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}

function tooLarge(): FitzError {
  return failure('obs.view_too_large', 'more leases match than maxItems');
}
