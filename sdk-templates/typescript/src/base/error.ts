import type { ErrorClass, ErrorCode, Outcome, Retry } from '../gen/errors.js';
import type { LeaseLostReason, SubscriptionLostReason } from '../gen/names.js';

/** What a FitzError is made of. */
export interface ErrorDetails {
  readonly code: ErrorCode;
  readonly retry: Retry;
  readonly outcome: Outcome;
  readonly text?: string | undefined;
  readonly number?: number | undefined;
  readonly fromBroker?: boolean | undefined;
  readonly operation?: string | undefined;
  readonly route?: string | undefined;
  readonly part?: number | undefined;
  readonly cause?: unknown;
}

/**
 * What the SDK rejects with, apart from the reason of an AbortSignal, which is passed on as it is. `instanceof` also
 * works between the ESM and the CommonJS build of the package.
 */
export class FitzError extends Error {
  /** Name of the class in every SDK. */
  static readonly class: ErrorClass = 'FitzError';

  /** What happened, for example `lease.held` or `conn.lost`. */
  readonly code: ErrorCode;
  /** Whether and when the failed operation may be retried. */
  readonly retry: Retry;
  /** `rejected`: nothing was applied; `unknown`: it may have been applied. */
  readonly outcome: Outcome;
  /** The message without operation and code. */
  readonly text: string;
  /** The error's number in the protocol, if it is an error response of the broker. */
  readonly number: number | undefined;
  /** Whether the broker rejected the request. Otherwise the SDK detected the error. */
  readonly fromBroker: boolean;
  /** Operation that failed, for example `lease.acquire`. */
  readonly operation: string | undefined;
  /** Route or selector of the operation. */
  readonly route: string | undefined;
  /** The index, from 0, of the part that has failed a commit. It is undefined for any other error. */
  readonly part: number | undefined;

  constructor(details: ErrorDetails) {
    const { code, number, operation, route, text } = details;
    const where = operation === undefined ? '' : `${operation} ${JSON.stringify(route ?? '')}: `;
    const what = number === undefined ? code : `${code} (${number})`;
    super(where + what + (text ? `: ${text}` : ''), details.cause === undefined ? {} : { cause: details.cause });
    this.name = this.class.endsWith('Error') ? this.class : `${this.class}Error`;
    this.code = code;
    this.retry = details.retry;
    this.outcome = details.outcome;
    this.text = text ?? '';
    this.number = number;
    this.fromBroker = details.fromBroker ?? false;
    this.operation = operation;
    this.route = route;
    this.part = details.part;
  }

  /** Name of the class of this error in every SDK, for example `LeaseHeld`. */
  get class(): ErrorClass {
    return (this.constructor as typeof FitzError).class;
  }

  /** Names of the class of this error and of those above it. @internal */
  get '~classes'(): readonly ErrorClass[] {
    const names: ErrorClass[] = [];
    for (let type = this.constructor as typeof FitzError; type.class; type = Object.getPrototypeOf(type)) {
      names.push(type.class);
    }
    return names;
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return (value as FitzError | null | undefined)?.['~classes']?.includes(this.class) ?? false;
  }
}

/** How a lease ended that was not released. Somebody else may hold it from now on. */
export class LeaseLostError extends FitzError {
  static override readonly class: ErrorClass = 'LeaseLost';

  readonly reason: LeaseLostReason;

  constructor(details: ErrorDetails & { readonly reason: LeaseLostReason }) {
    super(details);
    this.reason = details.reason;
  }
}

/** How a subscription ended that was not closed. What changed since is not known: subscribe again, then list again. */
export class SubscriptionLostError extends FitzError {
  static override readonly class: ErrorClass = 'SubscriptionLost';

  readonly reason: SubscriptionLostReason;
  /** Changes that were dropped, as far as known. */
  readonly dropped: number;

  constructor(details: ErrorDetails & { readonly reason: SubscriptionLostReason; readonly dropped: number }) {
    super(details);
    this.reason = details.reason;
    this.dropped = details.dropped;
  }
}
