// The messages that an outbox holds, and the requests that they are grouped into.

import { textBytes } from '../base/codec.js';
import { invalid } from '../base/failures.js';
import { needsOf } from '../base/operation.js';
import { randomHex } from '../base/random.js';
import type { Engine } from '../core/engine.js';
import { encode, type Session } from '../core/session.js';
import { draftOf } from '../durable/sending.js';
import { queueBatchMax, queueDelaySecsMax, recordValueMax } from '../gen/bounds.js';
import type { OperationName } from '../gen/names.js';
import { type QueueEnqueueBatchRequest, type QueueEntry, queueEnqueueBatch } from '../gen/queue.js';
import { mayNeedFiles, plan } from '../transfer/bodies.js';

/** ENQUEUE_BATCH under the name that errors and spans have for it. */
export const outboxRequest: typeof queueEnqueueBatch = {
  ...queueEnqueueBatch,
  name: 'queue.outbox' satisfies OperationName,
};

const keyBytes = 16;

/** The most that a transport message takes besides its request. */
const envelopeBytes = 16;

/** A message in an outbox. */
export interface Held {
  readonly entry: QueueEntry;
  /** What counts for the limit of the outbox. */
  readonly bytes: number;
  /** What it takes in a request. It is infinite for a large body, which gets a request of its own. */
  readonly wireBytes: number;
}

/** Consecutive messages with their sequence number. Neither changes, so that the broker can tell a duplicate. */
export interface Batch {
  readonly request: QueueEnqueueBatchRequest;
  /** The number of its last message. */
  readonly last: number;
  /** Its one message has a large body, which is uploaded anew for each attempt. */
  readonly large: boolean;
  /** When the first attempt was sent that may have stored it. */
  doubtfulSince?: number | undefined;
}

/** Returns the bytes of all strings and byte arrays in a value: for an entry its body, headers and other options. */
function contentBytes(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  if (typeof value === 'string') return textBytes(value);
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, part) => sum + contentBytes(part), 0);
}

/** Checks the rules of the broker that encoding does not check. */
function checkEntry({ clock }: Engine, entry: QueueEntry): void {
  const { headers = [], runAt, replace, unique } = entry;
  const delayMs = millisecondsOf(entry.delay, entry.delayFraction);
  const lifetimeMs = millisecondsOf(entry.expiresAfter, entry.expiresAfterFraction) || Infinity;
  if (lifetimeMs <= delayMs) throw invalid('expiresAfterMs must be longer than delayMs');
  if (headers.some(({ key }) => key === '')) throw invalid('the name of a header must not be empty');
  if (replace && unique === undefined) throw invalid('replace needs unique');
  if (runAt === undefined) return;
  if (delayMs > 0) throw invalid('runAt cannot be combined with delayMs');
  const aheadMs = Number(runAt) - (clock.wall?.() ?? new Date()).getTime();
  if (aheadMs > millisecondsOf(queueDelaySecsMax)) {
    throw invalid(`runAt must be at most ${queueDelaySecsMax} s ahead (queue_delay_secs_max)`);
  }
  if (lifetimeMs <= aheadMs) throw invalid('expiresAfterMs counts from sending, and must end after runAt');
}

function millisecondsOf(seconds: bigint | number = 0, fraction = 0): number {
  return Number(seconds) * 1000 + fraction;
}

/** Holds messages in order. They are numbered from 1, and leave only at the front. */
export class OutboxBatches {
  /** The batches of the oldest messages. Those that are doubtful come first. */
  readonly formed: Batch[] = [];
  /** The number of the latest message that has left. */
  gone = 0;
  bytes = 0;
  readonly #route: string;
  readonly #held: Held[] = [];
  readonly #emptyBytes: number; // of a request without messages
  #key: string = randomHex(keyBytes);
  #sequence = 0n;
  #entriesMax: number = queueBatchMax; // of a new batch

  /** Throws for an invalid route. */
  constructor(route: string) {
    this.#route = route;
    this.#emptyBytes = encode(outboxRequest, this.#request([])).length;
  }

  get size(): number {
    return this.#held.length;
  }

  /** The number of the newest message. */
  get newest(): number {
    return this.gone + this.size;
  }

  /** The number of the newest message that may have been stored. */
  get doubtful(): number {
    const batches = this.formed.filter(({ doubtfulSince }) => doubtfulSince !== undefined);
    return batches.at(-1)?.last ?? this.gone;
  }

  #request(entries: readonly QueueEntry[]): QueueEnqueueBatchRequest {
    return { route: this.#route, entries, key: this.#key, sequence: this.#sequence, buffered: true };
  }

  /** Measures a message, and checks it as the broker would, whose rejection would end the outbox. */
  measure(engine: Engine, entry: QueueEntry): Held {
    checkEntry(engine, entry);
    const request = this.#request([entry]);
    engine.require(needsOf(outboxRequest, request));
    const large = mayNeedFiles(entry.body, undefined) && plan(engine, draftOf(outboxRequest, request)).size > 0;
    const wireBytes = large ? Infinity : encode(outboxRequest, request).length - this.#emptyBytes;
    if (!large && wireBytes > engine.frameBytesMax - envelopeBytes - this.#emptyBytes) {
      throw invalid(`a message of ${wireBytes} bytes does not fit the broker's frame_recv_max`);
    }
    return { entry, bytes: contentBytes(entry), wireBytes };
  }

  /** Returns the message's number. */
  add(message: Held): number {
    this.#held.push(message);
    this.bytes += message.bytes;
    return this.newest;
  }

  /** Groups as many messages without a batch as fit one request, at least one, and at most up to a number. */
  form({ hello }: Session, upTo: number): Batch {
    const after = this.formed.at(-1)?.last ?? this.gone;
    const frameBytes = hello.lifecycle?.maxFrameBytes || Infinity;
    let room = Math.min(recordValueMax, frameBytes - envelopeBytes) - this.#emptyBytes;
    const entries: QueueEntry[] = [];
    for (const { entry, wireBytes } of this.#held.slice(after - this.gone, upTo - this.gone)) {
      room -= wireBytes;
      if (entries.length === this.#entriesMax || (room < 0 && entries.length > 0)) break;
      entries.push(entry);
    }
    const large = this.#held[after - this.gone]?.wireBytes === Infinity;
    const batch = { request: this.#request(entries), last: after + entries.length, large };
    this.#sequence++;
    this.formed.push(batch);
    return batch;
  }

  /** Forgets the messages up to a number that ends a batch, or all, and returns how many that were. */
  forget(upTo: number): number {
    const messages = this.#held.splice(0, upTo - this.gone);
    for (const { bytes } of messages) this.bytes -= bytes;
    this.formed.splice(0, this.formed.filter(({ last }) => last <= upTo).length);
    this.gone = upTo;
    return messages.length;
  }

  /** Dissolves a batch that is not stored, and the later ones. Their messages get batches of half its size. */
  halve(batch: Batch): void {
    this.formed.length = this.formed.indexOf(batch);
    this.#sequence = batch.request.sequence ?? 0n;
    this.#entriesMax = Math.ceil(batch.request.entries.length / 2);
  }

  /** Undoes one halving for the batches to come. */
  grow(): void {
    this.#entriesMax = Math.min(this.#entriesMax * 2, queueBatchMax);
  }

  /** Starts over with a new key, under which the broker recognises no earlier batch. */
  rekey(): void {
    this.formed.length = 0;
    this.#key = randomHex(keyBytes);
    this.#sequence = 0n;
  }
}
