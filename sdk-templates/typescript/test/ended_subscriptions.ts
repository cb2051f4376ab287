// A real broker ends a subscription only when its reader is far behind. This forges that at a chosen moment.
import type { Dial } from '@fitzwire/client';
import { splitRecords } from '../src/base/codec.js';
import { numberOf } from '../src/base/failures.js';
import type { Feed } from '../src/base/operation.js';
import { record } from '../src/core/session.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import { subEnded } from '../src/gen/session.js';

/** Returns a dial, and a function that sends SUB_ENDED for a feed's registrations in its latest session (W-68). */
export function endingSubscriptions<B, R, E>(target: Dial, feed: Feed<B, R, E>): { dial: Dial; end(): void } {
  const ended = { domain: feed.domain, code: numberOf('sub.slow_consumer'), dropped: 0n, reason: '' };
  const senders = new Map<bigint, () => void>();
  const dial: Dial = (address, receiver, options) => {
    const received = (message: Uint8Array): void => {
      for (const { type, value } of splitRecords(message, recordsPerFrameMax)) {
        if (type !== feed.subscribe.type) continue;
        const subscriptionId = feed.id(feed.subscribe.reply.decode(value));
        senders.set(subscriptionId, () => receiver.received(record(subEnded, { ...ended, subscriptionId })));
      }
      receiver.received(message);
    };
    const closed = (cause: unknown): void => {
      senders.clear();
      receiver.closed(cause);
    };
    return target(address, { received, closed }, options);
  };
  const end = (): void => {
    for (const send of senders.values()) send();
    senders.clear();
  };
  return { dial, end };
}
