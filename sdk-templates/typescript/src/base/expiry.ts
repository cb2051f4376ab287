import { lostMarginFraction, lostMarginMaxMs, lostMarginMinMs } from '../gen/defaults.js';

/** When a lease counts as expired that was granted or renewed by a request of that instant: earlier than the broker does (L-95). */
export function expiry(sent: number, ttlMs: number): number {
  return sent + ttlMs - marginMs(ttlMs);
}

/** How much earlier that is. */
export function marginMs(ttlMs: number): number {
  return Math.min(Math.max(ttlMs / lostMarginFraction, lostMarginMinMs), lostMarginMaxMs);
}
