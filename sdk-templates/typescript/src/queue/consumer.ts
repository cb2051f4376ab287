import type { CallOptions, Client, Serving } from '../client.js';
import { Deferred, lookFirst, nextTurn, orAbort, sleep, underBoth } from '../clock.js';
import { FitzError } from '../error.js';
import { failure, isTransient, isUnsent, named } from '../failures.js';
import { sdkQueueFailuresMax } from '../gen/bounds.js';
import {
  gapBackoff,
  queueConcurrency,
  queueReservationMs,
  redeliveryBackoff,
  renewFraction,
  retryBackoff,
} from '../gen/defaults.js';
import { queueReserve } from '../gen/queue.js';
import { expiry } from '../handle.js';
import { longestWaitMs, type QueueMessage, reserve, secondMs } from './message.js';

/**
 * Handles one message. When it returns, the message is completed. When it throws, the message is delivered again, after
 * a delay that grows with its failures.
 *
 * The signal aborts when the session ends, when the consumer is closed, before the reservation can have expired,
 * and when the handler has ended. The handler must then end: it counts as running until it does.
 */
export type QueueHandler = (message: QueueMessage, signal: AbortSignal) => Promise<unknown> | unknown;

/** The numbers of ConsumeOptions, each with a value. */
export interface Settings {
  readonly concurrency: number;
  readonly reservationMs: number;
}

export const consumeDefaults: Settings = { concurrency: queueConcurrency, reservationMs: queueReservationMs };

/** Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed. */
export class QueueConsumer implements AsyncDisposable {
  readonly #client: Client;
  readonly #selector: string;
  readonly #handler: QueueHandler;
  readonly #settings: Settings;
  readonly #serving: AbortController = new AbortController(); // aborted when it reserves nothing more
  /** Messages that are not completed or given back yet. */
  readonly #running: Map<QueueMessage, { readonly life: AbortController; readonly ended: Promise<void> }> = new Map();
  readonly #failures: Map<bigint, number> = new Map(); // by message, the latest last
  readonly #ended: Promise<void>;
  #freed: Deferred<void> | undefined; // while all handlers run
  #error: unknown; // that has ended it

  /** @internal */
  constructor(client: Client, selector: string, handler: QueueHandler, settings: Settings, first: QueueMessage[]) {
    this.#client = client;
    this.#selector = selector;
    this.#handler = handler;
    this.#settings = settings;
    this.#ended = this.#run(first);
  }

  /** Reserves until the consumer is stopped, and then waits for the handlers. */
  async #run(first: QueueMessage[]): Promise<void> {
    const client = this.#client;
    const stop = (): void => this.#stop(failure('conn.closed', 'the client was closed'));
    const serving: Serving = {
      concurrency: 0, // handlers have no results
      retire: () => this.#handled(({ session }) => session.over === undefined),
      drain: () => {
        stop();
        return this.#ended;
      },
      close: () => {
        stop();
        return this.close();
      },
    };
    client.workers.add(serving);
    await new Promise<void>(nextTurn); // a handler may use what `consume` returns
    for (const message of first) this.#start(message);
    await this.#take();
    // A handler that is stuck does not outlast the client.
    await orAbort(this.#handled(), client.life).catch(() => {});
    client.workers.delete(serving);
  }

  /** Waits for the messages that are being handled, or for some of them. */
  #handled(chosen: (message: QueueMessage) => boolean = () => true): Promise<unknown> {
    return Promise.all([...this.#running].map(([message, { ended }]) => chosen(message) && ended));
  }

  #stop(error?: unknown): void {
    if (!this.#serving.signal.aborted) this.#error = error;
    this.#serving.abort();
  }

  /** Has one RESERVE at a time. */
  async #take(): Promise<void> {
    const client = this.#client;
    const { signal } = this.#serving;
    for (let failures = 0; !signal.aborted; ) {
      try {
        for (const message of await this.#reserve(signal)) this.#start(message);
        failures = 0;
      } catch (error) {
        if (!(error instanceof FitzError) || isUnsent(error)) continue; // the session or the consumer takes no more
        const mendable = error.code === 'queue.unauthorized' || error.code === 'queue.bad_request'; // by an operator
        if (!isTransient(error) && !mendable) return this.#stop(error);
        this.#report(this.#selector, error);
        await sleep(client.clock, client.delay(gapBackoff, failures++), signal).catch(() => {});
      }
    }
  }

  /** Waits until a handler is free and there is a session, and sends one RESERVE. */
  async #reserve(signal: AbortSignal): Promise<QueueMessage[]> {
    const client = this.#client;
    const { concurrency, reservationMs } = this.#settings;
    if (this.#running.size === concurrency) {
      this.#freed = new Deferred();
      await orAbort(this.#freed.promise, signal);
    }
    while (client.usable === undefined || client.usable.taking.signal.aborted) {
      await client.changed(signal);
      signal.throwIfAborted();
    }
    const session = client.usable;
    const wanted = { count: concurrency - this.#running.size, waitMs: longestWaitMs, reservationMs };
    return await client.operation(queueReserve, this.#selector, () =>
      underBoth(signal, session.taking.signal, (either) => reserve(session, this.#selector, wanted, either)),
    );
  }

  /** Hands a message to a handler, unless the session is being left. */
  #start(message: QueueMessage): void {
    const { session } = message;
    const life = new AbortController();
    if (session.over !== undefined || session.taking.signal.aborted) life.abort();
    message.consumed = true;
    session.deliveries.add(life);
    const ended = this.#handle(message, life).then(() => {
      session.deliveries.delete(life);
      this.#running.delete(message);
      this.#freed?.resolve();
    });
    this.#running.set(message, { life, ended });
  }

  /** Runs the handler while the message is kept, and acts on its result. */
  async #handle(message: QueueMessage, life: AbortController): Promise<void> {
    const { signal } = life;
    const unwanted = (): boolean => signal.aborted || this.#serving.signal.aborted;
    await undefined; // so that `close` knows of the handler when that begins
    // The RESERVE may have waited, and when it was served is not known.
    if (!unwanted() && this.#untilDue(message) === 0 && (await this.#renew(message, signal)) !== undefined)
      life.abort();
    if (unwanted() || this.#untilExpiry(message) === 0) return message.giveBack();
    void this.#keep(message, life);
    let last: () => Promise<void>;
    try {
      await this.#handler(message, signal);
      this.#failures.delete(message.id);
      last = () => message.remove();
    } catch (error) {
      if (signal.aborted) return message.giveBack(); // no failure of the message
      this.#client.event({ name: 'fitz.queue.handler_failed', route: message.route, error });
      last = () => message.renew(this.#failed(message.id));
    }
    life.abort(); // no EXTEND of the keeper may follow the last request
    await last().catch((error: unknown) => this.#report(message.route, error));
  }

  #untilDue({ sent }: QueueMessage): number {
    return Math.max(sent + this.#settings.reservationMs / renewFraction - this.#client.clock.now(), 0);
  }

  #untilExpiry({ sent }: QueueMessage): number {
    return Math.max(expiry(sent, this.#settings.reservationMs) - this.#client.clock.now(), 0);
  }

  /** Extends a reservation once, and returns the error of that, if any. */
  async #renew(message: QueueMessage, signal: AbortSignal): Promise<unknown> {
    try {
      return await message.renew(this.#settings.reservationMs, signal);
    } catch (error) {
      this.#report(message.route, error);
      return error;
    }
  }

  /** Extends a reservation until its handler is cancelled, and does that before it can have expired. */
  async #keep(message: QueueMessage, life: AbortController): Promise<void> {
    const client = this.#client;
    const { signal } = life;
    lookFirst(signal, () => {
      if (this.#untilExpiry(message) === 0) life.abort();
    });
    for (let failures = 0; !signal.aborted; ) {
      const stop = client.clock.setTimer(this.#untilExpiry(message), () => life.abort());
      const waitMs = failures === 0 ? this.#untilDue(message) : client.delay(retryBackoff, failures - 1);
      const error = await sleep(client.clock, waitMs, signal).then(
        () => this.#renew(message, signal),
        (reason: unknown) => reason,
      );
      stop();
      failures = error === undefined ? 0 : failures + 1;
      if (error !== undefined && !isTransient(error)) life.abort();
    }
  }

  /** Counts a failure of a message, and returns after what time it is to come again. */
  #failed(id: bigint): number {
    const before = this.#failures.get(id) ?? 0;
    this.#failures.delete(id);
    const [oldest] = this.#failures.keys();
    if (this.#failures.size === sdkQueueFailuresMax) this.#failures.delete(oldest as bigint);
    this.#failures.set(id, before + 1);
    return Math.ceil(this.#client.delay(redeliveryBackoff, before) / secondMs) * secondMs;
  }

  /** Makes an event of the failure of a request, unless that was given up. */
  #report(route: string, error: unknown): void {
    if (error instanceof FitzError) this.#client.event({ name: 'fitz.queue.request_failed', route, error });
  }

  /**
   * Waits until the consumer and its handlers have ended, after `drain` or `close`. It rejects with the refusal that
   * has ended the consumer, or with `conn.closed` when the end of the client has; a closed client waits for no handler.
   */
  async wait({ signal }: CallOptions = {}): Promise<void> {
    await orAbort(this.#ended, signal);
    if (this.#error !== undefined) throw named('queue.receive', this.#selector, this.#error);
  }

  /**
   * Ends the consumer in order: it reserves nothing more, and its handlers finish. It settles like `wait`. When
   * the signal aborts first, the handlers go on until `close`.
   */
  drain(options: CallOptions = {}): Promise<void> {
    this.#stop();
    return this.wait(options);
  }

  /** Ends the consumer at once: its handlers are cancelled, and their messages given back. It does not wait for them. */
  async close(): Promise<void> {
    this.#stop();
    for (const { life } of this.#running.values()) life.abort();
  }

  /** Drains the consumer. What has ended it before is left to `wait`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#stop();
    return this.#ended;
  }
}
