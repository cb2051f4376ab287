import type { Client } from '../exports.js';
import type { QueueConsumer } from '../queue.js';
import {
  type ReadOptions,
  type StreamClient,
  type StreamConsumeOptions,
  type StreamEntry,
  type StreamReader,
  type StreamRecord,
  stream,
  type WriteOptions,
} from '../stream.js';
import type { PayloadType } from './codec.js';
import { mapItems } from './flow.js';
import { handlerOf, type TypedHandler } from './jobs.js';
import { type Decoded, Payload } from './payload.js';

/** A record that is to be appended. */
export interface TypedStreamEntry<T> extends Omit<StreamEntry, 'body'> {
  readonly body: T;
}

/** A record that was read, with its decoded body. */
export interface TypedRecord<T> extends StreamRecord, Decoded<T> {}

/** A `StreamReader` of decoded records. */
export interface TypedReader<T>
  extends AsyncIterable<TypedRecord<T> & { readonly cursor: string }>,
    Pick<StreamReader, 'position' | 'cursor' | 'dataId'> {}

/** Returns the handle of a log whose records have a type. A handle that only reads may have a selector as its route. */
export function typedStream<T>(client: Client, route: string, type?: PayloadType<T>): TypedStream<T> {
  return new TypedStream(client, route, new Payload(route, type));
}

/** A log with records of type T. */
export class TypedStream<T> {
  readonly route: string;
  readonly #client: Client;
  readonly #streams: StreamClient;
  readonly #payload: Payload<T>;
  #rejectUndecodable = false;

  /** @internal */
  constructor(client: Client, route: string, payload: Payload<T>) {
    this.route = route;
    this.#client = client;
    this.#streams = stream(client);
    this.#payload = payload;
  }

  /**
   * Returns a copy of the handle whose consumers make a dead letter of a record that does not decode at once, instead
   * of leaving it to a newer worker.
   */
  withRejectUndecodable(): TypedStream<T> {
    const copy = new TypedStream(this.#client, this.route, this.#payload);
    copy.#rejectUndecodable = true;
    return copy;
  }

  /** Stores records, all or none, and returns the offset of the first. Each entry has its value as `body`. */
  async append(entries: readonly TypedStreamEntry<T>[], options: WriteOptions = {}): Promise<bigint> {
    return this.#payload.inOrder(this.#payload.encodeEntries(entries, 'stream.append'), options.signal, (encoded) =>
      this.#streams.append(this.route, encoded, options),
    );
  }

  /** Returns a reader that ends after the last record. A record that does not decode has an `error`. */
  read(options: ReadOptions = {}): TypedReader<T> {
    return this.#decoding(this.#streams.read(this.route, options));
  }

  /** Works like `read` with a reader that waits for further records. */
  follow(options: ReadOptions = {}): TypedReader<T> {
    return this.#decoding(this.#streams.follow(this.route, options));
  }

  #decoding(reader: StreamReader): TypedReader<T> {
    const decode = (record: StreamRecord & { readonly cursor: string }) => {
      const place = { operation: 'stream.read', route: record.route, item: `offset ${record.offset}` };
      return this.#payload.decodeItem(this.#client.engine, record, record.body, place);
    };
    return {
      get position() {
        return reader.position;
      },
      get cursor() {
        return reader.cursor;
      },
      get dataId() {
        return reader.dataId;
      },
      [Symbol.asyncIterator]: () => mapItems(reader[Symbol.asyncIterator](), decode),
    };
  }

  /**
   * Runs a handler for each record, and shares the work with every process that names the same queue. A record that
   * does not decode is retried like such a job of a typed queue, and holds up the records that are ordered after it.
   */
  async consume(queue: string, handler: TypedHandler<T>, options: StreamConsumeOptions = {}): Promise<QueueConsumer> {
    const decoding = { jobs: this.#payload, rejectUndecodable: this.#rejectUndecodable };
    return this.#streams.consume(this.route, queue, handlerOf(handler, decoding), options);
  }

  /** Returns the body of a record, for a commit or a writer. */
  async encode(value: T): Promise<Uint8Array> {
    return this.#payload.encode(value, {});
  }
}
