import { Deferred, nextTurn, onAbort, orAbort } from '../base/clock.js';
import { codeOf, failure, isTransient, isUnsent, named } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { CallOptions } from '../core/options.js';
import { record, type Session } from '../core/session.js';
import { checkNoOptions, signalOf } from '../core/unknown.js';
import { sdkQueueUnsettledMax } from '../gen/bounds.js';
import { gapBackoff, queueStuckLogIntervalMs } from '../gen/defaults.js';
import type { ConsumeSettings } from '../gen/options.js';
import { cancel } from '../gen/session.js';
import { Alarm } from './alarm.js';
import { checkConsumer } from './consumer_check.js';
import { FlowCommons } from './flow_commons.js';
import type { Job, QueueHandler } from './job.js';
import { Outcomes } from './outcomes.js';
import { longestWaitMs, queueReceive, take } from './receive.js';
import { Reporter } from './reporter.js';
import { ReservationTime } from './reservation.js';
import { seesSignal } from './sees_signal.js';
import { QueueService, type RecallKind, type Serving } from './service.js';
import { Slots } from './slots.js';

/** A TAKE in flight. */
interface PendingTake {
  readonly session: Session;
  /** Its correlation ID, or 0 if it is not to be cancelled. */
  label: number;
  /** The jobs that were cancelled since it was sent, because their recall can overtake its reply. */
  recalled?: Set<bigint>;
}

/** Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed. */
export class QueueConsumer implements AsyncDisposable {
  readonly #engine: Engine;
  readonly #selector: string;
  readonly #settings: ConsumeSettings;
  readonly #outcomes: Outcomes;
  readonly #reporter: Reporter;
  readonly #reservation: ReservationTime;
  readonly #alarm: Alarm;
  readonly #slots: Slots;
  readonly #stopped: Deferred<void> = new Deferred();
  readonly #waiting: Set<() => void> = new Set(); // they look whether their condition holds
  #ended: Promise<void> = this.#stopped.promise;
  #state: 'starting' | 'running' | 'stopped' = 'starting';
  #returned = false; // by `start`, whose caller gets any earlier error
  #error: unknown; // that has stopped it
  #request: PendingTake | undefined;
  #asking = false; // a microtask will call #ask
  #failures = 0; // of TAKEs in a row
  #askAt = 0; // the end of their backoff
  #stuckReportAt: number = Number.NEGATIVE_INFINITY; // the earliest next one
  #stuck = false; // it has stopped for that, and waits for no handler

  /** @internal */
  constructor(engine: Engine, selector: string, handler: QueueHandler, settings: ConsumeSettings) {
    const advance = (): void => this.#advance();
    const reporter = new Reporter(engine);
    const reservation = new ReservationTime(settings.reservationMs, reporter);
    const outcomes = new Outcomes(engine, reporter, () => this.#changed());
    const alarm = new Alarm(engine.clock, () => this.#ring());
    const terms = { handler, signalled: seesSignal(handler), settings, reservation };
    const paused = (route: string, group: string): void => this.#slots.releasePaused(route, group);
    const forFlows = { isStopped: () => this.#state === 'stopped', flows: new FlowCommons() };
    const shop = { engine, ...terms, ...forFlows, outcomes, reporter, alarm, paused, overdue: new Set<Job>() };
    this.#engine = engine;
    this.#selector = selector;
    this.#settings = settings;
    this.#outcomes = outcomes;
    this.#reporter = reporter;
    this.#reservation = reservation;
    this.#alarm = alarm;
    this.#slots = new Slots(shop, advance);
  }

  /** Sends the first TAKE, which does not wait, and fails with its error. @internal */
  async start(signal: AbortSignal | undefined): Promise<this> {
    this.#enlist();
    try {
      await this.#takeFirst(signal);
    } catch (error) {
      this.#stop();
      throw error;
    }
    nextTurn(() => {
      // Only now, because a handler may use what `consume` returns.
      if (this.#state === 'starting') this.#state = 'running';
      this.#advance();
    });
    this.#returned = true;
    return this;
  }

  /**
   * Runs a task in the background, whose signal aborts when the consumer takes nothing more. The task can report a
   * failed request, and an error that it throws stops the consumer.
   * @internal
   */
  accompany(task: (signal: AbortSignal, report: (error: unknown) => void) => Promise<void>): void {
    if (this.#state === 'stopped') return;
    const taking = new AbortController();
    void this.#stopped.promise.then(() => taking.abort());
    task(taking.signal, (error) => this.#reportFailure(error)).catch((error: unknown) => {
      if (this.#state !== 'stopped') this.#fail(error);
    });
  }

  /** Reports in the background for as long as no stream consumer feeds the queue. @internal */
  expectStreamConsumer(): void {
    this.accompany((signal) => checkConsumer(this.#engine, this.#selector, this.#reporter, signal));
  }

  /** Makes the consumer one of the client's consumers, for as long as it can hold a message. */
  #enlist(): void {
    const engine = this.#engine;
    const stop = (): void => {
      const { expired, platform } = engine;
      if (expired !== undefined && this.#returned && this.#state !== 'stopped') platform.unobserved?.add(expired);
      this.#stop(expired ?? failure('conn.closed', 'the client was closed'));
    };
    const serving: Serving = {
      sessionChanged: () => this.#sessionChanged(),
      recall: (ids, kind) => this.#recall(ids, kind),
      retire: () => this.#retire(),
      drain: () => {
        stop();
        return this.#ended;
      },
      close: () => {
        stop();
        return this.#releaseAll();
      },
    };
    const { consumers } = engine.service(QueueService);
    consumers.add(serving);
    const stopSignal = onAbort(engine.life, () => this.#changed());
    // A handler that is stuck does not outlast the client.
    const finished = (): boolean =>
      engine.life.aborted || ((this.#slots.running.size === 0 || this.#stuck) && this.#settled);
    this.#ended = this.#stopped.promise.then(() => this.#until(finished));
    void this.#ended.then(async () => {
      this.#alarm.close();
      this.#reporter.flush();
      await this.#until(() => engine.life.aborted || this.#idle);
      stopSignal();
      consumers.delete(serving);
    });
  }

  // Taking.

  async #takeFirst(signal: AbortSignal | undefined): Promise<void> {
    for (let answered = false; !answered && this.#state === 'starting'; ) {
      const session = await this.#engine.ready(signal);
      if (this.#state !== 'starting') break;
      try {
        await orAbort(this.#take(session, 0), signal);
        answered = true;
      } catch (error) {
        if (!isUnsent(error)) throw error;
      }
    }
    if (this.#state === 'stopped') throw this.#error;
  }

  /** Sends the next TAKE, if there is room for its messages. */
  #ask(): void {
    const engine = this.#engine;
    const session = engine.usable;
    if (this.#state !== 'running' || this.#request !== undefined || !session?.taking) return;
    if (this.#outcomes.unsettled >= sdkQueueUnsettledMax || this.#slots.wanted === 0) return;
    if (this.#failures > 0 && engine.clock.now() < this.#askAt) return this.#alarm.set(this.#askAt);
    this.#outcomes.flush();
    if (this.#outcomes.behind) return;
    void engine.background(queueReceive, this.#selector, () => this.#take(session, longestWaitMs)).catch(() => {});
  }

  /** Sends one TAKE, and buffers its messages. */
  async #take(session: Session, waitMs: number): Promise<void> {
    const request: PendingTake = { session, label: 0 };
    this.#request = request;
    const labelled = (label: number): void => {
      if (waitMs > 0) request.label = label;
    };
    const count = Math.max(this.#slots.wanted, 1);
    try {
      const [reservationMs, { attachments }] = [this.#reservation.ms, this.#settings];
      const taking = { count, waitMs, reservationMs, settles: true, attachments, labelled };
      const { messages, reservedAt } = await take(session, this.#selector, taking);
      const arrivedAt = this.#engine.clock.now();
      for (const message of messages)
        this.#slots.put({ session, message, reservedMs: reservationMs, reservedAt, arrivedAt });
      if (request.recalled !== undefined) this.#slots.recall(request.recalled, 'cancelled');
      if (session.over !== undefined) this.#slots.releaseLost();
      if (this.#state === 'stopped' || !session.taking) this.#slots.releaseBuffer();
      this.#failures = 0;
    } catch (error) {
      if (this.#state === 'running' && session.taking) this.#takeFailed(session, error);
      throw error;
    } finally {
      this.#request = undefined;
      this.#advance();
    }
  }

  #takeFailed(session: Session, error: unknown): void {
    if (isUnsent(error)) return;
    const engine = this.#engine;
    const code = codeOf(error);
    const fixable = code === 'queue.unauthorized' || code === 'queue.bad_request'; // by an operator
    if (!isTransient(error) && !fixable) return this.#fail(error);
    this.#reportFailure(error);
    if (session.over !== undefined) return; // reconnecting has its own backoff
    this.#askAt = engine.clock.now() + engine.delay(gapBackoff, this.#failures);
    this.#failures++;
  }

  #reportFailure(error: unknown): void {
    this.#reporter.report({ name: 'fitz.queue.request_failed', route: this.#selector, error });
  }

  /** Cancels the TAKE, releases the buffer and ends stays. The answer still arrives, and `#take` releases its messages. */
  #withdraw(): void {
    const request = this.#request;
    if (request?.label && request.session.over === undefined) {
      request.session.tell(record(cancel, { correlationId: BigInt(request.label) }));
      request.label = 0;
    }
    this.#slots.releaseBuffer();
    for (const job of this.#slots.running) job.endStay();
  }

  // What drives it.

  /** Starts the handlers that can start, and looks what else follows. */
  #advance(): void {
    if (this.#state === 'running') this.#slots.fill();
    this.#changed();
  }

  #changed(): void {
    for (const look of this.#waiting) look();
    if (this.#asking || this.#request !== undefined) return;
    this.#asking = true;
    // Later, so that handlers that end together share a SETTLE and a TAKE.
    void Promise.resolve().then(() => {
      this.#asking = false;
      this.#ask();
    });
  }

  #ring(): void {
    const now = this.#engine.clock.now();
    for (const job of this.#slots.running) job.look(now);
    if (this.#slots.stuck && !this.#stuck) this.#reportStuck(now);
    this.#advance();
  }

  #reportStuck(now: number): void {
    const { concurrency: count, stopWhenStuck } = this.#settings;
    if (stopWhenStuck) {
      this.#stuck = true;
      return this.#fail(failure('consumer.stuck', 'every handler is still running after its timeout'));
    }
    if (now >= this.#stuckReportAt) {
      this.#stuckReportAt = now + queueStuckLogIntervalMs;
      this.#reporter.report({ name: 'fitz.queue.stuck', route: this.#selector, count });
    }
    this.#alarm.set(this.#stuckReportAt);
  }

  #sessionChanged(): void {
    const now = this.#engine.clock.now();
    this.#slots.releaseLost();
    for (const job of this.#slots.running) job.sessionChanged(now);
    this.#changed();
  }

  #recall(ids: ReadonlySet<bigint>, kind: RecallKind): void {
    const request = this.#request;
    // Beyond the limit, a job's first KEEP finds it cancelled.
    if (kind === 'cancelled' && request !== undefined && (request.recalled?.size ?? 0) < sdkQueueUnsettledMax) {
      request.recalled ??= new Set();
      for (const id of ids) request.recalled.add(id);
    }
    this.#slots.recall(ids, kind);
    this.#changed();
  }

  #until(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const look = (): void => {
        if (!holds()) return;
        this.#waiting.delete(look);
        resolve();
      };
      this.#waiting.add(look);
      look();
    });
  }

  get #settled(): boolean {
    return this.#outcomes.unsettled === 0;
  }

  /** Whether no TAKE and no SETTLE is unanswered. */
  get #idle(): boolean {
    return this.#request === undefined && this.#settled;
  }

  // Ending.

  /** Prepares for the end of a session that the broker has announced, so that the handlers can run on. */
  async #retire(): Promise<void> {
    const session = this.#engine.live;
    this.#withdraw();
    await Promise.all([...this.#slots.running].map((job) => job.keep()));
    await this.#until(() => this.#idle || session?.over !== undefined);
  }

  /** Stops the consumer for good with an error, also while it drains. */
  #fail(problem: unknown): void {
    const error = named('queue.receive', this.#selector, problem);
    const { unobserved } = this.#engine.platform;
    unobserved?.delete(this.#error); // `wait` rejects only with the latest
    unobserved?.add(error);
    this.#stop();
    this.#error = error;
    this.#reporter.report({ name: 'fitz.queue.consumer_failed', route: this.#selector, error });
    this.#engine.service(QueueService).consumerFailed.abort(error);
  }

  #stop(error?: unknown): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    this.#error = error;
    this.#withdraw();
    this.#outcomes.stop();
    this.#stopped.resolve();
  }

  /** Cancels the handlers of a client that is closing, and releases every message, also those of stuck handlers. */
  async #releaseAll(): Promise<void> {
    await this.close();
    if (this.#slots.running.size > 0) await new Promise<void>(nextTurn); // for handlers that end with their signal
    for (const job of this.#slots.running) job.release();
    this.#outcomes.flush();
    await this.#until(() => this.#idle);
  }

  /**
   * Waits until the consumer has ended, after `drain` or `close`: its handlers have returned, and the broker has their
   * outcomes. It rejects with the error that has ended the consumer, or with `conn.closed` when the end of the client
   * has, or with `auth.rejected` when the client's JWT has expired for good. A closed client waits for no handler.
   *
   * If a consumer fails and neither this call, `drain` nor `runUntilSignal` reports it, a Node process exits with code 1
   * when it ends, unless the program has set a code.
   */
  async wait(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    await orAbort(this.#ended, signal);
    if (this.#error === undefined) return;
    this.#engine.platform.unobserved?.delete(this.#error);
    throw named('queue.receive', this.#selector, this.#error);
  }

  /**
   * Ends the consumer in order: it takes no more messages, releases the prefetched ones, and lets its handlers finish.
   * It settles like `wait`. When the signal aborts first, the handlers continue until `close`.
   */
  async drain(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    this.#stop();
    await this.wait({ signal });
  }

  /**
   * Ends the consumer at once: its handlers are cancelled, and their messages are released without using an attempt.
   * It does not wait for them.
   */
  close(): Promise<void>;
  async close(options?: object): Promise<void> {
    checkNoOptions(options);
    this.#stop();
    for (const job of this.#slots.running) job.close();
  }

  /** Drains the consumer. What has ended it before is left to `wait`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#stop();
    return this.#ended;
  }
}
