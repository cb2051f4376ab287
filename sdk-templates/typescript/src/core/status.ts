import type { ConnState } from '../gen/names.js';

/** The state of a client at one moment. */
export interface ConnStatus {
  readonly state: ConnState;
  /** Why there is no session, or why the last attempt to connect has failed. */
  readonly reason?: unknown;
  /** Sessions that were opened so far. */
  readonly sessions: number;
  /** Identity of the broker process that the session belongs to. */
  readonly brokerLifetime?: string;
  /** Changes that the reader of `statusChanges` has missed before this one, because it was too slow. */
  readonly missed?: number;
}
