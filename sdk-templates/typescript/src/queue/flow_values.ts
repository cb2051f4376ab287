// How the values of a flow are stored and read.

import { textOf } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { asPayload, codecOf, isSchema, type PayloadCodec, type PayloadType } from '../typed/codec.js';
import { Unreplayable } from './flow_errors.js';

export type { PayloadType };

/**
 * What a value of type T is after it was stored as JSON and read without a `type`. Times and bytes are strings, an
 * integer is a bigint only if a number cannot hold it, undefined is null, and an object has lost its methods.
 */
export type StoredJson<T> = unknown extends T
  ? T
  : T extends undefined
    ? null
    : T extends string | number | boolean | null | void
      ? T
      : T extends bigint
        ? number | bigint
        : T extends Date | Uint8Array
          ? string
          : T extends { toJSON(): infer Json }
            ? StoredJson<Json>
            : T extends readonly unknown[]
              ? { [K in keyof T]: StoredJson<T[K]> }
              : {
                  [K in keyof T as T[K] extends (...args: never) => void ? (unknown extends T[K] ? K : never) : K]:
                    | StoredJson<Exclude<T[K], undefined>>
                    | Extract<T[K], undefined>;
                };

let sharedJson: PayloadCodec<unknown> | undefined;

/** Returns the codec of values without a type. It is shared, because making one costs more than a small value does. */
export function uncheckedJson<T>(): PayloadCodec<T> {
  sharedJson ??= codecOf(undefined);
  return sharedJson as PayloadCodec<T>;
}

/** The codec of one call. */
export class FlowValues<T> {
  readonly #type: PayloadType<T> | undefined;
  readonly #codec: PayloadCodec<T>;

  constructor(type: PayloadType<T> | undefined) {
    this.#type = type;
    this.#codec = type === undefined ? uncheckedJson() : codecOf(type);
  }

  async encode(step: string, value: T): Promise<Uint8Array> {
    if (this.#type === undefined && ArrayBuffer.isView(value)) {
      throw new Unreplayable(step, 'returns bytes, which are not JSON. Pass { type: bytes }, from the module typed');
    }
    try {
      return await this.#codec.encode(value);
    } catch (error) {
      throw new Unreplayable(step, `returns a value that cannot be stored: ${textOf(error)}`);
    }
  }

  /** Returns a stored value, or rejects with `payload.invalid`. */
  async decode(step: string, stored: Uint8Array): Promise<T> {
    const type = this.#type;
    if (type === undefined && stored.length === 0) return null as T;
    try {
      return await asPayload(() => this.#codec.decode(stored), { item: `step ${quote(step)}`, isValue: true });
    } catch (error) {
      // The shell and `setStep` can store plain text.
      const text = utf8Of(stored);
      if (text === undefined) throw error;
      if (type === undefined) return text as T;
      if (!isSchema(type) || isJson(text)) throw error;
      try {
        return await this.#codec.decode(new TextEncoder().encode(JSON.stringify(text)));
      } catch {
        throw error; // the schema is not one of strings
      }
    }
  }

  /** Is `decode` for the result of a completed child, which may have set none. */
  async decodeResult(step: string, stored: Uint8Array): Promise<T | undefined> {
    const decoded = this.decode(step, stored);
    return stored.length > 0 ? decoded : decoded.catch(() => undefined);
  }
}

/** Returns bytes as a string, or undefined if they are not UTF-8. */
function utf8Of(stored: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(stored);
  } catch {
    return undefined;
  }
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
