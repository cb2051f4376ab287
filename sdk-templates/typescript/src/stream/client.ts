import { invalid, named } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import { stringifiable } from '../base/stringify.js';
import type { Engine } from '../core/engine.js';
import { ask } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import { checkOptions, signalOf } from '../core/unknown.js';
import { type ReadOptions, type StreamConsumeOptions, type WriteOptions, writeOptionNames } from '../gen/options.js';
import { streamBegin, streamGetMetadata, streamLast } from '../gen/stream.js';
import { StreamMethods } from '../gen/stream_methods.js';
import { append, type StreamEntry } from './append.js';
import { consume, type QueueConsumer, type QueueHandler } from './consume.js';
import { recordOf, StreamReader, type StreamRecord, withFiles } from './reader.js';

/** Describes a log. Of one that was never written every field is 0. */
export interface StreamInfo {
  /** The records from this offset on and below `next` are kept. */
  readonly first: bigint;
  readonly next: bigint;
  /** The next offset of its area. */
  readonly areaNext: bigint;
  /** The next offset of its realm. */
  readonly realmNext: bigint;
  /** The age at which the broker removes records, or 0 if it never does. */
  readonly maxAgeMs: number;
  /** How many records one append may have. */
  readonly maxBatchRecords: number;
  readonly maxBatchBytes: number;
}

/** Appends to logs and reads them. There is one log for each route such as `stream://acme/orders/17`. */
export class StreamClient extends StreamMethods {
  readonly #engine: Engine;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /**
   * Stores records at the end of a log, all or none, and returns the offset of the first. Without records it returns
   * the next offset. It waits for an open append session of the log, at most for the request timeout.
   *
   * After an error with the outcome `unknown`, and after the reason of the signal, the records may have been stored.
   * After any other they were not.
   */
  async append(route: string, entries: readonly StreamEntry[], options: WriteOptions = {}): Promise<bigint> {
    checkOptions(options, writeOptionNames);
    return await append(this.#engine, route, entries, options);
  }

  /** Returns a writer that expects an offset to be the next one of a log: 0 for a new log. Nothing is sent. */
  writer(route: string, offset: bigint, options: Pick<WriteOptions, 'buffered'> = {}): StreamWriter {
    checkOptions(options, ['buffered']);
    if (typeof offset !== 'bigint') throw named('stream.append', route, invalid('offset must be a bigint'));
    return new StreamWriter(this.#engine, route, offset, options.buffered);
  }

  /**
   * Returns a reader that ends after the last record of the logs that match a selector such as
   * `stream://acme/orders/*`. Nothing is sent before its loop, which fails with `config.invalid` for an invalid
   * selector or option.
   *
   * Without a position it starts at the first record that exists. It then yields every record or fails: with
   * `stream.records_removed` if retention or a delete was faster. Store a record's `cursor` to continue later.
   */
  read(selector: string, options: ReadOptions = {}): StreamReader {
    return new StreamReader(this.#engine, selector, options, false);
  }

  /**
   * Works like `read` with a reader that waits for further records. It misses and repeats none, also over reconnects
   * and restarts of the broker, and ends only with an error or when it is left. If the broker's data was restored or
   * replaced, that error is `stream.log_replaced`.
   */
  follow(selector: string, options: ReadOptions = {}): StreamReader {
    return new StreamReader(this.#engine, selector, options, true);
  }

  /**
   * Runs a handler for each record of the logs that match a selector, and shares the work with every process that names
   * the same queue. It creates the consumer unless it exists, and then is the queue's `consume` with attachments. By
   * default the records of each log are handled one at a time and in order. Closing the result leaves the consumer in
   * the broker, with its position. For further options, call `createConsumer` and the queue's `consume` yourself.
   *
   * A job has the record's body, attachment and headers. The broker adds the headers `fitz-stream` (the route),
   * `fitz-offset`, `fitz-time` (such as `2030-01-01T03:00:00.000Z`) and, if the record has them, `fitz-type` and
   * `fitz-metadata` (base64). Metadata above 2 KiB is replaced by `fitz-metadata-size`.
   *
   * In a rolling deploy, a replica may declare more types than the consumer has, which adds them. A job of a type
   * that this replica does not declare never reaches its handler: it is retried, so that another can take it.
   *
   * If the broker's data is replaced, as by a restore, the consumer is created again. If it is deleted, the result
   * stops with `stream.consumer_not_found`.
   */
  consume(
    selector: string,
    queue: string,
    handler: QueueHandler,
    options: StreamConsumeOptions = {},
  ): Promise<QueueConsumer> {
    return consume(this.#engine, this, selector, queue, handler, options);
  }

  /** Returns the latest record of a log, or undefined when there is none. */
  async last(route: string, options: CallOptions = {}): Promise<StreamRecord | undefined> {
    const signal = signalOf(options);
    const { entry, files, discriminator, headers } = await this.#describe(streamLast, route, signal);
    const record = entry && recordOf(this.#engine, route, route, { ...entry, discriminator, headers });
    return record && (await withFiles(this.#engine, record, files, 0, signal));
  }

  /** Describes a log. */
  async info(route: string, options: CallOptions = {}): Promise<StreamInfo> {
    const signal = signalOf(options);
    const { metadata } = await this.#describe(streamGetMetadata, route, signal);
    const next = (metadata?.last ?? -1n) + 1n;
    return stringifiable(this.#engine, {
      first: metadata?.first ?? next,
      next,
      areaNext: metadata?.areaWatermark ?? 0n,
      realmNext: metadata?.realmWatermark ?? 0n,
      maxAgeMs: Number(metadata?.ttlSeconds ?? 0) * 1000,
      maxBatchRecords: Number(metadata?.maxBatchEvents ?? 0),
      maxBatchBytes: Number(metadata?.maxBatchBytes ?? 0),
    });
  }

  /** Asks for something about one log. The wire would also take a pattern, and answer nothing. */
  #describe<A>(op: Operation<{ route: string }, A>, route: string, signal: AbortSignal | undefined): Promise<A> {
    return ask(this.#engine, { ...op, check: streamBegin.check }, route, () => ({ route }), signal);
  }
}

/** Appends to a log only at the offset that it expects. */
export class StreamWriter {
  readonly #engine: Engine;
  readonly #route: string;
  readonly #buffered: boolean | undefined;
  #offset: bigint;

  /** @internal */
  constructor(engine: Engine, route: string, offset: bigint, buffered: boolean | undefined) {
    this.#engine = engine;
    this.#route = route;
    this.#offset = offset;
    this.#buffered = buffered;
  }

  /** The offset that the writer expects to be the next one. */
  get offset(): bigint {
    return this.#offset;
  }

  /**
   * Works like the client's `append`, and rejects with `stream.concurrency_conflict` unless the log is where the writer
   * expects it. Only a success moves the writer. So records whose outcome is unknown can be appended again without
   * being stored twice: for the only writer of a log, unless it is buffered, the conflict then means that they were
   * stored.
   */
  async append(entries: readonly StreamEntry[], options: CallOptions = {}): Promise<bigint> {
    const signal = signalOf(options);
    const count = BigInt(entries.length);
    const first = await append(this.#engine, this.#route, entries, { buffered: this.#buffered, signal }, this.#offset);
    if (this.#offset === first) this.#offset += count;
    return first;
  }
}
