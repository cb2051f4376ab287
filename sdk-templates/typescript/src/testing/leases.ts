import type { Clock } from '../base/clock.js';
import { concat, encodeRecord, textBytes, Writer } from '../base/codec.js';
import { coded, numberOf } from '../base/failures.js';
import type { Message, Operation } from '../base/operation.js';
import { type Pattern, parseRoute, parseSelector } from '../base/pattern.js';
import { errorMessageMax, leaseListPageBytesMax, leaseListPageDefault, leaseListPageMax } from '../gen/bounds.js';
import type { ErrorCode } from '../gen/errors.js';
import {
  type LeaseAcquireReply,
  type LeaseAcquireRequest,
  type LeaseChange,
  LeaseGrantKind,
  type LeaseItem,
  type LeaseListReply,
  type LeaseListRequest,
  type LeaseReleaseReply,
  type LeaseReleaseRequest,
  type LeaseRenewReply,
  type LeaseRenewRequest,
  leaseAcquire,
  leaseChanged,
  leaseList,
  leaseQuery,
  leaseRelease,
  leaseRenew,
  leaseSubscribe,
  leaseUnsubscribe,
} from '../gen/lease.js';
import { domainNumbers } from '../gen/registry.js';
import { leaseRoutes } from '../gen/routes.js';
import { CancelOutcome, cancelled, codedStatus, correlated, subEnded } from '../gen/session.js';
import { compareRoutes } from '../lease/inventory.js';

/** A connected client, as far as leases are concerned. */
export interface Session {
  readonly incarnation: bigint;
  send(message: Uint8Array): void;
}

/** Returns a message with one record. */
export function record<T>(message: Message<T>, value: T): Uint8Array {
  return encodeRecord(message.type, message.encode(value));
}

/** Returns the error response to an operation that this broker lacks. It has no code, so no client retries it. */
function notImplemented(): Uint8Array {
  const w = new Writer();
  w.u8(codedStatus);
  w.text(
    'TestBroker does not implement this operation (it serves only leases, notices and RPC): use BrokerProcess',
    errorMessageMax,
  );
  return w.finish();
}

/** A request that is to be answered: once, or a second time behind a wait in line. */
export class Call<Reply> {
  readonly session: Session;
  readonly label: bigint;
  readonly #op: Pick<Operation<unknown, Reply>, 'type' | 'reply'>;

  constructor(session: Session, label: bigint, op: Pick<Operation<unknown, Reply>, 'type' | 'reply'>) {
    this.session = session;
    this.label = label;
    this.#op = op;
  }

  #send(value: Uint8Array): void {
    this.session.send(concat([record(correlated, { id: this.label }), encodeRecord(this.#op.type, value)]));
  }

  reply(value: Reply): void {
    this.#send(this.#op.reply.encode(value));
  }

  refuse(code: ErrorCode, text: string): void {
    this.#send(coded(code, text));
  }
}

interface Owner {
  readonly session: Session;
  readonly ownerId: string;
}

interface Held extends Owner {
  readonly item: LeaseItem; // as it was granted
  readonly token: bigint;
  expiry: number;
  renewals: number;
  over: boolean;
  stopTimer: () => void;
}

interface Waiter extends Owner {
  readonly route: string;
  readonly ttl: bigint;
  readonly token: bigint;
  readonly deadline: number;
  readonly calls: Call<LeaseAcquireReply>[]; // that have joined it
  readonly stopTimer: () => void;
}

export interface Registration {
  readonly session: Session;
  readonly selector: string;
  readonly pattern: Pattern;
  readonly id: bigint;
}

interface Listing {
  readonly session: Session;
  readonly selector: string;
  readonly revision: bigint;
  readonly items: readonly Held[];
  offset: number;
}

/** The leases of one lifetime of a broker, by the rules of docs/protocol/lease.md. */
export class Leases {
  readonly #clock: Clock;
  readonly #requests: Map<number, (session: Session, label: bigint, value: Uint8Array) => void> = new Map();
  readonly #held: Map<string, Held> = new Map();
  #waiters: Waiter[] = [];
  #registrations: Registration[] = [];
  readonly #listings: Map<bigint, Listing> = new Map();
  #revision = 0n;
  #tokens: bigint; // the latest fencing token
  #subscriptions = 0n;
  #snapshots = 0n;

  /** Its fencing tokens are above those of the previous lifetime. */
  constructor(clock: Clock, previous?: Leases) {
    this.#clock = clock;
    this.#tokens = previous === undefined ? 0n : previous.#tokens;
    this.#on(leaseAcquire, (call, request) => this.#acquire(call, request));
    this.#on(leaseRenew, (call, request) => this.#renew(call, request));
    this.#on(leaseRelease, (call, request) => this.#release(call, request));
    this.#on(leaseQuery, (call, { route }) => {
      const { held } = this.#settle(route);
      const pendingWaiters = this.#waiters.filter((waiter) => waiter.route === route).length;
      if (held === undefined) return call.reply({ held: false, pendingWaiters });
      call.reply({ held: true, ownerId: held.ownerId, ttlRemaining: this.#secondsLeft(held), pendingWaiters });
    });
    this.#on(leaseSubscribe, (call, { selector }) => {
      const { session } = call;
      let hit = this.#registrations.find((other) => other.session === session && other.selector === selector);
      if (hit === undefined) {
        hit = { session, selector, pattern: parseSelector(leaseRoutes, selector), id: ++this.#subscriptions };
        this.#registrations.push(hit);
      }
      call.reply({ subscriptionId: hit.id });
    });
    this.#on(leaseUnsubscribe, (call, { selector }) => {
      this.#registrations = this.#registrations.filter(
        (other) => other.session !== call.session || other.selector !== selector,
      );
      call.reply({});
    });
    this.#on(leaseList, (call, request) => this.#list(call, request));
  }

  #on<Request, Reply>(op: Operation<Request, Reply>, run: (call: Call<Reply>, request: Request) => void): void {
    this.#requests.set(op.type, (session, label, value) => {
      const request = op.request.decode(value);
      op.check(op.subject(request));
      run(new Call(session, label, op), request);
    });
  }

  /** Executes a request. Throws when it is one that no SDK sends. */
  execute(session: Session, label: bigint, type: number, value: Uint8Array): void {
    const run = this.#requests.get(type);
    if (label === 0n) throw new Error(`a record of type ${type} without a correlation ID`);
    if (run !== undefined) run(session, label, value);
    else session.send(concat([record(correlated, { id: label }), encodeRecord(type, notImplemented())]));
  }

  /** Gives up a request that waits (W-70 to W-75). */
  cancel(session: Session, correlationId: bigint): void {
    let outcome: CancelOutcome = CancelOutcome.alreadyCompleted;
    for (const waiter of this.#waiters.filter((waiter) => waiter.session === session)) {
      const place = waiter.calls.findIndex((call) => call.label === correlationId);
      if (place < 0) continue;
      const [call] = waiter.calls.splice(place, 1);
      if (waiter.calls.length === 0) this.#leaveLine(waiter);
      call?.refuse('request.cancelled', 'cancelled');
      outcome = CancelOutcome.cancelled;
    }
    session.send(record(cancelled, { correlationId, outcome }));
  }

  /** Ends everything that belongs to a session (L-80). */
  leave(session: Session): void {
    for (const waiter of this.#waiters.filter((waiter) => waiter.session === session)) this.#leaveLine(waiter);
    this.#registrations = this.#registrations.filter((other) => other.session !== session);
    for (const [id, listing] of this.#listings) if (listing.session === session) this.#listings.delete(id);
    for (const held of this.#inventory) if (held.session === session) this.#end(held);
  }

  /** Ends the registrations of a session, as it happens to a client that does not read (W-68). */
  endRegistrations(session: Session): void {
    const ended = this.#registrations.filter((other) => other.session === session);
    this.#registrations = this.#registrations.filter((other) => other.session !== session);
    const code = numberOf('sub.slow_consumer');
    for (const { id: subscriptionId } of ended) {
      session.send(record(subEnded, { domain: domainNumbers.lease, subscriptionId, code, dropped: 0n, reason: '' }));
    }
  }

  #acquire(call: Call<LeaseAcquireReply>, { route, ownerId, ttl, wait = 0 }: LeaseAcquireRequest): void {
    const { session } = call;
    const { held } = this.#settle(route);
    if (held === undefined) return this.#grant(route, { session, ownerId }, ttl, ++this.#tokens, [call]);
    const owns = (other: Owner): boolean => other.session === session && other.ownerId === ownerId;
    if (owns(held)) return call.reply({ kind: LeaseGrantKind.alreadyHeld, fencingToken: held.token });
    if (wait === 0) return call.refuse('lease.held', `HeldByOther: ${held.ownerId}`);
    const joined = this.#waiters.find((other) => other.route === route && owns(other));
    const waiter = joined ?? this.#wait(route, { session, ownerId }, ttl, wait * 1000);
    waiter.calls.push(call);
    const kind = joined === undefined ? LeaseGrantKind.queued : LeaseGrantKind.alreadyQueued;
    call.reply({ kind, fencingToken: waiter.token });
  }

  #wait(route: string, owner: Owner, ttl: bigint, waitMs: number): Waiter {
    const waiter: Waiter = {
      ...owner,
      route,
      ttl,
      token: ++this.#tokens,
      deadline: this.#clock.now() + waitMs,
      calls: [],
      stopTimer: this.#clock.setTimer(waitMs, () => this.#timeOut(waiter)),
    };
    this.#waiters.push(waiter);
    return waiter;
  }

  #timeOut(waiter: Waiter): void {
    this.#leaveLine(waiter);
    for (const call of waiter.calls) call.refuse('lease.timeout', 'Timeout');
  }

  #leaveLine(waiter: Waiter): void {
    waiter.stopTimer();
    this.#waiters = this.#waiters.filter((other) => other !== waiter);
  }

  #grant(route: string, owner: Owner, ttl: bigint, token: bigint, calls: readonly Call<LeaseAcquireReply>[]): void {
    const item: LeaseItem = {
      route,
      ownerId: owner.ownerId,
      holderIncarnation: owner.session.incarnation,
      expiresIn: ttl,
      renewals: 0,
      acquiredAt: (this.#clock.wall?.() ?? new Date()).toISOString(),
    };
    const held: Held = { ...owner, item, token, expiry: 0, renewals: 0, over: false, stopTimer: () => {} };
    this.#held.set(route, held);
    this.#keep(held, ttl);
    for (const call of calls) call.reply({ kind: LeaseGrantKind.acquired, fencingToken: token });
    this.#notify(route, { kind: 'held', item });
  }

  /** Lets a lease live for so many seconds from now on. */
  #keep(held: Held, ttl: bigint): void {
    const ttlMs = Number(ttl) * 1000;
    held.stopTimer();
    held.expiry = this.#clock.now() + ttlMs;
    held.stopTimer = this.#clock.setTimer(ttlMs, () => this.#end(held));
  }

  /** Ends a lease, and gives its route to the next in line (L-31, L-45). */
  #end(held: Held): void {
    const { route } = held.item;
    held.stopTimer();
    held.over = true;
    this.#held.delete(route);
    this.#notify(route, { kind: 'released', route });
    for (const waiter of this.#waiters.filter((other) => other.route === route)) {
      if (waiter.deadline <= this.#clock.now()) {
        this.#timeOut(waiter);
        continue;
      }
      this.#leaveLine(waiter);
      return this.#grant(route, waiter, waiter.ttl, waiter.token, waiter.calls);
    }
  }

  /** Returns who holds a route. A lease whose timer is late has expired all the same (L-16, L-41). */
  #settle(route: string): { held: Held | undefined; expired: boolean } {
    const held = this.#held.get(route);
    const expired = held !== undefined && held.expiry <= this.#clock.now();
    if (expired) this.#end(held);
    return { held: expired ? this.#held.get(route) : held, expired };
  }

  /** Returns the lease that a request names, or refuses it (L-40 to L-43). */
  #named(call: Call<unknown>, request: LeaseReleaseRequest, held: Held | undefined): Held | undefined {
    if (held?.session !== call.session || held.ownerId !== request.ownerId) call.refuse('lease.not_found', 'NotHeld');
    else if (held.token !== request.fencingToken) call.refuse('lease.invalid_fence', 'Fenced');
    else return held;
    return undefined;
  }

  #renew(call: Call<LeaseRenewReply>, request: LeaseRenewRequest): void {
    const { held, expired } = this.#settle(request.route);
    if (expired) return call.refuse('lease.expired', 'Expired');
    const named = this.#named(call, request, held);
    if (named === undefined) return;
    this.#keep(named, request.ttl);
    named.renewals++;
    call.reply({ fencingToken: named.token });
  }

  #release(call: Call<LeaseReleaseReply>, request: LeaseReleaseRequest): void {
    const { held, expired } = this.#settle(request.route);
    if (held === undefined || expired) return call.reply({});
    const named = this.#named(call, request, held);
    if (named === undefined) return;
    call.reply({});
    this.#end(named);
  }

  #secondsLeft({ expiry, over }: Held): bigint {
    return over ? 0n : BigInt(Math.max(Math.floor((expiry - this.#clock.now()) / 1000), 0));
  }

  /** Counts a change of the held set, and sends it to every registration that matches (LI-01, LI-05). */
  #notify(route: string, change: LeaseChange): void {
    const revision = ++this.#revision;
    const segments = parseRoute(leaseRoutes, route);
    for (const { session, pattern, id: subscriptionId } of this.#registrations) {
      if (pattern.matches(segments)) session.send(record(leaseChanged, { subscriptionId, revision, change }));
    }
  }

  /** Sends a page of what was held when the first page was asked for (L-51, L-53, L-58). */
  #list(call: Call<LeaseListReply>, { selector, cursor, limit }: LeaseListRequest): void {
    const id = cursor?.snapshotId ?? ++this.#snapshots;
    const listing = cursor === undefined ? this.#capture(call.session, selector) : this.#listings.get(id);
    const bound =
      listing?.session === call.session && listing.selector === selector && listing.offset === (cursor?.offset ?? 0);
    if (!bound) return call.refuse('lease.invalid_list_cursor', 'InvalidListCursor: unknown snapshot');
    const items: LeaseItem[] = [];
    let bytes = 0;
    const most = Math.min(limit || leaseListPageDefault, leaseListPageMax);
    for (const held of listing.items.slice(listing.offset, listing.offset + most)) {
      bytes += itemBytes(held.item);
      if (bytes > leaseListPageBytesMax && items.length > 0) break;
      items.push({ ...held.item, expiresIn: this.#secondsLeft(held), renewals: held.renewals });
    }
    listing.offset += items.length;
    const more = listing.offset < listing.items.length;
    if (more) this.#listings.set(id, listing);
    else this.#listings.delete(id);
    const next = more ? { snapshotId: id, offset: listing.offset } : undefined;
    call.reply({ items, next, live: { revision: listing.revision } });
  }

  /** All leases, in segment order. */
  get #inventory(): Held[] {
    return [...this.#held.values()].sort((a, b) => compareRoutes(a.item.route, b.item.route));
  }

  #capture(session: Session, selector: string): Listing {
    const pattern = parseSelector(leaseRoutes, selector);
    const now = this.#clock.now();
    const items = this.#inventory.filter(
      ({ item, expiry }) => expiry > now && pattern.matches(parseRoute(leaseRoutes, item.route)),
    );
    return { session, selector, revision: this.#revision, items, offset: 0 };
  }
}

/** The size of an item on a page (L-60). */
function itemBytes({ route, ownerId, acquiredAt }: LeaseItem): number {
  return 4 + textBytes(route) + 4 + textBytes(ownerId) + 8 + 4 + textBytes(acquiredAt) + 8 + 4;
}
