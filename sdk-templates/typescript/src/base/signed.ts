// Signed integers in two's complement. They are no methods of the codec, so that only a bundle that uses them has them.

import type { Reader, Writer } from './codec.js';

export function readI32(r: Reader): number {
  return r.u32() | 0;
}

export function readI64(r: Reader): bigint {
  return BigInt.asIntN(64, r.u64());
}

/** Checks an i32, and returns the u32 with the same bits. */
export function bitsOfI32(w: Writer, value: number): number {
  if ((value | 0) !== value) w.outOfRange(-(2 ** 31), 2 ** 31 - 1);
  return value >>> 0;
}

/** Checks an i64, and returns the u64 with the same bits. */
export function bitsOfI64(w: Writer, value: bigint): bigint {
  if (BigInt.asIntN(64, value) !== value) w.outOfRange(-(2n ** 63n), 2n ** 63n - 1n);
  return BigInt.asUintN(64, value);
}
