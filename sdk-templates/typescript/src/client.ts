import { listen, type Stream } from './base/channel.js';
import { atMost, type Clock, Deferred, nextTurn, onAbort, orAbort, sleep, underBoth } from './base/clock.js';
import { FitzError } from './base/error.js';
import { codeOf, failure, hide, invalid, isUnsent, named, overloaded } from './base/failures.js';
import type { Backoff, Named, Operation } from './base/operation.js';
import { Places } from './base/places.js';
import type { FitzEvent, Hooks, OperationInfo } from './base/telemetry.js';
import type { Commit } from './commit/client.js';
import { endpointOf, parseAddresses, type Target } from './core/address.js';
import { type Place, race } from './core/dial.js';
import {
  type ConnectOptions,
  checkOwner,
  checkServiceName,
  checkToken,
  type Limits,
  limitsOf,
} from './core/options.js';
import { encode, type Follow, Session } from './core/session.js';
import type { Dial } from './core/transport.js';
import { signalOf } from './core/unknown.js';
import type { Window } from './core/window.js';
import { type Level, Writes } from './durable/levels.js';
import { sdkListParallelMax } from './gen/bounds.js';
import {
  defaultUrl,
  reconnectBackoff,
  reconnectBackoffResetMs,
  retryAttempts,
  retryBackoff,
  tokenBackoff,
} from './gen/defaults.js';
import type { ConnState, OperationName } from './gen/names.js';
import { Capability, type Goaway } from './gen/session.js';
import { LeaseClient } from './lease/client.js';
import type { Attachment, AttachmentSource } from './transfer/attachment.js';
import type { Crc32 } from './transfer/crc.js';
import { download } from './transfer/download.js';
import type { Link } from './transfer/link.js';
import { upload } from './transfer/upload.js';

/** Options of every call. */
export interface CallOptions {
  /** Gives up the call, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined;
}

/** The state of a client at one moment. */
export interface ConnStatus {
  readonly state: ConnState;
  /** Why there is no session, or why the last attempt to connect has failed. */
  readonly reason?: unknown;
  /** Sessions that were opened so far. */
  readonly sessions: number;
  /** Identity of the broker process that the session belongs to. */
  readonly brokerLifetime?: string;
  /** Changes that the reader of `statusChanges` has missed before this one, because it was behind. */
  readonly missed?: number;
}

/** What a client is at work on at one moment. The counts from `sessions` on are sums since it was made. */
export interface ClientStats {
  /** Requests that are sent and whose last reply has not arrived, those that were given up included. */
  readonly pending: number;
  readonly givenUp: number;
  /** Requests that wait to be sent. */
  readonly queued: number;
  readonly leases: number;
  /** Acquires that are under way or wait in the line of this client. */
  readonly acquiring: number;
  /** As the broker knows them: subscriptions and observers of one selector share one. */
  readonly registrations: number;
  /** Changes that open subscriptions have and their readers have not. */
  readonly buffered: number;
  readonly sessions: number;
  /** Records that the client does not know and has ignored (W-05). */
  readonly unknownRecords: number;
  /** Replies of requests that were given up (W-58). */
  readonly lateReplies: number;
  /** Messages that outboxes have given up although they may be in their queues. */
  readonly outboxUnknown: number;
  /** Messages that were still unsent when their outboxes ended. */
  readonly outboxUnsent: number;
  /** Messages that full outboxes have discarded. */
  readonly outboxDropped: number;
}

/** What a client takes from the platform that it runs on. */
export interface Platform {
  readonly dial: Dial;
  /** Throws for an address that `dial` cannot reach. */
  readonly check: (target: Target) => void;
  /** Returns the IP addresses of a name, or undefined if `dial` is to take the host as it is. */
  readonly lookup?: (host: string) => Promise<string[]> | undefined;
  readonly clock: Clock;
  readonly crc32: Crc32;
  /** Part of the owner id that a client has when it is given none (L-10). */
  readonly host: string;
  /** Address from the environment. */
  readonly url?: string | undefined;
  /** Implements `client.runUntilSignal` where there are signals. */
  readonly runUntilSignal?: (client: Client) => Promise<void>;
  /** What differs in a page, whose timers come late while it is in the background. */
  readonly page?: {
    /** How long two calls of timers can be apart. */
    readonly timersMs: number;
    /** Calls a function whenever the page is seen again. Returns what ends that. */
    readonly onAwake: (fn: () => void) => () => void;
  };
}

/** What sends requests that a success does not answer. The client imports none, so that no bundle has an unused one. */
export interface Sender {
  /** Takes an error frame without a label. */
  refused(value: Uint8Array): void;
}

/** What runs handlers: a worker of calls, or a consumer of queues. */
export interface Serving {
  /** How many results of handlers may wait to be sent. */
  readonly concurrency: number;
  /** Called when a session has ended, and when one was opened. */
  sessionChanged?(): void;
  /** Takes no more work in this session, and waits for what must be finished in it. */
  retire(): Promise<unknown>;
  drain(): Promise<void>;
  /** Cancels the handlers. A closing client keeps its session until this has returned. */
  close(): Promise<void>;
}

/** An outbox that holds messages. */
export interface Outgoing {
  /** Returns how many messages it holds. */
  size(): number;
  /** Takes no more messages, and waits until it is empty. */
  drain(reason: FitzError): Promise<void>;
  /** Gives up its messages. */
  close(reason: FitzError): void;
}

/** Returns what a second session presents in CONNECT in place of a token, if anything. */
type TicketSource = (main: Session, signal: AbortSignal) => Promise<string | undefined>;

/**
 * How long a session with a new broker lifetime must last to reset the backoff. A broker that crashes sooner is not
 * hammered (W-27).
 */
const failoverSessionMs = 1000;

/**
 * A connection to a broker that is opened again whenever it is lost, until it is closed.
 *
 * Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs to a
 * session ends with it: leases are lost, subscriptions of leases end.
 */
export class Client implements AsyncDisposable {
  /** The operations on leases. */
  readonly lease: LeaseClient;

  /** @internal */ readonly clock: Clock;
  /** @internal */ readonly limits: Limits;
  /** @internal */ readonly owner: string;
  /** @internal */ readonly serviceName: string;
  /** @internal */ readonly hooks: Hooks | undefined;
  /** @internal */ readonly platform: Platform;
  /** The addresses in errors and telemetry. @internal */ readonly server: string;
  /** @internal */ readonly counts: { unknownRecords: number; lateReplies: number } = {
    unknownRecords: 0,
    lateReplies: 0,
  };
  /** Of observers (OB-29). @internal */ readonly listings: Places = new Places(sdkListParallelMax);
  /** @internal */ readonly observers: Set<{ close(): void }> = new Set();
  /** Until their last handler has ended. @internal */ readonly workers: Set<Serving> = new Set();
  /** Aborts with the first error that stops a consumer. @internal */
  readonly consumerFailed: AbortController = new AbortController();
  /** Made by the first domain that needs it. @internal */ window: Window | undefined;
  /** Made by the first transfer. @internal */ link: Link | undefined;
  /** @internal */ readonly writes: Writes = new Writes();
  /** @internal */ readonly outboxes: Set<Outgoing> = new Set();
  /** @internal */ readonly outboxLosses: Record<'unknown' | 'unsent' | 'dropped', number> = {
    unknown: 0,
    unsent: 0,
    dropped: 0,
  };
  /** Why outboxes take no more messages. @internal */ finishing: FitzError | undefined;
  /** By the type of their requests. @internal */ readonly senders: Map<number, Sender> = new Map();
  /** The operations of domains that are imports of their own, by name. @internal */
  readonly domains: Map<string, unknown> = new Map();

  readonly #options: ConnectOptions;
  readonly #addresses: readonly Target[];
  readonly #random: () => number;
  readonly #life: AbortController = new AbortController();
  readonly #readers: Set<Stream<ConnStatus>> = new Set();
  readonly #waiting: Set<Deferred<void>> = new Set(); // for a session
  #status: ConnStatus = { state: 'connecting', sessions: 0 };
  #current: Session | undefined; // for new calls
  #latest: Session | undefined; // also while it takes no new calls
  #reached: Place | undefined; // of the latest session
  #closed: FitzError | undefined; // why no new call begins any more
  #closing: Promise<void> | undefined;
  #running: Promise<void> | undefined;
  #queued = 0; // requests that wait to be sent
  #queuedBytes = 0;
  #asking: Promise<string> | undefined; // while the source of tokens runs
  #token = ''; // the last one
  #again = false; // it is sent once more
  #refusals = 0; // of tokens in a row

  /** Clients are made by `connect`. @internal */
  constructor(platform: Platform, url: string | undefined, options: ConnectOptions) {
    this.platform = platform;
    this.#options = options;
    this.hooks = options.hooks;
    this.#addresses = parseAddresses(url || platform.url || defaultUrl);
    this.server = this.#addresses.map(endpointOf).join();
    this.clock = options.clock ?? platform.clock;
    this.limits = limitsOf(options);
    this.#random = options.random ?? Math.random;
    this.owner = checkOwner(options.ownerId ?? `${platform.host}-${randomHex(8)}`);
    this.serviceName = checkServiceName(options.serviceName ?? '');
    this.lease = new LeaseClient(this);
  }

  /** Opens the first session. @internal */
  async start(): Promise<this> {
    const { signal, waitForBroker } = this.#options;
    const stop = onAbort(signal, () => this.#life.abort(signal?.reason));
    try {
      let session: Session;
      try {
        session = await this.#dial();
      } catch (error) {
        if (!waitForBroker || codeOf(error) === 'config.invalid') throw error;
        session = await this.#redial(error, 0);
      }
      if (this.life.aborted) {
        session.end(this.life.reason); // given up since the hello
        throw this.life.reason;
      }
      this.#open(session);
      this.#running = this.#run(session);
      const stopLooking = this.platform.page?.onAwake(() => {
        for (const lease of this.#latest?.leases ?? []) lease.look();
      });
      this.life.addEventListener('abort', () => stopLooking?.(), { once: true });
      return this;
    } catch (error) {
      this.#life.abort(error);
      throw named('connect', this.server, error);
    } finally {
      stop();
    }
  }

  /** Keeps a session until the client is closed. */
  async #run(session: Session): Promise<void> {
    let previous = session.lifetime;
    for (let failures = 0; !this.life.aborted; failures++) {
      const opened = this.clock.now();
      const reason = await this.#stay(session);
      if (this.#current === session) this.#current = undefined;
      if (this.life.aborted) return;
      this.#setStatus({ state: 'reconnecting', reason });
      this.link?.mainEnded(session);
      await session.leave(reason);
      this.event({ name: 'fitz.connection_lost', error: reason });
      const enoughMs = session.lifetime === previous ? reconnectBackoffResetMs : failoverSessionMs;
      if (this.clock.now() - opened >= enoughMs) failures = 0;
      previous = session.lifetime;
      try {
        session = await this.#redial(reason, failures);
      } catch {
        return; // the client was closed
      }
      // A close knows only the session before. A drain needs this one for the ticket of its transfers.
      if (this.#closing !== undefined) return session.leave(this.#closed);
      this.#open(session);
    }
  }

  /** Waits until a session has ended or is to be left, and returns why. */
  async #stay(session: Session): Promise<unknown> {
    const announced = await Promise.race([session.leaving.promise, session.ended.promise.then(() => undefined)]);
    return session.over ?? this.#depart(session, announced as Goaway);
  }

  /** Finishes what is running in a session that the broker will close, within its grace period (W-67). */
  async #depart(session: Session, { graceMs, reason: text }: Goaway): Promise<unknown> {
    const reason = failure('conn.goaway', `the broker is shutting down: ${hide(text, this.#token)}`);
    this.#setStatus({ state: 'draining', reason });
    const end = this.clock.now() + graceMs;
    session.taking = false;
    if (this.workers.size > 0) {
      // First, because handlers may need the session.
      await this.#until(session, graceMs, Promise.all([...this.workers].map((worker) => worker.retire())));
    }
    if (this.#current === session) this.#current = undefined;
    if (session.over === undefined) {
      await this.#until(session, Math.max(end - this.clock.now(), 0), Promise.all([session.quiet(), this.#confirm()]));
    }
    return session.over ?? reason;
  }

  /** Has the broker confirm what it does not answer, before a session is left (N-12). */
  async #confirm(): Promise<void> {
    await this.window?.confirm('told');
  }

  /** Waits until something has happened, at most for so long and as long as the session lives. */
  #until(session: Session, ms: number, happened?: Promise<unknown>): Promise<void> {
    const { promise } = session.ended;
    return atMost(this.clock, ms, happened === undefined ? promise : Promise.race([promise, happened]));
  }

  /** Makes a session the current one. */
  #open(session: Session): void {
    if (session.lifetime !== this.#latest?.lifetime) {
      this.writes.lifetimeChanged();
      this.link?.lifetimeChanged(session.lifetime);
    }
    this.#current = this.#latest = session;
    const sessions = this.#status.sessions + 1;
    this.#setStatus({ state: 'ready', sessions, brokerLifetime: session.lifetime });
    this.event({ name: 'fitz.connected', count: sessions });
    for (const worker of this.workers) worker.sessionChanged?.();
    this.#wake();
  }

  /** Lets calls that wait for a session look again. */
  #wake(): void {
    for (const waiting of this.#waiting) waiting.resolve();
    this.#waiting.clear();
    this.window?.wake();
  }

  /** Opens a session after a failure, however many attempts it takes. */
  async #redial(reason: unknown, failures: number): Promise<Session> {
    for (; ; failures++) {
      // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not at once.
      const refused = codeOf(reason) === 'auth.rejected';
      const delay = refused ? this.delay(tokenBackoff, this.#refusals - 1) : this.delay(reconnectBackoff, failures);
      await sleep(this.clock, delay, this.life);
      try {
        return await this.#dial();
      } catch (error) {
        if (this.life.aborted) throw error;
        reason = error;
        this.event({ name: 'fitz.connect_failed', error, count: failures + 1 });
        this.#setStatus({ state: this.#status.state, reason });
      }
    }
  }

  /** Returns the delay before an attempt, counted from 0. Half of it is random. @internal */
  delay({ firstMs, capMs, factor }: Backoff, attempt: number): number {
    const delay = Math.min(firstMs * factor ** attempt, capMs);
    return (delay + this.#random() * delay) / 2;
  }

  /** Returns a time with a relative spread. @internal */
  spread(ms: number, jitter: number): number {
    return ms * (1 + jitter * (2 * this.#random() - 1));
  }

  /** Opens the session that carries transfers. Without a ticket it asks the token source. @internal */
  dialSecond(tickets: TicketSource): Promise<Session> {
    return this.#dial(tickets);
  }

  /** Opens a session, within the connect timeout. */
  async #dial(tickets?: TicketSource): Promise<Session> {
    const second = tickets !== undefined;
    const life = this.life;
    const attempt = new AbortController();
    const stopTimer = this.clock.setTimer(this.limits.connectTimeoutMs, () =>
      attempt.abort(new Error('no session within the connect timeout: is this the port of a broker for this scheme?')),
    );
    const stopSignal = onAbort(life, () => attempt.abort(life.reason));
    try {
      const session = await this.#attempt(attempt.signal, second, tickets);
      if (!second) this.#refused(undefined);
      return session;
    } catch (error) {
      if (!second) this.#refused(error);
      if (life.aborted) throw life.reason;
      switch (codeOf(error)) {
        case 'config.invalid':
        case 'auth.rejected':
        case 'conn.unsupported':
        case 'conn.refused':
          throw error;
      }
      throw failure('conn.refused', hide(error, this.#token), error);
    } finally {
      stopTimer();
      stopSignal();
    }
  }

  /** Counts refusals of tokens. One that the broker may accept later is sent once more. */
  #refused(error: unknown): void {
    const refused = error instanceof FitzError && error.code === 'auth.rejected';
    this.#refusals = refused ? this.#refusals + 1 : 0;
    this.#again = refused && !this.#again && error.retry === 'backoff';
  }

  async #attempt(signal: AbortSignal, second: boolean, tickets: TicketSource | undefined): Promise<Session> {
    const addresses = second ? this.#nearestFirst : this.#addresses;
    if (this.#options.dial === undefined) addresses.forEach(this.platform.check);
    else if (addresses.some(({ pin }) => pin)) throw invalid('address: the option dial cannot check a pinned key');
    const ticket = tickets && (await tickets(this.#latest as Session, signal));
    if (ticket === undefined && (second || !this.#again)) this.#token = await this.#askToken(signal);
    const enter = this.#enter.bind(this, second, ticket ?? this.#token);
    const course = { addresses, previous: second ? undefined : this.#reached, clock: this.clock, enter };
    const [session, reached] = await race(course, signal);
    if (!second) this.#reached = reached;
    return session;
  }

  /** The target of the latest session, then the other addresses. A name stays, because it may have further targets. */
  get #nearestFirst(): Target[] {
    const reached = this.#reached as Place;
    return [reached, ...this.#addresses.filter((_, member) => member !== reached.member || reached.ip !== undefined)];
  }

  /** Resolves the name of a target, or opens a session at it. */
  async #enter(second: boolean, token: string, target: Target, signal: AbortSignal): Promise<string[] | Session> {
    const { dial = this.platform.dial } = this.#options;
    const ips = dial === this.platform.dial && target.ip === undefined && this.platform.lookup?.(target.host);
    if (ips) return ips;
    const session = new Session(this, token, second);
    onAbort(signal, () => session.end(signal.reason)); // at once, so that no loser ends during the winner's session
    const transport = await dial(target, session, { maxFrame: this.limits.maxFrame, signal });
    try {
      await session.greet(transport);
      return session;
    } catch (error) {
      transport.close();
      if (codeOf(error) !== 'conn.lost') throw error;
      const causes =
        'a listener with TLS, no broker behind a proxy, another service at this port, or a broker older than this SDK';
      throw failure('conn.refused', `${causes}: ${(error as FitzError).text}`, error);
    }
  }

  /**
   * Asks the source for the token of the next session. A source that does not answer in time is left alone, and not asked
   * again before it has answered.
   */
  async #askToken(signal: AbortSignal): Promise<string> {
    const { token = '' } = this.#options;
    if (typeof token !== 'function') return checkToken(token);
    try {
      while (this.#asking !== undefined) await orAbort(this.#asking, signal).catch(() => signal.throwIfAborted());
      const asking = (async () => checkToken(await token({ signal })))();
      this.#asking = asking;
      const over = (): void => {
        this.#asking = undefined;
      };
      asking.then(over, over);
      return await orAbort(asking, signal);
    } catch (error) {
      if (signal.aborted) throw failure('conn.refused', 'token source: it timed out');
      throw failure('conn.refused', `token source: ${hide(error, this.#token)}`); // its error may show the token
    }
  }

  // Calls.

  /**
   * Applies all parts of a commit or none, and returns after the fsync with one result for each part: a version, an
   * offset or a message ID. It waits for other writers of its keyspaces and streams, at most for the request timeout.
   *
   * A rejected part fails the commit with the error of its own request, whose `part` is its index. After an error with
   * the outcome `unknown`, and after the reason of the signal, the commit may have been applied.
   */
  async commit(commit: Commit, options: CallOptions = {}): Promise<bigint[]> {
    const signal = signalOf(options, this);
    return await checkCommit(commit).applyIn(this, signal);
  }

  /**
   * Stores a payload of any size for a route of a queue, keyspace or stream, and returns it as an attachment. Send that
   * within a minute (attachment_idle_ms), or the broker removes it. Memory use does not depend on the size.
   *
   * The transfer resumes after a lost connection. It rejects with `attachment.aborted` if the source fails, and with
   * `attachment.not_found` if the broker restarts.
   */
  async upload(route: string, source: AttachmentSource, options: CallOptions = {}): Promise<Attachment> {
    const signal = signalOf(options, this);
    if (this.#closed !== undefined) throw named('attachment.upload', route, this.#closed);
    return await upload(this, route, source, signal, false);
  }

  /**
   * Returns the content of an attachment. The transfer starts with the first read, is never far ahead of the reader, and
   * resumes after a lost connection. The stream ends only after the whole payload: any failure is its error.
   *
   * Read it to the end or cancel it. The attachment of a call can be read once, and does not resume.
   */
  download(attachment: Attachment, options: CallOptions = {}): ReadableStream<Uint8Array> {
    const signal = signalOf(options, this);
    return download(this, attachment, signal);
  }

  /**
   * Waits until every write that has succeeded so far, including buffered ones, has reached a level. It rejects with
   * `commit.level_unreachable` if this broker cannot reach the level. If the broker has restarted since writes that no
   * sync has covered, it rejects once with `conn.lost` and the outcome `unknown`.
   */
  sync(level: Level, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options, this);
    return this.writes.sync(this, level, signal);
  }

  /** Reports whether the broker of the latest session has a capability. @internal */
  offers(capability: number): boolean {
    return ((this.#latest?.hello.capabilities ?? 0) & capability) !== 0;
  }

  /** Throws unless the broker of the latest session has a capability. @internal */
  require(capability: number): void {
    this.#latest?.require(capability);
  }

  /** The largest transport message that the broker of the latest session takes. @internal */
  get frameBytesMax(): number {
    return this.#latest?.hello.lifecycle?.maxFrameBytes || Infinity;
  }

  /** Aborts when the client is closed. @internal */
  get life(): AbortSignal {
    return this.#life.signal;
  }

  /** Why no new call begins any more. @internal */
  get closed(): FitzError | undefined {
    return this.#closed;
  }

  /** The session for new calls. @internal */
  get usable(): Session | undefined {
    return this.#current?.over === undefined ? this.#current : undefined;
  }

  /** The session that has not ended, also while it takes no new calls. @internal */
  get live(): Session | undefined {
    return this.#latest?.over === undefined ? this.#latest : undefined;
  }

  /**
   * Returns the session for new calls, or waits for one, at most for the request timeout behind that wait. @internal
   */
  async ready(signal?: AbortSignal, bytes: () => number = () => 0, waitMs = 0): Promise<Session> {
    signal?.throwIfAborted();
    if (this.#closed === undefined && this.usable !== undefined) return this.usable;
    const leave = this.enqueue(bytes());
    const late = new AbortController();
    const stopTimer = this.clock.setTimer(waitMs + this.limits.requestTimeoutMs, () => late.abort());
    const stopSignal = onAbort(signal, () => late.abort());
    try {
      for (;;) {
        if (this.#closed !== undefined) throw this.#closed;
        if (this.usable !== undefined) return this.usable;
        if (signal?.aborted) throw signal.reason;
        if (late.signal.aborted) throw failure('request.timeout', 'no session', undefined, 'rejected');
        await this.changed(late.signal);
      }
    } finally {
      stopTimer();
      stopSignal();
      leave();
    }
  }

  /** Waits until there may be another session, or until the signal aborts. @internal */
  async changed(signal: AbortSignal): Promise<void> {
    const turn = new Deferred<void>();
    this.#waiting.add(turn);
    const stop = onAbort(signal, () => turn.resolve());
    await turn.promise;
    this.#waiting.delete(turn);
    stop();
  }

  /** Reports whether one more request that waits to be sent exceeds the limits. @internal */
  isFull(bytes: number): boolean {
    return this.#queued >= this.limits.queue || this.#queuedBytes + bytes > this.limits.queueBytes;
  }

  /** Counts a request that waits to be sent. A connected client lets it wait beyond the default limits. @internal */
  enqueue(bytes: number): () => void {
    if (this.#closed !== undefined) throw this.#closed;
    const strict = this.usable === undefined || (this.#options.queue ?? this.#options.queueBytes) !== undefined;
    if (strict && this.isFull(bytes)) throw overloaded();
    this.#queued++;
    this.#queuedBytes += bytes;
    return () => {
      this.#queued--;
      this.#queuedBytes -= bytes;
    };
  }

  /**
   * Carries out an operation in whatever session there is. One that changes nothing is tried again when it fails for a
   * reason that passes (errors.md section 2). @internal
   */
  async exchange<Q, A>(op: Operation<Q, A>, request: Q, signal?: AbortSignal, more?: Follow): Promise<A> {
    for (let attempt = 1; ; ) {
      try {
        const session = await this.ready(signal, () => encode(op, request).length);
        return await session.exchange(op, request, signal, more);
      } catch (error) {
        signal?.throwIfAborted(); // its reason may look like a failure that passes
        if (isUnsent(error)) continue;
        const again = error instanceof FitzError && (error.retry === 'backoff' || error.retry === 'reconnect');
        if (!again || !op.readOnly || attempt >= retryAttempts) throw error;
      }
      await this.pause(this.delay(retryBackoff, attempt - 1), signal);
      attempt++;
    }
  }

  /** Calls the hook around an operation, and names the operation in its error. @internal */
  async operation<T>(op: Named, route: string, run: (info: OperationInfo) => Promise<T>): Promise<T> {
    const name = op.name as OperationName;
    const info = { name, domain: op.domain, route, server: this.server };
    const done = callHook(() => this.hooks?.begin?.(info));
    let error: unknown;
    try {
      return await run(info);
    } catch (problem) {
      error = named(name, route, problem);
      throw error;
    } finally {
      callHook(() => typeof done === 'function' && done(error)); // not what an async hook returns
    }
  }

  /** Calls the hook for something that has happened, when what caused it is done. @internal */
  event(event: FitzEvent): void {
    const { hooks } = this;
    if (hooks?.event !== undefined) queueMicrotask(() => hooks.event?.(event));
  }

  /** Waits for so long, unless the signal aborts or the client is closed. @internal */
  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return underBoth(this.life, signal, (either) => sleep(this.clock, ms, either));
  }

  /** Calls fn after a delay, unless the client has been closed. @internal */
  later(ms: number, fn: () => void): void {
    sleep(this.clock, ms, this.life).then(fn, () => {});
  }

  // State and end.

  /** The current state. */
  get status(): ConnStatus {
    return this.#status;
  }

  #setStatus(now: Partial<ConnStatus> & Pick<ConnStatus, 'state'>): void {
    if (this.#status.state === 'closed') return;
    this.#status = { sessions: this.#status.sessions, ...now };
    for (const reader of this.#readers) reader.put([this.#status]);
    if (now.state === 'closed') for (const reader of this.#readers) reader.end();
  }

  /**
   * Yields the current state and then every change, until the client is closed. A reader that falls behind misses the
   * oldest changes and sees how many.
   */
  statusChanges(options: CallOptions = {}): AsyncIterableIterator<ConnStatus> {
    const signal = signalOf(options, this);
    return follow(
      this.#readers,
      this.limits.statusEvents,
      () => this.#status,
      () => this.#status.state === 'closed',
      signal,
    );
  }

  /** What the client is at work on. */
  stats(): ClientStats {
    const session = this.#latest;
    const idle = { pending: 0, givenUp: 0, registrations: 0, buffered: 0 };
    return {
      ...(session === undefined || session.over !== undefined ? idle : session.work),
      queued: this.#queued + (session?.held ?? 0),
      leases: session?.leases.size ?? 0,
      acquiring: this.lease.acquiring,
      sessions: this.#status.sessions,
      ...this.counts,
      outboxUnknown: this.outboxLosses.unknown,
      outboxUnsent: this.outboxLosses.unsent,
      outboxDropped: this.outboxLosses.dropped,
    };
  }

  /**
   * Waits for SIGTERM or Ctrl-C, and then drains the client. A second signal closes it at once. If a consumer stops with
   * an error, or the client is closed, it drains the rest and rejects with that error. In a browser it rejects with
   * `config.invalid`.
   */
  async runUntilSignal(): Promise<void> {
    if (this.platform.runUntilSignal === undefined) throw invalid('a browser has no signals: call drain');
    await this.platform.runUntilSignal(this);
  }

  /** Abandons the messages that outboxes still hold. @internal */
  closeOutboxes(reason: FitzError): void {
    for (const outbox of this.outboxes) outbox.close(reason);
  }

  #drainOutboxes(reason: FitzError): Promise<unknown> {
    return Promise.all([...this.outboxes].map((outbox) => outbox.drain(reason)));
  }

  /** Lets nothing new begin, and closes the observers and workers. */
  #refuse(): Promise<unknown> {
    this.#closed ??= failure('conn.closed', 'the client was closed');
    this.finishing = this.#closed;
    this.#wake();
    return Promise.all([...this.observers, ...this.workers].map((open) => open.close()));
  }

  /**
   * Closes the client in order: its workers and consumers are drained, and then its outboxes; then nothing new begins,
   * which fails with `conn.closed`; requests, calls, transfers and transactions in flight are waited for, but no acquire
   * in line and no receive that waits, and then the leases are released. When the signal aborts, what still runs is
   * given up.
   */
  async drain(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options, this);
    if (this.#latest !== undefined) this.#latest.taking = false;
    if (this.workers.size > 0) {
      // First, because handlers may need the client.
      const drained = Promise.all([...this.workers].map((worker) => worker.drain()));
      await underBoth(this.life, signal, (either) => orAbort(drained, either)).catch(() => {});
    }
    const closed = failure('conn.closed', 'the client was closed');
    this.finishing ??= closed;
    if (this.outboxes.size > 0) {
      await orAbort(this.#drainOutboxes(closed), signal).catch(() => this.closeOutboxes(closed));
    }
    void this.#refuse();
    this.#setStatus({ state: 'draining' });
    const session = this.live;
    if (session !== undefined) {
      await orAbort(Promise.race([session.quiet(), session.ended.promise]), signal).catch(() => {});
    }
    if (this.offers(Capability.transfer)) await orAbort(this.#transfersEnded(), signal).catch(() => {});
    await orAbort(this.close(), signal);
  }

  /** Waits until no transfer runs. A reply or a transfer may lead to another one, which starts in the same turn. */
  async #transfersEnded(): Promise<void> {
    do {
      await this.link?.idle;
      await new Promise<void>(nextTurn);
    } while (this.link?.idle !== undefined);
  }

  /**
   * Releases the client's leases and its consumers' messages, flushes its outboxes if it is connected, and ends its
   * subscriptions and its session, all within the close timeout. Messages that remain in an outbox are logged. It can be
   * called again; calls that are running fail with `conn.closed`.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const released = this.#refuse();
    const closed = this.#closed as FitzError;
    const session = this.#latest;
    // A broker that does not answer gets half of the close timeout for releases and confirmations.
    const most = this.limits.closeTimeoutMs / 2;
    if (session !== undefined) {
      const confirmed = Promise.all([released, this.#confirm()]);
      // Outboxes get all but the quarter that leaving the session can take.
      const flushed = this.#until(session, most * 1.5, this.#drainOutboxes(closed));
      await Promise.all([this.#release(session, most), this.#until(session, most, confirmed), flushed]);
    }
    this.closeOutboxes(closed);
    this.#life.abort(closed);
    await Promise.all([session?.leave(closed), this.link?.close()]);
    await this.#running;
    this.#setStatus({ state: 'closed', reason: closed });
  }

  /** Releases what a session holds. It waits at most for that time, and no longer than the leases would last. */
  async #release(session: Session, most: number): Promise<void> {
    const leases = [...session.leases];
    const left = Math.max(0, ...leases.map((lease) => lease.deadline - this.clock.now()));
    const released = leases.map((lease) => lease.release(this.#closed)?.catch(() => {})); // failures are events
    if (leases.length > 0)
      await this.#until(
        session,
        Math.min(most, left),
        Promise.all(released).then(() => {}),
      );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Checks an argument without importing the class, which would put it into every bundle. @internal */
export function checkCommit(commit: Commit): Commit {
  if (typeof commit?.applyIn === 'function') return commit;
  throw named('commit', '', invalid('commit must be a Commit'));
}

/** Calls a hook. What it throws is reported like an exception that nobody catches, and changes no result. */
export function callHook<T>(hook: () => T): T | undefined {
  try {
    return hook();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
    return undefined;
  }
}

/** Returns so many random bytes in hex. */
export function randomHex(bytes: number): string {
  const random = crypto.getRandomValues(new Uint8Array(bytes));
  return Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** What a reader of a status needs to know of it. */
interface Missable {
  readonly missed?: number;
}

/**
 * Yields the current status and then every change. A reader that falls behind misses the oldest changes and sees how
 * many.
 */
export function follow<T extends Missable>(
  readers: Set<Stream<T>>,
  max: number,
  current: () => T,
  over: () => boolean,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<T> {
  return listen(
    readers,
    max,
    (unread, items) => {
      const [oldest, next, ...rest] = [...unread, ...items] as [T, T, ...T[]];
      return [{ ...next, missed: (oldest.missed ?? 0) + 1 }, ...rest];
    },
    (stream) => {
      stream.put([current()]);
      if (over()) stream.end();
    },
    signal,
  );
}
