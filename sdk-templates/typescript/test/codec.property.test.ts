import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CodecError, splitRecords } from '../src/base/codec.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import { messages } from '../src/gen/messages.js';
import { decodeRefusal } from '../src/gen/session.js';
import { allVectors } from './vectors.js';

/** Runs a property for FITZ_FUZZ_SECONDS. */
async function check<T>(property: fc.Property<T>): Promise<void> {
  const seconds = Number(process.env.FITZ_FUZZ_SECONDS ?? 1);
  const seed = Number(process.env.FITZ_TEST_SEED ?? Date.now());
  const plugins = [fc.interruptAfterTimeLimit(seconds * 1000)];
  await fc.assert(property, { seed, numRuns: Number.POSITIVE_INFINITY, plugins });
}

/** Returns what a function returns, undefined when it throws CodecError. */
function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof CodecError) return undefined;
    throw error;
  }
}

const small = allVectors().filter(({ bytes }) => bytes.length <= 300);

/** Values of each message that golden vectors have. */
const samples = messages.map((message) => {
  const values: unknown[] = [];
  for (const { dir, unit, verdict, bytes } of small) {
    if (dir !== message.dir || unit !== 'record' || verdict !== 'accept') continue;
    const [record] = splitRecords(bytes, 1);
    const value = record?.type === message.type ? attempt(() => message.codec.decode(record.value)) : undefined;
    if (value !== undefined) values.push(value);
  }
  return { message, values };
});

/** Makes values of the same shape as a sample: those of its parts, and any other of their types. */
function like(sample: unknown): fc.Arbitrary<unknown> {
  const same = fc.constant(sample);
  if (typeof sample === 'bigint') return fc.oneof(same, fc.bigInt(0n, 2n ** 64n), fc.bigInt(-(2n ** 63n), 0n));
  if (typeof sample === 'number') return fc.oneof(same, fc.nat(), fc.integer({ min: -1, max: 300 }));
  if (typeof sample === 'boolean') return fc.boolean();
  if (typeof sample === 'string') return fc.oneof(same, fc.string({ unit: 'binary' }));
  if (sample instanceof Uint8Array) return fc.uint8Array();
  if (Array.isArray(sample)) return sample.length === 0 ? same : fc.array(like(sample[0]), { maxLength: 5 });
  if (sample === undefined) return same;
  const parts = Object.entries(sample as object).map(([name, part]) => [
    name,
    name === 'kind' ? fc.constant(part) : like(part),
  ]);
  return fc.record(Object.fromEntries(parts), { noNullPrototype: true });
}

test('what is written is read again', async () => {
  let written = 0;
  const values = samples.map(({ message, values }) => {
    assert(values.length > 0, `no golden vector shows ${message.name}`);
    return fc.tuple(fc.constant(message), fc.oneof(...values.map(like)));
  });
  await check(
    fc.property(fc.oneof(...values), ([{ codec }, value]) => {
      const bytes = attempt(() => codec.encode(value));
      if (bytes === undefined) return; // the value is beyond a bound
      written++;
      assert.deepEqual(codec.decode(bytes), value);
    }),
  );
  assert(written > 0);
});

/** Reads bytes in every way that there is. Whatever is read is written and read again. */
function readAll(bytes: Uint8Array): void {
  attempt(() => splitRecords(bytes, recordsPerFrameMax));
  decodeRefusal(bytes);
  for (const { codec } of messages) {
    const value = attempt(() => codec.decode(bytes));
    const again = value === undefined ? undefined : attempt(() => codec.encode(value));
    if (again !== undefined) assert.deepEqual(codec.decode(again), value);
  }
}

test('bytes that are random, changed or cut off throw nothing but CodecError', async () => {
  const changed = fc
    .tuple(fc.constantFrom(...small), fc.nat(300), fc.array(fc.tuple(fc.nat(300), fc.nat(255)), { maxLength: 4 }))
    .map(([vector, size, changes]) => {
      const bytes = vector.bytes.slice(0, Math.max(size, 5));
      for (const [at, byte] of changes) bytes[at] = byte;
      return bytes;
    });
  await check(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 300 }), changed), (bytes) => {
      readAll(bytes);
      for (const { value } of attempt(() => splitRecords(bytes, recordsPerFrameMax)) ?? []) readAll(value);
    }),
  );
});

/** Counts the elements of all arrays, and the bytes, that a function makes. */
function allocated(run: () => void): number {
  let count = 0;
  const counting = <T extends object>(type: T): T =>
    new Proxy(type, {
      construct(target, args, newTarget) {
        const made = Reflect.construct(target as new () => ArrayLike<unknown>, args, newTarget) as ArrayLike<unknown>;
        if (!(args[0] instanceof ArrayBuffer)) count += made.length; // otherwise it shares memory
        return made;
      },
      apply(target, self, args) {
        const made = Reflect.apply(target as () => ArrayLike<unknown>, self, args) as ArrayLike<unknown>;
        count += made.length;
        return made;
      },
    });
  const { Array: PlainArray, Uint8Array: PlainBytes } = globalThis;
  const { push } = PlainArray.prototype;
  const { decode } = TextDecoder.prototype;
  globalThis.Array = counting(PlainArray);
  globalThis.Uint8Array = counting(PlainBytes);
  PlainArray.prototype.push = function (...items: unknown[]): number {
    count += items.length;
    return push.apply(this, items);
  };
  TextDecoder.prototype.decode = function (...args): string {
    const text = decode.apply(this, args);
    count += text.length;
    return text;
  };
  try {
    run();
  } finally {
    Object.assign(globalThis, { Array: PlainArray, Uint8Array: PlainBytes });
    PlainArray.prototype.push = push;
    TextDecoder.prototype.decode = decode;
  }
  return count;
}

test('a length or count that is too large allocates nothing', () => {
  const lengths = [0xffffffff, 0x10000];
  let tried = 0;
  for (const { message, values } of samples) {
    for (const value of values.slice(0, 3)) {
      const good = attempt(() => message.codec.encode(value));
      if (good === undefined) continue;
      for (let at = 0; at + 4 <= good.length; at++) {
        for (const length of lengths) {
          const bytes = good.slice();
          new DataView(bytes.buffer).setUint32(at, length);
          const made = allocated(() => attempt(() => message.codec.decode(bytes)));
          assert(made <= 4 * bytes.length, `${message.name}: ${made} for ${bytes.length} bytes, ${length} at ${at}`);
          tried++;
        }
      }
    }
  }
  assert(tried > 0);
});
