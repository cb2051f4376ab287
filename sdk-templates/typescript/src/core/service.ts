import type { Engine } from './engine.js';
import type { Session } from './session.js';

/**
 * The state of one domain in one client, and what the core tells it. Services are called in the order in which they were
 * started, leases first. `opened` and `ended` are not called for the session that carries transfers.
 */
export interface Service {
  /** The types of the uncorrelated records that `received` takes. */
  readonly types?: readonly number[];
  /** Called when a session takes calls. `restarted` is true if it is the first with its broker process. */
  opened?(session: Session, restarted: boolean): void;
  /** Takes a record, and returns false if it expects none in that session. What it throws ends the session. */
  received?(session: Session, type: number, value: Uint8Array): boolean;
  /** Reports whether the session is needed for work in flight. The service calls `session.settle` when that ends. */
  busy?(session: Session): boolean;
  /** Returns how many bytes the service can write without waiting for the broker to read. */
  unsentMax?(): number;
  /** Returns how long the service can be without a session before it loses something. */
  timeLeftMs?(): number;
  /** Called when a session has ended, before its requests fail. A session that was never opened can end too. */
  ended?(session: Session, reason: unknown): void;
}

/** The class of a service. It is known by its ID, which is the same in the ESM and the CommonJS build. */
export interface ServiceType<S> {
  readonly id: string;
  new (engine: Engine): S;
}
