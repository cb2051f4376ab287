import { quote } from '../base/logging.js';
import { stringifiable } from '../base/stringify.js';
import type { CallOptions, Client } from '../exports.js';
import { resultKeepMs } from '../gen/defaults.js';
import {
  type ConsumeOptions,
  type QueueCancelOptions,
  type QueueClient,
  type QueueConsumer,
  type QueueDropDeadOptions,
  type QueueEntry,
  type QueueGetOptions,
  type QueueGetUniqueOptions,
  type QueueJobRecord,
  type QueueMessage,
  type QueueReceipt,
  type QueueRetryDeadOptions,
  type QueueSignalOptions,
  type QueueSignalReceipt,
  type QueueStepJob,
  type QueueStepValue,
  type QueueSubmission,
  type QueueSubmitOptions,
  type QueueWaitOptions,
  queue,
  type SendManyOptions,
  type SendOptions,
} from '../queue.js';
import type { PayloadType, Place } from './codec.js';
import { handlerOf, type TypedHandler } from './jobs.js';
import { Payload } from './payload.js';

export type { TypedHandler };

/** A job's record with its decoded result. */
export interface TypedJobRecord<R> extends Omit<Required<QueueJobRecord>, 'result'> {
  /** It is undefined unless the job has completed with a result, and the handle has a result type. */
  readonly result: R | undefined;
}

/** One job of a step with its decoded result. */
export interface TypedStepJob<R> extends Omit<QueueStepJob, 'result'> {
  /** It is undefined unless the job has completed with a result, and the handle has a result type. */
  readonly result: R | undefined;
}

/** Options of a typed queue's `setStep`. */
export interface TypedStepOptions<T> extends CallOptions {
  /** The schema or codec of the step's value. The default is unchecked JSON. */
  readonly type?: PayloadType<T> | undefined;
}

/** Options of a typed queue's `signal`. */
export interface TypedSignalOptions<T> extends TypedStepOptions<T>, QueueSignalOptions {}

/** Returns the handle of a queue whose jobs have a type. The default is unchecked JSON. */
export function typedQueue<T>(client: Client, route: string, job?: PayloadType<T>): TypedQueue<T>;
/** Returns the handle of a queue whose jobs have results. For unchecked JSON, pass `json<T>()` as a type. */
export function typedQueue<T, R>(
  client: Client,
  route: string,
  job: PayloadType<T>,
  result: PayloadType<R>,
): TypedQueue<T, R>;
export function typedQueue<T, R>(
  client: Client,
  route: string,
  job?: PayloadType<T>,
  result?: PayloadType<R>,
): TypedQueue<T, R> {
  const results = result === undefined ? undefined : new Payload(route, result);
  return new TypedQueue(client, route, new Payload(route, job), results);
}

/**
 * A queue with jobs of type T and results of type R. With a result type, a job that it sends keeps its record for a
 * day (result_keep), unless the job or the queue's policy has `keepFinishedMs`.
 */
export class TypedQueue<T, R = unknown> {
  readonly route: string;
  readonly #client: Client;
  readonly #queues: QueueClient;
  readonly #jobs: Payload<T>;
  readonly #results: Payload<R> | undefined;
  #rejectUndecodable = false;
  #checksConsumer = false;

  /** @internal */
  constructor(client: Client, route: string, jobs: Payload<T>, results: Payload<R> | undefined) {
    this.route = route;
    this.#client = client;
    this.#queues = queue(client);
    this.#jobs = jobs;
    this.#results = results;
  }

  /**
   * Returns a copy of the handle whose consumers make a dead letter of a job that does not decode at once, instead of
   * leaving it to a newer worker.
   */
  withRejectUndecodable(): TypedQueue<T, R> {
    const copy = this.#copy();
    copy.#rejectUndecodable = true;
    return copy;
  }

  /**
   * Returns a copy of the handle for a queue that a contract's stream consumer feeds, as generated code makes it. Until
   * that consumer exists, its workers report `fitz.stream.consumer_missing` every 30 s (stream_consumer_check_interval).
   */
  withConsumerCheck(): TypedQueue<T, R> {
    const copy = this.#copy();
    copy.#checksConsumer = true;
    return copy;
  }

  #copy(): TypedQueue<T, R> {
    const copy = new TypedQueue(this.#client, this.route, this.#jobs, this.#results);
    copy.#rejectUndecodable = this.#rejectUndecodable;
    copy.#checksConsumer = this.#checksConsumer;
    return copy;
  }

  /** Stores a job, and returns its ID once it is durable. */
  send(value: T, options: SendOptions = {}): Promise<bigint> {
    const all = { ...options, signal: options.signal };
    return this.#jobs.write(value, { operation: 'queue.send' }, all.signal, (body) =>
      this.#queues.send(this.route, body, this.#withDefaultKeep(all)),
    );
  }

  /** Works like `send`, and also reports whether the job was a duplicate. */
  submit(value: T, options: QueueSubmitOptions = {}): Promise<QueueSubmission> {
    const all = { ...options, signal: options.signal };
    return this.#jobs.write(value, { operation: 'queue.submit' }, all.signal, (body) =>
      this.#queues.submit(this.route, body, this.#withDefaultKeep(all)),
    );
  }

  /** Stores jobs, all or none. Each entry has its value as `body`. */
  async sendMany(entries: readonly QueueEntry<T>[], options: SendManyOptions = {}): Promise<QueueReceipt> {
    return this.#jobs.inOrder(this.#jobs.encodeEntries(entries, 'queue.send_many'), options.signal, (encoded) =>
      this.#queues.sendMany(
        this.route,
        encoded.map((entry) => this.#withDefaultKeep(entry)),
        options,
      ),
    );
  }

  /** Lets a job with a result keep its record. The time is a default, which the queue's policy overrides (PL-06). */
  #withDefaultKeep<O extends Pick<SendOptions, 'keepFinishedMs' | 'defaultKeepFinishedMs'>>(options: O): O {
    if (this.#results === undefined || options.keepFinishedMs !== undefined) return options;
    const { defaultKeepFinishedMs = 0 } = options;
    return defaultKeepFinishedMs === 0 ? { ...options, defaultKeepFinishedMs: resultKeepMs } : options;
  }

  /**
   * Starts a consumer. A job that does not decode is logged and retried like a handler's failure, with a reason that
   * names the field, so that a newer worker can take it. Without a limit of attempts it becomes a dead letter after an
   * hour of that (queue_undecodable_ms). A job whose result does not encode or exceeds 16 MiB (queue_value_bytes_max)
   * becomes a dead letter at once.
   */
  async consume(handler: TypedHandler<T, R>, options: ConsumeOptions = {}): Promise<QueueConsumer> {
    const decoding = { jobs: this.#jobs, results: this.#results, rejectUndecodable: this.#rejectUndecodable };
    const consumer = await this.#queues.consume(this.route, handlerOf(handler, decoding), options);
    if (this.#checksConsumer) consumer.expectStreamConsumer();
    return consumer;
  }

  /**
   * Returns the state, progress and result of a job, and why it waits. It rejects with `queue.result_dropped` if the
   * broker has not kept the result.
   */
  async get(messageId: bigint | string, options: QueueGetOptions = {}): Promise<TypedJobRecord<R>> {
    return this.#recordOf('queue.get', await this.#queues.get(this.route, messageId, options));
  }

  /** Works like `get` for the job that the client's `getUnique` finds by its unique key. */
  async getUnique(unique: string, options: QueueGetUniqueOptions = {}): Promise<TypedJobRecord<R>> {
    return this.#recordOf('queue.get_unique', await this.#queues.getUnique(this.route, unique, options));
  }

  /**
   * Works like `get`, but waits until the job is completed, cancelled, dead or unknown, or until `waitMs` have passed.
   */
  async wait(messageId: bigint | string, waitMs: number, options: QueueWaitOptions = {}): Promise<TypedJobRecord<R>> {
    return this.#recordOf('queue.wait', await this.#queues.wait(this.route, messageId, waitMs, options));
  }

  /** Cancels a job, as the client's `cancel` does. With `graceful`, its flow runs its clean-up first. */
  cancel(messageId: bigint | string, options: QueueCancelOptions = {}): Promise<void> {
    return this.#queues.cancel(this.route, messageId, options);
  }

  /** Requeues a dead letter, as the client's `retryDead` does. */
  retryDead(messageId: bigint | string, options: QueueRetryDeadOptions = {}): Promise<void> {
    return this.#queues.retryDead(this.route, messageId, options);
  }

  /** Removes a dead letter, as the client's `dropDead` does. */
  dropDead(messageId: bigint | string, options: QueueDropDeadOptions = {}): Promise<void> {
    return this.#queues.dropDead(this.route, messageId, options);
  }

  /**
   * Sends a signal to a job. Its value is unchecked JSON unless the options have a type. Each signal goes to one wait
   * with that name, in the order of sending. Without a key, calling again sends a second signal. With `exact`, it
   * answers only the wait with that very name, and rejects with `queue.wait_ended` once that wait has ended.
   */
  async signal<V>(
    messageId: bigint | string,
    name: string,
    value: V,
    options: TypedSignalOptions<V> = {},
  ): Promise<QueueSignalReceipt> {
    const { type, ...rest } = options;
    const payload = new Payload(this.route, type);
    const encoded = payload.encode(value, placeOf('queue.signal', name));
    return this.#jobs.inOrder(encoded, options.signal, (body) =>
      this.#queues.signal(this.route, messageId, name, body, { ...rest, signal: options.signal }),
    );
  }

  /** Sets a step's value, which is unchecked JSON unless the options have a type. The first value is kept. */
  async setStep<V>(
    messageId: bigint | string,
    name: string,
    value: V,
    options: TypedStepOptions<V> = {},
  ): Promise<QueueStepValue> {
    const { type, ...rest } = options;
    const body = await new Payload(this.route, type).encode(value, placeOf('queue.set_step', name));
    return this.#queues.setStep(this.route, messageId, name, body, { ...rest, signal: options.signal });
  }

  /** Yields the jobs of a message's step with their decoded results. Call it on the children's handle. */
  async *results(
    message: QueueMessage,
    name: string,
    options: CallOptions = {},
  ): AsyncIterableIterator<TypedStepJob<R>> {
    for await (const job of message.results(name, options)) yield await this.#recordOf('queue.step_jobs', job);
  }

  async #recordOf<J extends Pick<Required<QueueJobRecord<Uint8Array>>, 'id' | 'state' | 'result'>>(
    operation: string,
    record: J,
  ): Promise<Omit<J, 'result'> & { readonly result: R | undefined }> {
    const stored = record.state === 'completed' && record.result.length > 0;
    const place = { operation, item: `result of job ${record.id}`, isValue: true };
    const result = stored ? await this.#results?.decode(record.result, place) : undefined;
    return stringifiable(this.#client.engine, { ...record, result });
  }

  /** Returns the body of a job, for a commit or an outbox. */
  async encode(value: T): Promise<Uint8Array> {
    return this.#jobs.encode(value, {});
  }
}

function placeOf(operation: string, name: string): Place {
  return { operation, item: `step ${quote(String(name))}`, isValue: true };
}
