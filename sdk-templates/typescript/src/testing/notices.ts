import { numberOf } from '../base/failures.js';
import { parseRoute, parseSelector } from '../base/pattern.js';
import { noticeFeed, noticeNotify, noticePublish, noticeSubscribe, noticeUnsubscribe } from '../gen/notice.js';
import { noticeRoutes } from '../gen/routes.js';
import { subEnded } from '../gen/session.js';
import { Call, type Registration, record, type Session } from './leases.js';

/** The notices of a broker, by the rules of docs/protocol/notice.md. */
export class Notices {
  #registrations: Registration[] = [];
  #subscriptions = 0n;

  /** Executes a request. False: it is none that an SDK sends for notices. */
  execute(session: Session, label: bigint, type: number, value: Uint8Array): boolean {
    if (type === noticePublish.type) {
      const { route: concreteRoute, body } = noticePublish.request.decode(value);
      const route = parseRoute(noticeRoutes, concreteRoute);
      for (const { session: receiver, pattern, id: subscriptionId } of this.#registrations) {
        if (pattern.matches(route)) receiver.send(record(noticeNotify, { subscriptionId, concreteRoute, body }));
      }
    } else if (type === noticeSubscribe.type) {
      const selector = noticeSubscribe.request.decode(value).pattern;
      let hit = this.#registrations.find((other) => other.session === session && other.selector === selector);
      if (hit === undefined) {
        hit = { session, selector, pattern: parseSelector(noticeRoutes, selector), id: ++this.#subscriptions };
        this.#registrations.push(hit);
      }
      new Call(session, label, noticeSubscribe).reply({ subscriptionId: hit.id });
    } else if (type === noticeUnsubscribe.type) {
      const id = noticeUnsubscribe.request.decode(value).subscriptionId;
      this.#registrations = this.#registrations.filter((other) => other.session !== session || other.id !== id);
      new Call(session, label, noticeUnsubscribe).reply({});
    } else {
      return false;
    }
    return true;
  }

  /** Forgets the registrations of a session. */
  leave(session: Session): void {
    this.#registrations = this.#registrations.filter((other) => other.session !== session);
  }

  /** Ends the registrations of a session, and tells it (W-68). */
  endRegistrations(session: Session): void {
    const code = numberOf('sub.slow_consumer');
    for (const { id: subscriptionId } of this.#registrations.filter((other) => other.session === session)) {
      session.send(record(subEnded, { domain: noticeFeed.domain, subscriptionId, code, dropped: 0n, reason: '' }));
    }
    this.leave(session);
  }
}
