import { atMost, Deferred, orAbort, sleep } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed, codeOf, failure, invalid, isTransient, isUnsent, named, ownRefusal } from '../base/failures.js';
import type { OperationInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { bigintOf } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import type { Follow, Session } from '../core/session.js';
import { signalOf } from '../core/unknown.js';
import { windowOf } from '../core/window.js';
import { type Level, levelOf } from '../durable/levels.js';
import { checkOwnKey } from '../durable/own_key.js';
import { injectedHeaders, withHeaders } from '../durable/propagation.js';
import { draftOf } from '../durable/sending.js';
import { queueKeyMs } from '../gen/bounds.js';
import { CommitLevel, commitSync } from '../gen/commit.js';
import { retryBackoff } from '../gen/defaults.js';
import { checkOutboxOptions, type OutboxOptions, type OutboxSettings } from '../gen/options.js';
import { encodeQueueEntry, type QueueEntry } from '../gen/queue_methods.js';
import { uploadLargeBodies } from '../transfer/bodies.js';
import { type Batch, type Held, OutboxBatches, outboxRequest } from './outbox_batches.js';
import { Reporter } from './reporter.js';
import { type Outgoing, QueueService } from './service.js';

/** What has become of the messages of an outbox since it was made. */
export interface OutboxCounts {
  /** Messages that have reached the level `stored` or `replicated`. */
  readonly stored: number;
  /** Messages that have reached the level `accepted`, in an outbox of that level. */
  readonly accepted: number;
  /** Messages that were sent, and may or may not be in the queue. */
  readonly unknown: number;
  /** Messages that are not in the queue, because the outbox ended first. */
  readonly unsent: number;
  /** Messages that were discarded because the outbox was full. */
  readonly dropped: number;
  /**
   * Messages that were sent again after a long outage, and may be in the queue twice. They also have one of the other
   * counts.
   */
  readonly resent: number;
}

/** A first batch is not resent after this long. Once the broker has forgotten its key, it would be stored twice. */
const resendMs = queueKeyMs - 10_000;

/** A key that was unused for this long is replaced, because it could expire during a short outage. */
const keyIdleMs = queueKeyMs / 4;

/** Reports whether a later round may succeed. */
function isPassing(error: unknown): boolean {
  const code = codeOf(error);
  if (code === 'conn.unsupported') return false;
  const storing = code?.endsWith('.backend_error') || code === 'attachment.not_found';
  return storing || isTransient(error) || isUnsent(error);
}

/**
 * Reports whether a rejection shows that a batch is not stored, and that a smaller one may fit. The broker checks a
 * queue's limits after the key, but says that it is busy, with the same code, before.
 */
function isTooLarge({ request, doubtfulSince }: Batch, { code, text }: FitzError): boolean {
  if (code !== 'queue.full' || request.entries.length === 1) return false;
  return doubtfulSince === undefined || /^queue_(depth|bytes|index_bytes)_max/.test(text);
}

/**
 * Sends messages to one queue in the background, in order, across reconnects and broker restarts. Only a long outage
 * can cause duplicates: see `inDoubt`. It holds each message in memory until that has reached the outbox's level.
 * Closing the client sends those within the close timeout, and rejects with `outbox.abandoned` if messages remain or an
 * error has ended the outbox. `drain` waits for longer, and returns such messages as counts instead.
 */
export class Outbox {
  readonly #engine: Engine;
  readonly #queues: QueueService;
  readonly #route: string;
  readonly #settings: OutboxSettings;
  readonly #reporter: Reporter;
  readonly #level: CommitLevel;
  readonly #batches: OutboxBatches;
  readonly #counts = { stored: 0, accepted: 0, unknown: 0, unsent: 0, dropped: 0, resent: 0 };
  readonly #life: AbortController = new AbortController(); // its reason is why the outbox has ended
  readonly #waiting: Set<() => void> = new Set(); // they look whether their condition holds
  #sending = false;
  #rekeyAt = Infinity;
  #sealed: unknown; // why it takes no more messages
  #accepted = 0; // the number of the newest message that the broker has accepted
  #reached = 0; // the same for the outbox's level
  #doubted = 0; // the newest that may have been stored under an earlier key, or when the outbox ended
  #lost: { readonly first: number; readonly last: number } | undefined; // spans the unknown ones, while it ran

  /** @internal */
  constructor(engine: Engine, route: string, options: OutboxOptions) {
    this.#settings = checkOutboxOptions(options);
    this.#engine = engine;
    this.#queues = engine.service(QueueService);
    this.#reporter = new Reporter(engine);
    this.#route = route;
    this.#level = levelOf(this.#settings.level);
    this.#batches = new OutboxBatches(route);
  }

  /**
   * Copies a message into the outbox and returns its number, from 1, without waiting for the broker. It returns `0n` if
   * the message was dropped.
   */
  put(body: Uint8Array | string, options: CallOptions = {}): Promise<bigint> {
    return this.putEntry({ body }, options);
  }

  /**
   * Works like `put` for a message with options. It rejects with `config.invalid` if the broker would reject them, and
   * uses the client's clock to check `runAt`. A message whose unique key is taken counts as stored. If it is the key of
   * the calling handler's job, the call rejects with `job.own_key`.
   */
  putEntry(entry: QueueEntry, options: CallOptions = {}): Promise<bigint> {
    const engine = this.#engine;
    return engine.operation(outboxRequest, this.#route, async (info) => {
      const signal = signalOf(options, 'the entry of putEntry');
      engine.count(info, 1);
      signal?.throwIfAborted();
      this.#checkOpen();
      const message = this.#measure(encodeQueueEntry(entry), info);
      checkOwnKey(engine, this.#route, message.entry);
      const number = this.#hasRoom(message) ? this.#add(message) : await this.#overflow(message, signal);
      await windowOf(engine).pace();
      return BigInt(number);
    });
  }

  /** Measures a message with the headers of the hook `inject`, or without them if they do not fit. */
  #measure(entry: Held['entry'], info: OperationInfo): Held {
    const engine = this.#engine;
    const injected = injectedHeaders(engine, info);
    try {
      if (injected.length > 0) return this.#batches.measure(engine, withHeaders(entry, injected));
    } catch (error) {
      if (codeOf(error) !== 'config.invalid') throw error;
    }
    return this.#batches.measure(engine, entry);
  }

  #checkOpen(): void {
    const reason = this.#sealed ?? this.#engine.closed ?? this.#queues.finishing;
    if (reason !== undefined) throw reason;
  }

  #hasRoom({ bytes }: Held): boolean {
    const { size, bytes: held } = this.#batches;
    return size === 0 || (size < this.#settings.maxMessages && held + bytes <= this.#settings.maxBytes);
  }

  #add(message: Held): number {
    const number = this.#batches.add(message);
    if (!this.#sending) void this.#sendAll();
    return number;
  }

  async #overflow(message: Held, signal: AbortSignal | undefined): Promise<number> {
    if (this.#settings.full === 'fail') throw failure('request.overload', 'the outbox is full');
    if (this.#settings.full === 'drop') {
      this.#lose('dropped', 1);
      return 0;
    }
    let number = 0;
    try {
      await this.#until(signal, () => {
        this.#checkOpen();
        if (this.#hasRoom(message)) number = this.#add(message);
        return number > 0;
      });
    } catch (error) {
      if (number === 0) throw error; // otherwise the signal has come too late
    }
    return number;
  }

  /**
   * Waits until a message has reached a level that is not above the outbox's. It rejects with `conn.lost` and the
   * outcome `unknown` if `inDoubt` has dropped the message after a long outage, and with the outbox's error if that
   * ended first.
   */
  async wait(number: bigint, level: Level, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.#engine.operation(outboxRequest, this.#route, async () => {
      const n = Number(bigintOf('number', number));
      if (levelOf(level) > this.#level) throw invalid(`the level ${level} is above that of the outbox`);
      if (n > this.#batches.newest) throw invalid(`the outbox has no message ${n}`);
      if (n === 0) throw failure('request.overload', 'the message was dropped');
      await this.#until(signal, () => {
        if (this.#lost !== undefined && n >= this.#lost.first && n <= this.#lost.last) {
          throw failure('conn.lost', 'the broker has forgotten whether it has the message');
        }
        if (n <= (level === 'accepted' ? this.#accepted : this.#reached)) return true;
        const { signal: life } = this.#life;
        if (n <= this.#doubted && life.reason instanceof FitzError) throw changed(life.reason, { outcome: 'unknown' });
        life.throwIfAborted();
        return false;
      });
    });
  }

  /**
   * Takes no more messages, waits until all have reached the outbox's level, and returns the counts. After the timeout
   * it abandons the rest, which are counted as unknown or unsent. Without a timeout it outwaits any outage.
   */
  async drain(timeoutMs?: number): Promise<OutboxCounts> {
    if (timeoutMs !== undefined && (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs))) {
      throw named('queue.outbox', this.#route, invalid('timeoutMs must be a number'));
    }
    const drained = failure('handle.stale', 'the outbox was drained');
    const empty = this.#seal(drained);
    if (timeoutMs === undefined) await empty;
    else if (timeoutMs > 0) await atMost(this.#engine.clock, timeoutMs, empty);
    this.#end(drained);
    this.#queues.forgetAbandoned(this);
    return { ...this.#counts };
  }

  /** Lets `put` fail, and waits until the outbox is empty. */
  #seal(reason: unknown): Promise<void> {
    this.#sealed ??= reason;
    this.#changed();
    return this.#until(undefined, () => this.#batches.size === 0);
  }

  /** Waits until a function returns true or throws. It is called again after every change. */
  async #until(signal: AbortSignal | undefined, holds: () => boolean): Promise<void> {
    const done = new Deferred<void>();
    const look = (): void => {
      try {
        if (!holds()) return;
        done.resolve();
      } catch (error) {
        done.reject(error);
      }
      this.#waiting.delete(look);
    };
    this.#waiting.add(look);
    look();
    try {
      await orAbort(done.promise, signal);
    } finally {
      this.#waiting.delete(look);
    }
  }

  #changed(): void {
    for (const look of this.#waiting) look();
  }

  #lose(how: 'unknown' | 'unsent' | 'dropped', count: number): void {
    this.#counts[how] += count;
    this.#queues.outboxLosses[how] += count;
  }

  #report(
    name: 'fitz.outbox.abandoned' | 'fitz.outbox.resent' | 'fitz.queue.request_failed',
    count: number,
    error: unknown,
  ): void {
    if (count > 0) this.#reporter.report({ name, route: this.#route, count, error });
  }

  /** Gives up all messages. */
  #end(reason: unknown): void {
    if (this.#life.signal.aborted) return;
    const batches = this.#batches;
    this.#sealed ??= reason;
    this.#doubted = Math.max(this.#doubted, batches.doubtful);
    this.#reporter.flush();
    this.#report('fitz.outbox.abandoned', batches.size, reason);
    this.#queues.noteAbandoned(this, this.#route, batches.size, reason);
    this.#life.abort(reason);
    this.#lose('unknown', batches.forget(this.#doubted));
    this.#lose('unsent', batches.forget(batches.newest));
    this.#changed();
  }

  // Sending.

  /** Runs rounds for as long as the outbox holds messages. */
  async #sendAll(): Promise<void> {
    const engine = this.#engine;
    const { signal } = this.#life;
    const outgoing: Outgoing = {
      size: () => this.#batches.size,
      drain: (reason) => this.#seal(reason),
      close: (reason) => this.#end(reason),
    };
    this.#sending = true;
    this.#queues.outboxes.add(outgoing);
    await undefined; // so that the puts of one turn share a request
    for (let failures = 0; this.#batches.size > 0; ) {
      const { gone } = this.#batches;
      try {
        await this.#round(signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted) break;
        const gap = codeOf(error) === 'queue.sequence_gap';
        if (gap && this.#rekey(error)) continue;
        if (this.#batches.gone > gone) failures = 0;
        if (!gap && !isPassing(error)) this.#fail(error);
        else if (failures > 0) this.#report('fitz.queue.request_failed', this.#batches.size, error);
        await sleep(engine.clock, engine.delay(retryBackoff, failures), signal).catch(() => {});
        failures++;
      }
    }
    this.#queues.outboxes.delete(outgoing);
    this.#sending = false;
  }

  /** Sends the messages that are held, then one SYNC, in one session. */
  async #round(signal: AbortSignal): Promise<void> {
    const [engine, batches] = [this.#engine, this.#batches];
    while (engine.usable === undefined) {
      await engine.changed(signal);
      signal.throwIfAborted();
    }
    const session = engine.usable;
    if (engine.clock.now() > this.#rekeyAt && batches.doubtful === batches.gone) {
      this.#rekeyAt = Infinity;
      batches.rekey();
    }
    const { newest } = batches;
    let accepted = 0;
    try {
      for (let i = 0; accepted < newest; ) {
        const batch = batches.formed[i] ?? batches.form(session, newest);
        if (!(await this.#send(session, batch, signal))) continue;
        i++;
        accepted = batch.last;
        this.#accepted = Math.max(this.#accepted, accepted);
        this.#changed();
      }
      batches.grow();
    } finally {
      if (accepted > 0) await this.#confirm(session, accepted, signal);
    }
  }

  /** A closing client queues no ordinary request, so its flush goes with those that free reservations. */
  get #lane(): Follow {
    return { priority: this.#engine.closed !== undefined };
  }

  /** Returns false if the batch was too large for the queue, and has been halved. */
  async #send(session: Session, batch: Batch, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#engine;
    const { request, doubtfulSince, large } = batch;
    const uploaded = large ? await uploadLargeBodies(this.#engine, draftOf(outboxRequest, request), signal) : request;
    signal.throwIfAborted();
    if (request.sequence === 0n && clock.now() - (doubtfulSince ?? Infinity) > resendMs) {
      throw ownRefusal('queue.sequence_gap', 'the broker may have forgotten the key');
    }
    batch.doubtfulSince ??= clock.now();
    try {
      await session.exchange(outboxRequest, uploaded, signal, this.#lane);
    } catch (error) {
      if (signal.aborted || !(error instanceof FitzError) || error.outcome !== 'rejected') throw error;
      batch.doubtfulSince = doubtfulSince;
      if (!isTooLarge(batch, error)) throw error;
      this.#batches.halve(batch);
      return false;
    }
    signal.throwIfAborted();
    return true;
  }

  /** Waits until the messages up to a number have reached the level, and forgets them. */
  async #confirm(session: Session, upTo: number, signal: AbortSignal): Promise<void> {
    const level = this.#level;
    if (level !== CommitLevel.accepted) {
      await session.exchange(
        { ...commitSync, name: outboxRequest.name, subject: () => this.#route },
        { level },
        signal,
        this.#lane,
      );
    }
    signal.throwIfAborted();
    this.#counts[level === CommitLevel.accepted ? 'accepted' : 'stored'] += this.#batches.forget(upTo);
    this.#reached = upTo;
    this.#rekeyAt = this.#engine.clock.now() + keyIdleMs;
    this.#changed();
  }

  /** Takes a new key, and resends or drops the doubtful messages. False: the key was new, so nothing has changed. */
  #rekey(cause: unknown): boolean {
    const batches = this.#batches;
    const { gone, doubtful } = batches;
    if (doubtful === gone && batches.formed[0]?.request.sequence === 0n) return false;
    if (this.#settings.inDoubt === 'resend') {
      this.#doubted = Math.max(this.#doubted, doubtful);
      this.#counts.resent += doubtful - gone;
      this.#report('fitz.outbox.resent', doubtful - gone, cause);
    } else if (doubtful > gone) {
      this.#lost = { first: this.#lost?.first ?? gone + 1, last: doubtful };
      this.#lose('unknown', batches.forget(doubtful));
      this.#report('fitz.outbox.abandoned', doubtful - gone, cause);
    }
    batches.rekey();
    this.#changed();
    return true;
  }

  #fail(error: unknown): void {
    const [route, count] = [this.#route, this.#batches.size];
    this.#engine.event({ name: 'fitz.queue.request_failed', route, error, count });
    this.#end(named('queue.outbox', route, error));
  }
}
