// Follows the keys of a prefix with CHANGES (K-37).

import { codeOf, isUnsupported, subscriptionLost } from '../base/failures.js';
import type { Emit } from '../base/sequence.js';
import type { Engine } from '../core/engine.js';
import { persist } from '../core/requests.js';
import { kvWaitMsMax } from '../gen/bounds.js';
import { type KvChangesReply, kvChanges } from '../gen/kv.js';
import type { OperationName } from '../gen/names.js';
import { attachmentOf, bodyOf, noBytes } from '../transfer/bodies.js';
import type { KvPair } from './transaction.js';
import { checkViewSize, type KvChange, View } from './view.js';

/** CHANGES under the name that errors and spans have for it. */
const poll: typeof kvChanges = { ...kvChanges, name: 'kv.subscribe' satisfies OperationName };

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
    try {
      for (let first = true; ; first = false) {
        const changes = await persist(engine, signal, () => this.#poll(), isUnsupported);
        if ((first || changes.length > 0) && !(await emit(changes))) return;
      }
    } catch (error) {
      if (subscribed && codeOf(error) === 'conn.closed' && error !== signal.reason) {
        throw subscriptionLost(this.#route, 'client_closed', 0, error); // as every subscription ends
      }
      throw error;
    }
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

  #ask(): Promise<KvChangesReply> {
    const request = { route: this.#route, prefix: this.#prefix, cursor: this.#cursor, wait: kvWaitMsMax, paged: true };
    return this.#engine.exchange(poll, request, this.#signal, { waitMs: kvWaitMsMax });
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
