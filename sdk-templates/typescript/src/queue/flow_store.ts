// The requests that read and write the steps of a flow.

import { failure } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { ask, copyOf } from '../core/method.js';
import { paged } from '../core/pages.js';
import { encode, type Session } from '../core/session.js';
import { exchangeUntil } from '../durable/resend.js';
import { flowOtherKindMessage } from '../gen/defaults.js';
import {
  type QueueFailStepReply,
  type QueueFailStepRequest,
  type QueueSetStepReply,
  type QueueSetStepRequest,
  type QueueStep,
  type QueueStepsRequest,
  queueFailStep,
  queueSetStep,
  queueSteps,
} from '../gen/queue.js';
import type { Valued } from '../transfer/values.js';
import { Unreplayable } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';
import { fetchInto, storeStep, type ValueOwner } from './large_values.js';
import type { Handling, QueueMessage } from './message.js';
import { diagnosisBeside } from './settle.js';

/** A step's value as a reply has it. A large one is still to be fetched. */
export type StoredValue = Valued<'value'>;

/** A step as it was when the flow was opened. */
export interface ListedStep extends QueueStep {
  /** Its position in the order in which results are returned. */
  readonly rank: number;
}

export class FlowStore {
  readonly listed: Map<string, ListedStep> = new Map();
  readonly #engine: Engine;
  readonly #message: QueueMessage;
  readonly #handling: Handling;
  readonly #owner: ValueOwner;
  readonly #job: { readonly route: string; readonly messageId: bigint };
  #latest: Promise<unknown> = Promise.resolve(); // of the SET_STEPs; it never rejects

  constructor(engine: Engine, message: QueueMessage, handling: Handling) {
    this.#engine = engine;
    this.#message = message;
    this.#handling = handling;
    this.#owner = { engine, route: message.route, handling };
    this.#job = { route: message.route, messageId: message.id };
  }

  /** Fills `listed`, and tells the broker that this delivery has opened the scope. */
  async list(): Promise<void> {
    const first = (): QueueStepsRequest => ({ ...this.#job, scopeToken: this.#message.delivery.token });
    const steps = paged(this.#engine, queueSteps, this.#job.route, first, this.#handling.cancellation, {
      items: (reply) => reply.steps,
      more: ({ next }) => next !== undefined,
      next: ({ next }) => next,
      cursor: 'after',
    });
    let rank = 0;
    for await (const step of steps) this.listed.set(step.name, { ...step, rank: rank++ });
  }

  /** Returns a step as it is now. For a new step, the broker checks that there is room for its value. */
  async read(name: string): Promise<QueueStep | undefined> {
    const request = { ...this.#job, name };
    const { steps } = await ask(this.#engine, queueSteps, request.route, () => request, this.#handling.cancellation);
    return steps[0];
  }

  /** Returns the bytes of a value, after fetching a large one. */
  async readValue(stored: StoredValue): Promise<Uint8Array> {
    return (await fetchInto(this.#owner, stored, 'value', this.#handling.cancellation)).value ?? new Uint8Array();
  }

  /** Returns a step's stored value. */
  async setValue(name: string, returned: Uint8Array): Promise<StoredValue> {
    const request = { ...this.#job, name, value: copyOf(returned, `the value of step ${quote(name)}`) };
    const reply = await storeStep(this.#owner, request, (sent) => this.#setInOrder(sent));
    if (reply.timedOut) throw new Unreplayable(name, flowOtherKindMessage);
    return reply;
  }

  /** Sends one SET_STEP at a time, so that the broker lists the values in this order. An upload delays no other. */
  #setInOrder(request: QueueSetStepRequest): Promise<QueueSetStepReply> {
    const stored = this.#latest.then(() => this.#write(queueSetStep, request));
    this.#latest = stored.catch(() => {});
    return stored;
  }

  /** Stores a step's failure. If the step has another result, it interrupts the delivery, so the next run gets that. */
  async setFailure(name: string, failed: NewFailure, follows: string | undefined): Promise<void> {
    const { token } = this.#message.delivery;
    const { stored } = await this.#fail({ ...this.#job, token, name, failure: failed.failure, follows }, failed.cause);
    if (stored) return;
    const error = failure('handle.stale', `step ${quote(name)} has failed in this run, but has another result`);
    this.#handling.postpone(error);
    throw error;
  }

  /** Sends FAIL_STEP with the causes and the stack trace of what the function threw. */
  #fail(request: QueueFailStepRequest, thrown: unknown): Promise<QueueFailStepReply> {
    if (!this.#handling.traces) return this.#write(queueFailStep, request);
    const diagnosis = diagnosisBeside(this.#engine.latest as Session, encode(queueFailStep, request).length, thrown);
    return this.#write(queueFailStep, { ...request, ...diagnosis });
  }

  #write<Q, A>(op: Operation<Q, A>, request: Q): Promise<A> {
    const send = (): Promise<A> => exchangeUntil(this.#engine, op, request, () => this.#handling.cancellation);
    return this.#engine.operation(op, this.#job.route, send);
  }
}
