// The request with which a flow waits for a step, and which may suspend its job.

import { FitzError } from '../base/error.js';
import { failure, named } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Engine } from '../core/engine.js';
import { checked } from '../core/method.js';
import { exchangeKeyed } from '../durable/resend.js';
import { QueueAwaitState, type QueueAwaitStepReply, type QueueAwaitStepRequest, queueAwaitStep } from '../gen/queue.js';
import { isStale, type StoredValue, withEntry } from './flow_store.js';
import type { Handling } from './message.js';

/** Sends a delivery's AWAIT_STEP requests in whatever session there is. */
export class FlowWaits {
  readonly #engine: Engine;
  readonly #handling: Handling;
  #suspension: unknown;

  constructor(engine: Engine, handling: Handling) {
    this.#engine = engine;
    this.#handling = handling;
  }

  /** The error with which a wait has suspended the job. It is set before the handler is cancelled. */
  get suspension(): unknown {
    return this.#suspension;
  }

  /**
   * Returns a step's value without fetching a large one, or undefined after its timeout. It rejects with
   * `job.suspended` if the delivery ends.
   */
  async send(request: QueueAwaitStepRequest): Promise<StoredValue | undefined> {
    const { route, name } = request;
    if (this.#suspension !== undefined) throw this.#suspension;
    checked('queue.await_step', route, () => this.#handling.checkUnsettled(false));
    this.#handling.setAwaiting(true);
    try {
      const reply = await this.#engine.operation(queueAwaitStep, route, () => this.#exchange(request));
      if (reply?.state === QueueAwaitState.done) return reply;
      if (reply?.state === QueueAwaitState.timedOut) return undefined;
      throw this.endDelivery(route, name);
    } finally {
      this.#handling.setAwaiting(false);
    }
  }

  /** Cancels the handler of a job that is suspended or no longer reserved, and returns the error for its flow. */
  endDelivery(route: string, step: string): unknown {
    const error = failure('job.suspended', `the delivery has ended at step ${quote(step)}`);
    this.#suspension ??= named('queue.await_step', route, error);
    this.#handling.suspend(this.#suspension);
    return this.#suspension;
  }

  /** Returns the reply, or undefined if the reservation had ended before. */
  async #exchange(request: QueueAwaitStepRequest): Promise<QueueAwaitStepReply | undefined> {
    const engine = this.#engine;
    try {
      return await withEntry(engine, request, (sent) => exchangeKeyed(engine, queueAwaitStep, sent, undefined));
    } catch (error) {
      // A stale job is released too: one that was cancelled with force holds its group until then.
      const stale = isStale(error);
      if (stale || !(error instanceof FitzError) || error.outcome === 'unknown') this.#handling.releaseInDoubt();
      if (stale) return undefined;
      throw error;
    }
  }
}
