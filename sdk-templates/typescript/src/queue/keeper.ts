import { isTransient, isUnsent } from '../failures.js';
import { queueKeepAfterMs, renewFraction, retryBackoff } from '../gen/defaults.js';
import { queueKeep } from '../gen/queue.js';
import { expiry } from '../handle.js';
import type { Session } from '../session.js';
import { type QueueMessage, reservationOf } from './message.js';
import { reportRequest } from './report.js';

/** An instant that never comes, and one that has always passed. */
export const never: number = Number.POSITIVE_INFINITY;
const past = Number.NEGATIVE_INFINITY;

/**
 * Keeps the reservation of one running handler. It has no timer: its owner calls `renew` at `dueAt`, and reads
 * both instants again afterwards.
 */
export class Keeper {
  /** From when on the reservation cannot be relied on. */
  deadline: number;
  /** When the next KEEP is due. */
  dueAt: number;
  /** Whether a commit that completes the message is in flight, which may be why a KEEP is rejected. */
  committing = false;
  readonly #message: QueueMessage;
  readonly #reservationMs: number;
  #session: Session; // of the TAKE, then of the latest KEEP
  #kept = false; // the reservation outlasts its session
  #stopped = false;
  #sent = 0; // how many KEEPs
  #failures = 0; // in a row

  /** It is made when the handler is about to start. */
  constructor(session: Session, message: QueueMessage, reservedAt: number, reservationMs: number, now: number) {
    this.#session = session;
    this.#message = message;
    this.#reservationMs = reservationMs;
    this.deadline = expiry(reservedAt, reservationMs);
    this.dueAt = Math.min(now + queueKeepAfterMs, reservedAt + reservationMs / renewFraction);
  }

  /** Sends no more KEEPs. */
  stop(): void {
    this.#stopped = true;
    this.dueAt = never;
  }

  /** Gives up a reservation that has ended with its session, and makes a kept one due in a new session. */
  sessionChanged(): void {
    if (this.#session.over === undefined) return;
    if (!this.#kept) this.deadline = past;
    else if (!this.#stopped) this.dueAt = this.#session.client.live === undefined ? never : past;
  }

  /** Sends a KEEP, also while another is unanswered, and returns when it has succeeded or failed. */
  async renew(): Promise<void> {
    const { client } = this.#session;
    const session = client.live;
    this.dueAt = never;
    if (this.#stopped || session === undefined) return;
    this.#session = session;
    this.#sent++;
    const number = this.#sent;
    const sentAt = client.clock.now();
    const { route, id: messageId, delivery } = this.#message;
    const request = { route, messageId, token: delivery.token, reservation: reservationOf(this.#reservationMs) };
    try {
      const send = () => session.exchange(queueKeep, request, undefined, { keeps: true });
      const grantedMs = Number((await client.operation(queueKeep, route, send)).granted);
      this.#kept = true;
      this.#failures = 0;
      this.deadline = expiry(sentAt, grantedMs);
      this.#schedule(number, sentAt + Math.min(grantedMs, this.#reservationMs) / renewFraction);
    } catch (error) {
      if (this.#stopped || isUnsent(error) || session.over !== undefined) return;
      // If the commit fails, the next KEEP is rejected too.
      if (!this.committing) reportRequest(client, route, error);
      if (!this.committing && !isTransient(error)) this.deadline = past;
      this.#schedule(number, client.clock.now() + client.delay(retryBackoff, this.#failures));
      this.#failures++;
    }
  }

  /** Lets only the latest KEEP decide when the next one is due. */
  #schedule(number: number, dueAt: number): void {
    if (number === this.#sent && !this.#stopped) this.dueAt = dueAt;
  }
}
