import type { Clock } from '../base/clock.js';
import type { AddressDefaults, Target } from './address.js';
import type { Dial } from './transport.js';

/** Returns the CRC-32 of IEEE, continued from an initial value. */
export type Crc32 = (data: Uint8Array, initial: number) => number;

/** The errors that have stopped a client's workers for good, and that no call has passed to the program yet. */
export interface WorkerFailures {
  add(error: unknown): void;
  delete(error: unknown): void;
  clear(): void;
}

/** What a client takes from the platform that it runs on. */
export interface Platform extends AddressDefaults {
  readonly dial: Dial;
  /** Throws for an address that `dial` cannot reach. */
  readonly check: (target: Target) => void;
  /** Returns the IP addresses of a name, or undefined if `dial` is to take the host as it is. */
  readonly lookup?: (host: string) => Promise<string[]> | undefined;
  readonly clock: Clock;
  readonly crc32: Crc32;
  /** Part of the owner id that a client has when it is given none (L-10). */
  readonly host: string;
  /** Present where a process has an exit code. */
  readonly unobserved?: WorkerFailures;
  /** Present where an unhandled rejection ends the process. It calls a function instead if this error is one. */
  readonly takeUnhandled?: (error: Error, callback: () => void) => void;
  /** What differs in a page, whose timers come late while it is in the background. */
  readonly page?: {
    /** How long two calls of timers can be apart. */
    readonly timersMs: number;
    /** Calls a function whenever the page is seen again. Returns what ends that. */
    readonly onAwake: (fn: () => void) => () => void;
  };
}
