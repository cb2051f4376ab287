import { invalid, named } from './base/failures.js';
import { checkCommit } from './commit/check.js';
import type { Commit } from './commit/client.js';
import { Engine } from './core/engine.js';
import type { CallOptions, ConnectOptions } from './core/options.js';
import type { Platform } from './core/platform.js';
import type { ConnStatus } from './core/status.js';
import { checkNoOptions, signalOf } from './core/unknown.js';
import { type Level, Writes } from './durable/levels.js';
import { noticeUnsubscribe } from './gen/notice.js';
import { LeaseClient } from './lease/client.js';
import { LeaseService } from './lease/service.js';
import type { QueueService } from './queue/service.js';
import type { RpcService } from './rpc/service.js';
import { close, drain, leave, throwIfAbandoned } from './shutdown.js';
import type { Attachment, AttachmentSource } from './transfer/attachment.js';
import { download } from './transfer/download.js';
import { upload } from './transfer/upload.js';

/** What a client is at work on at one moment. The counts from `sessions` on are sums since it was made. */
export interface ClientStats {
  /** Requests that are sent and whose last reply has not arrived, including cancelled and timed-out ones. */
  readonly pending: number;
  readonly givenUp: number;
  /** Requests that wait to be sent. */
  readonly queued: number;
  readonly leases: number;
  /** Acquires that are in flight, or queued in this client. */
  readonly acquiring: number;
  /** Registrations at the broker. The subscriptions and observers of one selector share one. */
  readonly registrations: number;
  /** Changes that open subscriptions have and their readers have not. */
  readonly buffered: number;
  readonly sessions: number;
  /** Records that the client does not know and has ignored. */
  readonly unknownRecords: number;
  /** Replies that arrived after their requests were cancelled or had timed out. */
  readonly lateReplies: number;
  /** Messages that outboxes have abandoned although they may be in their queues. */
  readonly outboxUnknown: number;
  /** Messages that were still unsent when their outboxes ended. */
  readonly outboxUnsent: number;
  /** Messages that full outboxes have discarded. */
  readonly outboxDropped: number;
}

/** Implements `client.runUntilSignal` where there are signals. */
type SignalHandler = (engine: Engine) => Promise<void>;

/**
 * A connection to a broker that is opened again whenever it is lost, until it is closed.
 *
 * Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs to a
 * session ends with it: leases are lost, subscriptions of leases end.
 *
 * A rejected JWT and a long outage are logged. If the JWT was given as a string and has expired, the client closes, and
 * calls fail with `conn.closed`, whose cause is the `auth.rejected`.
 */
export class Client implements AsyncDisposable {
  /** The operations on leases. */
  readonly lease: LeaseClient;

  /** The operations of domains that are imports of their own, by name. @internal */
  readonly domains: Map<string, unknown> = new Map();

  readonly #engine: Engine; // private, because JSON.stringify and console.log would show its token
  readonly #runUntilSignal: SignalHandler | undefined;

  /** Clients are made by `connect` and `lazyClient`. @internal */
  constructor(platform: Platform, url: string | undefined, options: ConnectOptions, runUntilSignal?: SignalHandler) {
    const barrier = { op: noticeUnsubscribe, value: noticeUnsubscribe.request.encode({ subscriptionId: 0n }) };
    this.#engine = new Engine(platform, url, options, { leave, close, barrier });
    // The first service, so that leases are lost before any handler hears that their session has ended.
    this.engine.service(LeaseService);
    this.lease = new LeaseClient(this.engine);
    this.#runUntilSignal = runUntilSignal;
  }

  /** @internal */
  get engine(): Engine {
    return this.#engine;
  }

  /**
   * Applies all parts of a commit or none, and returns after the fsync with one result for each part: a version, an
   * offset, a message ID or a counter's new value. It waits for other writers of its keyspaces and streams, at most for
   * the request timeout.
   *
   * A rejected part fails the commit with the error of its own request, whose `part` is its index. After an error with
   * the outcome `unknown`, and after the reason of the signal, the commit may have been applied.
   */
  async commit(commit: Commit, options: CallOptions = {}): Promise<bigint[]> {
    const signal = signalOf(options);
    return await checkCommit(commit).applyIn(this.engine, signal);
  }

  /**
   * Stores a payload of any size for a route of a queue, keyspace or stream, and returns it as an attachment. Send that
   * within a minute (attachment_idle_ms), or the broker removes it. Memory use does not depend on the size.
   *
   * The transfer resumes after a lost connection. It rejects with `attachment.aborted` if the source fails, and with
   * `attachment.not_found` if the broker restarts.
   */
  async upload(route: string, source: AttachmentSource, options: CallOptions = {}): Promise<Attachment> {
    const signal = signalOf(options);
    if (this.engine.closed !== undefined) throw named('attachment.upload', route, this.engine.closed);
    return await upload(this.engine, route, source, signal, 'attachment');
  }

  /**
   * Returns the content of an attachment. The transfer starts with the first read, is never far ahead of the reader, and
   * resumes after a lost connection. The stream ends only after the whole payload: any failure is its error.
   *
   * Read it to the end or cancel it. The attachment of a call can be read once, and does not resume.
   */
  download(attachment: Attachment, options: CallOptions = {}): ReadableStream<Uint8Array> {
    const signal = signalOf(options);
    return download(this.engine, attachment, signal);
  }

  /**
   * Waits until every write that has succeeded so far, including buffered ones, has reached a level. It rejects with
   * `commit.level_unreachable` if this broker cannot reach the level. If the broker has restarted since writes that no
   * sync has covered, it rejects once with `conn.lost` and the outcome `unknown`.
   */
  async sync(level: Level, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.engine.service(Writes).sync(this.engine, level, signal);
  }

  /** The current state. */
  get status(): ConnStatus {
    return this.engine.status;
  }

  /**
   * Yields the current state and then every change, until the client is closed. A reader that is too slow misses the
   * oldest changes and sees how many.
   */
  statusChanges(options: CallOptions = {}): AsyncIterableIterator<ConnStatus> {
    return this.engine.statusChanges(signalOf(options));
  }

  /** Returns counts of the client's current and past work. */
  stats(): ClientStats {
    const { engine } = this;
    const session = engine.live;
    const { pending = 0, givenUp = 0, registrations = 0, buffered = 0 } = session?.work ?? {};
    const calls = session && engine.started<typeof RpcService>('rpc')?.calls.get(session);
    const { held, acquiring } = engine.service(LeaseService);
    const { unknown = 0, unsent = 0, dropped = 0 } = engine.started<typeof QueueService>('queue')?.outboxLosses ?? {};
    return {
      pending: pending + (calls?.outgoing.size ?? 0),
      givenUp,
      registrations: registrations + (calls?.enlisted.size ?? 0),
      buffered,
      queued: engine.queued + (session?.held ?? 0),
      leases: held.size,
      acquiring,
      sessions: engine.status.sessions,
      ...engine.counts,
      outboxUnknown: unknown,
      outboxUnsent: unsent,
      outboxDropped: dropped,
    };
  }

  /**
   * Waits for SIGTERM, Ctrl-C or Ctrl-Break, and then drains the client. A second signal closes it at once. If a consumer
   * stops with an error, or the client is closed, it drains the rest and rejects with that error, which is
   * `auth.rejected` if a JWT that was given as a string has expired. In a browser it rejects with `config.invalid`.
   *
   * After the signal, a flow finishes only its running steps. Its job is then released for another worker, without
   * using an attempt.
   *
   * Without this call or a consumer's `wait`, a worker that fails makes the exit code 1 when the process ends, unless the
   * program has set a code.
   */
  runUntilSignal(): Promise<void>;
  async runUntilSignal(options?: object): Promise<void> {
    checkNoOptions(options);
    if (this.#runUntilSignal === undefined) throw invalid('a browser has no signals: call drain');
    await this.#runUntilSignal(this.engine);
    throwIfAbandoned(this.engine);
  }

  /**
   * Closes the client in order: its workers and consumers are drained, then the holders are cancelled and awaited, and
   * then its outboxes are drained. A holder is a function of `lease.run`, or a lease or held key whose `signal` you
   * have read. After that, new calls fail with `conn.closed`. It waits for requests, calls, transfers and transactions
   * in flight, but not for a queued acquire or a waiting receive, and then releases the other leases and held keys.
   * When the signal aborts, whatever still runs is cancelled. Without a signal, a function gets four times the close
   * timeout to return, and a handle gets the close timeout to be released.
   */
  async drain(options: CallOptions = {}): Promise<void> {
    await drain(this.engine, signalOf(options));
    throwIfAbandoned(this.engine);
  }

  /**
   * Releases the client's leases, held keys and consumers' messages, sends what its outboxes hold if it is connected,
   * and ends its subscriptions and its session, all within the close timeout. It can be called again; calls that are
   * running fail with `conn.closed`.
   *
   * If outboxes have abandoned messages that their `drain` has not counted, the first call rejects with
   * `outbox.abandoned` once the client is closed. So do `drain`, `runUntilSignal` and the end of `await using`.
   *
   * It cancels the functions of `lease.run`, and releases each lease when its function has returned. A lease or held
   * key whose `signal` you have read is kept until you release it. Both waits end after half of the close timeout. In
   * Node it does not wait for a function that has called it, nor for a handle whose signal the calling flow has read.
   */
  close(): Promise<void>;
  async close(options?: object): Promise<void> {
    checkNoOptions(options);
    await close(this.engine);
    throwIfAbandoned(this.engine);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
