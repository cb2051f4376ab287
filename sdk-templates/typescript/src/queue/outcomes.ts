import { Deferred, nextTurn, onAbort, sleep } from '../base/clock.js';
import { failure, isTransient, isUnsent, named } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { Session } from '../core/session.js';
import { retryBackoff } from '../gen/defaults.js';
import { type QueueSettlement, queueSettle } from '../gen/queue.js';
import type { Reporter } from './reporter.js';
import { addTo, batchesOf, reservationEnded, type Settlement, sendSettle } from './settle.js';

/** One SETTLE, which may be sent several times. */
interface Batch {
  readonly route: string;
  readonly settlements: readonly QueueSettlement[];
  readonly madeAt: number;
}

/**
 * Delivers the outcomes of one consumer. Those that are ready together share a SETTLE, which is sent again after a
 * transient error, in whatever session there is then.
 */
export class Outcomes {
  /** Outcomes that are not answered. */
  unsettled = 0;
  readonly #engine: Engine;
  readonly #reporter: Reporter;
  readonly #changed: () => void;
  readonly #ready: Map<string, QueueSettlement[]> = new Map(); // by queue
  readonly #awaited: Map<QueueSettlement, Deferred<void>> = new Map(); // by handlers that chose them
  readonly #unwritten: Set<Batch> = new Set(); // they wait for a session, or for room in it
  readonly #stopping: AbortController = new AbortController();
  #stoppedAt = 0;
  #session: Session | undefined; // of the latest outcome
  #cancelFlush: (() => void) | undefined;

  /** `changed` is called when `unsettled` has fallen or `behind` may have become false. */
  constructor(engine: Engine, reporter: Reporter, changed: () => void) {
    this.#engine = engine;
    this.#reporter = reporter;
    this.#changed = changed;
  }

  /** Whether a flushed SETTLE is still to be written, so that a TAKE would overtake it. */
  get behind(): boolean {
    return this.#unwritten.size > 0;
  }

  /** Sends an outcome with the next flush, at the latest in the next turn of the event loop. */
  add(session: Session, route: string, settlement: Settlement): void {
    this.unsettled++;
    this.#session = session;
    addTo(this.#ready, route, settlement);
    this.#cancelFlush ??= nextTurn(() => this.flush());
  }

  /** Adds an outcome, and returns when it is durable. */
  settle(session: Session, route: string, settlement: QueueSettlement): Promise<void> {
    const answered = new Deferred<void>();
    this.#awaited.set(settlement, answered);
    this.add(session, route, settlement);
    return answered.promise;
  }

  /** Sends the outcomes that are ready. */
  flush(): void {
    if (this.#cancelFlush === undefined) return;
    this.#cancelFlush();
    this.#cancelFlush = undefined;
    const ready = [...this.#ready];
    this.#ready.clear();
    const madeAt = this.#engine.clock.now();
    for (const [route, all] of ready) {
      for (const settlements of batchesOf(this.#session as Session, route, all)) {
        void this.#deliver({ route, settlements, madeAt });
      }
    }
  }

  /** Limits every SETTLE, from now on, to the request timeout. */
  stop(): void {
    if (this.#stopping.signal.aborted) return;
    this.#stoppedAt = this.#engine.clock.now();
    this.#stopping.abort();
  }

  async #deliver(batch: Batch): Promise<void> {
    const { route, settlements } = batch;
    try {
      const stale = await this.#send(batch, undefined).catch((error: unknown) => this.#resend(batch, error));
      this.#answer(settlements, ({ messageId }) => (stale.includes(messageId) ? reservationEnded() : undefined));
    } catch (problem) {
      const error = named('queue.settle', route, problem);
      this.#reporter.report({ name: 'fitz.queue.request_failed', route, error, count: settlements.length });
      this.#answer(settlements, () => error);
    }
    this.#unwritten.delete(batch);
    this.unsettled -= settlements.length;
    this.#changed();
  }

  /** Tells the handlers that wait for one of these settlements. */
  #answer(settlements: readonly QueueSettlement[], errorOf: (settlement: QueueSettlement) => unknown): void {
    if (this.#awaited.size === 0) return;
    for (const settlement of settlements) {
      const answered = this.#awaited.get(settlement);
      if (answered === undefined) continue;
      this.#awaited.delete(settlement);
      const error = errorOf(settlement);
      if (error === undefined) answered.resolve();
      else answered.reject(error);
    }
  }

  /** Makes one attempt, and returns the stale IDs. */
  async #send(batch: Batch, signal: AbortSignal | undefined): Promise<readonly bigint[]> {
    const engine = this.#engine;
    const session = engine.live;
    this.#unwritten.add(batch);
    if (session === undefined) throw failure('handle.stale', 'the session has ended');
    const sent = (): void => {
      this.#unwritten.delete(batch);
      this.#changed();
    };
    const send = () => sendSettle(session, batch.route, batch.settlements, signal, sent);
    const { stale } = await engine.background(queueSettle, batch.route, send);
    return stale;
  }

  /** Repeats a SETTLE that has failed. IDs that an earlier attempt may have settled do not count as stale. */
  async #resend(batch: Batch, first: unknown): Promise<readonly bigint[]> {
    const engine = this.#engine;
    const { signal, end } = this.#patience(batch);
    try {
      for (let error = first, failures = 0; ; ) {
        if (!isUnsent(error)) {
          if (!isTransient(error)) throw error;
          failures++;
          if (engine.live !== undefined) await sleep(engine.clock, engine.delay(retryBackoff, failures - 1), signal);
        }
        this.#unwritten.add(batch);
        while (engine.live === undefined && !signal.aborted) await engine.changed(signal);
        signal.throwIfAborted();
        try {
          const stale = await this.#send(batch, signal);
          return failures === 0 ? stale : [];
        } catch (problem) {
          error = problem;
        }
      }
    } finally {
      end();
    }
  }

  /** Returns a signal that aborts when a SETTLE is to be given up, and what frees it. */
  #patience({ madeAt }: Batch): { signal: AbortSignal; end: () => void } {
    const { clock, life, limits } = this.#engine;
    const patience = new AbortController();
    const late = (): void => patience.abort(failure('request.timeout', 'the outcomes were not delivered in time'));
    let stopTimer = (): void => {};
    const stops = [
      onAbort(life, () => patience.abort(life.reason)),
      onAbort(this.#stopping.signal, () => {
        const leftMs = Math.max(madeAt, this.#stoppedAt) + limits.requestTimeoutMs - clock.now();
        if (leftMs > 0) stopTimer = clock.setTimer(leftMs, late);
        else late();
      }),
      () => stopTimer(),
    ];
    const end = (): void => {
      for (const stop of stops) stop();
    };
    return { signal: patience.signal, end };
  }
}
