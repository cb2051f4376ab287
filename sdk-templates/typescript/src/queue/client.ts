import { checkSubject, isUnsent } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { checked } from '../core/method.js';
import { type NoticeSubscription, notices, subscribe } from '../core/subscription.js';
import { checkOptions } from '../core/unknown.js';
import {
  type ConsumeOptions,
  checkReceiveOptions,
  consumeOptionNames,
  type OutboxOptions,
  outboxOptionNames,
  type ReceiveOptions,
  receiveOptionNames,
  type SubscribeOptions,
  subscribeOptionNames,
} from '../gen/options.js';
import { queueFeed, queueNotify } from '../gen/queue.js';
import { QueueMethods } from '../gen/queue_methods.js';
import { queueRoutes } from '../gen/routes.js';
import { prepareConsumer } from './consume.js';
import type { QueueConsumer } from './consumer.js';
import { fetchBodies } from './fetch.js';
import type { QueueHandler } from './job.js';
import type { QueueMessage } from './message.js';
import { Outbox } from './outbox.js';
import { longestWaitMs, queueReceive, take } from './receive.js';
import { QueueService } from './service.js';

const hints = {
  feed: queueFeed,
  decoders: notices(queueNotify, queueRoutes, ({ ready, delayed, inflight }) => ({
    backlog: { ready: Number(ready), delayed: Number(delayed), reserved: Number(inflight) },
  })),
};

/**
 * Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`. A
 * message is delivered at least once. The delay and expiry of sending are rounded up to milliseconds. The waits and
 * reservations of receiving are whole seconds, and never rounded.
 */
export class QueueClient extends QueueMethods {
  readonly #engine: Engine;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /**
   * Reserves the next messages of the queues that match a selector. It returns none when the wait is over. The caller
   * completes each message, and extends it when the work takes longer; `consume` does both. Closing the client frees
   * the messages that have no outcome.
   */
  async receive(selector: string, options: ReceiveOptions = {}): Promise<QueueMessage[]> {
    checkOptions(options, receiveOptionNames);
    return await this.#engine.operation(queueReceive, selector, async (info) => {
      const { count, waitMs, reservationMs, attachments } = checkReceiveOptions(options);
      const { signal } = options;
      checkSubject(queueReceive, selector);
      // Without the service, the recall of a received message would also count as an unknown record.
      this.#engine.service(QueueService).hasReceived = true;
      // A wait that is longer than one request can have takes several (Q-31).
      for (let left = waitMs; ; ) {
        const session = await this.#engine.ready(signal);
        try {
          const wanted = { count, waitMs: Math.min(left, longestWaitMs), reservationMs };
          const taken = await take(session, selector, { ...wanted, settles: false, attachments, signal });
          const { messages } = taken;
          this.#engine.count(info, messages.length, () => ({
            receivedHeaders: messages.map(({ headers }) => headers),
            receivedRoutes: messages.map(({ route }) => route),
          }));
          if (messages.some(({ unfetched }) => unfetched)) {
            return await fetchBodies(session, selector, taken, reservationMs, signal);
          }
          left -= longestWaitMs;
          if (messages.length > 0 || left <= 0) return messages;
        } catch (error) {
          if (!isUnsent(error)) throw error;
        }
      }
    });
  }

  /**
   * Starts a consumer of the queues that match a selector such as `queue://acme/jobs/*`, and returns when the broker has
   * answered its first request. A message can come more than once, with the same id.
   */
  async consume(selector: string, handler: QueueHandler, options: ConsumeOptions = {}): Promise<QueueConsumer> {
    checkOptions(options, consumeOptionNames);
    const engine = this.#engine;
    const start = () => prepareConsumer(engine, selector, handler, options)(options.signal);
    return await engine.background(queueReceive, selector, start);
  }

  /** Returns an outbox for a queue, for a producer that must not wait for the broker. Nothing is sent yet. */
  outbox(route: string, options: OutboxOptions = {}): Outbox {
    checkOptions(options, outboxOptionNames, 'the entry of putEntry');
    return checked('queue.outbox', route, () => new Outbox(this.#engine, route, options));
  }

  /**
   * Yields a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern. The
   * subscription is restored and has gaps, like one to notices. A consumer does not need it.
   */
  async subscribe(pattern: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    checkOptions(options, subscribeOptionNames);
    return await subscribe(this.#engine, hints, pattern, options);
  }
}
