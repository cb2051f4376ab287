import { expiry } from '../base/expiry.js';
import { queueBatchMax } from '../gen/bounds.js';
import { queueKeepAfterMs, queueTimeoutGraceMs } from '../gen/defaults.js';
import { QueueOutcome } from '../gen/queue.js';
import { Job, type Workshop } from './job.js';
import type { Reserved } from './renewal.js';
import { reportHandler } from './reporter.js';
import type { RecallKind } from './service.js';
import { settlementOf, unstartedRelease } from './settle.js';

/** The running handlers of a consumer, and the buffer of messages that wait for one. */
export class Slots {
  /** The oldest comes first. */
  readonly running: Set<Job> = new Set();
  readonly #shop: Workshop;
  readonly #freed: () => void;
  #buffer: Reserved[] = [];

  /** `freed` is called whenever a handler has returned. */
  constructor(shop: Workshop, freed: () => void) {
    this.#shop = shop;
    this.#freed = freed;
  }

  /** How many handlers may run at a time. */
  get #concurrency(): number {
    return this.#shop.settings.concurrency;
  }

  /** How many messages to ask for. It is zero while more than half of the prefetched ones are left. */
  get wanted(): number {
    const { prefetch } = this.#shop.settings;
    const buffered = this.#buffer.length;
    if (buffered * 2 > prefetch) return 0;
    const ahead = prefetch > 0 && this.#shop.engine.clock.now() < this.#slowAt ? prefetch : 0;
    return Math.min(Math.max(this.#concurrency - this.running.size + ahead - buffered, 0), queueBatchMax);
  }

  /** From when on the oldest handler is too slow for prefetching. */
  get #slowAt(): number {
    const [oldest] = this.running;
    return (oldest?.startedAt ?? Number.POSITIVE_INFINITY) + queueKeepAfterMs;
  }

  /** Buffers a message until `fill`. */
  put(reserved: Reserved): void {
    this.#buffer.push(reserved);
  }

  /** Starts handlers in the free slots, and releases the buffer if its messages would wait too long. */
  fill(): void {
    const { engine, alarm } = this.#shop;
    for (let next = this.#buffer[0]; next !== undefined; next = this.#buffer[0]) {
      const now = engine.clock.now();
      const full = this.running.size === this.#concurrency;
      const releaseAt = Math.min(next.arrivedAt + queueKeepAfterMs, full ? this.#slowAt : Number.POSITIVE_INFINITY);
      if (now >= releaseAt) return this.releaseBuffer();
      if (full) return alarm.set(releaseAt);
      this.#buffer.shift();
      if (now >= expiry(next.reservedAt, next.reservedMs)) this.#release(next);
      else if (this.#hogs(next)) this.#passOver(next);
      else this.#start(new Job(this.#shop, next, now));
    }
  }

  /** Whether every slot has an overdue handler. */
  get stuck(): boolean {
    return this.#shop.overdue.size === this.#concurrency;
  }

  /** Reports whether overdue runs of a message hold half of the slots. */
  #hogs({ message: { id, route } }: Reserved): boolean {
    const { overdue } = this.#shop;
    if (overdue.size * 2 < this.#concurrency) return false;
    const runs = [...overdue].filter(({ message }) => message.id === id && message.route === route);
    return runs.length * 2 >= this.#concurrency;
  }

  /** Uses an attempt, as one more timeout would, but never the last: that is left to a consumer that starts it. */
  #passOver({ session, message }: Reserved): void {
    const { engine, outcomes } = this.#shop;
    const error = new Error('earlier runs of this job have not returned');
    const { attempt, maxAttempts = Number.POSITIVE_INFINITY, delivery } = message;
    const settlement =
      attempt < maxAttempts
        ? settlementOf(delivery, QueueOutcome.retry, error.message)
        : settlementOf(delivery, QueueOutcome.snooze, '', BigInt(queueTimeoutGraceMs));
    outcomes.add(session, message.route, settlement);
    reportHandler(engine, message, error);
  }

  releaseBuffer(): void {
    for (const reserved of this.#buffer.splice(0)) this.#release(reserved);
  }

  /** Releases the buffered messages of a session that has ended. The broker still holds exclusive ones. */
  releaseLost(): void {
    this.#releaseIf(({ session }) => session.over !== undefined);
  }

  /** Releases the buffered ones of these jobs. Unless they are only paused, it cancels the running ones. */
  recall(ids: ReadonlySet<bigint>, kind: RecallKind): void {
    for (const job of this.running) {
      if (!ids.has(job.message.id)) continue;
      if (kind === 'cancelled') job.recall();
      if (kind === 'graceful') job.recallGracefully();
    }
    this.#releaseIf(({ message }) => ids.has(message.id));
  }

  /** Releases the buffered jobs of a paused group, or with an empty group those of the whole queue. */
  releasePaused(route: string, group: string): void {
    this.#releaseIf(({ message }) => message.route === route && (group === '' || message.group === group));
  }

  #releaseIf(unwanted: (reserved: Reserved) => boolean): void {
    for (const reserved of this.#buffer.splice(0)) {
      if (unwanted(reserved)) this.#release(reserved);
      else this.#buffer.push(reserved);
    }
  }

  #start(job: Job): void {
    this.running.add(job);
    void job.run().then(() => {
      this.running.delete(job);
      this.#shop.overdue.delete(job);
      this.#freed();
    });
  }

  #release({ session, message }: Reserved): void {
    this.#shop.outcomes.add(session, message.route, unstartedRelease(message.delivery));
  }
}
