import { FitzError, LeaseLostError, SubscriptionLostError } from '@fitzwire/client';
import type { Result } from './call.js';

/** A mistake of the runner, or what the driver cannot do. */
export class Failure extends Error {
  readonly kind: string;

  constructor(message: string, kind = 'DriverError') {
    super(message);
    this.kind = kind;
  }
}

/** Writes an error as runners read it. */
export function describe(error: unknown): Result {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof Failure) return { class: error.kind, code: 'driver.mistake', message };
  if (error instanceof DOMException && message === 'the lease was released') {
    return { class: 'Released', code: 'lease.released', message };
  }
  if (!(error instanceof FitzError)) return { class: 'Native', code: 'native', message };
  const { code, number, retry, outcome, fromBroker: wire, operation, text, route } = error;
  const out: Result = { class: error.class, code, message, retry, outcome, wire };
  if (error instanceof LeaseLostError) return { ...out, reason: error.reason, route };
  if (error instanceof SubscriptionLostError) return { ...out, reason: error.reason, dropped: error.dropped };
  return { ...out, operation, text, number, part: error.part };
}
