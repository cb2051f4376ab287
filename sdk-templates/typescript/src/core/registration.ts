import { Reader } from '../base/codec.js';
import type { SubscriptionLostError } from '../base/error.js';
import { checkSubject, invalid, isTransient, refused, subscriptionLost, violation } from '../base/failures.js';
import type { Feed } from '../base/operation.js';
import { retryBackoff } from '../gen/defaults.js';
import type { SubscriptionLostReason } from '../gen/names.js';
import { checkSubscribeOptions, type SubscribeOptions } from '../gen/options.js';
import { decodeRefusal, type SubEnded } from '../gen/session.js';
import type { Engine } from './engine.js';
import type { Session } from './session.js';

// biome-ignore lint/suspicious/noExplicitAny: a request goes from a feed to its own operation and is not looked at
type AnyFeed = Feed<any, any, any>;

/** What a domain gives for its registrations. */
export interface Source<T> {
  readonly feed: AnyFeed;
  /** By the type of a push: returns the id of the registration and the item, or throws. */
  readonly decoders: Readonly<Record<number, (value: Uint8Array, engine: Engine) => readonly [bigint, T]>>;
}

/** One user of a registration. */
export interface Watcher<T = unknown> {
  readonly source: Source<T>;
  /** Called when its SUBSCRIBE has succeeded, before the first push. */
  began?(): void;
  pushed(item: T): void;
  /** Called at most once, and not after the watcher has left. */
  ended(lost: SubscriptionLostError): void;
  /** Changes that a subscription keeps for its reader. */
  readonly unread?: number;
}

/** What the broker sends for one selector. All watchers of the selector in a session share it (OB-18). */
class Registration {
  readonly feed: AnyFeed;
  readonly selector: string;
  /** Of the broker; 0 before the first SUBSCRIBE has succeeded, and after the broker has ended it. */
  id = 0n;
  /** Those whose SUBSCRIBE has succeeded have the value true. */
  readonly watchers: Map<Watcher, boolean> = new Map();
  /** The broker has ended it, and it is not being made anew. */
  over = false;

  constructor(feed: AnyFeed, selector: string) {
    this.feed = feed;
    this.selector = selector;
  }
}

/** Names an id among those of all domains. */
function key({ domain }: { readonly domain: number }, id: bigint): string {
  return `${domain} ${id}`;
}

/** Returns what identifies a registration in its session (W-91). */
function interest({ domain, variant = '' }: AnyFeed, selector: string): string {
  return `${domain} ${variant} ${selector}`;
}

/** The registrations of a session. */
export class Registrations {
  readonly #session: Session;
  readonly #bySelector: Map<string, Registration> = new Map();
  readonly #byId: Map<string, Registration> = new Map();
  readonly #sources: Map<number, Source<unknown>> = new Map(); // by the type of their pushes

  constructor(session: Session) {
    this.#session = session;
  }

  /** How many the broker knows, and how many changes readers have left unread. */
  get counts(): { registrations: number; buffered: number } {
    let buffered = 0;
    for (const { watchers } of this.#bySelector.values()) {
      for (const watcher of watchers.keys()) buffered += watcher.unread ?? 0;
    }
    return { registrations: this.#byId.size, buffered };
  }

  /**
   * Sends SUBSCRIBE, and is fulfilled when it has succeeded: from then on every change reaches the watcher, or the
   * registration ends (LI-07). Requests are executed in the order in which they are sent, so that what the broker has in
   * the end is decided by the last SUBSCRIBE or UNSUBSCRIBE of a selector.
   */
  async watch(selector: string, watcher: Watcher, signal?: AbortSignal): Promise<void> {
    const { feed, decoders } = watcher.source;
    checkSubject(feed.subscribe, selector);
    for (const type of Object.keys(decoders)) this.#sources.set(Number(type), watcher.source);
    const registration = this.#bySelector.get(interest(feed, selector)) ?? new Registration(feed, selector);
    registration.watchers.set(watcher, false);
    registration.over = false;
    this.#bySelector.set(interest(feed, selector), registration);
    const arrived = (reply: Uint8Array, late: boolean): void => this.#answered(selector, watcher, reply, late);
    try {
      await this.#session.exchange(feed.subscribe, feed.begin(selector), signal, { arrived });
    } catch (error) {
      this.unwatch(selector, watcher);
      throw error;
    }
  }

  /** Notes the id under which pushes come from now on, also when the watcher that has asked is gone. */
  #answered(selector: string, watcher: Watcher, reply: Uint8Array, late: boolean): void {
    const { feed } = watcher.source;
    let id: bigint;
    try {
      id = feed.id(feed.subscribe.reply.decode(reply));
    } catch {
      return; // a refusal or a mistake, which the exchange reports
    }
    const registration = this.#bySelector.get(interest(feed, selector));
    if (registration === undefined) {
      if (feed.byId) this.#unsubscribe(feed, selector, id, 0); // it could not be ended before
      return;
    }
    this.#byId.delete(key(feed, registration.id));
    this.#byId.set(key(feed, id), registration);
    registration.id = id;
    if (late || !registration.watchers.has(watcher)) return;
    registration.watchers.set(watcher, true);
    watcher.began?.();
  }

  /**
   * Takes a watcher out of its registration. When it was the last one, the registration is ended, also when its own
   * SUBSCRIBE was refused: that of another one, which was given up, may have succeeded. False: the watcher has left
   * before.
   */
  unwatch(selector: string, watcher: Watcher): boolean {
    const { feed } = watcher.source;
    const registration = this.#bySelector.get(interest(feed, selector));
    if (!registration?.watchers.delete(watcher)) return false;
    if (registration.watchers.size === 0) {
      const { id, over } = registration;
      this.#bySelector.delete(interest(feed, selector));
      this.#byId.delete(key(feed, id));
      if (!over && (id !== 0n || !feed.byId)) this.#unsubscribe(feed, selector, id, 0);
    }
    return true;
  }

  /** Sends UNSUBSCRIBE, again after a delay when the broker could not execute it. */
  #unsubscribe(feed: AnyFeed, selector: string, id: bigint, attempt: number): void {
    const op = feed.unsubscribe;
    const arrived = (reply: Uint8Array): void => {
      const refusal = decodeRefusal(reply);
      if (refusal === undefined || !isTransient(refused(op, refusal))) return;
      const { engine } = this.#session;
      engine.later(engine.delay(retryBackoff, attempt), () => {
        const wanted = this.#bySelector.get(interest(feed, selector));
        if (wanted === undefined) this.#unsubscribe(feed, selector, id, attempt + 1);
        else wanted.id ||= id; // its SUBSCRIBE may be refused
      });
    };
    this.#session.post({ op, value: op.request.encode(feed.end(selector, id)), arrived });
  }

  /** Hands a push to the watchers of its registration. One of a registration that has ended is ignored. */
  pushed(type: number, value: Uint8Array): void {
    const source = this.#sources.get(type);
    const decode = source?.decoders[type];
    if (source === undefined || decode === undefined) {
      this.#session.engine.counts.unknownRecords++;
      return;
    }
    let id: bigint;
    let item: unknown;
    try {
      [id, item] = decode(value, this.#session.engine);
    } catch (error) {
      const id = idOf(value); // without it every registration of the domain may have missed the push
      for (const hit of [...this.#byId.values()]) {
        if (hit.feed.domain !== source.feed.domain || (id !== undefined && hit.id !== id)) continue;
        this.#end(hit, subscriptionLost(hit.selector, 'decode_error', 0, violation('a push', error)));
      }
      return;
    }
    const registration = this.#byId.get(key(source.feed, id));
    for (const [watcher, active] of [...(registration?.watchers ?? [])]) if (active) watcher.pushed(item);
  }

  /** Acts on SUB_ENDED: the broker has removed a registration already (W-68). */
  ended({ domain, subscriptionId, code, reason, dropped }: SubEnded): void {
    const name = key({ domain }, subscriptionId);
    const registration = this.#byId.get(name);
    if (registration === undefined) return;
    this.#byId.delete(name);
    registration.id = 0n;
    registration.over = ![...registration.watchers.values()].includes(false);
    const cause = refused(undefined, { code, message: reason });
    this.#end(registration, subscriptionLost(registration.selector, 'subscription_ended', Number(dropped), cause));
  }

  /** Ends the watchers whose SUBSCRIBE has succeeded. The reply of the others makes the registration anew. */
  #end({ selector, watchers }: Registration, lost: SubscriptionLostError): void {
    // All leave before the first learns of it: one that comes back at once would keep the old registration.
    const left = [...watchers].filter(([watcher, active]) => active && this.unwatch(selector, watcher));
    for (const [watcher] of left) watcher.ended(lost);
  }

  /** Ends everything together with the session. */
  end(reason: SubscriptionLostReason, cause: unknown): void {
    const all = [...this.#bySelector.values()];
    this.#bySelector.clear();
    this.#byId.clear();
    for (const { selector, watchers } of all) {
      for (const [watcher, active] of watchers) if (active) watcher.ended(subscriptionLost(selector, reason, 0, cause));
    }
  }
}

/** Reads the id of a registration, with which every push begins. */
function idOf(push: Uint8Array): bigint | undefined {
  try {
    return new Reader(push).u64();
  } catch {
    return undefined;
  }
}

/** Checks the options of a subscription in a domain, and returns its buffer. */
export function bufferOf(options: SubscribeOptions, domain: string): number {
  const { buffer, noEcho } = checkSubscribeOptions(options);
  if (noEcho && domain !== 'notice') throw invalid('noEcho: only a subscription to notices has this option');
  return buffer;
}
