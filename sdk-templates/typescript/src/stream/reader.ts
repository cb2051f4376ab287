import { codec } from '../base/codec.js';
import { checkSubject, codeOf, invalid, named, subscriptionLost, violation } from '../base/failures.js';
import { type Emit, Sequence } from '../base/sequence.js';
import { stringifiable } from '../base/stringify.js';
import type { OperationInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { checked, encodeInstant } from '../core/method.js';
import { persist } from '../core/requests.js';
import type { Follow } from '../core/session.js';
import { checkOptions } from '../core/unknown.js';
import { decodeHeaders, type Header } from '../durable/propagation.js';
import { streamFetchWaitMsMax, streamReadItemsMax } from '../gen/bounds.js';
import type { OperationName } from '../gen/names.js';
import { checkReadOptions, type ReadOptions, type ReadSettings, readOptionNames } from '../gen/options.js';
import {
  readStreamConditions,
  type StreamCondition,
  type StreamFetchRequest,
  type StreamGlobalEntry,
  streamFetch,
  streamLocate,
  writeStreamConditions,
} from '../gen/stream.js';
import type { Attachment } from '../transfer/attachment.js';
import { attachmentOf, bodyOf, type Files } from '../transfer/bodies.js';
import { cursorWriter, type Place, parseCursor, placeOf } from './cursor.js';
import { Removals } from './removals.js';

/** A record that was read. */
export interface StreamRecord {
  readonly route: string;
  /** The record's offset in its log. */
  readonly offset: bigint;
  /** The record's offset among the logs of its area. */
  readonly areaOffset: bigint;
  /** The record's offset among the logs of its realm. */
  readonly realmOffset: bigint;
  /** The record's offset among all logs. It is undefined unless the realm of the selector is a wildcard. */
  readonly globalOffset: bigint | undefined;
  /** The position from which a read of the same selector continues after this record. */
  readonly position: bigint;
  /**
   * The string to store, with which the option `cursor` continues after this record. The SDK always sets it, but a
   * record that a test builds may omit it. That of `last` is the position alone.
   */
  readonly cursor?: string | undefined;
  readonly body: Uint8Array;
  readonly metadata: Uint8Array;
  /** The SDK always sets it. It is empty if the record has no type. */
  readonly type?: string | undefined;
  /** The headers that it was appended with. The SDK always sets them, but a record that a test builds may omit them. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** When the record was stored, by the broker's clock. */
  readonly createdAt: Date;
  /** The payload that was appended with the record, if any. */
  readonly attachment?: Attachment | undefined;
}

/** The offsets by which a selector is read, by the number of its segments in front of the first wildcard. */
const axes = ['globalOffset', 'realmOffset', 'areaOffset', 'resourceOffset'] as const;

type Axis = (typeof axes)[number];

function axisOf(selector: string): Axis {
  const [, , ...segments] = selector.split('/'); // behind the scheme
  return axes.at(segments.findIndex((segment) => segment.includes('*'))) as Axis;
}

/** A record's type and headers. */
interface Labels {
  readonly discriminator?: string | undefined;
  readonly headers?: readonly Header[] | undefined;
}

/** Reads a record of a selector. The layout of the global scope has the fields of every other. */
export function recordOf(
  engine: Engine,
  selector: string,
  route: string,
  entry: StreamGlobalEntry & Labels,
  cursorAt: (position: bigint) => string = String,
): StreamRecord {
  const position = (entry[axisOf(selector)] ?? 0n) + 1n;
  return stringifiable(engine, {
    route,
    offset: entry.resourceOffset,
    areaOffset: entry.areaOffset ?? 0n,
    realmOffset: entry.realmOffset ?? 0n,
    globalOffset: entry.globalOffset,
    position,
    cursor: cursorAt(position),
    body: entry.body,
    metadata: entry.metadata ?? new Uint8Array(),
    type: entry.discriminator ?? '',
    headers: decodeHeaders(entry.headers),
    createdAt: new Date(Number(entry.createdAt)),
  });
}

/** Returns a record with the large body and the attachment that its reply names for it. */
export async function withFiles(
  engine: Engine,
  record: StreamRecord,
  files: Files,
  index: number,
  signal: AbortSignal | undefined,
): Promise<StreamRecord> {
  const body = await bodyOf(engine, record.route, record.body, files, signal, index);
  return stringifiable(engine, { ...record, body, ...attachmentOf(engine, files, index) });
}

/** Returns the conditions as the broker takes them, or nothing when there are none. */
function filterOf({ types, exceptTypes, typePrefix }: ReadSettings): Uint8Array | undefined {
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

/** Checks the options that say where a reader starts, and returns that place (S-63, S-65). */
function startOf(selector: string, options: ReadOptions): Place {
  checkOptions(options, readOptionNames);
  const cursor = options.cursor ?? '';
  const { from, fromEnd, since, dataId, failOnRemoved, skipRemoved } = options;
  const numbered = placeOf(from ?? undefined, dataId);
  const hasCursor = cursor !== '';
  if ([numbered.position, hasCursor, fromEnd, since].filter(Boolean).length > 1) {
    throw invalid('only one of from, cursor, fromEnd and since may be set');
  }
  if (hasCursor && numbered.dataId !== undefined) throw invalid('only one of cursor and dataId may be set');
  if (failOnRemoved && skipRemoved) throw invalid('only one of failOnRemoved and skipRemoved may be set');
  const place = hasCursor ? parseCursor(cursor, selector) : numbered;
  return failOnRemoved || fromEnd ? { ...place, horizon: 0n } : place;
}

function lower(position: bigint, limit: bigint | undefined): bigint {
  return limit !== undefined && limit < position ? limit : position;
}

/** FETCH under the name that errors and spans have for it. */
const fetchPage: typeof streamFetch = { ...streamFetch, name: 'stream.read' satisfies OperationName };

/** How a follower's FETCH is sent. */
const waiting: Follow = { waitMs: streamFetchWaitMsMax };

/** What all FETCH requests of one loop share. */
type Query = Omit<StreamFetchRequest, 'position' | 'until' | 'dataId' | 'knownEnd' | 'failOnRemoved'>;

/** The reply to a FETCH. */
interface Page {
  readonly records: readonly StreamRecord[];
  readonly files: Files;
  /** The position after it. */
  readonly next: bigint;
  /** The position at which a read ends. */
  readonly end: bigint;
  /** The reader's horizon once it has yielded one of the records. */
  readonly horizon: bigint;
}

/** Reads the logs of a selector in one order. A loop over it begins at its position; it runs one loop at a time. */
export class StreamReader implements AsyncIterable<StreamRecord & { readonly cursor: string }> {
  readonly #engine: Engine;
  readonly #selector: string;
  readonly #options: ReadOptions;
  readonly #follow: boolean;
  readonly #removals: Removals;
  readonly #invalid: unknown; // what is wrong with the options, which fails every loop
  #position = 0n;
  #horizon: bigint | undefined;
  #located: boolean; // whether the position is where to read
  #dataId: bigint | undefined;
  #knownEnd = 0n;

  /** @internal */
  constructor(engine: Engine, selector: string, options: ReadOptions, follow: boolean) {
    this.#engine = engine;
    this.#selector = selector;
    this.#options = { ...options };
    this.#follow = follow;
    this.#removals = new Removals(engine, selector);
    this.#located = !options.fromEnd && options.since === undefined;
    try {
      const { position, dataId, horizon } = startOf(selector, options);
      [this.#position, this.#knownEnd, this.#dataId, this.#horizon] = [position, position, dataId, horizon];
    } catch (error) {
      this.#invalid = error;
    }
  }

  /**
   * The position at which the reader continues: after the last record that it has yielded, and after those that it has
   * skipped since. It stays valid as `from` of the same selector until the broker's data is restored.
   */
  get position(): bigint {
    return this.#position;
  }

  /**
   * The string to store, with which the option `cursor` continues where this reader would. It has the position, the
   * data's identity and the selector. Before the first reply it is the position that the reader was given, or empty.
   */
  get cursor(): string {
    if (this.#dataId === undefined && this.#options.cursor) return this.#options.cursor;
    return this.#located ? cursorWriter(this.#selector, this.#dataId)(this.#position) : '';
  }

  /** The identity of the data that `position` belongs to. It is undefined until it is known. */
  get dataId(): bigint | undefined {
    return this.#dataId;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<StreamRecord & { readonly cursor: string }> {
    const selector = this.#selector;
    return new Sequence(this.#options.signal, async (emit, signal) => {
      const query = checked('stream.read', selector, () => this.#query());
      const subscribed = this.#follow && this.#engine.closed === undefined;
      try {
        if (!this.#located) await this.#attempt(signal, () => this.#locate(signal));
        await this.#read(query, emit as Emit<StreamRecord>, signal); // `recordOf` sets every cursor
      } catch (error) {
        if (!subscribed || codeOf(error) !== 'conn.closed' || error === signal.reason) throw error;
        throw subscriptionLost(selector, 'client_closed', 0, error); // as every subscription ends
      } finally {
        this.#removals.flush();
      }
    });
  }

  #query(): Query {
    checkSubject(streamFetch, this.#selector);
    if (this.#invalid !== undefined) throw this.#invalid;
    const settings = checkReadOptions(this.#options);
    return {
      selector: this.#selector,
      limit: settings.pageSize || streamReadItemsMax,
      filter: filterOf(settings),
      wait: this.#follow ? streamFetchWaitMsMax : 0,
    };
  }

  /** Makes a request. A follower retries it after every transient error (S-62). */
  #attempt<T>(signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    return this.#follow ? persist(this.#engine, signal, request) : request();
  }

  /** Asks for the position of the end, or of a time (S-63). */
  async #locate(signal: AbortSignal): Promise<void> {
    const selector = this.#selector;
    const { since } = this.#options;
    const request = { selector, since: since && encodeInstant('since', since) };
    const send = () => this.#engine.exchange(streamLocate, request, signal);
    const { position, dataId } = await this.#engine.operation(streamLocate, selector, send, this.#follow);
    this.#position = position;
    this.#dataId ??= dataId;
    this.#located = true;
  }

  /** Emits the records of page after page, until the end or until the loop is left (S-61). */
  async #read(query: Query, emit: Emit<StreamRecord>, signal: AbortSignal): Promise<void> {
    const oneMoment = !this.#follow && axisOf(query.selector) === 'globalOffset';
    for (let until: bigint | undefined; ; ) {
      const page = await this.#attempt(signal, () => this.#fetch(query, until, signal));
      if (oneMoment) until = page.end;
      let emitted = 0;
      for (; emitted < page.records.length; emitted++) {
        const record = page.files === undefined ? page.records[emitted] : await this.#complete(page, emitted, signal);
        if (record === undefined) break;
        signal.throwIfAborted(); // a record that is not handed out must not move the position
        this.#position = record.position;
        this.#horizon = page.horizon;
        if (!(await emit(record))) return;
      }
      if (emitted < page.records.length) continue;
      this.#position = page.next;
      if (!this.#follow && page.next >= page.end) return;
    }
  }

  /** Returns a record with its files. Undefined: it was removed while the loop was busy, so the page is out of date. */
  async #complete({ records, files }: Page, index: number, signal: AbortSignal): Promise<StreamRecord | undefined> {
    const record = records[index] as StreamRecord;
    try {
      return await this.#attempt(signal, () => withFiles(this.#engine, record, files, index, signal));
    } catch (error) {
      if (index > 0 && codeOf(error) === 'attachment.not_found') return undefined;
      throw named('stream.read', this.#selector, error);
    }
  }

  /** A FETCH that may pass over removed records stops at the horizon, because those beyond it are an error (S-65). */
  #limits(until: bigint | undefined): { failOnRemoved: boolean; until: bigint | undefined } {
    const horizon = this.#horizon;
    if (this.#options.skipRemoved || horizon === undefined) return { failOnRemoved: false, until };
    if (this.#position >= horizon) return { failOnRemoved: true, until };
    return { failOnRemoved: false, until: lower(horizon, until) };
  }

  /** Reads the page at the position, and checks that it leads on. */
  async #fetch(query: Query, until: bigint | undefined, signal: AbortSignal): Promise<Page> {
    const [engine, selector, position] = [this.#engine, this.#selector, this.#position];
    const limits = this.#limits(until);
    const request = { ...query, ...limits, position, dataId: this.#dataId, knownEnd: this.#knownEnd };
    const more = this.#follow ? waiting : undefined;
    const send = (info: OperationInfo) => {
      const page = engine.exchange(fetchPage, request, signal, more);
      if (engine.hooks?.begin === undefined) return page;
      return page.then((reply) => {
        engine.count(info, reply.records.length);
        return reply;
      });
    };
    const reply = await engine.operation(fetchPage, selector, send, this.#follow);
    const { next } = reply;
    const end = lower(reply.end, until);
    // One stream loses only its oldest records, so a gap after a record is a new loss.
    const horizon = axisOf(selector) === 'resourceOffset' ? 0n : (this.#horizon ?? reply.end);
    const cursorAt = cursorWriter(selector, this.#dataId ?? reply.dataId);
    const records = reply.records.map((record) => recordOf(engine, selector, record.concreteRoute, record, cursorAt));
    const ordered = records.every((record, i) => record.position > (records[i - 1]?.position ?? position));
    const stuck = next === position && next < lower(end, limits.until);
    if (!ordered || next < (records.at(-1)?.position ?? position) || stuck) {
      throw named('stream.read', selector, violation('the page cursor does not advance'));
    }
    this.#dataId ??= reply.dataId;
    this.#horizon ??= reply.end;
    if (reply.end > this.#knownEnd) this.#knownEnd = reply.end;
    this.#removals.add(Number(reply.removed));
    return { records, files: reply.files, next, end, horizon };
  }
}
