import type { CallOptions } from '../client.js';
import { orAbort } from '../clock.js';
import { codeOf, invalid, named } from '../failures.js';
import { queueReservationSecsMax, queueRetryDelayMsMax } from '../gen/bounds.js';
import { queueReservationMs } from '../gen/defaults.js';
import {
  type QueueDelivery,
  QueueOutcome,
  type QueueSettlement,
  queueComplete,
  queueExtend,
  queueSettle,
} from '../gen/queue.js';
import { decodeInstant } from '../method.js';
import { checkSeconds } from '../options.js';
import type { Session } from '../session.js';
import { reservationEnded, sendSettle, settlementOf } from './settle.js';

/** What one TAKE asks for. */
export interface Wanted {
  readonly count: number;
  readonly waitMs: number;
  readonly reservationMs: number;
}

export const receiveDefaults: Wanted = { count: 1, waitMs: 0, reservationMs: queueReservationMs };

/** The unit of waits and reservations. */
export const secondMs = 1000;

/** Returns the time of a reservation as the wire has it. */
export function reservationOf(ms: number): bigint {
  checkSeconds('reservationMs', ms, 1, queueReservationSecsMax);
  return BigInt(ms / secondMs);
}

/** Options of `retry`. */
export interface RetryOptions extends CallOptions {
  /**
   * How long the broker holds the message back, rounded up to milliseconds. The default, which zero also selects, is
   * the broker's backoff, which grows with the message's attempts.
   */
  readonly delayMs?: number | undefined;
}

/** The consumer's side of a message that has a handler. */
export interface Handling {
  /** Delivers an outcome that the handler chose, and returns once it is durable. */
  settle(settlement: QueueSettlement): Promise<void>;
}

const noHeaders: Readonly<Record<string, string>> = Object.freeze({});

/**
 * One delivery of a message that this client has reserved. Without an outcome, the message is redelivered when its
 * reservation ends.
 *
 * A delivery has one outcome. `retry`, `reject` and `snooze` return once it is durable, and reject with `handle.stale`
 * if the reservation has ended or already has an outcome. In a handler they replace the handler's own result.
 */
export class QueueMessage {
  /** The same in every delivery, and never that of another message. */
  readonly id: bigint;
  readonly route: string;
  readonly body: Uint8Array;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** When the broker accepted the message. */
  readonly sentAt: Date;
  /** The headers that the message was sent with. */
  readonly headers: Readonly<Record<string, string>>;
  /** Why the previous attempt failed. It is empty if none has. */
  readonly lastError: string;
  readonly #session: Session;
  readonly #delivery: QueueDelivery;
  #handling: Handling | undefined;
  #settled = false;

  /** @internal */
  constructor(session: Session, route: string, delivery: QueueDelivery, body: Uint8Array) {
    const { headers } = delivery;
    this.id = delivery.messageId;
    this.route = route;
    this.body = body;
    this.attempt = delivery.attempt;
    this.sentAt = decodeInstant(delivery.sentAt);
    this.headers = headers === undefined ? noHeaders : Object.fromEntries(headers.map((one) => [one.key, one.value]));
    this.lastError = delivery.lastError ?? '';
    this.#session = session;
    this.#delivery = delivery;
  }

  /** The message as it came, with its reservation token. @internal */
  get delivery(): QueueDelivery {
    return this.#delivery;
  }

  /** Lets a consumer deliver the outcome. @internal */
  handOver(handling: Handling): void {
    this.#handling = handling;
  }

  /**
   * Lets the reservation expire after a time from now on, which may be shorter than before: a message that is extended
   * and forgotten is delivered again after that time. In a later session it rejects with `handle.stale`.
   */
  async extend(reservationMs: number, { signal }: CallOptions = {}): Promise<void> {
    if (this.#handling !== undefined) throw named('queue.extend', this.route, invalid(consumed));
    await this.#session.client.operation(queueExtend, this.route, () => {
      const request = { ...this.#key, reservation: reservationOf(reservationMs) };
      return this.#session.exchange(queueExtend, request, signal, { keeps: true });
    });
  }

  /** Removes the message for good. In a later session it rejects with `handle.stale`. */
  async complete({ signal }: CallOptions = {}): Promise<void> {
    if (this.#handling !== undefined) throw named('queue.complete', this.route, invalid(consumed));
    await this.#session.client.operation(queueComplete, this.route, () =>
      this.#session.exchange(queueComplete, this.#key, signal, { keeps: true }),
    );
    this.#settled = true;
  }

  /**
   * Fails this attempt. The message is redelivered after the delay with the reason as its `lastError`, or becomes a
   * dead letter if it has no attempts left. A reason is cut to 1,024 bytes (queue_reason_bytes_max).
   */
  retry(reason: string, { delayMs = 0, signal }: RetryOptions = {}): Promise<void> {
    return this.#settle(signal, () =>
      settlementOf(this.#delivery, QueueOutcome.retry, reason, delayOf(delayMs) || undefined),
    );
  }

  /** Makes the message a dead letter with this reason, however many attempts it has left. */
  reject(reason: string, { signal }: CallOptions = {}): Promise<void> {
    return this.#settle(signal, () => settlementOf(this.#delivery, QueueOutcome.reject, reason));
  }

  /** Has the message redelivered after a delay, rounded up to milliseconds, without using an attempt. */
  snooze(delayMs: number, { signal }: CallOptions = {}): Promise<void> {
    return this.#settle(signal, () => settlementOf(this.#delivery, QueueOutcome.snooze, '', delayOf(delayMs)));
  }

  get #key(): { route: string; messageId: bigint; token: bigint } {
    return { route: this.route, messageId: this.id, token: this.#delivery.token };
  }

  async #settle(signal: AbortSignal | undefined, make: () => QueueSettlement): Promise<void> {
    try {
      signal?.throwIfAborted();
      const settlement = make();
      if (this.#handling === undefined) await this.#settleReceived(settlement, signal);
      else await orAbort(this.#handling.settle(settlement), signal);
    } catch (error) {
      throw error === signal?.reason ? error : named('queue.settle', this.route, error);
    }
  }

  async #settleReceived(settlement: QueueSettlement, signal: AbortSignal | undefined): Promise<void> {
    if (this.#settled) throw reservationEnded();
    this.#settled = true;
    try {
      await this.#session.client.operation(queueSettle, this.route, async () => {
        const { stale } = await sendSettle(this.#session, this.route, [settlement], signal);
        if (stale.length > 0) throw reservationEnded();
      });
    } catch (error) {
      this.#settled = codeOf(error) === 'handle.stale'; // after any other error the caller may try again
      throw error;
    }
  }
}

const consumed = 'the consumer extends and completes the message';

function delayOf(ms: number): bigint {
  if (typeof ms === 'number' && ms >= 0 && ms <= queueRetryDelayMsMax) return BigInt(Math.ceil(ms));
  throw invalid(`delayMs must be from 0 to ${queueRetryDelayMsMax} (queue_retry_delay_ms_max), not ${ms}`);
}
