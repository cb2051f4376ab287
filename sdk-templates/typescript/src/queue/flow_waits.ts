// The requests with which a flow waits for a step or restarts, and which may end its delivery.

import { FitzError } from '../base/error.js';
import { failure, named } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Named } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { checked } from '../core/method.js';
import { exchangeKeyed } from '../durable/resend.js';
import { queueFlowWaitMsMax } from '../gen/bounds.js';
import type { OperationName } from '../gen/names.js';
import {
  QueueAwaitState,
  type QueueAwaitStepReply,
  type QueueAwaitStepRequest,
  type QueueRestartRequest,
  queueAwaitStep,
  queueRestart,
} from '../gen/queue.js';
import { Capability } from '../gen/session.js';
import { isStale, type StoredValue, withJournal } from './flow_store.js';
import type { Handling } from './message.js';

/** Sends a delivery's AWAIT_STEP and RESTART requests in whatever session there is. */
export class FlowWaits {
  readonly #engine: Engine;
  readonly #handling: Handling;
  readonly #stayed: () => void;
  #suspension: unknown;
  #staying: QueueAwaitStepRequest | undefined; // the request in flight, while the broker may delay its reply
  #stayEnded = false; // that request was sent once more

  /** `stayed` is called when the run continues in a new delivery of its job. */
  constructor(engine: Engine, handling: Handling, stayed: () => void) {
    this.#engine = engine;
    this.#handling = handling;
    this.#stayed = stayed;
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
    const exchange = () => withJournal(this.#engine, request, (sent) => this.#exchangeWait(sent));
    const reply = await this.#whileAwaiting(queueAwaitStep, route, exchange);
    if (reply === undefined || reply.state === QueueAwaitState.suspended) throw this.endDelivery(route, name);
    if (reply.stayed) this.#stayed();
    return reply.state === QueueAwaitState.done ? reply : undefined;
  }

  /** Restarts the job, and rejects with `job.suspended`. */
  async restart(request: QueueRestartRequest): Promise<never> {
    const { route } = request;
    await this.#whileAwaiting(queueRestart, route, () => exchangeKeyed(this.#engine, queueRestart, request, undefined));
    throw this.endDelivery(route, 'restart');
  }

  /** Cancels the handler of a job that is suspended or no longer reserved, and returns the error for its flow. */
  endDelivery(route: string, step: string): unknown {
    const error = failure('job.suspended', `the delivery has ended at step ${quote(step)}`);
    this.#suspension ??= named('queue.await_step', route, error);
    this.#handling.suspend(this.#suspension);
    return this.#suspension;
  }

  /** Has the broker answer a wait at once, if it lets the run stay. */
  endStay(): void {
    const [request, session] = [this.#staying, this.#engine.live];
    if (request === undefined || session === undefined || this.#stayEnded) return;
    this.#stayEnded = true;
    // The first request gets the answer. If this one fails, that comes after queue_stay_ms at the latest.
    session.exchange(queueAwaitStep, request).catch(() => {});
  }

  /** Returns undefined if the request of `endStay` has come too late, and so has released the job. */
  async #exchangeWait(request: QueueAwaitStepRequest): Promise<QueueAwaitStepReply | undefined> {
    const engine = this.#engine;
    const { usable, limits } = engine;
    const mayStay = usable?.taking && usable.offers(Capability.flowJournal);
    const limitMs = Math.min(limits.requestTimeoutMs, this.#handling.mayStayMs, queueFlowWaitMsMax);
    const stayMs = mayStay ? Math.floor(limitMs / 2) : 0;
    if (stayMs <= 0) return await exchangeKeyed(engine, queueAwaitStep, request, undefined);
    this.#staying = request;
    this.#stayEnded = false;
    try {
      const reply = await exchangeKeyed(engine, queueAwaitStep, request, undefined, { stay: BigInt(stayMs) });
      if (!reply.stayed || !this.#stayEnded) return reply;
      this.#handling.releaseInDoubt();
      return undefined;
    } finally {
      this.#staying = undefined;
    }
  }

  /** Returns the reply to a request that may end the reservation, or undefined if that had ended before. */
  async #whileAwaiting<A>(op: Named, route: string, exchange: () => Promise<A>): Promise<A | undefined> {
    if (this.#suspension !== undefined) throw this.#suspension;
    checked(op.name as OperationName, route, () => this.#handling.checkUnsettled(false));
    this.#handling.setAwaiting(true);
    try {
      return await this.#engine.operation(op, route, () => exchange().catch((error: unknown) => this.#failed(error)));
    } finally {
      this.#handling.setAwaiting(false);
    }
  }

  /** Throws the error of a request, unless it says that the reservation has ended. */
  #failed(error: unknown): undefined {
    // A stale job is released too: one that was cancelled with force holds its group until then.
    const stale = isStale(error);
    if (stale || !(error instanceof FitzError) || error.outcome === 'unknown') this.#handling.releaseInDoubt();
    if (stale) return undefined;
    throw error;
  }
}
