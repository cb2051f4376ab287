// The requests that read and write the steps of a flow.

import { codeOf, failure } from '../base/failures.js';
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
  type QueueStepCall,
  type QueueStepsRequest,
  queueFailStep,
  queueSetStep,
  queueSteps,
} from '../gen/queue.js';
import { Capability } from '../gen/session.js';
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

/** Sends a request, without its entry if the session has no journal. The session can change before it is sent. */
export async function withEntry<Q extends { readonly call?: QueueStepCall | undefined }, A>(
  engine: Engine,
  request: Q,
  send: (request: Q) => Promise<A>,
): Promise<A> {
  try {
    if (engine.offers(Capability.flowJournal)) return await send(request);
  } catch (error) {
    if (request.call === undefined || codeOf(error) !== 'conn.unsupported') throw error;
  }
  return await send({ ...request, call: undefined });
}

/** Reports whether an error says that the delivery's reservation has ended. */
export function isStale(error: unknown): boolean {
  return codeOf(error) === 'queue.inflight_expired' || codeOf(error) === 'queue.message_not_found';
}

export class FlowStore {
  readonly listed: Map<string, ListedStep> = new Map();
  /** The steps whose functions are being tried. */
  readonly running: Set<string> = new Set();
  /** The entries of the calls that have come to their functions. Every request for such a step carries its entry. */
  readonly entries: Map<string, QueueStepCall> = new Map();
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

  /** Fills `listed`, tells the broker that the scope is open, and returns the run's extra patience in ms. */
  async list(): Promise<number> {
    let extraPatienceMs = 0;
    const first = (): QueueStepsRequest => ({ ...this.#job, scopeToken: this.#message.delivery.token });
    const steps = paged(this.#engine, queueSteps, this.#job.route, first, this.#handling.cancellation, {
      items: (reply) => {
        extraPatienceMs = Math.max(extraPatienceMs, Number(reply.extraPatience ?? 0));
        return reply.steps;
      },
      more: ({ next }) => next !== undefined,
      next: ({ next }) => next,
      cursor: 'after',
    });
    let rank = 0;
    for await (const step of steps) this.listed.set(step.name, { ...step, rank: rank++ });
    return extraPatienceMs;
  }

  /** Returns a step as it is now. For a new step, the broker checks that there is room for its value. */
  async read(name: string): Promise<QueueStep | undefined> {
    const { steps } = await withEntry(this.#engine, { name, call: this.entries.get(name) }, ({ call }) => {
      const request = { ...this.#job, name, call, scopeToken: call && this.#message.delivery.token };
      return ask(this.#engine, queueSteps, request.route, () => request, this.#handling.cancellation);
    });
    return steps[0];
  }

  /** Sends the entries of running functions in a new session, because a failover may have lost them. */
  resendEntries(): void {
    if (!this.#engine.usable?.offers(Capability.flowJournal)) return;
    // After an error the step's result still carries its entry, and renewals notice a reservation that has ended.
    for (const name of this.running) if (this.entries.has(name)) this.read(name).catch(() => {});
  }

  /** Returns the bytes of a value, after fetching a large one. */
  async readValue(stored: StoredValue): Promise<Uint8Array> {
    return (await fetchInto(this.#owner, stored, 'value', this.#handling.cancellation)).value ?? new Uint8Array();
  }

  /** Returns a step's stored value. */
  async setValue(name: string, returned: Uint8Array): Promise<StoredValue> {
    const value = copyOf(returned, `the value of step ${quote(name)}`);
    const request = { ...this.#job, name, value, call: this.entries.get(name) };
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
    const request = { ...this.#job, token, name, failure: failed.failure, follows, call: this.entries.get(name) };
    const { stored } = await this.#fail(request, failed.cause);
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

  #write<Q extends QueueSetStepRequest | QueueFailStepRequest, A>(op: Operation<Q, A>, request: Q): Promise<A> {
    const send = (sent: Q): Promise<A> => exchangeUntil(this.#engine, op, sent, () => this.#handling.cancellation);
    return this.#engine.operation(op, this.#job.route, () => withEntry(this.#engine, request, send));
  }
}
