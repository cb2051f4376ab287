import type { Client } from '../client.js';
import { decodeInstant } from '../core/method.js';
import { type NoticeSubscription, notices, subscribe } from '../core/subscription.js';
import { checkOptions } from '../core/unknown.js';
import { scheduleRoutes } from '../gen/routes.js';
import { scheduleDue, scheduleFeed, scheduleNotify } from '../gen/schedule.js';
import { ScheduleMethods } from '../gen/schedule_methods.js';
import type { SubscribeOptions } from '../lease/client.js';

const occurrences = {
  feed: scheduleFeed,
  decoders: {
    ...notices(scheduleNotify, scheduleRoutes, ({ payload }) => ({ body: payload })),
    ...notices(scheduleDue, scheduleRoutes, ({ payload, dueAt }) => ({ body: payload, due: decodeInstant(dueAt) })),
  },
};

/** Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live. */
export class ScheduleClient extends ScheduleMethods {
  readonly #client: Client;

  /** @internal */
  constructor(client: Client) {
    super(client);
    this.#client = client;
  }

  /**
   * Yields the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as the body. The
   * subscription is restored and has gaps, like one to notices; an occurrence in a gap does not come again.
   */
  subscribe(selector: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    checkOptions(options, ['buffer', 'signal'], this.#client);
    return subscribe(this.#client, occurrences, selector, options);
  }
}
