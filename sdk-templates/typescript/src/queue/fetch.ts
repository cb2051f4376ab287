// Fetches the large bodies of the messages that `receive` is about to return.

import { insist } from '../core/requests.js';
import type { Session } from '../core/session.js';
import { sdkBodyHeldBytesMax } from '../gen/bounds.js';
import { renewFraction } from '../gen/defaults.js';
import { queueSettle } from '../gen/queue.js';
import type { QueueMessage } from './message.js';
import type { Taken } from './receive.js';
import { releaseDeliveries } from './release.js';
import { unfetchedSettlement } from './settle.js';

/** Returns the messages with their bodies, and keeps them reserved meanwhile. Those that it leaves out are released. */
export async function fetchBodies(
  session: Session,
  selector: string,
  { messages, reservedAt }: Taken,
  reservationMs: number,
  signal: AbortSignal | undefined,
): Promise<QueueMessage[]> {
  const { clock } = session.engine;
  const kept = new Set(messages);
  const release = (unseen: readonly QueueMessage[]): void => {
    const deliveries = unseen.map(({ delivery }) => delivery);
    for (const message of unseen) kept.delete(message);
    releaseDeliveries(session, selector, deliveries);
  };
  const everyMs = reservationMs / renewFraction;
  const extend = (): void => {
    // A reservation that is lost shows when the program completes its message.
    for (const message of kept) message.extend(reservationMs).catch(() => {});
    stopTimer = clock.setTimer(everyMs, extend);
  };
  let stopTimer = clock.setTimer(Math.max(reservedAt + everyMs - clock.now(), 0), extend);
  const large = messages.filter(({ unfetched }) => unfetched);
  let fetched = 0;
  try {
    for (let heldBytes = 0; fetched < large.length && heldBytes < sdkBodyHeldBytesMax; fetched++) {
      const message = large[fetched] as QueueMessage;
      await message.fetchBody(signal);
      heldBytes += message.body.length;
    }
    release(large.slice(fetched));
    return [...kept];
  } catch (error) {
    if (!signal?.aborted && session.over === undefined) {
      const failed = large[fetched] as QueueMessage;
      const settlements = [unfetchedSettlement(failed.delivery, error)];
      insist(session, queueSettle, { route: failed.route, settlements });
      kept.delete(failed);
    }
    release([...kept]);
    throw error;
  } finally {
    stopTimer();
  }
}
