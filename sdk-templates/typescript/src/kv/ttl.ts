import { checkRange } from '../core/options.js';
import { kvTtlMsMax } from '../gen/bounds.js';

/** Returns a time to live in whole milliseconds, rounded up, or undefined for none. */
export function ttlOf(ms: number = 0): bigint | undefined {
  return checkRange('ttlMs', ms, 0, kvTtlMsMax, 'kv_ttl_ms_max') === 0 ? undefined : BigInt(Math.ceil(ms));
}
