// The requests that read and write the steps of a flow.

import { codeOf, failure, named, violation } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Engine } from '../core/engine.js';
import { ask, copyOf } from '../core/method.js';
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
  type QueueStepsReply,
  type QueueStepsRequest,
  queueFailStep,
  queueSetStep,
  queueSteps,
} from '../gen/queue.js';
import { Capability } from '../gen/session.js';
import type { Valued } from '../transfer/values.js';
import { Unreplayable } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';
import { OrderedWrites } from './flow_writes.js';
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

/** The fields that a session without the journal must not send. */
const noJournal = {
  call: undefined,
  generation: undefined,
  shield: undefined,
  stopping: undefined,
  scopeToken: undefined,
};

/** Sends a request, without those fields if the session has no journal. The session can change before it is sent. */
export async function withJournal<Q extends object, A>(
  engine: Engine,
  request: Q,
  send: (request: Q) => Promise<A>,
): Promise<A> {
  try {
    if (engine.offers(Capability.flowJournal)) return await send(request);
  } catch (error) {
    if (codeOf(error) !== 'conn.unsupported') throw error;
  }
  return await send({ ...request, ...noJournal });
}

/** What a read says about the function that follows it. */
export type ReadFlags = Pick<QueueStepsRequest, 'shield' | 'stopping'>;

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
  /** One more than the number of the job's restarts. It is undefined without the journal. */
  generation: bigint | undefined;
  readonly #shielded: Set<string> = new Set(); // the steps that were read with `shield`
  readonly #engine: Engine;
  readonly #message: QueueMessage;
  readonly #handling: Handling;
  readonly #owner: ValueOwner;
  readonly #job: { readonly route: string; readonly messageId: bigint };
  readonly #values: OrderedWrites<QueueSetStepRequest, QueueSetStepReply>;

  constructor(engine: Engine, message: QueueMessage, handling: Handling) {
    this.#engine = engine;
    this.#message = message;
    this.#handling = handling;
    this.#owner = { engine, route: message.route, handling };
    this.#job = { route: message.route, messageId: message.id };
    this.#values = new OrderedWrites(engine, {
      once: (session, request) =>
        session.exchange(queueSetStep, session.offers(Capability.flowJournal) ? request : { ...request, ...noJournal }),
      untilAnswered: (request, timedOut) =>
        withJournal(engine, request, (sent) =>
          exchangeUntil(engine, queueSetStep, sent, () => handling.cancellation, timedOut),
        ),
    });
  }

  /** Fills `listed`, tells the broker that the scope is open, and returns the run's extra patience in ms. */
  async list(): Promise<number> {
    const scopeToken = this.#message.delivery.token;
    let extraPatienceMs = 0;
    for (let after: string | undefined; ; ) {
      const reply = await this.#ask({ ...this.#job, scopeToken, after });
      extraPatienceMs = Math.max(extraPatienceMs, Number(reply.extraPatience ?? 0));
      this.generation ??= reply.generation;
      for (const step of reply.steps) this.listed.set(step.name, { ...step, rank: this.listed.size });
      if (reply.next === undefined) return extraPatienceMs;
      if (reply.next === '' || reply.next === after) {
        throw named('queue.steps', this.#job.route, violation('the page cursor does not advance'));
      }
      after = reply.next;
    }
  }

  /** Reads a step as it is now. For a new step, the broker checks that there is room for its value. */
  read(name: string, { shield, stopping }: ReadFlags): Promise<QueueStepsReply> {
    if (shield) this.#shielded.add(name);
    const [call, scopeToken] = [this.entries.get(name), this.#message.delivery.token];
    const { route, messageId } = this.#job;
    const request = { route, messageId, name, call, scopeToken, shield, stopping };
    return withJournal(this.#engine, request, (sent) => this.#ask(sent));
  }

  /** Reads a step whose function has begun. It adds no `shield`, which would keep a cancel from the step's children. */
  readAgain(name: string): Promise<QueueStepsReply> {
    return this.read(name, { shield: this.#shielded.has(name) || undefined });
  }

  #ask(request: QueueStepsRequest): Promise<QueueStepsReply> {
    return ask(this.#engine, queueSteps, request.route, () => request, this.#handling.cancellation);
  }

  /** Sends the entries of running functions in a new session, because a failover may have lost them. */
  resendEntries(): void {
    if (!this.#engine.usable?.offers(Capability.flowJournal)) return;
    // After an error the step's result still carries its entry, and renewals notice a reservation that has ended.
    for (const name of this.running) if (this.entries.has(name)) this.readAgain(name).catch(() => {});
  }

  /** Returns the bytes of a value, after fetching a large one. */
  async readValue(stored: StoredValue): Promise<Uint8Array> {
    return (await fetchInto(this.#owner, stored, 'value', this.#handling.cancellation)).value ?? new Uint8Array();
  }

  /** Returns a step's stored value. */
  async setValue(name: string, returned: Uint8Array): Promise<StoredValue> {
    const value = copyOf(returned, `the value of step ${quote(name)}`);
    const { route, messageId } = this.#job;
    const request = { route, messageId, name, value, call: this.entries.get(name), generation: this.generation };
    // A large value takes its place in the order after its upload, so that it delays no other.
    const reply = await storeStep(this.#owner, request, (sent) =>
      this.#engine.operation(queueSetStep, route, () => this.#values.write(sent)),
    );
    if (reply.timedOut) throw new Unreplayable(name, flowOtherKindMessage);
    return reply;
  }

  /** Stores a step's failure. If the step has another result, it interrupts the delivery, so the next run gets that. */
  async setFailure(name: string, failed: NewFailure, follows: string | undefined): Promise<void> {
    const { token } = this.#message.delivery;
    const [call, cancelled] = [this.entries.get(name), failed.cancelled];
    const request = { ...this.#job, token, name, failure: failed.failure, follows, call, cancelled };
    const { stored } = await this.#fail(request, failed.cause);
    if (stored) return;
    const error = failure('handle.stale', `step ${quote(name)} has failed in this run, but has another result`);
    this.#handling.postpone(error);
    throw error;
  }

  /** Sends FAIL_STEP with the causes and the stack trace of what the function threw. */
  #fail(request: QueueFailStepRequest, thrown: unknown): Promise<QueueFailStepReply> {
    if (!this.#handling.traces || request.cancelled) return this.#sendFailure(request);
    const diagnosis = diagnosisBeside(this.#engine.latest as Session, encode(queueFailStep, request).length, thrown);
    return this.#sendFailure({ ...request, ...diagnosis });
  }

  #sendFailure(request: QueueFailStepRequest): Promise<QueueFailStepReply> {
    const engine = this.#engine;
    const send = (sent: QueueFailStepRequest): Promise<QueueFailStepReply> =>
      exchangeUntil(engine, queueFailStep, sent, () => this.#handling.cancellation);
    return engine.operation(queueFailStep, this.#job.route, () => withJournal(engine, request, send));
  }
}
