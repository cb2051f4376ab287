import { type Channel, follow } from '../base/channel.js';
import { type Clock, Deferred, onAbort, orAbort, sleep, underBoth } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { codeOf, failure, hide, invalid, isLost, isUnsent, named, overloaded } from '../base/failures.js';
import { composeHooks } from '../base/hooks.js';
import type { Backoff, Named, Operation } from '../base/operation.js';
import { randomHex } from '../base/random.js';
import { callHook, type FitzEvent, type Hooks, type OperationInfo } from '../base/telemetry.js';
import {
  reconnectBackoff,
  reconnectBackoffResetMs,
  redialFraction,
  redialMinMs,
  retryAttempts,
  retryBackoff,
  tokenBackoff,
} from '../gen/defaults.js';
import type { OperationName } from '../gen/names.js';
import type { Goaway } from '../gen/session.js';
import { endpointOf, parseAddresses, type Target } from './address.js';
import { type Place, race } from './dial.js';
import { FirstUse, type Waiter } from './first_use.js';
import { type ConnectOptions, checkServiceName, checkToken, type Limits, limitsOf } from './options.js';
import { Outage } from './outage.js';
import type { Platform } from './platform.js';
import type { Service, ServiceType } from './service.js';
import { encode, type Follow, type Request, Session } from './session.js';
import type { ConnStatus } from './status.js';
import type { Window } from './window.js';

/** Returns what a second session presents in CONNECT in place of a token, if anything. */
type TicketSource = (main: Session, signal: AbortSignal) => Promise<string | undefined>;

/**
 * How long a session with a new broker lifetime must last to reset the backoff. A broker that crashes sooner is not
 * hammered (W-27).
 */
const failoverSessionMs = 1000;

/** Returns the rest of a long poll that began so long ago. It states that time too. */
function restOf<Q, A>(op: Operation<Q, A>, request: Q, ms: number): Q {
  return op.afterWaiting?.(request, ms, Math.floor(ms)) ?? request;
}

/** What an engine needs from the layers above it. */
export interface Wiring {
  /** Finishes what is running in a session that the broker will close. The engine leaves the session afterwards. */
  readonly leave: (engine: Engine, session: Session, graceMs: number, reason: FitzError) => Promise<void>;
  /** Closes a client that can never have a session again. */
  readonly close: (engine: Engine) => Promise<void>;
  /** A request without effect, whose reply confirms all that was sent before it (N-10). */
  readonly barrier: Pick<Request, 'op' | 'value'>;
}

/**
 * Keeps a session with a broker, and opens another whenever it is lost. It knows no domain: each one keeps its state in
 * a `Service`, which the engine tells what happens to its sessions.
 */
export class Engine {
  readonly platform: Platform;
  readonly options: ConnectOptions;
  readonly wiring: Wiring;
  readonly clock: Clock;
  readonly limits: Limits;
  readonly serviceName: string;
  /** The hooks as the program has given them. */
  readonly hookList: readonly Hooks[];
  /** All of them as one. */
  readonly hooks: Hooks | undefined;
  readonly keepBigInts: boolean;
  /** The addresses in errors and telemetry. */
  readonly server: string;
  /** Tells the broker which sessions are this client's (N-18). */
  readonly key: bigint = BigInt(`0x${randomHex(8)}`);
  readonly counts: { unknownRecords: number; lateReplies: number } = { unknownRecords: 0, lateReplies: 0 };
  /** By their IDs, in the order in which they were started. */
  readonly services: Map<string, Service> = new Map();
  /** The services that take records, by the type of the record. */
  readonly receivers: Map<number, Service> = new Map();
  /** Made by the first domain that needs it. */
  window: Window | undefined;
  /** The one call of `close`. From then on no new session is used. */
  closing: Promise<void> | undefined;

  readonly #addresses: readonly Target[];
  readonly #random: () => number;
  readonly #life: AbortController = new AbortController();
  readonly #readers: Set<Channel<ConnStatus>> = new Set();
  readonly #waiting: Set<Deferred<void>> = new Set(); // for a session
  #status: ConnStatus = { state: 'connecting', sessions: 0 };
  #current: Session | undefined; // for new calls
  #latest: Session | undefined; // also while it takes no new calls
  #reached: Place | undefined; // of the latest session
  #closed: FitzError | undefined; // why no new call begins any more
  #expired: FitzError | undefined;
  #outage: Outage | undefined; // while attempts to connect are repeated
  #running: Promise<void> | undefined;
  #firstUse: FirstUse | undefined; // until a lazy client has its first session
  #queued = 0; // requests that wait to be sent
  #queuedBytes = 0;
  #asking: Promise<string> | undefined; // while the source of tokens runs
  #token = ''; // the last one
  #again = false; // it is sent once more
  #refusals = 0; // of tokens in a row

  constructor(platform: Platform, url: string | undefined, options: ConnectOptions, wiring: Wiring) {
    this.platform = platform;
    this.wiring = wiring;
    this.options = options;
    this.hookList = [options.hooks ?? []].flat();
    this.hooks = composeHooks(this.hookList);
    this.keepBigInts = options.keepBigInts ?? false;
    this.#addresses = parseAddresses(url, platform);
    this.server = this.#addresses.map(endpointOf).join();
    this.clock = options.clock ?? platform.clock;
    this.limits = limitsOf(options);
    this.#random = options.random ?? Math.random;
    this.serviceName = checkServiceName(options.serviceName ?? '');
  }

  /** Returns a service, and starts it on first use. */
  service<S extends object>(Type: ServiceType<S>): S {
    let service = this.services.get(Type.id);
    if (service === undefined) {
      service = new Type(this) as Service;
      this.services.set(Type.id, service);
      for (const type of service.types ?? []) this.receivers.set(type, service);
    }
    return service as S;
  }

  /** Returns a service if it was started. The caller needs only its type, so that no bundle has an unused domain. */
  started<T extends ServiceType<object>>(id: T['id']): InstanceType<T> | undefined {
    return this.services.get(id) as InstanceType<T> | undefined;
  }

  /** Opens the first session. */
  async start(): Promise<void> {
    const { signal, waitForBroker } = this.options;
    const stop = onAbort(signal, () => this.#life.abort(signal?.reason));
    const outage = this.#beginOutage();
    try {
      let session: Session;
      try {
        session = await this.#dial();
      } catch (error) {
        if (!waitForBroker || codeOf(error) === 'config.invalid' || this.life.aborted) throw error;
        if (this.#closeIfExpired(error)) throw error;
        outage.failed(error);
        session = await this.#redial(error, 0);
      }
      if (this.life.aborted) {
        session.end(this.life.reason); // given up since the hello
        throw this.life.reason;
      }
      this.#open(session);
      this.#running = this.#run(session);
    } catch (error) {
      this.#life.abort(error);
      throw named('connect', this.server, error);
    } finally {
      stop();
    }
  }

  /** Is `start` that leaves the first session to the first call that needs it. */
  startLazily(): void {
    if (this.options.signal !== undefined) throw invalid('a lazy client takes no signal: pass it to each call');
    const open = this.#openFirst.bind(this);
    this.#firstUse = new FirstUse(this.clock, open, (failures) => this.#redialDelay(this.#status.reason, failures));
  }

  /** Makes one attempt at the first session of a lazy client. It is a retry if no new call has asked for it. */
  async #openFirst(failures: number, retry: boolean): Promise<void> {
    const outage = this.#beginOutage();
    let session: Session;
    try {
      if (this.life.aborted) return;
      session = await this.#dial();
    } catch (error) {
      if (this.life.aborted) return;
      this.#dialFailed(error, failures);
      // The error of any other attempt goes to the calls that wait for it.
      if (!this.#closeIfExpired(error) && (retry || this.options.waitForBroker)) outage.failed(error);
      throw error;
    }
    if (this.closing !== undefined) return session.leave(this.#closed);
    this.#firstUse = undefined;
    this.#open(session);
    this.#running = this.#run(session);
  }

  /**
   * Has a lazy client connect, until the returned function is called. `failed` gets the error of each attempt, unless
   * the client waits for its broker.
   */
  demand(failed?: Waiter): (() => void) | undefined {
    return this.#firstUse?.join(this.options.waitForBroker ? undefined : failed);
  }

  /** A lazy client's attempt at its first session, while it is in flight. It never rejects. */
  get opening(): Promise<void> | undefined {
    return this.#firstUse?.attempt;
  }

  /** Keeps a session until the client is closed. */
  async #run(session: Session): Promise<void> {
    let previous = session.lifetime;
    for (let failures = 0; !this.life.aborted; failures++) {
      const opened = this.clock.now();
      const reason = await this.#stay(session);
      this.retire(session);
      if (this.life.aborted) return;
      this.#beginOutage();
      this.setStatus({ state: 'reconnecting', reason });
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
      if (this.closing !== undefined) return session.leave(this.#closed);
      this.#open(session);
    }
  }

  /** Waits until a session has ended or is to be left, and returns why. */
  async #stay(session: Session): Promise<unknown> {
    const announced = await Promise.race([session.leaving.promise, session.ended.promise.then(() => undefined)]);
    if (session.over !== undefined) return session.over;
    const { graceMs, reason: text } = announced as Goaway;
    const reason = failure('conn.goaway', `the broker is shutting down: ${hide(text, this.#token)}`);
    await this.wiring.leave(this, session, graceMs, reason);
    return session.over ?? reason;
  }

  /** Makes a session the current one. */
  #open(session: Session): void {
    const restarted = session.lifetime !== this.#latest?.lifetime;
    this.#current = this.#latest = session;
    const sessions = this.#status.sessions + 1;
    this.setStatus({ state: 'ready', sessions, brokerLifetime: session.lifetime });
    this.event({ name: 'fitz.connected', count: sessions });
    this.#outage?.ended();
    this.#outage = undefined;
    for (const service of this.services.values()) service.opened?.(session, restarted);
    this.#wake();
  }

  /** Lets calls that wait for a session look again. */
  #wake(): void {
    for (const waiting of this.#waiting) waiting.resolve();
    this.#waiting.clear();
    this.window?.wake();
  }

  /** Opens a session after a failure, however many attempts it takes. It rejects if the client closes. */
  async #redial(reason: unknown, failures: number): Promise<Session> {
    for (; ; failures++) {
      const delay = this.#redialDelay(reason, failures);
      const leftMs = Math.min(...Array.from(this.services.values(), (service) => service.timeLeftMs?.() ?? Infinity));
      await sleep(this.clock, Math.min(delay, Math.max(leftMs / redialFraction, redialMinMs)), this.life);
      try {
        return await this.#dial();
      } catch (error) {
        if (this.life.aborted) throw error;
        reason = error;
        this.#dialFailed(error, failures);
        if (this.#closeIfExpired(error)) throw error;
        this.#outage?.failed(error);
      }
    }
  }

  /** Returns the current outage, which begins now unless there is one. */
  #beginOutage(): Outage {
    this.#outage ??= new Outage(this);
    return this.#outage;
  }

  /** Closes the client if the broker has rejected a fixed JWT as expired, and reports whether it did. */
  #closeIfExpired(error: unknown): boolean {
    if (typeof this.options.token !== 'string' || !(error instanceof FitzError)) return false;
    if (codeOf(error.cause) !== 'token.expired') return false;
    this.#expired = error;
    // The calls of a lazy client fail like `connect` until it has had a session.
    this.#closed ??= this.#latest ? failure('conn.closed', `the client was closed: ${error.text}`, error) : error;
    this.#outage?.expired(error);
    void this.wiring.close(this);
    return true;
  }

  #redialDelay(reason: unknown, failures: number): number {
    // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not at once.
    const refused = codeOf(reason) === 'auth.rejected';
    return refused ? this.delay(tokenBackoff, this.#refusals - 1) : this.delay(reconnectBackoff, failures);
  }

  #dialFailed(error: unknown, failures: number): void {
    this.event({ name: 'fitz.connect_failed', error, count: failures + 1 });
    this.setStatus({ state: this.#status.state, reason: error });
  }

  /** Returns the delay before an attempt, counted from 0. Half of it is random. */
  delay({ firstMs, capMs, factor }: Backoff, attempt: number): number {
    const delay = Math.min(firstMs * factor ** attempt, capMs);
    return (delay + this.#random() * delay) / 2;
  }

  /** Returns a time with a relative spread. */
  spread(ms: number, jitter: number): number {
    return ms * (1 + jitter * (2 * this.#random() - 1));
  }

  /** Opens the session that carries transfers. Without a ticket it asks the token source. */
  dialSecond(tickets: TicketSource): Promise<Session> {
    return this.#firstUse === undefined ? this.#dial(tickets) : this.ready().then(() => this.#dial(tickets));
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
    if (this.options.dial === undefined) addresses.forEach(this.platform.check);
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
    const { dial = this.platform.dial } = this.options;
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
        'a listener with TLS, no broker behind a proxy, another service at this port, a frozen tenant, ' +
        'or a broker older than this SDK';
      throw failure('conn.refused', `${causes}: ${(error as FitzError).text}`, error);
    }
  }

  /** Asks the source for a token for the open session, within the connect timeout. */
  async newToken(): Promise<string> {
    const attempt = new AbortController();
    const stopTimer = this.clock.setTimer(this.limits.connectTimeoutMs, () => attempt.abort());
    this.#token = await underBoth(this.life, attempt.signal, (either) => this.#askToken(either)).finally(stopTimer);
    return this.#token;
  }

  /**
   * Asks the source for the token of the next session. A source that does not answer in time is left alone, and not asked
   * again before it has answered.
   */
  async #askToken(signal: AbortSignal): Promise<string> {
    const { token = '' } = this.options;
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
   * Reports whether the broker of the latest session has a capability. A lazy client expects every capability of its
   * first broker. If one is missing, the session rejects the request.
   */
  offers(capability: bigint): boolean {
    return this.#latest?.offers(capability) ?? this.#firstUse !== undefined;
  }

  /** Throws unless the broker of the latest session has a capability. */
  require(capability: bigint): void {
    this.#latest?.require(capability);
  }

  /** The largest transport message that the broker of the latest session takes. */
  get frameBytesMax(): number {
    return this.#latest?.hello.lifecycle?.maxFrameBytes || Infinity;
  }

  /** Aborts when the client is closed. */
  get life(): AbortSignal {
    return this.#life.signal;
  }

  /** Why no new call begins any more. */
  get closed(): FitzError | undefined {
    return this.#closed;
  }

  /** The rejection of a fixed JWT that has closed the client. */
  get expired(): FitzError | undefined {
    return this.#expired;
  }

  /** The latest session, also after its end. */
  get latest(): Session | undefined {
    return this.#latest;
  }

  /** How many requests wait for a session, a slot or room. */
  get queued(): number {
    return this.#queued;
  }

  /** The session for new calls. */
  get usable(): Session | undefined {
    return this.#current?.over === undefined ? this.#current : undefined;
  }

  /** The session that has not ended, also while it takes no new calls. */
  get live(): Session | undefined {
    return this.#latest?.over === undefined ? this.#latest : undefined;
  }

  /**
   * Returns the session for new calls, or waits for one, at most for the request timeout plus `waitMs`. If that session
   * is `unfit`, it waits for the next one.
   */
  async ready(
    signal?: AbortSignal,
    bytes: () => number = () => 0,
    waitMs = 0,
    unfit?: (session: Session) => boolean,
  ): Promise<Session> {
    signal?.throwIfAborted();
    if (this.#closed === undefined && this.usable !== undefined && !unfit?.(this.usable)) return this.usable;
    const leave = this.enqueue(bytes());
    const late = new AbortController();
    const stopTimer = this.clock.setTimer(waitMs + this.limits.requestTimeoutMs, () => late.abort());
    const stopSignal = onAbort(signal, () => late.abort());
    let refusal: unknown;
    const stopDemand = this.demand((error) => {
      refusal = error;
      late.abort();
    });
    try {
      for (;;) {
        if (this.#closed !== undefined) throw this.#closed;
        if (this.usable !== undefined && !unfit?.(this.usable)) return this.usable;
        if (signal?.aborted) throw signal.reason;
        if (late.signal.aborted) throw refusal ?? this.noSession();
        await this.changed(late.signal);
      }
    } finally {
      stopTimer();
      stopSignal();
      stopDemand?.();
      leave();
    }
  }

  /** Returns the error of a call that has waited in vain. It says why a lazy client has not connected yet. */
  noSession(): FitzError {
    const cause = this.#firstUse && this.#status.reason;
    const why = cause instanceof FitzError ? `: ${cause.message}` : '';
    return failure('request.timeout', `no session${why}`, cause, 'rejected');
  }

  /** Waits until there may be another session, or until the signal aborts. */
  async changed(signal: AbortSignal): Promise<void> {
    const turn = new Deferred<void>();
    this.#waiting.add(turn);
    const stop = onAbort(signal, () => turn.resolve());
    const stopDemand = this.demand();
    await turn.promise;
    this.#waiting.delete(turn);
    stopDemand?.();
    stop();
  }

  /** Reports whether one more request that waits to be sent exceeds the limits. */
  isFull(bytes: number): boolean {
    return this.#queued >= this.limits.queue || this.#queuedBytes + bytes > this.limits.queueBytes;
  }

  /** Counts a request that waits to be sent. A connected client lets it wait beyond the default limits. */
  enqueue(bytes: number): () => void {
    if (this.#closed !== undefined) throw this.#closed;
    const strict = this.usable === undefined || (this.options.queue ?? this.options.queueBytes) !== undefined;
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
   * reason that passes (errors.md section 2). If it is a long poll, it outlasts any outage until its wait is over.
   */
  async exchange<Q, A>(op: Operation<Q, A>, request: Q, signal?: AbortSignal, more?: Follow): Promise<A> {
    const waitMs = (op.afterWaiting && op.waitMs?.(request)) ?? 0;
    const began = waitMs > 0 ? this.clock.now() : 0;
    const leftMs = (): number => (waitMs > 0 ? Math.max(began + waitMs - this.clock.now(), 0) : 0);
    for (let attempt = 1, delayed = this.usable === undefined; ; delayed = true) {
      try {
        const session = await this.ready(signal, () => encode(op, request).length, leftMs());
        const rest = delayed && waitMs > 0 ? restOf(op, request, this.clock.now() - began) : request;
        return await session.exchange(op, rest, signal, more);
      } catch (error) {
        signal?.throwIfAborted(); // its reason may look like a failure that passes
        if (isUnsent(error)) continue;
        if (isLost(error) && leftMs() > 0) {
          attempt = 1;
          continue; // the next session follows the backoff of reconnecting
        }
        const again = error instanceof FitzError && (error.retry === 'backoff' || error.retry === 'reconnect');
        if (!again || !op.readOnly || attempt >= retryAttempts) throw error;
      }
      await this.pause(this.delay(retryBackoff, attempt - 1), signal);
      attempt++;
    }
  }

  /** Calls the hook around an operation, and names the operation in its error. */
  async operation<T>(
    op: Named,
    route: string,
    run: (info: OperationInfo) => Promise<T>,
    background = false,
  ): Promise<T> {
    const name = op.name as OperationName;
    const info = { name, domain: op.domain, route, server: this.server, background };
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

  /** Tells the hook how many messages an operation moves. `details` is called only if there is a hook. */
  count(info: OperationInfo, messages: number, details?: () => Partial<OperationInfo>): void {
    if (this.hooks?.begin !== undefined) Object.assign(info, { messages }, details?.());
  }

  /** Is `operation` for a request that the SDK sends of its own accord. */
  background<T>(op: Named, route: string, run: () => Promise<T>): Promise<T> {
    return this.operation(op, route, run, true);
  }

  /** Calls the hook for something that has happened, when what caused it is done. */
  event(event: FitzEvent): void {
    const { hooks } = this;
    if (hooks?.event !== undefined) queueMicrotask(() => hooks.event?.(event));
  }

  /** Waits for so long, unless the signal aborts or the client is closed. */
  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return underBoth(this.life, signal, (either) => sleep(this.clock, ms, either));
  }

  /** Calls fn after a delay, unless the client has been closed. */
  later(ms: number, fn: () => void): void {
    sleep(this.clock, ms, this.life).then(fn, () => {});
  }

  // State and end.

  /** The current state. */
  get status(): ConnStatus {
    return this.#status;
  }

  /** Changes the state, unless the client is closed. */
  setStatus(now: Partial<ConnStatus> & Pick<ConnStatus, 'state'>): void {
    if (this.#status.state === 'closed') return;
    this.#status = { sessions: this.#status.sessions, ...now };
    for (const reader of this.#readers) reader.put([this.#status]);
    if (now.state === 'closed') for (const reader of this.#readers) reader.end();
  }

  /** Yields the current state and then every change. */
  statusChanges(signal: AbortSignal | undefined): AsyncIterableIterator<ConnStatus> {
    return follow(
      this.#readers,
      this.limits.statusEvents,
      () => this.#status,
      () => this.#status.state === 'closed',
      signal,
    );
  }

  /** Lets new calls wait for the next session. */
  retire(session: Session): void {
    if (this.#current === session) this.#current = undefined;
  }

  /** Lets no new call begin, and returns why. */
  refuse(): FitzError {
    this.#closed ??= failure('conn.closed', 'the client was closed');
    this.#wake();
    return this.#closed;
  }

  /** Aborts `life`. Fulfilled when the engine has stopped connecting, which needs the end of its session. */
  stop(reason: FitzError): Promise<void> | undefined {
    this.#life.abort(reason);
    return this.#running ?? this.opening;
  }
}
