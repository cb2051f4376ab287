import { Channel, type Overflow } from '../base/channel.js';
import { onAbort, sleep } from '../base/clock.js';
import { FitzError, type SubscriptionLostError } from '../base/error.js';
import { checkSubject, isUnsent, isUnsupported, subscriptionLost } from '../base/failures.js';
import { type Message, needsOf } from '../base/operation.js';
import { type Grammar, parseRoute } from '../base/pattern.js';
import { gapBackoff, gapBackoffResetMs } from '../gen/defaults.js';
import type { SubscriptionLostReason } from '../gen/names.js';
import type { SubscribeOptions } from '../gen/options.js';
import type { Engine } from './engine.js';
import { bufferOf, type Source, type Watcher } from './registration.js';
import type { Session } from './session.js';

/** What was published, a hint of KV or of a queue, or an occurrence of a schedule. */
export interface Notice {
  readonly kind: 'notice';
  readonly route: string;
  /** It belongs to the reader. Of an occurrence it is the payload, of a hint empty. */
  readonly body: Uint8Array;
  /** The queue's backlog. Only a queue's subscription sets it. */
  readonly backlog?: QueueBacklog;
  /** The minute for which a schedule fired. Other notices have none. */
  readonly due?: Date;
}

/** Counts the messages of a queue at one moment. */
export interface QueueBacklog {
  readonly ready: number;
  readonly delayed: number;
  readonly reserved: number;
}

/** A point in a subscription at which notices are or may be missing. */
export interface NoticeGap {
  readonly kind: 'gap';
  readonly reason: SubscriptionLostReason;
  /** How many, as far as known: what is published while there is no registration is not counted. */
  readonly lost: number;
}

/** One item of a NoticeSubscription. */
export type NoticeEvent = Notice | NoticeGap;

/** Returns the decoder of a push that becomes a notice. Its route must be one of its domain. */
export function notices<T extends { readonly subscriptionId: bigint; readonly concreteRoute: string }>(
  push: Message<T>,
  routes: Grammar,
  content: (push: T) => Partial<Pick<Notice, 'body' | 'backlog' | 'due'>> = () => ({}),
): Source<NoticeEvent>['decoders'] {
  return {
    [push.type](value) {
      const fields = push.decode(value);
      const route = fields.concreteRoute;
      parseRoute(routes, route);
      return [fields.subscriptionId, { kind: 'notice', route, body: empty, ...content(fields) }];
    },
  };
}

const empty = new Uint8Array();

/** Opens a subscription. */
export function subscribe(
  engine: Engine,
  source: Source<NoticeEvent>,
  pattern: string,
  options: SubscribeOptions,
): Promise<NoticeSubscription> {
  const copy = (notice: Notice): Notice => ({ ...notice, body: notice.body.slice() });
  const make = (buffer: number) => new NoticeSubscription(engine, source, pattern, { buffer, copy });
  return open(engine, source, pattern, options, make);
}

/** Opens the subscription of a generated client. */
export function subscribeTo<T extends Pushed>(
  engine: Engine,
  source: Source<T | NoticeGap>,
  pattern: string,
  options: SubscribeOptions,
): Promise<EventSubscription<T>> {
  const copy = (item: T): T => structuredClone(item);
  return open(engine, source, pattern, options, (buffer) => {
    return new EventSubscription(engine, source, pattern, { buffer, copy });
  });
}

function open<T extends Pushed, S extends EventSubscription<T>>(
  engine: Engine,
  { feed }: Source<T | NoticeGap>,
  pattern: string,
  options: SubscribeOptions,
  make: (buffer: number) => S,
): Promise<S> {
  const start = (): Promise<S> => {
    checkSubject(feed.subscribe, pattern);
    return make(bufferOf(options, feed.subscribe.domain)).start(options.signal);
  };
  return engine.operation(feed.subscribe, pattern, start);
}

/** What a subscription yields besides gaps. */
export interface Pushed {
  readonly kind: 'notice';
}

/** How a subscription keeps items for its reader. */
interface Keeping<T> {
  /** How many unread items it keeps at most. */
  readonly buffer: number;
  /** Returns an item that shares no memory with those of the registration's other readers. */
  readonly copy: (item: T) => T;
}

/** Returns one gap for the oldest items. Only the count of an overflow is complete, so any other reason wins. */
function gapFor(oldest: readonly (Pushed | NoticeGap)[]): NoticeGap {
  let reason: SubscriptionLostReason = 'overflow';
  let lost = 0;
  for (const item of oldest) {
    lost += item.kind === 'gap' ? item.lost : 1;
    if (item.kind === 'gap' && reason === 'overflow') reason = item.reason;
  }
  return { kind: 'gap', reason, lost };
}

/** A stream of items that is restored after a reconnect, and has gaps where items are missing. */
export class EventSubscription<T extends Pushed>
  implements AsyncIterableIterator<T | NoticeGap, undefined>, AsyncDisposable
{
  /** What was subscribed to. */
  readonly pattern: string;
  readonly #engine: Engine;
  readonly #source: Source<T | NoticeGap>;
  readonly #keeping: Keeping<T>;
  readonly #items: Channel<T | NoticeGap>;
  readonly #life: AbortController = new AbortController();
  #leave: (() => void) | undefined; // the latest registration
  #since = 0; // when that was made
  #attempts = 0; // to make it again

  /** @internal */
  constructor(engine: Engine, source: Source<T | NoticeGap>, pattern: string, keeping: Keeping<T>) {
    this.pattern = pattern;
    this.#engine = engine;
    this.#source = source;
    this.#keeping = keeping;
    const keep: Overflow<T | NoticeGap> = (unread, items) => unread.concat(items); // offer drops the oldest
    this.#items = new Channel(keeping.buffer, keep, () => {
      this.#life.abort();
      this.#leave?.();
    });
  }

  /** Makes the first registration. @internal */
  async start(signal: AbortSignal | undefined): Promise<this> {
    const { life } = this.#engine;
    for (;;) {
      const session = await this.#engine.ready(signal);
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

  /** Subscribes in one session. The gap comes in front of its items. */
  #register(session: Session, signal: AbortSignal | undefined, gap?: NoticeGap): Promise<void> {
    const { feed } = this.#source;
    // Checked first, because a broker without the capability would end the session for the UNSUBSCRIBE after a failure.
    session.require(needsOf(feed.subscribe, feed.begin(this.pattern)));
    const { registrations } = session;
    const { copy } = this.#keeping;
    const items = this.#items;
    const add = (item: T | NoticeGap): void => items.offer(item, gapFor);
    const watcher: Watcher<T | NoticeGap> = {
      source: this.#source,
      began: () => {
        this.#since = this.#engine.clock.now();
        if (gap !== undefined) add(gap);
      },
      pushed: (item) => add(item.kind === 'gap' ? item : copy(item)),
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
    const engine = this.#engine;
    const { signal } = this.#life;
    if (engine.clock.now() - this.#since >= gapBackoffResetMs) this.#attempts = 0;
    while (!signal.aborted) {
      const attempt = this.#attempts++;
      try {
        if (attempt > 0) await sleep(engine.clock, engine.delay(gapBackoff, attempt - 1), signal);
        while (engine.usable === undefined) {
          await engine.changed(signal);
          signal.throwIfAborted();
        }
        return await this.#register(engine.usable, signal, { kind: 'gap', reason, lost });
      } catch (error) {
        const final = error instanceof FitzError && error.fromBroker && error.retry === 'never';
        if (final && error.class !== 'Unauthorized') this.#items.end(error); // permissions are granted later
        if (isUnsupported(error)) this.#items.end(error);
      }
    }
  }

  /**
   * Returns the next item or gap, or waits for it. After the last one it rejects with a SubscriptionLostError when the
   * client was closed, or with the broker's error if the subscription cannot be restored.
   */
  async next(): Promise<IteratorResult<T | NoticeGap, undefined>> {
    const result = await this.#items.next();
    if (result.value?.kind === 'gap') {
      const { reason, lost: count } = result.value;
      const error = subscriptionLost(this.pattern, reason, count);
      this.#engine.event({ name: 'fitz.subscription.lost', route: this.pattern, count, error });
    }
    return result;
  }

  /** Closes the subscription, as leaving a loop does. */
  return(): Promise<IteratorResult<T | NoticeGap, undefined>> {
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

/**
 * A stream of notices that is restored after a reconnect, and has gaps where notices are missing. The hints of KV and of
 * queues and the occurrences of schedules come as notices, too.
 */
export class NoticeSubscription extends EventSubscription<Notice> {}
