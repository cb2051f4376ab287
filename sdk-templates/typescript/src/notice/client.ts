import { encodeRecord, textBytes } from '../base/codec.js';
import { invalid, textOf } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { CallOptions } from '../core/options.js';
import type { Source } from '../core/registration.js';
import { encode } from '../core/session.js';
import { type NoticeEvent, type NoticeSubscription, notices, subscribe } from '../core/subscription.js';
import { checkOptions } from '../core/unknown.js';
import { bytesOf } from '../core/window.js';
import { noticeBodyMax } from '../gen/bounds.js';
import type { OperationName } from '../gen/names.js';
import { noticeFeed, noticeLost, noticeNotify, noticePublish } from '../gen/notice.js';
import { NoticeMethods } from '../gen/notice_methods.js';
import { type SubscribeOptions, subscribeOptionNames } from '../gen/options.js';
import { noticeRoutes } from '../gen/routes.js';
import { type NoticeRefusal, Publisher } from './publisher.js';

const { domain } = noticePublish;

const source: Source<NoticeEvent> = {
  feed: noticeFeed,
  decoders: {
    ...notices(noticeNotify, noticeRoutes, ({ body }) => ({ body })),
    [noticeLost.type](value) {
      const { subscriptionId, count } = noticeLost.decode(value);
      return [subscriptionId, { kind: 'gap', reason: 'overflow', lost: Number(count) }];
    },
  },
};

/** Makes the registrations that leave out this client's notices. */
const noEchoSource: Source<NoticeEvent> = {
  ...source,
  feed: { ...noticeFeed, variant: 'no_echo', begin: (pattern) => ({ pattern, noEcho: true }) },
};

/** Encodes a PUBLISH. The error of a body that is too large says what to use instead. */
function encodeNotice(route: string, body: Uint8Array): Uint8Array {
  try {
    return encode(noticePublish, { route, body });
  } catch (error) {
    if (body.length <= noticeBodyMax - textBytes(route)) throw error;
    throw invalid(`${textOf((error as Error).cause)}: store the payload in KV and publish its key`);
  }
}

/** Publishes and subscribes. Notices are live: delivered at most once, and never stored. */
export class NoticeClient extends NoticeMethods {
  readonly #engine: Engine;
  readonly #publisher: Publisher;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
    this.#publisher = engine.service(Publisher);
  }

  /**
   * Hands a notice to the session. It does not wait for the broker, unless too much is still unsent; `flush` reports
   * whether it took the notice. The body is copied at once, a string as UTF-8. Notices are sent in the order of their
   * calls; that of a call which rejects was not sent.
   *
   * A notice that the broker rejects is logged. If a permission was missing, the next publish to that route rejects with
   * `notice.unauthorized`, unless `flush` has returned the rejection. The one after it is sent again.
   */
  publish(route: string, body: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    return this.#engine.operation(noticePublish, route, (info) => {
      checkOptions(options, ['signal']);
      this.#engine.count(info, 1);
      const value = encodeNotice(route, bytesOf(body));
      return this.#publisher.publish(route, encodeRecord(noticePublish.type, value), options.signal);
    });
  }

  /**
   * Waits until the broker has accepted or rejected every notice that was published before, and returns the rejections
   * since the last `flush`. It rejects once with `conn.lost` when a session has ended before that was known.
   */
  async flush(options: CallOptions = {}): Promise<NoticeRefusal[]> {
    checkOptions(options, ['signal']);
    const name: OperationName = 'notice.flush';
    return await this.#engine.operation({ name, domain }, '', () => this.#publisher.flush(options.signal));
  }

  /**
   * Yields the notices whose routes match a pattern such as `notice://acme/builds/**`, from now on.
   *
   * When the reader is too slow the oldest notices are dropped. After a reconnect the subscription is restored
   * automatically. Both leave a gap. What the broker drops for a slow connection is a gap too.
   */
  async subscribe(pattern: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    checkOptions(options, subscribeOptionNames);
    return await subscribe(this.#engine, options.noEcho ? noEchoSource : source, pattern, options);
  }
}
