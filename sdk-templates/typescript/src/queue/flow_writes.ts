// Stores the values of concurrent steps without waiting for each other's fsync, and keeps their order.

import { isLost, isUnsent } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { Session } from '../core/session.js';
import { isUnanswered } from '../durable/resend.js';

/** How a request is sent. */
export interface Senders<Q, A> {
  /** Makes one attempt in this session, which must be sent before the function returns or be queued in order. */
  once(session: Session, request: Q): Promise<A>;
  /** Repeats it until it is answered, in whatever session there is. `timedOut` is the error of an attempt in vain. */
  untilAnswered(request: Q, timedOut: unknown): Promise<A>;
}

interface Write<Q, A> {
  readonly request: Q;
  /** The reply to its attempt, unless it has to wait for an earlier write's resend. */
  reply: Promise<A> | undefined;
}

/**
 * Sends each request at once, and returns the replies in that order. After a lost request, it resends the oldest alone
 * until that is answered, and then all the others together.
 */
export class OrderedWrites<Q, A> {
  readonly #engine: Engine;
  readonly #senders: Senders<Q, A>;
  readonly #pending: Set<Write<Q, A>> = new Set(); // the oldest first
  #session: Session | undefined; // in which all of those were sent, so that another may follow them
  #latest: Promise<unknown> = Promise.resolve(); // the end of the newest; it never rejects

  constructor(engine: Engine, senders: Senders<Q, A>) {
    this.#engine = engine;
    this.#senders = senders;
  }

  write(request: Q): Promise<A> {
    if (this.#pending.size === 0) this.#session = this.#engine.usable;
    const write = { request, reply: this.#attempt(request) };
    this.#pending.add(write);
    const reply = this.#latest.then(() => this.#finish(write));
    this.#latest = reply.catch(() => {});
    return reply;
  }

  #attempt(request: Q): Promise<A> | undefined {
    const { usable, closed } = this.#engine;
    if (this.#session !== usable || closed !== undefined) this.#session = undefined;
    const reply = this.#session && this.#senders.once(this.#session, request);
    reply?.catch(() => {}); // it is awaited after the earlier ones
    return reply;
  }

  /** Returns the reply to the oldest write. */
  async #finish(write: Write<Q, A>): Promise<A> {
    try {
      if (write.reply === undefined) return await this.#resend(write);
      return await write.reply.catch((error: unknown) => {
        if (isLost(error) || isUnsent(error)) return this.#resend(write);
        if (isUnanswered(error)) return this.#resend(write, error);
        throw error;
      });
    } finally {
      this.#pending.delete(write);
    }
  }

  async #resend(write: Write<Q, A>, timedOut?: unknown): Promise<A> {
    this.#session = undefined;
    try {
      return await this.#senders.untilAnswered(write.request, timedOut);
    } finally {
      this.#pending.delete(write);
      this.#session = this.#engine.usable;
      for (const later of this.#pending) later.reply = this.#attempt(later.request);
    }
  }
}
