import { errorMessageMax } from '../gen/bounds.js';
import {
  conditions,
  domainErrors,
  type ErrorCode,
  type Outcome,
  refusals,
  ServerError,
  SubscriptionLimitError,
} from '../gen/errors.js';
import type { LeaseLostReason, OperationName, SubscriptionLostReason } from '../gen/names.js';
import { codedStatus, type Refusal } from '../gen/session.js';
import { cutText, Writer } from './codec.js';
import { type ErrorDetails, FitzError, LeaseLostError, SubscriptionLostError } from './error.js';
import type { Named, OneWay } from './operation.js';
import { readable } from './thrown.js';

/** Conditions that the SDK finds by itself. */
export type Condition = keyof typeof conditions;

/** Makes the error of a condition that the SDK finds by itself. */
export function failure(code: Condition, text: string, cause?: unknown, outcome?: Outcome): FitzError {
  const { type: Type, ...meaning } = conditions[code];
  return new Type({ ...meaning, outcome: outcome ?? meaning.outcome, text, cause });
}

/** Makes `config.invalid` of what is wrong with an argument. */
export function invalid(problem: unknown): FitzError {
  return failure('config.invalid', textOf(problem), problem instanceof Error ? problem : undefined);
}

/** Makes the error of a request that has found no room among those that wait to be sent. */
export function overloaded(): FitzError {
  return failure('request.overload', 'too many requests are queued to be sent');
}

/** Checks the route or selector of an operation. */
export function checkSubject({ check }: Pick<OneWay<never>, 'check'>, subject: string): void {
  try {
    check(subject);
  } catch (error) {
    throw invalid(error);
  }
}

/** Makes the error of a mistake of the broker, which ends the session. */
export function violation(what: string, cause?: unknown): FitzError {
  return failure('protocol.violation', cause === undefined ? what : `${what}: ${textOf(cause)}`, cause);
}

export function leaseLost(route: string, reason: LeaseLostReason, cause?: unknown): LeaseLostError {
  const { retry, outcome } = conditions['lease.lost'];
  return new LeaseLostError({ code: 'lease.lost', retry, outcome, route, reason, text: reason, cause });
}

export function subscriptionLost(
  selector: string,
  reason: SubscriptionLostReason,
  dropped: number,
  cause?: unknown,
): SubscriptionLostError {
  const { retry, outcome } = conditions['sub.lost'];
  const text = dropped > 0 ? `${reason}, ${dropped} dropped` : reason;
  return new SubscriptionLostError({ code: 'sub.lost', retry, outcome, route: selector, reason, dropped, text, cause });
}

/** Makes the error of a refusal. Its code is never guessed from its text (E-02, E-04, E-05). */
export function refused(op: Named | undefined, { code: number, message: text }: Refusal, fromBroker = true): FitzError {
  if (number === undefined) {
    const domain = op?.domain ?? '';
    const Type = domainErrors[domain] ?? ServerError;
    return new Type({ code: domain as ErrorCode, retry: 'never', outcome: 'rejected', text, fromBroker });
  }
  const known = refusals[number];
  if (known === undefined) {
    const code = `code ${number}` as ErrorCode;
    return new ServerError({ code, number, retry: 'never', outcome: 'unknown', text, fromBroker });
  }
  let Type = known.type;
  if (op?.name === ('lease.subscribe' satisfies OperationName) && known.code === 'lease.bad_request') {
    Type = SubscriptionLimitError; // of SUBSCRIBE, and of nothing else, a registration cap is reached (errors.md section 3)
  } else if (Type === SubscriptionLostError) {
    Type = ServerError; // it is the cause of one
  }
  return new Type({ ...known, number, text, fromBroker });
}

/** Makes an error with one of the broker's codes, for what the client has found by itself. */
export function ownRefusal(code: ErrorCode, message: string, cause?: unknown): FitzError {
  return changed(refused(undefined, { code: numberOf(code), message }, false), { cause });
}

/** The number of a code that the broker refuses with. */
export function numberOf(code: ErrorCode): number {
  return Number(Object.entries(refusals).find(([, meaning]) => meaning.code === code)?.[0]);
}

/** Returns a coded envelope, with as much of a text as fits. */
export function coded(code: ErrorCode, text: string): Uint8Array {
  const w = new Writer();
  w.u8(codedStatus);
  w.u32(numberOf(code));
  w.text(cutText(text.toWellFormed(), errorMessageMax), errorMessageMax);
  return w.finish();
}

/** Returns an error with the operation that it belongs to, unless it has one or is none of the SDK. */
export function named(operation: OperationName, route: string, error: unknown): unknown {
  if (!(error instanceof FitzError) || error.operation !== undefined) return error;
  return changed(error, { operation, route });
}

/** Returns a copy of an error with other details. */
export function changed<E extends FitzError>(error: E, details: Partial<ErrorDetails>): E {
  const Type = error.constructor as new (all: ErrorDetails) => E;
  return new Type({ ...error, cause: error.cause, ...details });
}

/** Returns the end of a session as the error of a request that was sent in it. */
export function withUnknownOutcome(reason: unknown): unknown {
  return reason instanceof FitzError ? changed(reason, { outcome: 'unknown' }) : reason;
}

/** Whether what failed with an error may succeed later without a change of the application. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof FitzError)) return false;
  return (
    error.retry === 'backoff' ||
    error.retry === 'immediate' ||
    error.retry === 'reconnect' ||
    error.code === 'request.timeout'
  );
}

/** Whether a request failed because its session had ended before it was sent, so that another session can have it. */
export function isUnsent(error: unknown): boolean {
  return codeOf(error) === 'handle.stale';
}

/** Whether a request failed because its session was lost or left before the reply. */
export function isLost(error: unknown): boolean {
  return codeOf(error) === 'conn.lost' || codeOf(error) === 'conn.goaway';
}

/** Whether the broker lacks a capability. That counts as transient, because the next session may have it. */
export function isUnsupported(error: unknown): boolean {
  return codeOf(error) === 'conn.unsupported';
}

/** The code of an error of the SDK, undefined of any other. */
export function codeOf(error: unknown): ErrorCode | undefined {
  return error instanceof FitzError ? error.code : undefined;
}

/** What looks like a signed token: three parts, the first of which begins like the encoding of a JSON object. */
const tokenForm = /ey[\w-]{6,}\.[\w-]+\.[\w-]*/g;

/** A token of up to so many characters is not looked for, because it would be found in words. */
const shortToken = 4;

/** Returns the text of an error without the token and anything that looks like one: tokens are never shown (E-03). */
export function hide(problem: unknown, token: string): string {
  let text = textOf(problem);
  if (token.length > shortToken) text = text.replaceAll(token, '...');
  return text.replace(tokenForm, '...');
}

export function textOf(problem: unknown): string {
  if (!(problem instanceof Error)) return readable(problem);
  const code = (problem as NodeJS.ErrnoException).code; // all that some errors of the network have
  return problem.message || code || problem.name;
}
