// A generated file contains those of these declarations that it needs.

import * as fitz from '@fitzwire/client';
import * as typed from '@fitzwire/client/typed';

/** A value does not fit its type. The message does not quote the value. */
class $Mismatch extends Error {
  path = '';
}

/** Converts a field or an item, and adds it to the path of an error. */
function $at<T>(step: string | number, convert: (value: unknown) => T, value: unknown): T {
  try {
    return convert(value);
  } catch (error) {
    if (error instanceof $Mismatch) {
      const plain = typeof step === 'string' && /^\w{1,64}$/.test(step);
      error.path = (plain ? `.${step}` : `[${JSON.stringify(step).slice(0, 66)}]`) + error.path;
    }
    throw error;
  }
}

/** A number with a fraction, an exponent or many digits. JSON.parse alone would round it, and read 1.0 as 1. */
class $Literal {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Reads JSON. For JSON.parse, each literal is replaced by its index and a half, so all other numbers are integers. */
function $parse(body: Uint8Array): unknown {
  const literals: $Literal[] = [];
  let inString = false;
  const replace = (token: string): string => {
    if (token === '"') inString = !inString;
    if (inString || /^-?\d{1,15}$/.test(token) || !/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(token)) return token;
    return `${literals.push(new $Literal(token)) - 1}.5`;
  };
  const restore = (_: string, value: unknown): unknown =>
    typeof value === 'number' && !Number.isInteger(value) ? literals[Math.floor(value)] : value;
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body);
    return JSON.parse(text.replace(/\\.|"|[\d-][\d.eE+-]*/g, replace), literals.length > 0 ? restore : undefined);
  } catch (error) {
    // The engine's own message may quote the payload.
    throw error instanceof RangeError ? error : new $Mismatch('the body is not JSON in UTF-8');
  }
}

/** Writes JSON, unless it is nested deeper than every language reads. The SDK's codec would write -0 as 0. */
function $stringify(data: unknown, depth = 1): string {
  if (typeof data === 'number') {
    if (Object.is(data, -0)) return '-0.0';
    // With an exponent, no reader takes a rounded number for an exact integer.
    return Math.abs(data) > Number.MAX_SAFE_INTEGER ? data.toExponential() : String(data);
  }
  if (typeof data === 'bigint') return String(data);
  if (data instanceof $Literal) return data.text;
  if (typeof data !== 'object' || data === null || $is('Date', data)) return JSON.stringify(data);
  if ($is('Uint8Array', data)) return new TextDecoder().decode(typed.json().encode(data) as Uint8Array);
  if (depth > 100) throw new $Mismatch('the value is nested more than 100 levels deep');
  if (Array.isArray(data)) return `[${data.map((item) => $stringify(item, depth + 1)).join()}]`;
  const members = Object.entries(data as object);
  return `{${members.map(([name, value]) => `${JSON.stringify(name)}:${$stringify(value, depth + 1)}`).join()}}`;
}

/** Converts a type to JSON and back, and checks it in both directions. It fails with `payload.invalid`. */
class $Codec<T> implements typed.PayloadCodec<T> {
  /** Converts parsed JSON. */
  readonly read: (data: unknown) => T;
  /** Returns JSON data, which may contain dates, bytes and bigints. */
  readonly write: (value: unknown) => unknown;

  constructor(read: (data: unknown) => T, write: (value: unknown) => unknown = read) {
    this.read = read;
    this.write = write;
  }

  encode(value: T): Uint8Array {
    return new TextEncoder().encode(this.#check(() => $stringify(this.write(value))));
  }

  decode(body: Uint8Array): T {
    return this.#check(() => this.read($parse(body)));
  }

  #check<R>(convert: () => R): R {
    try {
      return convert();
    } catch (error) {
      let text = 'the value has a cycle, or is nested too deeply';
      if (error instanceof $Mismatch) text = (error.path && `${error.path.replace(/^\./, '')}: `) + error.message;
      else if (!(error instanceof RangeError)) throw error;
      throw new fitz.PayloadError({ code: 'payload.invalid', retry: 'never', outcome: '', text });
    }
  }
}

/** Reports whether a value is of a built-in class. Unlike instanceof, it is also right for another realm. */
function $is(name: string, value: unknown): boolean {
  return Object.prototype.toString.call(value) === `[object ${name}]`;
}

function $members(value: unknown): Record<string | symbol, unknown> {
  if (!$is('Object', value) || value instanceof $Literal) throw new $Mismatch('expected an object');
  return value as Record<string, unknown>;
}

/** Returns a member of parsed JSON, and never one that every object inherits. */
function $member(data: unknown, name: string): unknown {
  return Object.getOwnPropertyDescriptor(data, name)?.value;
}

const $string = new $Codec((data) => {
  if (typeof data !== 'string') throw new $Mismatch('expected a string');
  if (/\p{Surrogate}/u.test(data)) throw new $Mismatch('the string has a lone surrogate');
  return data;
});

const $boolean = new $Codec((data) => {
  if (typeof data !== 'boolean') throw new $Mismatch('expected a boolean');
  return data;
});

const $number = new $Codec((data) => {
  const number = data instanceof $Literal ? Number(data.text) : data;
  if (typeof number !== 'number' || !Number.isFinite(number)) throw new $Mismatch('expected a finite number');
  return number;
});

const $int32 = new $Codec((data) => {
  if (typeof data !== 'number' || (data | 0) !== data) throw new $Mismatch('expected an integer of 32 bits');
  return data | 0;
});

const $int64 = new $Codec((data) => {
  let integer = data;
  if (data instanceof $Literal && /^-?\d{1,19}$/.test(data.text)) integer = BigInt(data.text);
  if (Number.isSafeInteger(data)) integer = BigInt(data as number);
  if (typeof integer === 'bigint' && BigInt.asIntN(64, integer) === integer) return integer;
  throw new $Mismatch('expected an integer of 64 bits');
});

function $inYears(date: Date): Date {
  const year = date.getUTCFullYear();
  if (!(year >= 1 && year <= 9999)) throw new $Mismatch('expected a valid time in the years 1 to 9999');
  return date;
}

const $time = new $Codec(
  (data) => {
    const form = /^(\d{4}-\d\d-\d\d)T((?:[01]\d|2[0-3]):\d\d:\d\d)(?:\.(\d{1,3})\d*)?(Z|[+-]\d\d:\d\d)$/;
    const [, day = '', time, fraction = '', zone] = form.exec($string.read(data).toUpperCase()) ?? [];
    const date = new Date(`${day}T${time}.${fraction.padEnd(3, '0')}${zone}`);
    // Date takes 30 February for a day in March.
    if (day && !Number.isNaN(date.getTime()) && new Date(day).toISOString().startsWith(day)) return $inYears(date);
    throw new $Mismatch('expected an RFC 3339 time with a zone');
  },
  (value) => {
    if (!$is('Date', value)) throw new $Mismatch('expected a Date');
    return $inYears(value as Date);
  },
);

const $bytes = new $Codec<Uint8Array>(
  (data) => {
    const text = $string.read(data);
    if (text.length % 4 !== 0 || /[^A-Za-z0-9+/]/.test(text.replace(/==?$/, ''))) {
      throw new $Mismatch('expected base64');
    }
    const binary = atob(text);
    return new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
  },
  (value) => {
    if (!$is('Uint8Array', value)) throw new $Mismatch('expected a Uint8Array');
    return value;
  },
);

/** Free JSON. An integer that a number would round is a bigint. */
export type $Json = null | boolean | number | bigint | string | $Json[] | { [name: string]: $Json | undefined };

/** Checks free JSON, and returns a copy. Like JSON.stringify, it omits a member that is undefined. */
function $free(data: unknown): $Json {
  if (data === null || typeof data === 'boolean') return data;
  if (typeof data === 'string') return $string.read(data);
  if (typeof data === 'bigint' && Number.isFinite(Number(data))) return data;
  if (typeof data === 'number' || typeof data === 'bigint') return $number.read(data);
  if (data instanceof $Literal) {
    const number = $number.read(data);
    return /^-?\d+$/.test(data.text) && !Number.isSafeInteger(number) ? BigInt(data.text) : number;
  }
  if (Array.isArray(data)) return Array.from(data, (item, index) => $at(index, $free, item));
  if (!$is('Object', data)) throw new $Mismatch('expected a JSON value');
  const members = Object.entries(data as object).filter(([, value]) => value !== undefined);
  return Object.fromEntries(members.map(([name, value]) => [$string.read(name), $at(name, $free, value)]));
}

const $json = new $Codec($free);

function $enum<T extends string>(values: readonly T[]): $Codec<T> {
  const known = new Set<unknown>(values);
  return new $Codec((data) => {
    if (!known.has(data)) throw new $Mismatch(`expected one of ${JSON.stringify(values)}`);
    return data as T;
  });
}

function $list<T>(item: $Codec<T>): $Codec<T[]> {
  const each = <R>(convert: (value: unknown) => R, list: unknown): R[] => {
    if (!Array.isArray(list)) throw new $Mismatch('expected a list');
    return Array.from(list, (value, index) => $at(index, convert, value));
  };
  return new $Codec(
    (data) => each(item.read, data),
    (value) => each(item.write, value),
  );
}

function $map<T>(item: $Codec<T>): $Codec<Record<string, T>> {
  // Unlike an assignment, fromEntries treats the key __proto__ as data.
  const each = <R>(convert: (value: unknown) => R, map: unknown): Record<string, R> =>
    Object.fromEntries(Object.entries($members(map)).map(([key, v]) => [$string.read(key), $at(key, convert, v)]));
  return new $Codec(
    (data) => each(item.read, data),
    (value) => each(item.write, value),
  );
}

/** A field, with its name in JSON and its property in TypeScript. */
interface $Field {
  readonly name: string;
  readonly property: string;
  /** A retired field has none. */
  readonly codec?: $Codec<unknown>;
  readonly required: boolean;
}

function $required(name: string, codec: $Codec<unknown>, property = name): $Field {
  return { name, property, codec, required: true };
}

function $optional(name: string, codec: $Codec<unknown>, property = name): $Field {
  return { name, property, codec, required: false };
}

/** A former field, which is neither read nor kept. */
function $retired(name: string): $Field {
  return { name, property: name, required: false };
}

/**
 * The fields are listed at first use, so that a type can refer to any other, and to itself. A value keeps its unknown
 * members under a symbol, which a spread copies. Each type has its own, so that they never reach another type.
 */
function $object<T>(list: () => readonly $Field[]): $Codec<T> {
  const kept = Symbol('unknown members');
  let fields: readonly $Field[] | undefined;
  let known: Set<string> | undefined;
  const missing = (): never => {
    throw new $Mismatch('the field is missing');
  };
  const convert = (direction: 'read' | 'write', value: unknown): unknown => {
    const members = $members(value);
    const converted: [string | symbol, unknown][] = [];
    fields ??= list();
    for (const { name, property, codec, required } of fields) {
      if (codec === undefined) continue;
      const field = direction === 'read' ? $member(members, name) : members[property];
      const absent = field === undefined || field === null;
      if (absent && !required) continue;
      converted.push([direction === 'read' ? property : name, $at(name, absent ? missing : codec[direction], field)]);
    }
    if (direction === 'write') return Object.fromEntries(converted.concat(Object.entries(members[kept] ?? {})));
    known ??= new Set(fields.map(({ name }) => name));
    const unknown = Object.entries(members).filter(([name]) => !known?.has(name));
    if (unknown.length > 0) converted.push([kept, Object.fromEntries(unknown)]);
    return Object.fromEntries(converted);
  };
  return new $Codec(
    (data) => convert('read', data) as T,
    (value) => convert('write', value),
  );
}

function $union<T>(union: {
  /** The tag's name in JSON, and its property. */
  readonly tag: readonly [string, string];
  /** The property that keeps an unknown tag, if the union is open. */
  readonly unknown?: string;
  readonly variants: readonly (readonly [string, $Codec<unknown>])[];
}): $Codec<T> {
  const [name, property] = union.tag;
  const kept = Symbol('unknown variant');
  // A variant that has only its tag equals a literal, so its spread copy has no symbol. The union knows it by its tag.
  const bareTags = new Set<unknown>();
  const variants = new Map<unknown, $Codec<unknown>>(union.variants);
  const variantOf = (tag: unknown): $Codec<unknown> => {
    const variant = variants.get(tag);
    if (variant === undefined) throw new $Mismatch(`expected one of ${JSON.stringify([...variants.keys()])}`);
    return variant;
  };
  return new $Codec(
    (data) => {
      const tag = $at(name, $string.read, $member($members(data), name));
      if (!union.unknown || variants.has(tag)) return $at(name, variantOf, tag).read(data) as T;
      const bare = Object.keys(data as object).length === 1;
      if (bare && bareTags.size < 256 && tag.length <= 256) bareTags.add(tag); // others are copied with their symbol
      const whole = { value: data, enumerable: !(bare && bareTags.has(tag)) };
      return Object.defineProperty({ [property]: undefined, [union.unknown]: tag }, kept, whole) as T;
    },
    (value) => {
      const members = $members(value);
      const tag = members[property];
      if (tag !== undefined || !union.unknown) return $at(name, variantOf, tag).write(value);
      const unknownTag = members[union.unknown];
      const data = members[kept] ?? (bareTags.has(unknownTag) ? { [name]: unknownTag } : undefined);
      if (data === undefined) return $at(name, variantOf, tag);
      if ($member(data, name) !== unknownTag) throw new $Mismatch('the tag of an unknown variant was changed');
      return data;
    },
  );
}

/** Replaces the parameters of a route. Each value must be exactly one segment. */
function $route(template: string, ...values: [string, $Codec<string>][]): string {
  return template.replace(/\{(\w+)\}/g, (_, name: string) => {
    const [value, codec] = values.shift() as [string, $Codec<string>];
    try {
      if (/^$|[/*]/.test(codec.read(value))) throw new $Mismatch('it must not be empty, or contain / or *');
      return value;
    } catch (error) {
      const text = `parameter ${name} of ${template}: ${(error as Error).message}`;
      throw new fitz.ConfigError({ code: 'config.invalid', retry: 'never', outcome: 'rejected', text });
    }
  });
}
