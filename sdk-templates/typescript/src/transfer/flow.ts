import { atMost, orAbort, sleep } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed, codeOf, isUnsent } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import type { Follow, Session } from '../core/session.js';
import { attachmentWindowMax } from '../gen/bounds.js';
import { retryBackoff } from '../gen/defaults.js';
import { atOnce, stalled, type Transfer } from './link.js';

const windowMin = 2;

/** The blocks in flight that the transfers of a client share. */
const sharedBlocks = 2 * attachmentWindowMax;

/** A reply that takes this long shrinks the window, so that blocks do not pile up on a slow link. */
const slowMs = 1000;

const withoutTimeout: Follow = { ...atOnce, waitMs: Infinity };

/** Returns a request under the name and the route that its transfer has in errors. */
export function partOf<Q, A>({ name, route }: Transfer, op: Operation<Q, A>): Operation<Q, A> {
  return { ...op, name, subject: () => route };
}

/** Reports whether a request of a transfer may succeed when it is sent again. */
export function isResumable(error: unknown): boolean {
  const code = codeOf(error);
  return code === 'conn.lost' || code === 'attachment.busy' || isUnsent(error);
}

/** A request for one block. */
interface Sent<Q, A> {
  readonly request: Q;
  /** Fulfilled when there is a result. */
  readonly arrived: Promise<void>;
  result?: { readonly reply: A } | { readonly error: unknown };
}

/**
 * The requests of one transfer that are in flight. Their number is the only backpressure. A file resumes in a new
 * session. A pipe belongs to one session, and waits for its other end without a timeout.
 */
export class Flow<Q, A> {
  readonly #transfer: Transfer;
  readonly #op: Operation<Q, A>;
  readonly #pipe: boolean;
  #session: Session;
  readonly #sent: Sent<Q, A>[] = []; // the oldest first
  #window = windowMin;

  constructor(transfer: Transfer, session: Session, op: Operation<Q, A>, pipe: boolean) {
    this.#transfer = transfer;
    this.#session = session;
    this.#op = partOf(transfer, op);
    this.#pipe = pipe;
    transfer.link.flows++;
  }

  end(): void {
    this.#transfer.link.flows--;
  }

  /** How many replies `next` has not returned. */
  get size(): number {
    return this.#sent.length;
  }

  get full(): boolean {
    return this.size >= Math.max(Math.min(this.#window, sharedBlocks / this.#transfer.link.flows), windowMin);
  }

  /** Whether the oldest request has a result, or needs another session. */
  get ready(): boolean {
    return this.size > 0 && (this.#sent[0]?.result !== undefined || this.#session.over !== undefined);
  }

  send(request: Q): void {
    const { clock } = this.#session.engine;
    const sentAt = clock.now();
    const sent: Sent<Q, A> = {
      request,
      arrived: this.#session.exchange(this.#op, request, undefined, withoutTimeout).then(
        (reply) => {
          const window = clock.now() - sentAt < slowMs ? this.#window + 1 : this.#window >> 1;
          this.#window = Math.min(Math.max(window, windowMin), attachmentWindowMax);
          this.#transfer.slots?.noteProgress();
          sent.result = { reply };
        },
        (error: unknown) => {
          sent.result = { error };
        },
      ),
    };
    this.#sent.push(sent);
  }

  /** Returns the reply to the oldest request. */
  async next(): Promise<A> {
    const { link, signal, slots } = this.#transfer;
    const { engine } = link;
    const { clock, limits } = engine;
    const until = clock.now() + limits.requestTimeoutMs;
    for (let attempt = 0; ; attempt++) {
      const oldest = this.#sent[0] as Sent<Q, A>;
      if (oldest.result === undefined) {
        const { arrived } = oldest;
        await (this.#pipe ? orAbort(arrived, signal) : atMost(clock, limits.requestTimeoutMs, arrived, signal));
      }
      signal.throwIfAborted();
      const { result } = oldest;
      if (result === undefined) throw stalled();
      if ('reply' in result) {
        this.#sent.shift();
        slots?.noteProgress(); // a slow reader still moves when its last blocks have all arrived
        return result.reply;
      }
      const error = isUnsent(result.error) ? this.#session.over : result.error;
      if (this.#pipe) throw error;
      if (!isResumable(error)) throw error instanceof FitzError ? changed(error, { outcome: 'rejected' }) : error;
      if (clock.now() >= until) throw stalled(error);
      if (attempt > 0) await sleep(clock, engine.delay(retryBackoff, attempt - 1), signal);
      this.#session = await link.session(signal);
      for (const { request } of this.#sent.splice(0)) this.send(request);
    }
  }
}
