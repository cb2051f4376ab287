/**
 * Schedules. It is an import of its own, so that a program without schedules has none of their code.
 *
 * @module
 */
import type { CallOptions, Client } from './client.js';
import { ask, checked, copyOf } from './durable/requests.js';
import { Sequence } from './durable/sequence.js';
import { checkSubject, named, violation } from './failures.js';
import { scheduleListPageMax } from './gen/bounds.js';
import { scheduleRoutes } from './gen/routes.js';
import {
  type ScheduleCreateRequest,
  ScheduleDeliveryMode,
  type ScheduleListV2Request,
  scheduleCancel,
  scheduleCreate,
  scheduleCreateBatch,
  scheduleFeed,
  scheduleListV2,
  scheduleNotify,
} from './gen/schedule.js';
import type { SubscribeOptions } from './lease.js';
import { type NoticeSubscription, notices, subscribe } from './notice/subscription.js';

export type { ScheduleClient };

/** One definition. Its payload is copied at once, a text as UTF-8. */
export interface ScheduleEntry<Payload = Uint8Array | string> {
  /** Its identity, such as `schedule://acme/ops/report/run`. */
  readonly route: string;
  /** Minute, hour, day, month and weekday, in UTC (H-06). */
  readonly cron: string;
  readonly payload?: Payload;
  /** An occurrence goes to one registration that matches, instead of to all. */
  readonly single?: boolean;
}

const occurrences = {
  feed: scheduleFeed,
  decoders: notices(scheduleNotify, scheduleRoutes, ({ payload }) => ({ body: payload })),
};

/** Returns the operations on schedules of a client. */
export function schedule(client: Client): ScheduleClient {
  return new ScheduleClient(client);
}

/** Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live. */
class ScheduleClient {
  readonly #client: Client;

  /** @internal */
  constructor(client: Client) {
    this.#client = client;
  }

  /** Stores a definition, in place of one with the same route. */
  async create(entry: ScheduleEntry, { signal }: CallOptions = {}): Promise<void> {
    await ask(this.#client, scheduleCreate, entry.route, () => onWire(entry), signal);
  }

  /** Stores from 1 to schedule_batch_max definitions with different routes, all or none. */
  async createMany(entries: readonly ScheduleEntry[], { signal }: CallOptions = {}): Promise<void> {
    const request = {
      entries: entries.map((entry) => checked('schedule.create_many', entry.route, () => onWire(entry))),
    };
    await ask(this.#client, scheduleCreateBatch, '', () => request, signal);
  }

  /** Removes a definition, if there is one. */
  async cancel(route: string, { signal }: CallOptions = {}): Promise<void> {
    await ask(this.#client, scheduleCancel, route, () => ({ route }), signal);
  }

  /** Yields every definition in the order of routes, page by page. It needs read access to `schedule://**`. */
  list(options: CallOptions = {}): AsyncIterableIterator<Required<ScheduleEntry<Uint8Array>>> {
    return new Sequence(options.signal, async (emit, signal) => {
      for (let page: ScheduleListV2Request = { limit: BigInt(scheduleListPageMax) }; ; ) {
        const { entries, hasMore, continuation } = await ask(this.#client, scheduleListV2, '', () => page, signal);
        for (const { route, cron, payload, mode } of entries) {
          if (!(await emit({ route, cron, payload, single: mode === ScheduleDeliveryMode.single }))) return;
        }
        if (!hasMore) return;
        if (!continuation || continuation === page.continuation) {
          throw named('schedule.list', '', violation('the page cursor does not advance'));
        }
        page = { ...page, continuation };
      }
    });
  }

  /**
   * Yields the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as the body. The
   * subscription is restored and has gaps, like one to notices; an occurrence in a gap does not come again.
   */
  subscribe(selector: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    return subscribe(this.#client, occurrences, selector, options);
  }
}

function onWire({ route, cron, payload = '', single }: ScheduleEntry): ScheduleCreateRequest {
  checkSubject(scheduleCreate, route);
  const mode = single ? ScheduleDeliveryMode.single : ScheduleDeliveryMode.broadcast;
  return { route, cron, mode, payload: copyOf(payload, 'payload') };
}
