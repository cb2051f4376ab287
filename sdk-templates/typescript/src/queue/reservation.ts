import { queueRaisedReservationMaxMs, queueStallFactor } from '../gen/defaults.js';
import { type QueueMessage, secondMs } from './message.js';
import type { Reporter } from './reporter.js';

/** The time for which a consumer reserves messages. It rises after a stall, which protects the next run. */
export class ReservationTime {
  ms: number;
  readonly #reporter: Reporter;
  #reportedAt: number = Number.NEGATIVE_INFINITY;

  constructor(ms: number, reporter: Reporter) {
    this.ms = ms;
    this.#reporter = reporter;
  }

  /** Acts on a stall, and returns the reason for the job's retry. All jobs of one stall share a report. */
  stalled(message: QueueMessage, since: number, now: number): string {
    const seconds = Math.max(Math.round((now - since) / secondMs), 1);
    const reason = `event loop blocked for ${seconds}s`;
    this.ms = Math.max(this.ms, Math.min(seconds * secondMs * queueStallFactor, queueRaisedReservationMaxMs));
    if (since >= this.#reportedAt) {
      this.#reportedAt = now;
      this.#reporter.report({ name: 'fitz.queue.stalled', route: message.route, error: new Error(reason) }, message);
    }
    return reason;
  }
}
