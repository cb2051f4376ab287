import type { FitzError } from '../base/error.js';
import { failure, named } from '../base/failures.js';
import type { Service } from '../core/service.js';
import { decode, type Session } from '../core/session.js';
import { queueClosing, queueRecall } from '../gen/queue.js';

/** Why the broker recalls jobs: they are cancelled, are only paused, or have a graceful cancel. */
export type RecallKind = 'cancelled' | 'paused' | 'graceful';

/** A consumer that can hold a message. */
export interface Serving {
  /** Called when a session has ended, and when one was opened. */
  sessionChanged(): void;
  /** Called with the IDs of reserved jobs that the broker recalls. They may belong to another consumer. */
  recall(ids: ReadonlySet<bigint>, kind: RecallKind): void;
  /** Takes no more work in this session, and waits for what must be finished in it. */
  retire(): Promise<unknown>;
  drain(): Promise<void>;
  /** Cancels the handlers. A closing client keeps its session until this has returned. */
  close(): Promise<void>;
}

/** An outbox that holds messages. */
export interface Outgoing {
  /** Returns how many messages it holds. */
  size(): number;
  /** Takes no more messages, and waits until it is empty. */
  drain(reason: FitzError): Promise<void>;
  /** Gives up its messages. */
  close(reason: FitzError): void;
}

/** What an outbox held when it ended. */
interface Abandoned {
  readonly route: string;
  readonly count: number;
  readonly reason: unknown;
}

/** The consumers and outboxes of one client. */
export class QueueService implements Service {
  static readonly id = 'queue';

  readonly types: readonly number[] = [queueRecall.type];
  readonly consumers: Set<Serving> = new Set();
  /** Aborts with the first error that stops a consumer. */
  readonly consumerFailed: AbortController = new AbortController();
  readonly outboxes: Set<Outgoing> = new Set();
  readonly outboxLosses: Record<'unknown' | 'unsent' | 'dropped', number> = { unknown: 0, unsent: 0, dropped: 0 };
  /** Why outboxes take no more messages. */
  finishing: FitzError | undefined;
  /** Whether `runUntilSignal` has got its signal, so that flows are handed over between their steps. */
  stopping = false;
  /** Whether the program has called `receive`. */
  hasReceived = false;
  /** Is called when the program has learned of abandoned messages. */
  onAbandonedKnown: (() => void) | undefined;
  /** The messages that each outbox has abandoned, until the program learns of them. */
  readonly #abandoned: Map<object, Abandoned> = new Map();

  opened(): void {
    this.#sessionChanged();
  }

  ended(): void {
    this.#sessionChanged();
  }

  received(_session: Session, _type: number, value: Uint8Array): boolean {
    const { messageIds, paused, graceful } = decode(queueRecall, value, 'a recall of jobs');
    const ids = new Set(messageIds);
    for (const consumer of this.consumers)
      consumer.recall(ids, paused ? 'paused' : graceful ? 'graceful' : 'cancelled');
    return true;
  }

  #sessionChanged(): void {
    for (const consumer of this.consumers) consumer.sessionChanged();
  }

  /** Lets no outbox take another message, and waits until all are empty. */
  drainOutboxes(reason: FitzError): Promise<unknown> {
    this.finishing ??= reason;
    return Promise.all([...this.outboxes].map((outbox) => outbox.drain(reason)));
  }

  /**
   * Tells the broker that the client closes in good order, so that the session's end frees the jobs from `receive`
   * . Undefined: there is nothing to tell. It never rejects: after a failure the reservations expire.
   */
  announceClosing(session: Session): Promise<unknown> | undefined {
    const open = session.over === undefined && !session.warned;
    if (!this.hasReceived || !open) return undefined;
    return session.exchange(queueClosing, {}, undefined, { priority: true }).catch(() => {});
  }

  /** Abandons the messages that outboxes still hold. */
  closeOutboxes(reason: FitzError): void {
    for (const outbox of this.outboxes) outbox.close(reason);
  }

  noteAbandoned(outbox: object, route: string, count: number, reason: unknown): void {
    if (count > 0) this.#abandoned.set(outbox, { route, count, reason });
  }

  /** Leaves out an outbox whose counts the program has got. */
  forgetAbandoned(outbox: object): void {
    this.#abandoned.delete(outbox);
    this.onAbandonedKnown?.();
  }

  /** How many abandoned messages the program does not know of. */
  get abandoned(): number {
    return [...this.#abandoned.values()].reduce((sum, { count }) => sum + count, 0);
  }

  /** Throws `outbox.abandoned` for those messages, once. */
  throwIfAbandoned(): void {
    const [first] = this.#abandoned.values();
    if (first === undefined) return;
    const count = this.abandoned;
    const text = `outboxes have abandoned ${count} ${count === 1 ? 'message' : 'messages'}, which may not be stored`;
    const route = [...this.#abandoned.values()].every((one) => one.route === first.route) ? first.route : '';
    this.#abandoned.clear();
    this.onAbandonedKnown?.();
    throw named('queue.outbox', route, failure('outbox.abandoned', text, first.reason));
  }
}
