// Reads the children of a flow's steps. A replay gets those of many closed steps with one request.

import type { Engine } from '../core/engine.js';
import { ask } from '../core/method.js';
import { queueStepResults, type QueueStepJob as WireStepJob } from '../gen/queue.js';
import { decodeQueueStepJob, type QueueStepJob } from '../gen/queue_methods.js';
import { Capability } from '../gen/session.js';
import type { QueueMessage } from './message.js';

type Child = QueueStepJob<Uint8Array>;

export class FlowResults {
  readonly #engine: Engine;
  readonly #message: QueueMessage;
  readonly #kept: Map<string, readonly WireStepJob[]> = new Map(); // by step

  constructor(engine: Engine, message: QueueMessage) {
    this.#engine = engine;
    this.#message = message;
  }

  /** Returns a step's children. `closed` says whether the scope's listing shows that they can no longer change. */
  async read(step: string, closed: boolean, signal: AbortSignal): Promise<Iterable<Child> | AsyncIterable<Child>> {
    const engine = this.#engine;
    if (closed && !this.#kept.has(step) && engine.offers(Capability.flowJournal)) await this.#readFrom(step, signal);
    const kept = closed ? this.#kept.get(step) : undefined;
    // A program may change the bytes that it gets.
    const decode = (job: WireStepJob): Child =>
      decodeQueueStepJob(engine, { ...job, result: new Uint8Array(job.result) });
    return kept?.map(decode) ?? this.#message.results(step, { signal });
  }

  async #readFrom(name: string, signal: AbortSignal): Promise<void> {
    const { route, id: messageId } = this.#message;
    const { steps, jobs } = await ask(
      this.#engine,
      queueStepResults,
      route,
      () => ({ route, messageId, name }),
      signal,
    );
    let start = 0;
    for (const step of steps) {
      this.#kept.set(step.name, jobs.slice(start, start + step.jobs));
      start += step.jobs;
    }
  }
}
