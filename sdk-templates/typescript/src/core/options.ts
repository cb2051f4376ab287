import type { Clock } from '../base/clock.js';
import { textBytes } from '../base/codec.js';
import { invalid } from '../base/failures.js';
import type { Hooks } from '../base/telemetry.js';
import {
  leaseOwnerBytesMax,
  leaseTtlSecsMax,
  sdkCloseTimeoutMs,
  sdkQueueBytesMax,
  sdkStatusEvents,
  serviceNameMax,
  tokenBytesMax,
} from '../gen/bounds.js';
import { bodyMax, connectTimeoutMs, inFlight, maxFrame, queue, requestTimeoutMs, transfers } from '../gen/defaults.js';
import type { Dial } from './transport.js';

/** Options of every call. */
export interface CallOptions {
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns the token of the next session. The signal aborts after the connect timeout. */
export type TokenSource = (options: { readonly signal: AbortSignal }) => string | Promise<string>;

/** How a client is made. */
export interface ConnectOptions {
  /**
   * Token of every session, or where it comes from. A source is asked before an attempt to connect, never twice at a
   * time. Tokens are in no error, event or status. Send them over TLS only, unless broker and client are on one machine.
   *
   * A source renews the JWT of an open session before it expires. A string cannot be renewed: once it has expired, the
   * broker ends the session, and the client closes with `auth.rejected`.
   */
  readonly token?: string | TokenSource;
  /** Logical owner of the leases, which everybody with read access can see. */
  readonly ownerId?: string;
  /** The client's name in the broker's console: up to 128 bytes, without control characters. The default is none. */
  readonly serviceName?: string;
  /** Keeps trying to connect until the signal aborts, for programs that may start before their broker. */
  readonly waitForBroker?: boolean;
  /** Cancels connecting. It does not end a client that is connected. */
  readonly signal?: AbortSignal;
  /**
   * Functions that are called for what the client does. The hooks of a list are called in its order, and the functions
   * that they return in the reverse order.
   */
  readonly hooks?: Hooks | readonly Hooks[];
  /**
   * Leaves each `bigint` in this client's results as it is for `JSON.stringify`, so that a replacer sees it. Without a
   * replacer, `JSON.stringify` then throws. The default is false, which writes a `bigint` as a decimal string.
   */
  readonly keepBigInts?: boolean;

  /** The time limit of one attempt to connect. */
  readonly connectTimeoutMs?: number;
  /** The time limit of one request. The time that an acquire waits for its lease does not count. */
  readonly requestTimeoutMs?: number;
  /** The time limit of closing the client, including the release of its leases. */
  readonly closeTimeoutMs?: number;
  /** Requests that are sent and not answered. */
  readonly inFlight?: number;
  /**
   * Requests that wait to be sent, and calls that wait for one lease. If this or `queueBytes` is set, a request beyond
   * the limit fails at once with `request.overload`. By default a connected client lets it wait for the request timeout.
   */
  readonly queue?: number;
  /** Bytes of the requests that wait to be sent. */
  readonly queueBytes?: number;
  /** Bytes of a transport message that is received. */
  readonly maxFrame?: number;
  /** Changes of a status that are kept for each reader. */
  readonly statusEvents?: number;
  /** The largest body or value, in bytes, that the client sends or receives. The default is 16 MiB. */
  readonly bodyMax?: number;
  /**
   * How many uploads, how many downloads and how many calls with a payload run at a time. The default is 16. Large bodies
   * and attachments are counted separately. A further transfer waits, and fails with `request.overload` if those that it
   * waits for make no progress for the request timeout.
   */
  readonly transfers?: number;

  /** Opens connections instead of the platform, for example through a tunnel. */
  readonly dial?: Dial;
  /** Clock of everything that the client measures. */
  readonly clock?: Clock;
  /** Source of jitter: numbers that are uniform from 0 to 1, without 1. */
  readonly random?: () => number;
}

/** Numbers of ConnectOptions, each with a value. */
export type Limits = Readonly<
  Record<
    | 'connectTimeoutMs'
    | 'requestTimeoutMs'
    | 'closeTimeoutMs'
    | 'inFlight'
    | 'queue'
    | 'queueBytes'
    | 'maxFrame'
    | 'statusEvents'
    | 'bodyMax'
    | 'transfers',
    number
  >
>;

const limits: Limits = {
  connectTimeoutMs,
  requestTimeoutMs,
  closeTimeoutMs: sdkCloseTimeoutMs,
  inFlight,
  queue,
  queueBytes: sdkQueueBytesMax,
  maxFrame,
  statusEvents: sdkStatusEvents,
  bodyMax,
  transfers,
};

/** The names of ConnectOptions. */
export const connectOptions: readonly (keyof ConnectOptions)[] = [
  ...(Object.keys(limits) as (keyof Limits)[]),
  ...(['token', 'ownerId', 'serviceName', 'waitForBroker', 'signal', 'hooks', 'dial', 'clock', 'random'] as const),
  'keepBigInts',
];

/** Fills in the defaults. */
export function limitsOf(options: ConnectOptions): Limits {
  const all: Record<keyof Limits, number> = { ...limits };
  for (const name of Object.keys(limits) as (keyof Limits)[]) {
    all[name] = checkNumber(name, options[name] ?? limits[name], 1, Number.MAX_SAFE_INTEGER);
  }
  return all;
}

/** Returns a whole number that is in its range. */
export function checkNumber(name: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalid(`${name} must be a whole number from ${min} to ${max}, not ${value}`);
}

/** Returns a number that is in its range, and may have a fraction. `limit` is the name of the maximum. */
export function checkRange<T extends number | bigint>(name: string, value: T, min: T, max: T, limit?: string): T {
  if (typeof value === typeof min && value >= min && value <= max) return value;
  const range = max === Infinity ? `at least ${min}` : `from ${min} to ${max}`;
  throw invalid(`${name} must be ${range}${limit ? ` (${limit})` : ''}, not ${value}`);
}

/** Returns a number that is above 0 and at most `max`. */
export function checkPositive(name: string, value: number, max: number): number {
  if (typeof value === 'number' && value > 0 && value <= max) return value;
  throw invalid(`${name} must be above 0${max < Infinity ? ` and at most ${max}` : ''}, not ${value}`);
}

/** Returns a word that is one of a list. */
export function checkWord<W extends string>(name: string, word: W, words: readonly W[]): W {
  if (words.includes(word)) return word;
  throw invalid(`${name} must be one of ${words.join(', ')}, not ${word}`);
}

/** Returns a point in time that the protocol can hold. */
export function checkInstant(name: string, date: Date): Date {
  if (date instanceof Date && date.getTime() >= 0) return date;
  throw invalid(`${name} must be a Date that is not before 1970, not ${date}`);
}

/** Returns what can be a token. */
export function checkToken(token: unknown): string {
  const fits = typeof token === 'string' && new TextEncoder().encode(token).length <= tokenBytesMax;
  if (fits && token.isWellFormed()) return token;
  throw invalid(`a token must be a string of at most ${tokenBytesMax} bytes of UTF-8`);
}

/** What some clients show before an owner id, without its first parts (C-40). */
const sessionPrefix = 'session:';

/** Returns a text that can be an owner id (L-10, C-40). */
export function checkOwner(id: string): string {
  const bytes = new TextEncoder().encode(id).length;
  if (bytes > 0 && bytes <= leaseOwnerBytesMax && id.isWellFormed() && !id.startsWith(sessionPrefix)) return id;
  throw invalid(`ownerId must have 1 to ${leaseOwnerBytesMax} bytes of UTF-8 and not begin with "${sessionPrefix}"`);
}

/** Returns a name that the broker accepts. It would drop any other without a reply. */
export function checkServiceName(name: string): string {
  if (typeof name === 'string' && textBytes(name) <= serviceNameMax && !/[\p{Cc}\p{Cs}]|^\s+$/u.test(name)) return name;
  throw invalid(`serviceName must have 1 to ${serviceNameMax} bytes of UTF-8 and no control characters`);
}

/** Checks the ttl of a lease. */
export function checkTtl(ttlMs: number): void {
  checkSeconds('ttlMs', ttlMs, 1, leaseTtlSecsMax);
}

/** Checks a time in whole seconds, which is never rounded (L-102). */
export function checkSeconds(name: string, ms: number, min: number, max: number): number {
  if (Number.isInteger(ms) && ms % 1000 === 0 && ms >= min * 1000 && ms <= max * 1000) return ms;
  if (ms === undefined) throw invalid(`${name} is missing`);
  throw invalid(`${name} must be whole seconds from ${min} s to ${max} s, not ${ms} ms`);
}

/** Returns a time of a generated method in the unit of its field. It is never rounded (L-102). */
export function units(name: string, ms: number, unitMs: number): number {
  if (Number.isSafeInteger(ms) && ms >= 0 && ms % unitMs === 0) return ms / unitMs;
  throw invalid(`${name} must be a multiple of ${unitMs}, at least 0, not ${ms}`);
}
