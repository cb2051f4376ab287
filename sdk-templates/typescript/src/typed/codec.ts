import { changed, codeOf, failure, invalid, textOf } from '../base/failures.js';
import type { FitzError } from '../exports.js';
import { andThen } from './flow.js';
import { readJson, writeJson } from './json.js';
import { outputOf, type StandardSchema, validate } from './schema.js';

/** Converts between values and bodies. A handle reports whatever it throws as `payload.invalid`. */
export interface PayloadCodec<T> {
  encode(value: T): Uint8Array | Promise<Uint8Array>;
  decode(body: Uint8Array): T | Promise<T>;
}

/** The type of a handle's payload: a schema for JSON, or a codec. */
export type PayloadType<T> = StandardSchema<T> | PayloadCodec<T>;

/**
 * Returns the JSON codec. Like every SDK, it writes a bigint as a number with every digit, a Date as RFC 3339, and a
 * Uint8Array as base64.
 *
 * With a schema, it reads those three wherever the schema expects them, and reads null and an absent field as whichever
 * of the two the schema accepts. It validates in both directions, and writes the schema's output. The schema may run
 * more than once for a payload.
 *
 * Without a schema nothing is checked, and only the JSON decides a type: times and bytes are read as strings, and an
 * integer is a bigint only if a number could not hold it safely.
 */
export function json<T>(schema?: StandardSchema<T>): PayloadCodec<T> {
  if (schema !== undefined && !isSchema(schema)) throw invalid('schema must be a Standard Schema');
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder('utf-8', { fatal: true })];
  const read = (text: string): T | Promise<T> => (schema ? validate(schema, readJson(text)) : (readJson(text) as T));
  const rewrite = (text: string): string | Promise<string> => andThen(read(text), (value) => writeJson(value));
  // The receiver runs the schema too, which must neither transform an output again nor lose a part of it.
  const stable = (output: string): string | Promise<string> =>
    andThen(rewrite(output), (again) => {
      if (again === output) return output;
      throw new TypeError('the schema changes the value each time it is read: transform it in a codec');
    });
  const write = (value: T, checking: StandardSchema<T>): string | Promise<string> => {
    const text = writeJson(value);
    return andThen(rewrite(text), (output) => {
      if (output === text) return text;
      // A union may have dropped a Date, by taking its string for another member. The value's own output still has it.
      return andThen(outputOf(checking, value), (own) => {
        const direct = own === undefined ? output : writeJson(own);
        return andThen(direct === output ? direct : stable(direct), () => stable(output));
      });
    });
  };
  return {
    encode: (value) =>
      asPayload(() => andThen(schema ? write(value, schema) : writeJson(value), (text) => encoder.encode(text))),
    decode: (body) => asPayload(() => read(decoder.decode(body))),
  };
}

/** The type of a payload that is stored as it is. */
export const bytes: PayloadCodec<Uint8Array> = { encode: (value) => value, decode: (body) => body };

/** Returns the codec of a type. A zod schema has `encode` and `decode` too, but not for bytes. */
export function codecOf<T>(type: PayloadType<T> | undefined): PayloadCodec<T> {
  if (type === undefined || isSchema(type)) return json(type);
  if (typeof type?.encode === 'function' && typeof type.decode === 'function') return type;
  throw invalid('a payload type must be a Standard Schema, or a codec with encode and decode');
}

export function isSchema<T>(type: PayloadType<T>): type is StandardSchema<T> {
  return typeof (type as Partial<StandardSchema<T>> | null)?.['~standard']?.validate === 'function';
}

/** Where a payload is: its route, and an item such as `offset 7`. */
export interface Place {
  readonly operation?: string | undefined;
  readonly route?: string | undefined;
  readonly item?: string | undefined;
  /** It is a step's value, a signal or a result, which errors must not call a body. */
  readonly isValue?: boolean | undefined;
}

/** Makes `payload.invalid`. */
export function payloadError(text: string, cause: unknown, { operation, route, item, isValue }: Place): FitzError {
  const problem = isValue ? text.replace(/^the body is /, 'the value is ') : text;
  return changed(failure('payload.invalid', item ? `${item}: ${problem}` : problem, cause), { operation, route });
}

/** Runs a step of a codec, and turns its failure into `payload.invalid`. */
export function asPayload<T>(step: () => T | Promise<T>, place: Place = {}): T | Promise<T> {
  const fail = (problem: unknown): never => {
    const known = codeOf(problem) === 'payload.invalid';
    const { text, cause } = known ? (problem as FitzError) : { text: textOf(problem), cause: problem };
    throw payloadError(text, cause, place);
  };
  try {
    const result = step();
    return result instanceof Promise ? result.catch(fail) : result;
  } catch (problem) {
    return fail(problem);
  }
}
