/** What is wrong with bytes, or with a value that cannot be written. */
export class CodecError extends Error {
  /** The byte offset in the value at which decoding failed. */
  readonly offset: number;

  constructor(problem: string, offset: number) {
    super(`${problem} at byte ${offset}`);
    this.offset = offset;
  }
}

/** Writes and reads values of one type. Both throw CodecError. What is read owns its memory. */
export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

/** Makes a codec of what writes and reads the fields of a value. Bytes behind the last field are a mistake unless it is open. */
export function codec<T>(write: (w: Writer, value: T) => void, read: (r: Reader) => T, open = false): Codec<T> {
  return {
    encode(value) {
      const w = new Writer();
      write(w, value);
      const bytes = w.finish();
      w.field('record', 'record_value_max').fits(bytes.length, recordValueMax);
      return bytes;
    },
    decode(bytes) {
      const r = new Reader(bytes);
      const value = r.part(bytes.length, bytes.length, read, open);
      r.finish();
      return value;
    },
  };
}

/** Checks of numbers. They return the number. */
abstract class Checks {
  /** Acts on a mistake in the current field. One of size leaves the rest readable. */
  protected abstract mistake(problem: string, ofSize?: boolean): void;

  /** Acts on a number that is not in its range. */
  outOfRange(_min: number | bigint, _max: number | bigint): void {
    this.mistake('out of range', true);
  }

  range<N extends number | bigint>(value: N, min: number | bigint, max: number | bigint): N {
    if (value < min || value > max) this.outOfRange(min, max);
    return value;
  }

  nonZero<N extends number | bigint>(value: N): N {
    if (!value) this.mistake('zero');
    return value;
  }

  /** Checks a number of a closed enumeration. */
  known<N extends number>(value: number, names: Readonly<Record<string, N>>): N {
    for (const name in names) if (names[name] === value) return value as N;
    this.mistake('bad enum');
    return value as N;
  }
}

const wideBytes = new Uint8Array(8); // every u64 is written through it
const wide = new DataView(wideBytes.buffer);
const encoder = new TextEncoder();
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns up to where bytes are valid UTF-8. */
function validBytes(bytes: Uint8Array): number {
  let at = 0;
  for (const char of new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)) {
    const size = encoder.encode(char).length;
    if (char === '\ufffd' && encoder.encode(char).some((byte, i) => byte !== bytes[at + i])) return at;
    at += size;
  }
  return at;
}

/** Returns as many whole characters of a text as fit into so many bytes. */
export function cutText(text: string, max: number): string {
  return text.slice(0, encoder.encodeInto(text, new Uint8Array(max)).read);
}

/** Reports whether a text is short and ASCII. A loop handles such a text far faster than a TextEncoder does. */
function isShortAscii(text: string): boolean {
  if (text.length > 128) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return false;
  return true;
}

/** Returns the bytes that a text takes. */
export function textBytes(text: string): number {
  return isShortAscii(text) ? text.length : encoder.encode(text).length;
}

/**
 * Reads the fields of a value in wire order. A structural mistake is thrown at once. A mistake of size is kept until
 * `finish`, because a structural one behind it decides (D-9).
 */
export class Reader extends Checks {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #end: number; // of the part that is read
  #next = 0;
  #at = 0; // first byte of the field that was read last
  #oversize: CodecError | undefined; // the one with the smallest offset

  constructor(bytes: Uint8Array) {
    super();
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#end = bytes.length;
  }

  protected override mistake(problem: string, ofSize = false, at: number = this.#at): void {
    const error = new CodecError(problem, at);
    if (!ofSize) throw error;
    if (this.#oversize === undefined || at < this.#oversize.offset) this.#oversize = error;
  }

  finish(): void {
    if (this.#oversize !== undefined) throw this.#oversize;
  }

  /** Whether bytes remain. */
  get more(): boolean {
    return this.#next < this.#end;
  }

  /** Passes over so many bytes and returns where they are. */
  #take(size: number): number {
    this.#at = this.#next;
    if (size > this.#end - this.#next) this.mistake('truncated');
    this.#next += size;
    return this.#at;
  }

  u8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#take(2));
  }

  u32(): number {
    return this.#view.getUint32(this.#take(4));
  }

  u64(): bigint {
    return this.#view.getBigUint64(this.#take(8));
  }

  bool(): boolean {
    const flag = this.u8();
    if (flag > 1) this.mistake('bad flag');
    return flag === 1;
  }

  /** Ends the reading of a union whose form is unknown. */
  unknown(): never {
    throw new CodecError('bad enum', this.#at);
  }

  /** Reads 16 bytes as 32 hex digits. */
  uuid(): string {
    const at = this.#take(16);
    return Array.from(this.#bytes.subarray(at, at + 16), (byte) => byte.toString(16).padStart(2, '0')).join('');
  }

  /** Checks a number that can only be one. */
  constant<N extends number | bigint>(value: N, only: N): void {
    if (value !== only) this.mistake('bad constant');
  }

  /** Returns bytes behind their length, or all that remain. The length is compared with what is there first (D-1). */
  #span(rest: boolean): Uint8Array {
    const at = this.#next;
    const size = rest ? this.#end - at : this.u32();
    if (size > this.#end - this.#next) this.mistake('truncated');
    const start = this.#take(size);
    this.#at = at;
    return this.#bytes.subarray(start, start + size);
  }

  bytes(max: number, rest = false): Uint8Array {
    const bytes = this.#span(rest);
    if (bytes.length > max) this.mistake('too large', true);
    return new Uint8Array(bytes);
  }

  text(max: number, rest = false): string {
    const bytes = this.#span(rest);
    if (bytes.length > max) this.mistake('too large', true);
    try {
      return utf8.decode(bytes);
    } catch {
      this.mistake('bad utf8', false, this.#next - bytes.length + validBytes(bytes));
      return '';
    }
  }

  /** Reads a route or selector. Invalid UTF-8 in it is a mistake of size (D-3). */
  route(max: number): string {
    const bytes = this.#span(false);
    try {
      if (bytes.length <= max) return utf8.decode(bytes);
    } catch {}
    this.mistake('bad route', true);
    return '';
  }

  /** Reads a part of so many bytes. The size was the last field. */
  part<T>(size: number, max: number, read: (r: Reader) => T, open = false): T {
    const outer = this.#end;
    if (size > outer - this.#next) this.mistake('truncated');
    if (size > max) this.mistake('too large', true);
    this.#end = this.#next + size;
    const value = read(this);
    if (this.more && !open) this.mistake('trailing', false, this.#next);
    this.#next = this.#end;
    this.#end = outer;
    return value;
  }

  /**
   * Reads a list. The count in front of it was the last field; a list without one goes on as long as `more` is true.
   * A count is compared with what is there before anything is read (D-2).
   */
  list<T>(count: number | (() => boolean), min: number, max: number, maxBytes: number, read: (r: Reader) => T): T[] {
    const counted = typeof count === 'number';
    const at = counted ? this.#at : this.#next;
    const start = this.#next;
    if (counted && count > Math.floor((this.#end - start) / min)) this.mistake('bad count');
    const items: T[] = [];
    while (counted ? items.length < count : count()) items.push(read(this));
    this.#at = at;
    if (items.length > max || this.#next - start > maxBytes) this.mistake('too large', true);
    return items;
  }
}

/** V8 keeps an array of up to so many bytes on its own heap, where it is far cheaper, until a view of it is made. */
const smallBytes = 64;

/** Writes the fields of a value in wire order. The first mistake is thrown. */
export class Writer extends Checks {
  #buffer: Uint8Array = new Uint8Array(smallBytes);
  #size = 0;
  #field = 'value';
  #limit = '';
  #bytesLimit = '';

  protected override mistake(problem: string): void {
    throw new CodecError(problem, this.#size);
  }

  /** Sets how errors name the field that is written next, its limit, and the limit of a list's size in bytes. */
  field(name: string, limit = '', bytesLimit = ''): this {
    this.#field = name;
    this.#limit = limit;
    this.#bytesLimit = bytesLimit;
    return this;
  }

  /** Throws an error whose message names the field and its limit, which tell a caller more than an offset. */
  exceeds(problem: string): never {
    const error = new CodecError(problem, this.#size);
    error.message = `${this.#field}: ${problem}${this.#limit && ` (${this.#limit})`}`;
    throw error;
  }

  override outOfRange(min: number | bigint, max: number | bigint): void {
    this.exceeds(`must be from ${min} to ${max}`);
  }

  /** Checks the size of the current field. */
  fits(size: number, max: number, unit = 'bytes'): void {
    if (size > max) this.exceeds(`${size} ${unit}, but at most ${Math.max(max, 0)} ${unit} fit`);
  }

  /** Returns what was written. */
  finish(): Uint8Array {
    return this.#buffer[this.#size > smallBytes ? 'subarray' : 'slice'](0, this.#size);
  }

  /** Makes room for so many bytes and returns where they begin. */
  #room(size: number): number {
    const at = this.#size;
    this.#size += size;
    if (this.#size > this.#buffer.length) {
      const larger = new Uint8Array(this.#size * 2);
      larger.set(this.#buffer);
      this.#buffer = larger;
    }
    return at;
  }

  #append(bytes: Uint8Array): void {
    const at = this.#room(bytes.length);
    this.#buffer.set(bytes, at);
  }

  #number(value: number, size: number): void {
    const max = -1 >>> (32 - 8 * size);
    if (!Number.isInteger(value) || value < 0 || value > max) this.outOfRange(0, max);
    const at = this.#room(size);
    for (let i = at + size, rest = value; i > at; rest /= 256) this.#buffer[--i] = rest; // which takes the lowest byte
  }

  u8(value: number): void {
    this.#number(value, 1);
  }

  u16(value: number): void {
    this.#number(value, 2);
  }

  u32(value: number): void {
    this.#number(value, 4);
  }

  u64(value: bigint): void {
    if (BigInt.asUintN(64, value) !== value) this.outOfRange(0, BigInt.asUintN(64, -1n));
    wide.setBigUint64(0, value);
    const at = this.#room(8);
    for (let i = 0; i < 8; i++) this.#buffer[at + i] = wideBytes[i] as number; // faster than `set` for so few
  }

  bool(value: boolean): void {
    this.#number(value ? 1 : 0, 1);
  }

  /** Writes whether an optional value follows, and returns it. */
  flag<T>(value: T | undefined): value is T {
    this.bool(value !== undefined);
    return value !== undefined;
  }

  /** Returns whether an optional value is to be written, which must be so when an earlier field announces it. */
  announced<T>(wanted: boolean, value: T | undefined): value is T {
    if (wanted !== (value !== undefined)) this.mistake(wanted ? 'missing' : 'not announced');
    return wanted;
  }

  uuid(digits: string): void {
    if (!/^[0-9a-f]{32}$/.test(digits)) this.mistake('bad uuid');
    this.u64(BigInt(`0x${digits.slice(0, 16)}`));
    this.u64(BigInt(`0x${digits.slice(16)}`));
  }

  bytes(bytes: Uint8Array, max: number, rest = false): void {
    this.fits(bytes.length, max);
    if (!rest) this.u32(bytes.length);
    this.#append(bytes);
  }

  /** Writes a text, which is never changed: one with half a character is a mistake (D-3). */
  text(text: string, max: number, rest = false): void {
    if (!text.isWellFormed()) this.mistake('bad utf8');
    if (!isShortAscii(text)) return this.bytes(encoder.encode(text), max, rest);
    this.fits(text.length, max);
    if (!rest) this.u32(text.length);
    const at = this.#room(text.length);
    for (let i = 0; i < text.length; i++) this.#buffer[at + i] = text.charCodeAt(i);
  }

  /** Writes a part behind its length, which takes so many bytes. */
  part<T>(size: number, max: number, write: (w: Writer, value: T) => void, value: T): void {
    const inner = new Writer();
    write(inner, value);
    this.fits(inner.#size, max);
    this.#number(inner.#size, size);
    this.#append(inner.finish());
  }

  /** Writes the elements of a list. With flags there is one in front of each, and one that ends the list. */
  list<T>(
    items: readonly T[],
    max: number,
    maxBytes: number,
    write: (w: Writer, item: T) => void,
    flags = false,
  ): void {
    const start = this.#size;
    const [name, bytesLimit] = [this.#field, this.#bytesLimit]; // the items replace them
    this.fits(items.length, max, 'items');
    for (const item of items) {
      if (flags) this.bool(true);
      write(this, item);
    }
    if (flags) this.bool(false);
    this.field(name, bytesLimit).fits(this.#size - start, maxBytes);
  }
}

/** An error response of the broker. */
export interface Refusal {
  /** The error's number. It is undefined if the response has none. */
  readonly code?: number | undefined;
  /** The message, which is meant for people. */
  readonly message: string;
}

/**
 * Reads a refusal: the first form that fits, which is a first byte and whether a code follows. Undefined when none does
 * or the message is no text. The message is cut to so many bytes.
 */
export function readRefusal(
  value: Uint8Array,
  forms: readonly (readonly [status: number, coded: boolean])[],
  max: number,
): Refusal | undefined {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  for (const [status, coded] of forms) {
    const start = coded ? 9 : 5;
    if (value[0] !== status || value.length < start || view.getUint32(start - 4) !== value.length - start) continue;
    try {
      return { code: coded ? view.getUint32(1) : undefined, message: cutText(utf8.decode(value.subarray(start)), max) };
    } catch {
      return undefined;
    }
  }
  return undefined;
}

/** One record of a transport message. */
export interface WireRecord {
  readonly type: number;
  readonly value: Uint8Array;
}

/** First byte of a type that takes three bytes. */
const escaped = 0xff;

/** What the length of a record can say. */
const recordValueMax = 0xffff;

/** Returns a record: its header and its value. */
export function encodeRecord(type: number, value: Uint8Array): Uint8Array {
  return concat([recordHeader(type, value), value]);
}

/** Returns the bytes that precede a value in its record. */
export function recordHeader(type: number, value: Uint8Array): Uint8Array {
  const w = new Writer();
  if (type >= escaped) w.u8(escaped);
  w[type < escaped ? 'u8' : 'u16'](type);
  w.u16(value.length);
  return w.finish();
}

/** Splits a transport message into its 1 to `max` records, which share its memory. All are checked first. */
export function splitRecords(message: Uint8Array, max: number): WireRecord[] {
  const byte = (at: number): number => message[at] ?? Number.NaN;
  const u16 = (at: number): number => byte(at) * 256 + byte(at + 1);
  const records: WireRecord[] = [];
  let at = 0;
  do {
    const wide = byte(at) === escaped;
    const type = wide ? u16(at + 1) : byte(at);
    if (wide && type < escaped) throw new CodecError('bad record', at);
    const start = at + (wide ? 5 : 3);
    const end = start + u16(start - 2);
    if (!(end <= message.length) || records.length === max) throw new CodecError('bad frame', at);
    records.push({ type, value: message.subarray(start, end) });
    at = end;
  } while (at < message.length);
  return records;
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
