import { type Client, callHook } from '../client.js';
import { lookFirst } from '../clock.js';
import { queueTimeoutGraceMs } from '../gen/defaults.js';
import { QueueOutcome, type QueueSettlement } from '../gen/queue.js';
import type { Session } from '../session.js';
import type { Alarm } from './alarm.js';
import { Keeper, never } from './keeper.js';
import type { Handling, QueueMessage } from './message.js';
import { reasonOf, reportHandler } from './report.js';
import { reservationEnded, settlementOf } from './settle.js';
import type { Settler } from './settler.js';

/**
 * Handles one message. When it returns, the message is completed. When it throws, the attempt fails with the error's
 * message as the reason, and the broker redelivers the message after a backoff. The message's `retry`, `reject` and
 * `snooze` choose another outcome.
 *
 * The signal aborts at the consumer's `timeoutMs`, when the consumer is closed, before the reservation can have
 * expired, and when the handler has ended. A lost connection aborts it only during the handler's first second. The
 * handler must then return: until it does, it occupies one `concurrency` slot.
 */
export type QueueHandler = (message: QueueMessage, signal: AbortSignal) => Promise<unknown> | unknown;

/** What the jobs of one consumer share. */
export interface Workshop {
  readonly client: Client;
  readonly handler: QueueHandler;
  /** Whether the handler can see its second argument. */
  readonly signalled: boolean;
  readonly reservationMs: number;
  /** Zero means no limit. */
  readonly timeoutMs: number;
  readonly settler: Settler;
  /** It calls `look` of every running job. */
  readonly alarm: Alarm;
}

/** A message that a consumer has taken. */
export interface Reserved {
  readonly session: Session;
  readonly message: QueueMessage;
  readonly reservedAt: number;
  readonly arrivedAt: number;
}

/** The start of an arrow function whose parameters have no defaults and no rest. */
const plainArrow = /^(async)?\s*(\([\w$\s,:{}]*\)|[\w$]+)\s*=>/;

/**
 * Reports whether a handler can see its signal, which costs more than all the rest of a short job. Only an arrow
 * function with at most one parameter provably cannot, because it has no `arguments`.
 */
export function seesSignal(handler: QueueHandler): boolean {
  return handler.length > 1 || !plainArrow.test(Function.prototype.toString.call(handler));
}

/** Makes fetching a large body the first part of a handler, so that renewals, the timeout and retries cover it. */
function afterFetching(handler: QueueHandler): QueueHandler {
  return async (message, signal) => {
    await message.fetchBody(signal);
    signal.throwIfAborted();
    return await handler(message, signal);
  };
}

/** The reason for the signals of all handlers that have ended. A new one would take a stack trace each time. */
let handlerEnded: DOMException | undefined;

/** One run of a handler: when it is cancelled, and which outcome its message gets. */
export class Job implements Handling {
  readonly startedAt: number;
  readonly #shop: Workshop;
  readonly #session: Session;
  readonly #message: QueueMessage;
  readonly #keeper: Keeper;
  readonly #life: AbortController | undefined;
  #state: 'running' | 'cancelled' | 'timed out' | 'overdue' | 'ended' = 'running';
  #limitAt: number; // the timeout, then the end of its grace
  #expired = false; // the reservation's deadline has passed, or no longer matters
  #closed = false;
  #settledBy: 'handler' | 'consumer' | undefined;
  #commit: Promise<unknown> | undefined; // in flight; it never rejects

  constructor(shop: Workshop, { session, message, reservedAt }: Reserved, now: number) {
    this.startedAt = now;
    this.#shop = shop;
    this.#session = session;
    this.#message = message;
    this.#keeper = new Keeper(session, message, reservedAt, shop.reservationMs, now);
    this.#life = shop.signalled || message.unfetched ? new AbortController() : undefined;
    this.#limitAt = shop.timeoutMs === 0 ? never : now + shop.timeoutMs;
    message.handOver(this);
  }

  /** Runs the handler, and hands its outcome to the settler. It never rejects. */
  async run(): Promise<void> {
    try {
      const result = this.#call();
      this.look(this.startedAt);
      await result;
      if (this.#commit !== undefined) await this.#commit; // a completion that overtook it would make it fail
      if (this.#settledBy !== 'handler') this.#send(QueueOutcome.complete);
    } catch (error) {
      if (this.#state === 'running') this.#fail(error, reasonOf(error));
      else if (this.#state === 'timed out') this.#failByTimeout();
      else this.release();
    }
    this.#state = 'ended';
    this.#keeper.stop();
    if (this.#life === undefined) return;
    handlerEnded ??= new DOMException('the handler has ended', 'AbortError');
    this.#life.abort(handlerEnded);
  }

  #call(): unknown {
    const { client } = this.#shop;
    const message = this.#message;
    const handler = message.unfetched ? afterFetching(this.#shop.handler) : this.#shop.handler;
    const signal = this.#life?.signal as AbortSignal; // undefined only where the handler cannot see it
    if (signal !== undefined) lookFirst(signal, () => this.#expire(client.clock.now()));
    const { hooks } = client;
    const within = hooks?.extract && callHook(() => hooks.extract?.(message.headers));
    return typeof within === 'function' ? within(() => handler(message, signal)) : handler(message, signal);
  }

  /** Does what is due, and sets the alarm for what is due next. */
  look(now: number): void {
    if (this.#state === 'ended') return;
    this.#expire(now);
    const keeper = this.#keeper;
    if (now >= keeper.dueAt) void this.keep();
    this.#shop.alarm.set(Math.min(keeper.dueAt, this.#limitAt, this.#expired ? never : keeper.deadline));
  }

  /** Sends a KEEP at once, and waits for its answer. */
  async keep(): Promise<void> {
    await this.#keeper.renew();
    this.look(this.#shop.client.clock.now());
  }

  /** Acts on the end of a session, or the start of one. */
  sessionChanged(now: number): void {
    this.#keeper.sessionChanged();
    this.look(now);
  }

  /** Cancels the handler of a consumer that is closed. If it is stuck, the message is released before it expires. */
  close(): void {
    this.#closed = true;
    this.#cancel('the consumer was closed');
  }

  /** Releases the message, unless it has an outcome. */
  release(): void {
    if (this.#settledBy === undefined) this.#send(QueueOutcome.release);
  }

  async settle(settlement: QueueSettlement): Promise<void> {
    if (this.#settledBy !== undefined || this.#commit !== undefined) throw reservationEnded();
    this.#settleByHandler();
    await this.#shop.settler.settle(this.#session, this.#message.route, settlement);
  }

  async commit<T>(apply: (settled: () => void) => Promise<T>): Promise<T> {
    if (this.#settledBy !== undefined || this.#commit !== undefined) throw reservationEnded();
    const ended = (): void => {
      this.#commit = undefined;
      this.#keeper.committing = false;
    };
    this.#keeper.committing = true;
    const result = apply(() => this.#settleByHandler());
    this.#commit = result.then(ended, ended);
    return await result;
  }

  #settleByHandler(): void {
    this.#settledBy = 'handler';
    this.#expired = true; // the rest of the handler needs no reservation
    this.#keeper.stop();
  }

  /** Cancels the handler if its time limit or its reservation is over. */
  #expire(now: number): void {
    if (this.#state === 'running' && now >= this.#limitAt) {
      this.#state = 'timed out';
      this.#limitAt += queueTimeoutGraceMs;
      this.#life?.abort(this.#timeout());
    }
    if (this.#state === 'timed out' && now >= this.#limitAt) {
      this.#state = 'overdue';
      this.#limitAt = never;
      this.#failByTimeout();
    }
    if (this.#state !== 'ended' && !this.#expired && now >= this.#keeper.deadline) {
      this.#expired = true;
      this.#cancel('the reservation may have ended');
      if (this.#closed) this.release();
    }
  }

  #cancel(why: string): void {
    this.#keeper.stop();
    if (this.#state !== 'running') return;
    this.#state = 'cancelled';
    this.#limitAt = never;
    this.#life?.abort(new DOMException(why, 'AbortError'));
  }

  #timeout(): DOMException {
    return new DOMException(`handler timed out after ${this.#shop.timeoutMs} ms`, 'TimeoutError');
  }

  #failByTimeout(): void {
    const error = this.#timeout();
    this.#fail(error, error.message);
  }

  #fail(error: unknown, reason: string): void {
    if (this.#settledBy === undefined) this.#send(QueueOutcome.retry, reason);
    reportHandler(this.#shop.client, this.#message, error);
  }

  #send(outcome: QueueOutcome, reason = ''): void {
    const { route, delivery } = this.#message;
    this.#settledBy = 'consumer';
    this.#keeper.stop();
    this.#shop.settler.add(this.#session, route, settlementOf(delivery, outcome, reason));
  }
}
