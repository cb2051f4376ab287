import { violation } from '../base/failures.js';
import { parseRoute } from '../base/pattern.js';
import type { Engine } from '../core/engine.js';
import { checked } from '../core/method.js';
import type { Source } from '../core/registration.js';
import type { Session } from '../core/session.js';
import { leaseTtlSecsMax } from '../gen/bounds.js';
import { type LeaseCursor, type LeaseItem, leaseChanged, leaseFeed, leaseList } from '../gen/lease.js';
import { checkListOptions, type ListOptions } from '../gen/options.js';
import { leaseRoutes } from '../gen/routes.js';

/**
 * One held lease in a listing, a change or an inventory. It is only a description, and cannot extend or release the
 * lease.
 */
export interface LeaseEntry extends Readonly<Omit<LeaseItem, 'holderIncarnation' | 'acquiredAt' | 'expiresIn'>> {
  /** An opaque ID that is equal for all leases of one live session, and different for every other session. */
  readonly holderIncarnation: string;
  /** When the lease was acquired, by the broker's clock. */
  readonly acquiredAt: Date;
  /** What was left of the ttl when the broker sent it, or when the inventory was taken. */
  readonly remainingMs: number;
}

/** Reads an item of a page or of a change. */
function leaseEntry(item: LeaseItem): LeaseEntry {
  const { route, ownerId, renewals, holderIncarnation, expiresIn } = item; // `...rest` takes ten times as long
  const acquiredAt = new Date(item.acquiredAt);
  if (Number.isNaN(acquiredAt.getTime())) throw violation('acquired_at is not a time');
  const seconds = Math.min(Number(expiresIn), leaseTtlSecsMax);
  return {
    route,
    ownerId,
    renewals,
    holderIncarnation: holderIncarnation.toString(16).padStart(16, '0'),
    acquiredAt,
    remainingMs: seconds * 1000,
  };
}

/** One change of what is held: a route was granted or became free. */
export interface LeaseChange {
  readonly route: string;
  /** The tenant's revision after this change. It orders the changes until the broker restarts. */
  readonly revision: number;
  /** Who holds it now; undefined when it is free. */
  readonly held: LeaseEntry | undefined;
}

/** The changes that are pushed. */
export const leaseChanges: Source<LeaseChange> = { feed: leaseFeed, decoders: { [leaseChanged.type]: decodeChange } };

function decodeChange(value: Uint8Array): [bigint, LeaseChange] {
  const { subscriptionId, revision, change } = leaseChanged.decode(value);
  const held = change.kind === 'held' ? leaseEntry(change.item) : undefined;
  const route = change.kind === 'held' ? change.item.route : change.route;
  parseRoute(leaseRoutes, route);
  return [subscriptionId, { route, revision: safe(revision), held }];
}

/**
 * The position at which a listing continues. It is valid only for the listing's session, selector and snapshot, and
 * soon expires.
 */
export type Cursor = LeaseCursor & { readonly [opaque]: never };
declare const opaque: unique symbol;

/** One page of a listing. */
export interface Page<T> {
  /** May be empty although another page follows. */
  readonly items: readonly T[];
  /** Where the next page begins; undefined: this was the last one. */
  readonly cursor: Cursor | undefined;
}

/**
 * A listing that has not begun: every loop over it, or over its pages, is a listing of its own, out of one snapshot. A
 * listing that fails is never restarted automatically.
 */
export class Pager<T> implements AsyncIterable<T> {
  readonly #pages: () => AsyncGenerator<Page<T>, undefined>;

  /** @internal */
  constructor(pages: () => AsyncGenerator<Page<T>, undefined>) {
    this.#pages = pages;
  }

  /** Yields page by page. */
  pages(): AsyncGenerator<Page<T>, undefined> {
    return this.#pages();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, undefined> {
    for await (const page of this.#pages()) yield* page.items;
  }
}

/** A page with the revision of the snapshot that it is of. */
interface LeasePage extends Page<LeaseEntry> {
  readonly revision: number;
}

/** Lists page by page, in one session or in whatever sessions a client has. */
export async function* leasePages(
  engine: Engine,
  via: Engine | Session,
  selector: string,
  options: ListOptions,
): AsyncGenerator<LeasePage, undefined> {
  const { signal } = options;
  // The limit 0 selects that of the broker.
  const { pageSize: limit = 0, cursor: start } = checked('lease.list', selector, () => checkListOptions(options));
  for (let after = start; ; ) {
    const list = async (): Promise<LeasePage> => {
      const request = { selector, limit, ...(after === undefined ? {} : { cursor: after }) };
      const { items, next, live } = await via.exchange(leaseList, request, signal);
      if (next !== undefined) checkCursor(after, next);
      const cursor = next as Cursor | undefined;
      return { items: items.map(leaseEntry), cursor, revision: safe(live?.revision ?? 0n) };
    };
    const page = await engine.operation(leaseList, selector, list, via !== engine); // only observers name a session
    yield page;
    if (page.cursor === undefined) return;
    after = page.cursor;
  }
}

/** Checks that a cursor names the same snapshot as the one before, and that its offset grows (L-69). */
function checkCursor(before: LeaseCursor | undefined, next: LeaseCursor): void {
  if (before !== undefined && next.snapshotId !== before.snapshotId) throw violation('a page from another snapshot');
  if (next.offset <= (before?.offset ?? 0)) throw violation('the cursor does not advance');
}

/** Returns a counter as a number, which is exact as long as any broker lives. */
function safe(counter: bigint): number {
  if (counter <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(counter);
  throw violation('a revision that no broker reaches');
}
