// Finds an error that a handler or a step's function has wrapped.

import { fieldOf, reasonOf } from '../base/thrown.js';

/** Returns an error and all that it wraps, the outermost first. */
export function chainOf(error: unknown): unknown[] {
  const chain = new Set([error]); // it can be a cycle
  for (const one of chain) {
    const cause = one instanceof Error ? fieldOf(one, 'cause') : undefined;
    if (cause !== undefined) chain.add(cause);
    if (one instanceof AggregateError && Array.isArray(one.errors)) for (const part of one.errors) chain.add(part);
  }
  return [...chain];
}

/** Returns the candidate that an error is, or has among its causes or in its message. */
export function originOf<E extends Error>(error: unknown, candidates: readonly E[]): E | undefined {
  for (const one of chainOf(error)) {
    const reason = reasonOf(one);
    const origin = candidates.find((e) => e === one) ?? candidates.find((e) => reason.includes(e.message));
    if (origin !== undefined) return origin;
  }
  return undefined;
}

/** Sets the cause of an error, and returns the error. */
export function withCause<E extends Error>(error: E, cause: unknown): E {
  return Object.defineProperty(error, 'cause', { value: cause, configurable: true, writable: true });
}
