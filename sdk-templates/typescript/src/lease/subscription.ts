import { Channel } from '../base/channel.js';
import type { SubscriptionLostError } from '../base/error.js';
import { subscriptionLost } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { Source, Watcher } from '../core/registration.js';
import { type LeaseChange, leaseChanges } from './list.js';

/**
 * A raw subscription: it yields everything that happens, and ends with a SubscriptionLostError when something may have
 * been missed. It is not restored.
 */
export class Subscription<T> implements AsyncIterableIterator<T, undefined>, AsyncDisposable {
  /** What was subscribed to. */
  readonly selector: string;
  readonly #changes: Channel<T>;

  /** @internal */
  constructor(selector: string, changes: Channel<T>) {
    this.selector = selector;
    this.#changes = changes;
  }

  /** Returns the next change, or waits for it. After the last one it rejects with what ended the subscription. */
  next(): Promise<IteratorResult<T, undefined>> {
    return this.#changes.next();
  }

  /** Closes the subscription, as leaving a loop does. */
  return(): Promise<IteratorResult<T, undefined>> {
    return this.#changes.return();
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

/** Hands the changes of a registration to a subscription. */
export class LeaseWatcher implements Watcher<LeaseChange> {
  readonly source: Source<LeaseChange> = leaseChanges;
  readonly changes: Channel<LeaseChange>;
  readonly #engine: Engine;

  /** leave takes the watcher out of its registration, and reports whether it was in it. */
  constructor(engine: Engine, selector: string, buffer: number, leave: (watcher: Watcher) => boolean) {
    this.#engine = engine;
    this.changes = new Channel<LeaseChange>(
      buffer,
      (unread) => {
        if (leave(this)) this.ended(subscriptionLost(selector, 'overflow', 1));
        return [...unread];
      },
      () => leave(this),
    );
  }

  get unread(): number {
    return this.changes.unread;
  }

  pushed(change: LeaseChange): void {
    this.changes.offer(change);
  }

  ended(lost: SubscriptionLostError): void {
    const { route = '', dropped } = lost;
    this.#engine.event({ name: 'fitz.subscription.lost', route, count: dropped, error: lost });
    this.changes.end(lost);
  }
}
