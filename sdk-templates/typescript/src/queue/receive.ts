// The TAKE request, which `receive` and `consume` share.

import { codeOf, violation } from '../base/failures.js';
import { whenLate } from '../core/requests.js';
import type { Follow, Session } from '../core/session.js';
import { queueWaitSecsMax } from '../gen/bounds.js';
import type { OperationName } from '../gen/names.js';
import { type QueueDelivery, type QueueReadBodyReply, queueReadBody, queueTake } from '../gen/queue.js';
import { bodyFileOf, noBytes } from '../transfer/bodies.js';
import { QueueMessage, reservationOf, secondMs, type Wanted } from './message.js';
import { releaseDeliveries } from './release.js';

/** TAKE under the name that errors and spans have for it. */
export const queueReceive: typeof queueTake = { ...queueTake, name: 'queue.receive' satisfies OperationName };

/** How long one TAKE can wait. */
export const longestWaitMs: number = queueWaitSecsMax * secondMs;

/** How one TAKE is sent. */
export interface Taking extends Wanted, Pick<Follow, 'labelled'> {
  /** Every reservation will end with SETTLE. */
  readonly settles: boolean;
  /** Messages with an attachment are delivered too. */
  readonly attachments: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** The result of one TAKE. */
export interface Taken {
  readonly messages: QueueMessage[];
  /** The earliest instant at which the reservations can have begun. */
  readonly reservedAt: number;
}

/**
 * Sends one TAKE and reads the bodies that it left out, but fetches no large one. Messages that the caller does not get
 * are released.
 */
export async function take(session: Session, selector: string, taking: Taking): Promise<Taken> {
  const { count, waitMs, reservationMs, settles, signal, labelled } = taking;
  const attachments = taking.attachments || undefined;
  const sentAt = session.engine.clock.now();
  const wait = BigInt(waitMs / secondMs);
  const request = { selector, reservation: reservationOf(reservationMs), batch: count, wait, settles, attachments };
  const arrived = whenLate(queueTake, (reply) => releaseDeliveries(session, selector, reply.deliveries));
  const more = { waitMs, arrived, labelled };
  const { waited, deliveries, files } = await session.exchange(queueReceive, request, signal, more);
  checkDeliveries(session, selector, count, deliveries);
  const messages: QueueMessage[] = [];
  try {
    for (const [i, delivery] of deliveries.entries()) {
      const route = delivery.concreteRoute ?? selector;
      if (delivery.body !== undefined || bodyFileOf(files, i) !== undefined) {
        messages.push(new QueueMessage(session, route, delivery, delivery.body ?? noBytes, files, i));
        continue;
      }
      const read = await readBody(session, route, delivery.messageId, signal);
      if (read !== undefined) messages.push(new QueueMessage(session, route, delivery, read.body, read.files, 0));
    }
  } catch (error) {
    releaseDeliveries(session, selector, deliveries);
    throw error;
  }
  return { messages, reservedAt: sentAt + Number(waited) };
}

/** Ends the session of a broker whose reply does not fit the request. */
function checkDeliveries(session: Session, selector: string, count: number, all: readonly QueueDelivery[]): void {
  const unrouted = selector.includes('*') && all.some(({ concreteRoute }) => concreteRoute === undefined);
  if (all.length <= count && !unrouted) return;
  const mistake = violation(unrouted ? 'a delivery without its queue' : 'more messages than were asked for');
  session.end(mistake);
  throw mistake;
}

/** Returns undefined if an earlier holder has completed the message meanwhile. */
async function readBody(
  session: Session,
  route: string,
  messageId: bigint,
  signal: AbortSignal | undefined,
): Promise<QueueReadBodyReply | undefined> {
  try {
    return await session.exchange(queueReadBody, { route, messageId }, signal);
  } catch (error) {
    if (codeOf(error) === 'queue.message_not_found') return undefined;
    throw error;
  }
}
