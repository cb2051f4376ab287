// A codec at work for one handle.

import { Deferred, orAbort } from '../base/clock.js';
import { type ResultSource, stringifiable } from '../base/stringify.js';
import type { PayloadError } from '../exports.js';
import { asPayload, codecOf, type PayloadCodec, type PayloadType, type Place } from './codec.js';
import { andThen, mapAll } from './flow.js';

/** The payload of an item in a loop. One that does not decode fails alone, so that the loop can continue. */
export interface Decoded<T> {
  /** The decoded value. Reading it throws `error`, if there is one. */
  readonly value: T;
  /** Why the payload does not decode, with its route and its offset or key. */
  readonly error: PayloadError | undefined;
}

export class Payload<T> {
  readonly #codec: PayloadCodec<T>;
  readonly #route: string;
  #lastWaiting: Promise<void> | undefined; // the latest write that waits for an encoding

  constructor(route: string, type: PayloadType<T> | undefined) {
    this.#codec = codecOf(type);
    this.#route = route;
  }

  encode(value: T, place: Place): Uint8Array | Promise<Uint8Array> {
    const step = () => andThen(this.#codec.encode(value), checkBytes);
    return asPayload(step, { route: this.#route, ...place });
  }

  /** Encodes the bodies of a batch. */
  encodeEntries<E extends { readonly body: T }>(
    entries: readonly E[],
    operation: string,
  ): Encoded<E>[] | Promise<Encoded<E>[]> {
    return mapAll(entries, (entry, index) =>
      andThen(
        this.encode(entry.body, { operation, item: `entry ${index}` }),
        (body): Encoded<E> => ({ ...entry, body }),
      ),
    );
  }

  decode(body: Uint8Array, place: Place): T | Promise<T> {
    return asPayload(() => this.#codec.decode(body), { route: this.#route, ...place });
  }

  /** Returns an item of a loop with its value or its error. */
  async decodeItem<I extends object>(
    source: ResultSource,
    item: I,
    body: Uint8Array,
    place: Place,
  ): Promise<Omit<I, 'value'> & Decoded<T>> {
    try {
      return stringifiable(source, { ...item, value: await this.decode(body, place), error: undefined });
    } catch (error) {
      const failed = stringifiable(source, { ...item, error: error as PayloadError });
      const get = (): never => {
        throw error;
      };
      return Object.defineProperty(failed, 'value', { get, enumerable: true }) as typeof failed & Decoded<T>;
    }
  }

  /** Calls `write` with what was encoded. Writes begin in the order of their calls, however long each encoding takes. */
  async inOrder<B, R>(
    encoded: B | Promise<B>,
    signal: AbortSignal | undefined,
    write: (encoded: B) => Promise<R>,
  ): Promise<R> {
    const before = this.#lastWaiting;
    if (before === undefined && !(encoded instanceof Promise)) return write(encoded);
    const turn = new Deferred<void>();
    this.#lastWaiting = turn.promise;
    try {
      const [ready] = await orAbort(Promise.all([encoded, before]), signal);
      return write(ready as B); // not awaited: the next write may begin while this one is in flight
    } finally {
      void Promise.resolve(before).then(() => {
        if (this.#lastWaiting === turn.promise) this.#lastWaiting = undefined;
        turn.resolve();
      });
    }
  }

  /** Encodes one value, and writes it in order. */
  async write<R>(
    value: T,
    place: Place,
    signal: AbortSignal | undefined,
    write: (body: Uint8Array) => Promise<R>,
  ): Promise<R> {
    return this.inOrder(this.encode(value, place), signal, write);
  }
}

type Encoded<E> = Omit<E, 'body'> & { readonly body: Uint8Array };

/** A codec that returns nothing would otherwise erase a result or a response. */
function checkBytes(body: Uint8Array): Uint8Array {
  if (ArrayBuffer.isView(body)) return body;
  throw new TypeError('the codec did not return a Uint8Array');
}
