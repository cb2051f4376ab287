import type { CallOptions } from '../client.js';
import { insist, whenLate } from '../durable/requests.js';
import { invalid, named } from '../failures.js';
import { queueReservationSecsMax, queueWaitSecsMax } from '../gen/bounds.js';
import { queueReservationMs } from '../gen/defaults.js';
import {
  type QueueReservedMessage,
  type QueueReserveReply,
  type QueueRoutedMessage,
  queueComplete,
  queueExtend,
  queueReserve,
  queueReserveRouted,
} from '../gen/queue.js';
import { checkSeconds } from '../options.js';
import type { Session } from '../session.js';

/** What one RESERVE asks for. */
export interface Wanted {
  readonly count: number;
  readonly waitMs: number;
  readonly reservationMs: number;
}

export const receiveDefaults: Wanted = { count: 1, waitMs: 0, reservationMs: queueReservationMs };

/** The unit of the times of queues. */
export const secondMs = 1000;

/** How long one RESERVE can wait. */
export const longestWaitMs: number = queueWaitSecsMax * secondMs;

/** Returns the time of a reservation as the wire has it. */
export function reservationOf(ms: number): bigint {
  checkSeconds('reservationMs', ms, 1, queueReservationSecsMax);
  return BigInt(ms / secondMs);
}

/** Sends one RESERVE. Messages that come when it was given up are given back. */
export async function reserve(
  session: Session,
  selector: string,
  { count, waitMs, reservationMs }: Wanted,
  signal: AbortSignal | undefined,
): Promise<QueueMessage[]> {
  const sent = session.client.clock.now();
  const layout = selector.includes('*') ? queueReserveRouted.reply : queueReserve.reply;
  const decode = (value: Uint8Array): QueueReserveReply => {
    const reply = layout.decode(value);
    if (reply.messages.length > count) throw new Error('more messages than were asked for');
    return reply;
  };
  const op = { ...queueReserve, reply: { ...queueReserve.reply, decode } };
  const messagesOf = ({ messages }: QueueReserveReply): QueueMessage[] =>
    messages.map((message) => new QueueMessage(session, { concreteRoute: selector, ...message }, sent));
  const request = {
    selector,
    reservation: reservationOf(reservationMs),
    batch: count,
    wait: BigInt(waitMs / secondMs),
  };
  const arrived = whenLate(op, (reply) => {
    for (const message of messagesOf(reply)) message.giveBack();
  });
  // There is no second reply, but it is cancelled like a request that has one.
  const more = { waitMs, parked: waitMs > 0, queued: () => false, arrived };
  return messagesOf(await session.exchange(op, request, signal, more));
}

/**
 * A message that this client has reserved. Unless it is completed, it is delivered again when its reservation expires
 * or the session ends.
 */
export class QueueMessage {
  /** The same in every delivery, and never that of another message. */
  readonly id: bigint;
  readonly route: string;
  readonly body: Uint8Array;
  /** When the request was sent that has set the expiry. @internal */ sent: number;
  /** A consumer extends and completes it. @internal */ consumed = false;
  /** @internal */ readonly session: Session;
  readonly #key: Omit<QueueReservedMessage, 'body'> & { readonly route: string };

  /** @internal */
  constructor(session: Session, { concreteRoute: route, messageId, token, body }: QueueRoutedMessage, sent: number) {
    this.id = messageId;
    this.route = route;
    this.body = body;
    this.sent = sent;
    this.session = session;
    this.#key = { route, messageId, token };
  }

  /**
   * Lets the reservation expire after a time from now on, which may be shorter than before: a message that is extended
   * and forgotten is delivered again after that time. In a later session it rejects with `handle.stale`.
   */
  async extend(reservationMs: number, { signal }: CallOptions = {}): Promise<void> {
    if (this.consumed) throw named('queue.extend', this.route, invalid(consumed));
    await this.renew(reservationMs, signal);
  }

  /** Removes the message for good. In a later session it rejects with `handle.stale`. */
  async complete({ signal }: CallOptions = {}): Promise<void> {
    if (this.consumed) throw named('queue.complete', this.route, invalid(consumed));
    await this.remove(signal);
  }

  /** Sends EXTEND. @internal */
  async renew(ms: number, signal?: AbortSignal): Promise<void> {
    const { client } = this.session;
    const sent = client.clock.now();
    await client.operation(queueExtend, this.route, () =>
      this.session.exchange(queueExtend, { ...this.#key, reservation: reservationOf(ms) }, signal, { keeps: true }),
    );
    this.sent = sent;
  }

  /** Sends COMPLETE. @internal */
  async remove(signal?: AbortSignal): Promise<void> {
    const { client } = this.session;
    await client.operation(queueComplete, this.route, () =>
      this.session.exchange(queueComplete, this.#key, signal, { keeps: true }),
    );
  }

  /** Ends the reservation as soon as the wire allows, and does not wait. @internal */
  giveBack(): void {
    insist(this.session, queueExtend, { ...this.#key, reservation: 1n });
  }
}

const consumed = 'the consumer extends and completes the message';
