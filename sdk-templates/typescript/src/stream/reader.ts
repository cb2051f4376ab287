import type { CallOptions, Client } from '../client.js';
import { codec } from '../codec.js';
import { persist, readOnHints } from '../durable/requests.js';
import { type Emit, Sequence } from '../durable/sequence.js';
import { checkSubject, invalid, named, violation } from '../failures.js';
import { streamReadItemsMax } from '../gen/bounds.js';
import { streamRoutes } from '../gen/routes.js';
import {
  readStreamConditions,
  type StreamCondition,
  type StreamGlobalEntry,
  type StreamGlobalPage,
  type StreamReadRequest,
  streamFeed,
  streamNotify,
  streamRead,
  streamReadGlobal,
  writeStreamConditions,
} from '../gen/stream.js';
import { ask, checked } from '../method.js';
import { notices } from '../notice/subscription.js';
import { checkNumber } from '../options.js';

/** A record that was read. */
export interface StreamRecord {
  readonly route: string;
  /** In its log. */
  readonly offset: bigint;
  /** Among the logs of its area. */
  readonly areaOffset: bigint;
  /** Among the logs of its realm. */
  readonly realmOffset: bigint;
  /** Among all logs; undefined unless the realm of the selector is a wildcard. */
  readonly globalOffset: bigint | undefined;
  /** From which a read of the same selector goes on behind this record. */
  readonly position: bigint;
  readonly body: Uint8Array;
  readonly metadata: Uint8Array;
  /** Wall clock of the broker at the commit. */
  readonly createdAt: Date;
}

/** Which records to read; the default is all. Every condition on the type must hold. The signal ends every loop. */
export interface ReadOptions extends CallOptions {
  /** A position of the same selector; for one log, the offset of the first record. */
  readonly from?: bigint | undefined;
  /** The type is one of these. An empty list is no condition. */
  readonly types?: readonly string[] | undefined;
  /** The type is none of these. */
  readonly exceptTypes?: readonly string[] | undefined;
  /** The type begins with this. */
  readonly typePrefix?: string | undefined;
  /** At most so many items are asked for at a time; the default is stream_read_items_max. */
  readonly pageSize?: number | undefined;
}

/** The offsets by which a selector is read, by the number of its segments in front of the first wildcard. */
const axes = [
  { offset: 'globalOffset', last: 'lastGlobal' },
  { offset: 'realmOffset', last: 'lastRealm' },
  { offset: 'areaOffset', last: 'lastArea' },
  { offset: 'resourceOffset', last: 'lastResource' },
] as const;

type Axis = (typeof axes)[number];

function axisOf(selector: string): Axis {
  const [, , ...segments] = selector.split('/'); // behind the scheme
  return axes.at(segments.findIndex((segment) => segment.includes('*'))) as Axis;
}

/** Reads a record of a selector. The layout of the global scope has the fields of every other. */
export function recordOf(selector: string, route: string, entry: StreamGlobalEntry): StreamRecord {
  return {
    route,
    offset: entry.resourceOffset,
    areaOffset: entry.areaOffset ?? 0n,
    realmOffset: entry.realmOffset ?? 0n,
    globalOffset: entry.globalOffset,
    position: (entry[axisOf(selector).offset] ?? 0n) + 1n,
    body: entry.body,
    metadata: entry.metadata ?? new Uint8Array(),
    createdAt: new Date(Number(entry.createdAt)),
  };
}

/** Returns the conditions as the broker takes them, or nothing when there are none. */
function filterOf({ types = [], exceptTypes = [], typePrefix = '' }: ReadOptions): Uint8Array | undefined {
  try {
    const clauses: StreamCondition[] = [];
    if (types.length > 0) clauses.push({ kind: 'anyOf', choices: types.map((text) => ({ text })) });
    clauses.push(...exceptTypes.map((text) => ({ kind: 'different', text }) as const));
    if (typePrefix !== '') clauses.push({ kind: 'startsWith', text: typePrefix });
    return clauses.length > 0 ? codec(writeStreamConditions, readStreamConditions).encode({ clauses }) : undefined;
  } catch (error) {
    throw invalid(error);
  }
}

const hints = { feed: streamFeed, decoders: notices(streamNotify, streamRoutes) };

/** A page of any scope. */
interface Page extends Pick<StreamGlobalPage, 'hasMore' | 'fingerprint' | 'watermark'> {
  readonly records: readonly StreamRecord[];
  /** The position behind it. */
  readonly end: bigint;
}

/** Reads the logs of a selector in one order. A loop over it begins at its position; it runs one loop at a time. */
export class StreamReader implements AsyncIterable<StreamRecord> {
  readonly #client: Client;
  readonly #selector: string;
  readonly #options: ReadOptions;
  readonly #follow: boolean;
  #position: bigint;

  /** @internal */
  constructor(client: Client, selector: string, options: ReadOptions, follow: boolean) {
    this.#client = client;
    this.#selector = selector;
    this.#options = { ...options };
    this.#follow = follow;
    this.#position = options.from ?? 0n;
  }

  /**
   * Where the reader goes on: behind the last record that it has yielded, and behind what it has passed over since. It
   * stays valid for ever as `from` of the same selector.
   */
  get position(): bigint {
    return this.#position;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<StreamRecord> {
    const selector = this.#selector;
    return new Sequence(this.#options.signal, async (emit, signal) => {
      const request = checked('stream.read', selector, () => this.#request());
      const read = (): Promise<boolean> => this.#read(request, emit, signal);
      await (this.#follow ? readOnHints(this.#client, hints, selector, signal, read) : read());
    });
  }

  #request(): StreamReadRequest {
    const { pageSize = 0 } = this.#options;
    const fromOffset = this.#position;
    checkSubject(streamRead, this.#selector);
    if (typeof fromOffset !== 'bigint') throw invalid('from must be a bigint');
    const limit = BigInt(checkNumber('pageSize', pageSize, 0, streamReadItemsMax) || streamReadItemsMax);
    return { selector: this.#selector, fromOffset, limit, filter: filterOf(this.#options) };
  }

  /** Emits the records of all pages that there are (S-61). False: the reader has left. */
  async #read(request: StreamReadRequest, emit: Emit<StreamRecord>, signal: AbortSignal): Promise<boolean> {
    for (let page: Page | undefined; page?.hasMore ?? true; ) {
      const next = {
        ...request,
        fromOffset: this.#position,
        fingerprint: page?.fingerprint,
        watermark: page?.watermark,
      };
      const fetch = (): Promise<Page> => this.#fetch(next, signal);
      page = await (this.#follow ? persist(this.#client, signal, fetch) : fetch());
      for (const record of page.records) {
        signal.throwIfAborted(); // a record that is not handed out must not move the position
        this.#position = record.position;
        if (!(await emit(record))) return false;
      }
      this.#position = page.end;
    }
    return true;
  }

  /** Asks for one page, and checks that it leads on. */
  async #fetch(request: StreamReadRequest, signal: AbortSignal): Promise<Page> {
    const { selector, fromOffset } = request;
    const axis = axisOf(selector);
    const op: typeof streamReadGlobal = axis.last === 'lastGlobal' ? streamReadGlobal : streamRead;
    const { page } = await ask(this.#client, op, selector, () => request, signal);
    const records = page.items.flatMap(({ concreteRoute, content }) =>
      content.kind === 'stored' ? [recordOf(selector, concreteRoute, content.entry)] : [],
    );
    // The offset in one log is always there, and of an empty log it is 0 (S-22).
    const last = axis.last === 'lastResource' && page.items.length === 0 && !page.hasMore ? undefined : page[axis.last];
    const ordered = records.every(({ position }, i) => position > (records[i - 1]?.position ?? fromOffset));
    const reached = records.at(-1)?.position ?? fromOffset;
    const end = last === undefined ? reached : last + 1n;
    if (!ordered || end < reached || (page.hasMore && end === fromOffset)) {
      throw named('stream.read', selector, violation('the page cursor does not advance'));
    }
    return { ...page, records, end };
  }
}
