import type { Engine } from '../core/engine.js';
import { decodeInstant } from '../core/method.js';
import { type NoticeSubscription, notices, subscribe } from '../core/subscription.js';
import { checkOptions } from '../core/unknown.js';
import { type SubscribeOptions, subscribeOptionNames } from '../gen/options.js';
import { scheduleRoutes } from '../gen/routes.js';
import { scheduleDue, scheduleFeed, scheduleNotify } from '../gen/schedule.js';
import { ScheduleMethods } from '../gen/schedule_methods.js';

const occurrences = {
  feed: scheduleFeed,
  decoders: {
    ...notices(scheduleNotify, scheduleRoutes, ({ payload }) => ({ body: payload })),
    ...notices(scheduleDue, scheduleRoutes, ({ payload, dueAt }) => ({ body: payload, due: decodeInstant(dueAt) })),
  },
};

/** Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live. */
export class ScheduleClient extends ScheduleMethods {
  readonly #engine: Engine;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /**
   * Yields the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as the body.
   * The subscription is restored and has gaps, like one to notices; an occurrence in a gap is not redelivered.
   */
  async subscribe(selector: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    checkOptions(options, subscribeOptionNames);
    return await subscribe(this.#engine, occurrences, selector, options);
  }
}
