import { invalid } from '../base/failures.js';
import { kvTtlMsMax } from '../gen/bounds.js';

/** Returns a time to live in whole milliseconds, rounded up, or undefined for none. */
export function ttlOf(ms: number = 0): bigint | undefined {
  if (typeof ms === 'number' && ms >= 0 && ms <= kvTtlMsMax) return ms === 0 ? undefined : BigInt(Math.ceil(ms));
  throw invalid(`ttlMs must be from 0 to ${kvTtlMsMax} (kv_ttl_ms_max), not ${ms}`);
}
