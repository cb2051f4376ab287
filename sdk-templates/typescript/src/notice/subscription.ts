import type { Client } from '../client.js';
import { onAbort, sleep } from '../clock.js';
import { FitzError, type SubscriptionLostError } from '../error.js';
import { isUnsent, subscriptionLost } from '../failures.js';
import { gapBackoff, gapBackoffResetMs } from '../gen/defaults.js';
import type { SubscriptionLostReason } from '../gen/names.js';
import { noticeFeed, noticeLost, noticeNotify } from '../gen/notice.js';
import { noticeRoutes } from '../gen/routes.js';
import { parseRoute } from '../pattern.js';
import type { Source, Watcher } from '../registration.js';
import type { Session } from '../session.js';
import { type Overflow, Stream } from '../stream.js';

/** What was published. */
export interface Notice {
  readonly kind: 'notice';
  readonly route: string;
  /** It belongs to the reader. */
  readonly body: Uint8Array;
}

/** The place where notices are or may be missing (N-14). */
export interface NoticeGap {
  readonly kind: 'gap';
  readonly reason: SubscriptionLostReason;
  /** How many, as far as known: what is published while there is no registration is not counted. */
  readonly lost: number;
}

/** One item of a NoticeSubscription. */
export type NoticeEvent = Notice | NoticeGap;

const source: Source<NoticeEvent> = {
  feed: noticeFeed,
  decoders: {
    [noticeNotify.type](value) {
      const { subscriptionId, concreteRoute: route, body } = noticeNotify.decode(value);
      parseRoute(noticeRoutes, route);
      return [subscriptionId, { kind: 'notice', route, body }];
    },
    [noticeLost.type](value) {
      const { subscriptionId, count } = noticeLost.decode(value);
      return [subscriptionId, { kind: 'gap', reason: 'overflow', lost: Number(count) }];
    },
  },
};

/** Returns one gap for the oldest items. Only the count of an overflow is complete, so any other reason wins. */
function gapFor(oldest: readonly NoticeEvent[]): NoticeGap {
  let reason: SubscriptionLostReason = 'overflow';
  let lost = 0;
  for (const item of oldest) {
    lost += item.kind === 'gap' ? item.lost : 1;
    if (item.kind === 'gap' && reason === 'overflow') reason = item.reason;
  }
  return { kind: 'gap', reason, lost };
}

/** A stream of notices that is restored after a reconnect, and has gaps where notices are missing. */
export class NoticeSubscription implements AsyncIterableIterator<NoticeEvent, undefined>, AsyncDisposable {
  /** What was subscribed to. */
  readonly pattern: string;
  readonly #client: Client;
  readonly #items: Stream<NoticeEvent>;
  readonly #life: AbortController = new AbortController();
  #leave: (() => void) | undefined; // the latest registration
  #since = 0; // when that was made
  #attempts = 0; // to make it again

  /** @internal */
  constructor(client: Client, pattern: string, buffer: number) {
    this.pattern = pattern;
    this.#client = client;
    const keep: Overflow<NoticeEvent> = (unread, items) => unread.concat(items); // offer drops the oldest
    this.#items = new Stream(buffer, keep, () => {
      this.#life.abort();
      this.#leave?.();
    });
  }

  /** Makes the first registration. @internal */
  async start(signal: AbortSignal | undefined): Promise<this> {
    const { life } = this.#client;
    for (;;) {
      const session = await this.#client.ready(signal);
      try {
        await this.#register(session, signal);
        break;
      } catch (error) {
        if (!isUnsent(error)) throw error;
      }
    }
    const stop = onAbort(life, () => this.#items.end(subscriptionLost(this.pattern, 'client_closed', 0, life.reason)));
    onAbort(this.#life.signal, stop);
    return this;
  }

  /** Subscribes in one session. The gap comes in front of its notices. */
  #register({ registrations }: Session, signal: AbortSignal | undefined, gap?: NoticeGap): Promise<void> {
    const items = this.#items;
    const watcher: Watcher<NoticeEvent> = {
      source,
      began: () => {
        this.#since = this.#client.clock.now();
        if (gap !== undefined) items.offer(gap, gapFor);
      },
      // Others share the registration.
      pushed: (item) => items.offer(item.kind === 'gap' ? item : { ...item, body: item.body.slice() }, gapFor),
      ended: (lost) => void this.#restore(lost),
      get unread() {
        return items.unread;
      },
    };
    this.#leave = () => registrations.unwatch(this.pattern, watcher);
    return registrations.watch(this.pattern, watcher, signal);
  }

  /** Registers again, until that succeeds or is refused for good (N-15). */
  async #restore({ reason, dropped: lost }: SubscriptionLostError): Promise<void> {
    const client = this.#client;
    const { signal } = this.#life;
    if (client.clock.now() - this.#since >= gapBackoffResetMs) this.#attempts = 0;
    while (!signal.aborted) {
      const attempt = this.#attempts++;
      try {
        if (attempt > 0) await sleep(client.clock, client.delay(gapBackoff, attempt - 1), signal);
        while (client.usable === undefined) {
          await client.changed(signal);
          signal.throwIfAborted();
        }
        return await this.#register(client.usable, signal, { kind: 'gap', reason, lost });
      } catch (error) {
        const final = error instanceof FitzError && error.fromBroker && error.retry === 'never';
        if (final && error.code !== 'notice.unauthorized') this.#items.end(error); // permissions are granted later
      }
    }
  }

  /**
   * Returns the next notice or gap, or waits for it. Behind the last one it rejects with a SubscriptionLostError when
   * the client was closed, or with the refusal that keeps the subscription from coming back.
   */
  async next(): Promise<IteratorResult<NoticeEvent, undefined>> {
    const result = await this.#items.next();
    if (result.value?.kind === 'gap') {
      const { reason, lost: count } = result.value;
      const error = subscriptionLost(this.pattern, reason, count);
      this.#client.event({ name: 'fitz.subscription.lost', route: this.pattern, count, error });
    }
    return result;
  }

  /** Closes the subscription, as leaving a loop does. */
  return(): Promise<IteratorResult<NoticeEvent, undefined>> {
    return this.#items.return();
  }

  /** Ends the subscription at once. */
  async close(): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
