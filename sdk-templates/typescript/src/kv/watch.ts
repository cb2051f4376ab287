// Follows the keys of a prefix: by CHANGES (K-37), or by scans after hints if the broker lacks that (K-34).

import { codeOf, isUnsupported, subscriptionLost } from '../base/failures.js';
import { needsOf } from '../base/operation.js';
import type { Emit } from '../base/sequence.js';
import type { Engine } from '../core/engine.js';
import { persist, readOnHints } from '../core/requests.js';
import { notices } from '../core/subscription.js';
import { kvWaitMsMax } from '../gen/bounds.js';
import { type KvChangesReply, kvChanges, kvFeed, kvNotify } from '../gen/kv.js';
import type { OperationName } from '../gen/names.js';
import { kvRoutes } from '../gen/routes.js';
import { Capability } from '../gen/session.js';
import { attachmentOf, bodyOf, noBytes } from '../transfer/bodies.js';
import type { KvPair } from './transaction.js';
import { checkViewSize, type KvChange, View } from './view.js';

export const hints: Parameters<typeof readOnHints>[1] = { feed: kvFeed, decoders: notices(kvNotify, kvRoutes) };

/** CHANGES under the name that errors and spans have for it. */
const poll: typeof kvChanges = {
  ...kvChanges,
  name: 'kv.subscribe' satisfies OperationName,
  needs: (request) => needsOf(kvChanges, request) | (request.paged ? Capability.kvUpdates : 0n),
};

/** One loop over `watchPrefix`. */
export class PrefixWatch {
  readonly #engine: Engine;
  readonly #route: string;
  readonly #prefix: Uint8Array;
  readonly #scan: (each: Emit<KvPair>) => Promise<void>;
  readonly #signal: AbortSignal;
  readonly #view: View = new View();
  #cursor: Uint8Array = noBytes; // the view has applied or staged every change before it

  /** `scan` reads the prefix in one transaction. */
  constructor(
    engine: Engine,
    route: string,
    prefix: Uint8Array,
    scan: (each: Emit<KvPair>) => Promise<void>,
    signal: AbortSignal,
  ) {
    this.#engine = engine;
    this.#route = route;
    this.#prefix = prefix;
    this.#scan = scan;
    this.#signal = signal;
  }

  /** Emits the whole prefix and then its differences, until the loop is left. */
  async run(emit: Emit<KvChange[]>): Promise<void> {
    const [engine, signal] = [this.#engine, this.#signal];
    const subscribed = engine.closed === undefined;
    let first = true;
    const step = async (read: () => Promise<KvChange[]>, final?: typeof isUnsupported): Promise<boolean> => {
      const changes = await persist(engine, signal, read, final);
      if (!first && changes.length === 0) return true;
      first = false;
      return await emit(changes);
    };
    try {
      while (engine.offers(Capability.kvControl)) if (!(await step(() => this.#poll(), isUnsupported))) return;
    } catch (error) {
      if (subscribed && codeOf(error) === 'conn.closed' && error !== signal.reason) {
        throw subscriptionLost(this.#route, 'client_closed', 0, error); // as every subscription ends
      }
      // A reconnect can lead to an older broker.
      if (!isUnsupported(error) || engine.offers(Capability.kvControl)) throw error;
    }
    await readOnHints(engine, hints, this.#route, signal, () => step(() => this.#reload()));
  }

  /** Waits for changes and applies them. After a failure, the view and its cursor still belong together. */
  async #poll(): Promise<KvChange[]> {
    const reply = await this.#engine.background(poll, this.#route, () => this.#ask());
    const pairs = reply.reset || this.#view.isOverfull ? undefined : await this.#pairsOf(reply);
    const removed = reply.removed.map(({ key }) => key);
    const changes = pairs === undefined ? await this.#reload() : this.#view.apply(pairs, removed, reply.more);
    this.#cursor = reply.cursor;
    return changes;
  }

  async #ask(): Promise<KvChangesReply> {
    const engine = this.#engine;
    const paged = engine.offers(Capability.kvUpdates) || undefined;
    const request = { route: this.#route, prefix: this.#prefix, cursor: this.#cursor, wait: kvWaitMsMax, paged };
    try {
      return await engine.exchange(poll, request, this.#signal, { waitMs: kvWaitMsMax });
    } catch (error) {
      // A reconnect can lead to an older broker.
      if (paged && isUnsupported(error) && !engine.offers(Capability.kvUpdates)) return await this.#ask();
      throw error;
    }
  }

  /** Fetches the large values of a reply. Undefined: one was replaced meanwhile, so only a scan has one moment. */
  async #pairsOf({ pairs, files }: KvChangesReply): Promise<readonly KvPair[] | undefined> {
    if (files === undefined) return pairs;
    const whole: KvPair[] = [];
    try {
      for (const [i, { key, value }] of pairs.entries()) {
        const body = await bodyOf(this.#engine, this.#route, value, files, this.#signal, i);
        whole.push({ key, value: body, ...attachmentOf(this.#engine, files, i) });
      }
      return whole;
    } catch (error) {
      if (codeOf(error) === 'attachment.not_found') return undefined;
      throw error;
    }
  }

  async #reload(): Promise<KvChange[]> {
    const pairs: KvPair[] = [];
    await this.#scan(async (pair) => {
      checkViewSize(pairs.push(pair));
      return true;
    });
    return this.#view.replace(pairs);
  }
}
