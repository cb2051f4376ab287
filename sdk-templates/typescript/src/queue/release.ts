// Releases messages outside a consumer's outcomes, in a later session if theirs has ended.

import { insist } from '../core/requests.js';
import type { Service } from '../core/service.js';
import type { Session } from '../core/session.js';
import { type QueueDelivery, type QueueSettlement, queueSettle } from '../gen/queue.js';
import { addTo, batchesOf, unstartedRelease } from './settle.js';

/**
 * The releases that wait for a session. The broker holds a message with a group, a unique key or a concurrency limit
 * beyond the end of its own.
 */
class Releases implements Service {
  static readonly id = 'queue.releases';

  readonly byRoute: Map<string, QueueSettlement[]> = new Map();

  opened(session: Session): void {
    this.send(session);
  }

  send(session: Session): void {
    const waiting = [...this.byRoute];
    this.byRoute.clear();
    for (const [route, all] of waiting) {
      for (const settlements of batchesOf(session, route, all)) {
        insist(session, queueSettle, { route, settlements });
      }
    }
  }
}

/** Releases deliveries of a session, by default as ones that the program has not seen. It does not wait. */
export function releaseDeliveries(
  session: Session,
  selector: string,
  deliveries: readonly QueueDelivery[],
  releaseOf: (delivery: QueueDelivery) => QueueSettlement = unstartedRelease,
): void {
  const { engine } = session;
  const releases = engine.service(Releases);
  for (const delivery of deliveries) addTo(releases.byRoute, delivery.concreteRoute ?? selector, releaseOf(delivery));
  const open = session.over === undefined ? session : engine.live;
  if (open !== undefined) releases.send(open);
}
