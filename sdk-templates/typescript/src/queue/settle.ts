// The SETTLE request: its entries, how many fit in one, and sending it once.

import { cutText, textBytes } from '../base/codec.js';
import type { FitzError } from '../base/error.js';
import { codeOf, failure, invalid } from '../base/failures.js';
import { readable } from '../base/thrown.js';
import type { Session } from '../core/session.js';
import { queueBatchMax, queueReasonBytesMax, queueRetryDelayMsMax, recordValueMax } from '../gen/bounds.js';
import { queueFetchPauseMs } from '../gen/defaults.js';
import {
  type QueueDelivery,
  QueueOutcome,
  type QueueSettlement,
  type QueueSettleReply,
  queueSettle,
} from '../gen/queue.js';
import { Capability } from '../gen/session.js';
import { checkValue, isLarge } from '../transfer/values.js';
import { type Diagnosis, diagnose } from './diagnosis.js';

/** The most that a settlement takes besides the text of its reason. */
const settlementBytes = 39;

/** What the token of an unconfirmed retry takes besides. */
const unconfirmedBytes = 8;

/** The most that a result takes besides its bytes, including the head of the list of results. */
const resultBytes = 14;

/** The most that `unstarted` or `undecodable` takes, including the head of their list. */
const markBytes = 13;

/** The most that a pause takes, including the head of the list of pauses. */
const pauseBytes = 23;

/** The most that causes and a trace take besides their texts, including the head of their list. */
const diagnosisBytes = 25;

/** The most that a result's file or `resultDropped` takes, including the head of their list. */
const resultFileBytes = 48;

/** The most that a divergence takes besides its names, including the head of their list. */
const divergenceBytes = 24;

/** The most that a transport message with a SETTLE takes besides its route and settlements. */
const envelopeBytes = 32;

/** A settlement, which may be the retry of a job whose work has possibly finished. */
export interface Settlement extends QueueSettlement {
  readonly unconfirmed?: boolean;
}

/** Returns the end of a delivery's reservation. The reason is repaired and shortened, so that it is never rejected. */
export function settlementOf(
  { messageId, token, sentAt }: QueueDelivery,
  outcome: QueueOutcome,
  reason = '',
  delay: bigint | undefined = undefined,
): QueueSettlement {
  const text = reason === '' ? undefined : cutText(readable(reason).toWellFormed(), queueReasonBytesMax);
  return { messageId, token, sentAt, outcome, delay, reason: text };
}

/** Adds an error's causes and stack trace to a retry or a rejection, as far as it then still fits a SETTLE. */
export function withDiagnosis(session: Session, route: string, settlement: Settlement, error: unknown): Settlement {
  if (settlement.outcome !== QueueOutcome.retry && settlement.outcome !== QueueOutcome.reject) return settlement;
  return { ...settlement, ...diagnose(error, roomOf(session, route) - sizeOf(settlement) - diagnosisBytes) };
}

/** Returns an error's causes and stack trace, as far as they fit a request that takes `bytes` without them. */
export function diagnosisBeside(session: Session, bytes: number, error: unknown): Diagnosis {
  return diagnose(error, roomOf(session, '') - bytes - diagnosisBytes);
}

/** Checks a delay, and rounds it up to milliseconds. */
export function delayOf(ms: number, name = 'delayMs'): bigint {
  if (typeof ms === 'number' && ms >= 0 && ms <= queueRetryDelayMsMax) return BigInt(Math.ceil(ms));
  throw invalid(`${name} must be from 0 to ${queueRetryDelayMsMax} (queue_retry_delay_ms_max), not ${ms}`);
}

/** Appends a sentence to a reason, which is shortened so that both fit. */
export function withAdvice(reason: string, advice: string | undefined): string {
  if (advice === undefined) return reason;
  const end = `. ${advice}`;
  return cutText(reason.toWellFormed(), queueReasonBytesMax - textBytes(end)) + end;
}

/** Returns the completion of a delivery. */
export function completionOf(delivery: QueueDelivery, result: Uint8Array | undefined): QueueSettlement {
  const settlement = settlementOf(delivery, QueueOutcome.complete);
  return result === undefined ? settlement : { ...settlement, result };
}

/** Returns the release of a delivery that the program has not seen. The queue's rate gets its token back. */
export function unstartedRelease(delivery: QueueDelivery): QueueSettlement {
  return { ...settlementOf(delivery, QueueOutcome.release), unstarted: true };
}

/** Throws if a result is too large, because its SETTLE would fail and the job would run again. */
export function checkResult(session: Session, route: string, result: Uint8Array): void {
  const { length } = result;
  if (isLarge(result)) return checkValue('the result', result);
  const room = roomOf(session, route) - settlementBytes - resultBytes;
  if (length > room)
    throw invalid(`result: ${length} bytes, but at most ${room} bytes fit (the broker's frame_recv_max)`);
}

/** Returns the outcome of a failed fetch. The job has not run, so it uses no attempt (T-46). */
export function unfetchedSettlement(delivery: QueueDelivery, error: unknown): QueueSettlement {
  if (codeOf(error) === 'attachment.corrupt') return settlementOf(delivery, QueueOutcome.reject, 'attachment.corrupt');
  return settlementOf(delivery, QueueOutcome.snooze, '', BigInt(queueFetchPauseMs));
}

/** Returns how many bytes of settlements fit a record, and the broker's frame_recv_max. */
function roomOf(session: Session, route: string): number {
  const frameBytes = session.hello.lifecycle?.maxFrameBytes || recordValueMax;
  return Math.min(frameBytes, recordValueMax) - envelopeBytes - textBytes(route);
}

/** Returns the most that a settlement takes in a SETTLE. */
function sizeOf(settlement: Settlement): number {
  const { reason, unconfirmed, result, unstarted, undecodable, pause, causes, trace, divergence } = settlement;
  const file = settlement.resultFile || settlement.resultDropped ? resultFileBytes : 0;
  const optional = (reason === undefined ? 0 : textBytes(reason)) + (unconfirmed ? unconfirmedBytes : 0);
  const mark = (unstarted || undecodable ? markBytes : 0) + (pause === undefined ? 0 : pauseBytes);
  const diagnosis = causes || trace ? diagnosisBytes + textBytes(causes ?? '') + textBytes(trace ?? '') : 0;
  const diverged = divergence ? divergenceBytes + textBytes(divergence.missing + divergence.called) : 0;
  const inline = result === undefined ? 0 : resultBytes + result.length;
  return settlementBytes + optional + mark + diagnosis + file + diverged + inline;
}

/** Splits the settlements of one queue into requests that fit. */
export function batchesOf(session: Session, route: string, settlements: readonly Settlement[]): QueueSettlement[][] {
  const room = roomOf(session, route);
  const batches: QueueSettlement[][] = [];
  let batch: QueueSettlement[] = [];
  let left = 0;
  for (const settlement of settlements) {
    const bytes = sizeOf(settlement);
    if (bytes > left || batch.length === queueBatchMax) {
      batch = [];
      batches.push(batch);
      left = room;
    }
    batch.push(settlement);
    left -= bytes;
  }
  return batches;
}

/** Sends one SETTLE, which waits for no ordinary request (W-57). `sent` is called when it is written. */
export function sendSettle(
  session: Session,
  route: string,
  settlements: readonly Settlement[],
  signal: AbortSignal | undefined,
  sent: () => void = () => {},
): Promise<QueueSettleReply> {
  const tokens = settlements.filter((one) => one.unconfirmed).map(({ token }) => token);
  const unconfirmed = tokens.length > 0 ? tokens : undefined;
  const known = session.offers(Capability.flowJournal) ? settlements : settlements.map(withoutDivergence);
  return session.exchange(queueSettle, { route, settlements: known, unconfirmed }, signal, { sent });
}

/** Makes a diverged job's outcome a plain snooze, for a broker that has no journal. */
function withoutDivergence(settlement: Settlement): Settlement {
  return settlement.divergence ? { ...settlement, divergence: undefined, reason: undefined } : settlement;
}

/** Appends a settlement to those of its queue. */
export function addTo(byRoute: Map<string, QueueSettlement[]>, route: string, settlement: QueueSettlement): void {
  const settlements = byRoute.get(route);
  if (settlements === undefined) byRoute.set(route, [settlement]);
  else settlements.push(settlement);
}

/** Returns the error of an outcome that came too late. */
export function reservationEnded(): FitzError {
  return failure('handle.stale', 'the reservation has ended, or already has an outcome');
}
