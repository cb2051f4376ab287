import { Deferred, onAbort } from '../base/clock.js';
import { type Codec, concat, encodeRecord, recordHeader, splitRecords } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import {
  changed,
  codeOf,
  failure,
  hide,
  invalid,
  named,
  overloaded,
  refused,
  violation,
  withUnknownOutcome,
} from '../base/failures.js';
import { printable } from '../base/logging.js';
import type { Message, OneWay, Operation, Traits } from '../base/operation.js';
import { replacesLog } from '../base/telemetry.js';
import {
  heartbeatMs,
  recordsPerFrameMax,
  recordValueMax,
  sdkCancelledMax,
  sdkPeerTimeoutMs,
  sdkPublishWindowBytes,
  sdkSmallRequestBytes,
  writerWaitMsMax,
} from '../gen/bounds.js';
import { scheme, specFingerprint, specVersion } from '../gen/defaults.js';
import type { OperationName } from '../gen/names.js';
import { recordClass } from '../gen/registry.js';
import {
  Capability,
  cancel,
  cancelled,
  clientHello,
  connect,
  correlate,
  correlated,
  decodeRefusal,
  type Goaway,
  goaway,
  newToken,
  parked,
  ping,
  pong,
  requiredCapabilities,
  type ServerHello,
  serverHello,
  sessionMetadata,
  subEnded,
  tokenNeeded,
} from '../gen/session.js';
import type { Engine } from './engine.js';
import { Registrations } from './registration.js';
import type { Receiver, Transport } from './transport.js';
import { windowOf } from './window.js';

/** The capabilities that a client uses without asking for them. It asks for all others of the specification. */
const unasked = Capability.sessionMetadata | Capability.kvScanExclusive | Capability.rpcCancellation | Capability.jobs;

/** How many heartbeats may pass without an answer. */
const silence = sdkPeerTimeoutMs / heartbeatMs;

/** What belongs to a request besides its bytes. */
export interface Follow {
  /** Takes the label. A request with it waits for no other one, so that nothing that is posted later overtakes it. */
  readonly labelled?: ((label: number) => void) | undefined;
  /** Called when the request has left the line of those that wait to be sent. */
  readonly sent?: () => void;
  /** Called when the broker announces that the request waits. */
  readonly parked?: () => void;
  /** It goes with the operations that have priority, although its own has none (W-57). */
  readonly priority?: boolean;
  /** Its `arrived` makes the room in the byte window (N-10). */
  readonly barrier?: boolean;
  /**
   * How long the broker may hold the last reply back, besides the request timeout. It may be infinite. A request that
   * waits for data with it does not count as in flight once it is sent (W-57).
   */
  readonly waitMs?: number;
  /** Whether another reply follows this one. A request with it is cancelled when it is given up. */
  readonly queued?: (reply: Uint8Array) => boolean;
  /** Takes the last reply before anything that came later is looked at. Late means that the request was given up. */
  readonly arrived?: (reply: Uint8Array, late: boolean) => void;
}

/** A request of a session. */
export interface Request extends Follow {
  readonly op: Traits;
  value: Uint8Array;
  /** Makes the value again, so that a request need not keep it while it waits beyond the limits of the queue. */
  readonly encode?: (() => Uint8Array) | undefined;
}

/** Requests that are sent and not answered, and those that wait for that. */
class Lane {
  inFlight = 0;
  readonly line: Set<Call> = new Set();
}

/** A request on its way. */
class Call {
  readonly request: Request;
  readonly settle: (error: unknown, reply?: Uint8Array) => void;
  /** Leaves the queue of what waits to be sent. */
  leave: () => void = () => {};
  /** Moves the timeout to so long after the request was made. */
  extend: (ms: number) => void = () => {};
  /** How many bytes the byte window had counted when it was sent. */
  bytesSent = 0;
  label = 0; // 0: it waits to be sent
  sent = 0;
  /** Where it counts as in flight. */
  lane: Lane | undefined;
  /** A first reply has announced another one. */
  waiting = false;
  /** It waits in the broker for another writer. */
  parked = false;
  late = false;
  /** It waits beyond the limits of the queue (W-57). */
  excess = false;

  constructor(request: Request, settle: (error: unknown, reply?: Uint8Array) => void) {
    this.request = request;
    this.settle = settle;
  }
}

/**
 * One negotiated session with a broker. Its requests and registrations end with it (W-35). It ends once and is never
 * opened again.
 */
export class Session implements Receiver {
  readonly engine: Engine;
  readonly registrations: Registrations = new Registrations(this);
  /** Fulfilled when the session has ended, with the reason. */
  readonly ended: Deferred<unknown> = new Deferred();
  /** Fulfilled when the broker has announced the end of the session. */
  readonly leaving: Deferred<Goaway> = new Deferred();
  /** Why the session has ended. */
  over: unknown;
  hello!: ServerHello;
  /** The capabilities that the broker has announced. */
  capabilities = 0n;
  /** Whether new work may be fetched in the session. It is false once the client drains or leaves it. */
  taking = true;
  /** The code of the broker's GOAWAY, or 0 before one has arrived. */
  goaway = 0;
  /** The reason with which a GOAWAY has cancelled the work under the session's leases. No more begins (L-109). */
  parted: FitzError | undefined;

  #token: string;
  #refreshing = false;
  #refreshProblem = ''; // the last one that was reported
  readonly #second: boolean; // it carries the blocks of transfers
  readonly #counts: Engine['counts'];
  #transport: Transport | undefined;
  #greeted: Deferred<void> | undefined = new Deferred(); // until the hello has come
  #out: Uint8Array[] = [];
  #labels = 0;
  readonly #pending: Map<number, Call> = new Map(); // by label, until the last reply
  readonly #lane: Lane = new Lane();
  readonly #priority: Lane = new Lane(); // its requests wait for no other one (W-57)
  readonly #held: Set<Call> = new Set(); // they have a slot, and wait in order for the byte window (N-12)
  #givenUp = 0;
  #quiet: Deferred<void> | undefined;
  #heartbeat = 0; // 0: no silence ends the session
  #answered: number; // when the latest message was sent that the broker has surely received
  #pinged = 0;
  #nonce = 0n;
  #stopKeeping: () => void = () => {};
  readonly #disconnected: Deferred<void> = new Deferred();

  constructor(engine: Engine, token: string, second: boolean) {
    this.engine = engine;
    this.#second = second;
    this.#counts = second ? { ...engine.counts } : engine.counts;
    this.#token = token;
    this.#answered = engine.clock.now();
    this.#greeted?.promise.catch(() => {}); // greet may come later than the end
  }

  get hasToken(): boolean {
    return this.#token !== '';
  }

  /** Identity of the broker process. */
  get lifetime(): string {
    return this.hello.lifecycle?.brokerLifetimeId ?? '';
  }

  /**
   * Sends the first message, which holds CONNECT and directly behind it CLIENT_HELLO, and waits for the answer (W-31).
   */
  async greet(transport: Transport): Promise<void> {
    this.#transport = transport;
    const greeted = this.#greeted as Deferred<void>;
    if (this.over !== undefined) throw this.over;
    const asked = Object.values(Capability).reduce((all, one) => all | one) & ~unasked;
    transport.send([
      concat([
        record(connect, { token: this.#token }),
        record(clientHello, {
          capabilities: Number(asked & 0xffffffffn),
          moreCapabilities: Number(asked >> 32n),
          clientKey: this.engine.key,
          sdkName: `${scheme}/typescript`,
          sdkVersion: specVersion,
          specFingerprint,
        }),
      ]),
    ]);
    await greeted.promise;
    const { serviceName } = this.engine;
    if (serviceName && this.offers(Capability.sessionMetadata)) {
      this.#write(record(sessionMetadata, { serviceName }));
    }
  }

  // Requests.

  /** Sends a request and returns the value of its last reply, a refusal included. */
  call(request: Request, signal?: AbortSignal): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const { clock, limits } = this.engine;
      const call = new Call(request, (error, reply) => {
        stopTimer();
        stopSignal();
        if (reply === undefined) reject(error);
        else resolve(reply);
      });
      const madeAt = clock.now();
      if (madeAt >= this.#silentAt) this.look();
      const timeOut = (): void =>
        this.#giveUp(call, call.excess ? overloaded() : failure('request.timeout', 'no reply in time'));
      const timeoutMs = (request.waitMs ?? 0) + limits.requestTimeoutMs;
      let stopTimer = timeoutMs === Infinity ? () => {} : clock.setTimer(timeoutMs, timeOut);
      call.extend = (ms) => {
        stopTimer();
        stopTimer = clock.setTimer(Math.max(madeAt + ms - clock.now(), 0), timeOut);
      };
      const stopSignal = onAbort(signal, () => this.#giveUp(call, signal?.reason));
      try {
        if (request.labelled !== undefined) return this.#send(call);
        const { op, value } = request;
        const lane = op.priority || request.priority ? this.#priority : this.#lane;
        call.lane = lane;
        if (this.over !== undefined || lane.inFlight < limits.inFlight) return this.#admit(call, lane);
        // The queue is bounded but for the requests that keep and free something: they are no more than what is held.
        if (lane === this.#lane) {
          call.excess = this.engine.isFull(value.length);
          call.leave = this.engine.enqueue(value.length);
          if (call.excess && request.encode) request.value = new Uint8Array();
        }
        lane.line.add(call);
      } catch (error) {
        call.settle(error);
      }
    });
  }

  /** Sends a request, or puts one in line without waiting for its answer. */
  post(request: Request): void {
    if (this.over === undefined) this.#send(new Call(request, () => {}));
  }

  /** Sends a record without a label, which a success does not answer (W-53). */
  tell(message: Uint8Array): void {
    const obstacle = this.#obstacle(message);
    if (obstacle !== undefined) throw obstacle;
    this.#write(message);
  }

  /** Returns why a transport message cannot be sent. */
  #obstacle(message: Uint8Array): FitzError | undefined {
    if (this.over !== undefined) return failure('handle.stale', 'the session has ended');
    const max = this.hello.lifecycle?.maxFrameBytes ?? 0;
    if (max === 0 || message.length <= max) return undefined;
    const text = `request: ${message.length} bytes, but at most ${max} bytes fit (the broker's frame_recv_max)`;
    return failure('config.invalid', text);
  }

  /** Gives a request a slot of its lane, and sends it as soon as the byte window allows. */
  #admit(call: Call, lane: Lane): void {
    if (lane.line.delete(call)) call.leave();
    if (call.excess && call.request.encode) call.request.value = call.request.encode();
    call.excess = false;
    lane.inFlight++;
    if (this.over !== undefined || lane !== this.#lane || this.#mayGo(call)) return this.#send(call);
    this.#held.add(call);
    call.leave = windowOf(this.engine).join(() => {
      if (!this.#mayGo(call) || this.endIfSilent()) return false;
      this.#held.delete(call);
      this.#send(call);
      return true;
    });
  }

  /** Reports whether a request overtakes none that is held, and is small or finds room in the byte window. */
  #mayGo(call: Call): boolean {
    if (this.#held.size > 0 && this.#held.values().next().value !== call) return false;
    return call.request.value.length <= sdkSmallRequestBytes || windowOf(this.engine).hasRoom(this);
  }

  #send(call: Call): void {
    const { op, value, waitMs } = call.request;
    const label = ++this.#labels;
    const message = concat([record(correlate, { id: BigInt(label) }), recordHeader(op.type, value), value]);
    const obstacle = this.#obstacle(message);
    if (obstacle !== undefined) {
      this.#vacate(call);
      return call.settle(obstacle);
    }
    call.label = label;
    call.sent = this.engine.clock.now();
    this.#pending.set(label, call);
    call.request.labelled?.(label);
    call.request.sent?.();
    this.#write(message);
    if (call.lane === this.#lane && value.length > sdkSmallRequestBytes) {
      windowOf(this.engine).chargeRequest(this, message.length);
    }
    call.bytesSent = this.engine.window?.sentIn(this) ?? 0;
    if (op.waitsForData && waitMs) this.#vacate(call);
  }

  /** Leaves a request to its last reply, if it was sent. */
  #giveUp(call: Call, reason: unknown): void {
    if (call.label === 0) {
      if (call.lane?.line.delete(call)) call.leave();
      if (this.#held.delete(call)) {
        call.leave();
        this.#vacate(call);
        windowOf(this.engine).wake(); // small requests may have waited behind it
      }
      const late = reason instanceof FitzError;
      return call.settle(late ? changed(reason, { outcome: 'rejected' }) : reason);
    }
    call.late = true;
    this.#givenUp++;
    // Beyond one window of abandoned requests the slot stays taken, or their replies could pile up without limit.
    if (call.lane === this.#lane && this.#givenUp > this.engine.limits.inFlight) this.settle();
    else this.#vacate(call);
    call.settle(reason);
    const { op, queued } = call.request;
    if (op.waitsForWriter || op.waitsForData || op.waitMs || queued !== undefined) {
      this.#write(record(cancel, { correlationId: BigInt(call.label) }));
    }
    if (this.#givenUp > sdkCancelledMax) this.end(failure('conn.lost', 'too many cancelled requests await a reply'));
  }

  /** Lets another request in flight. */
  #vacate(call: Call): void {
    const { lane } = call;
    if (lane === undefined && !call.parked) return;
    call.lane = undefined;
    call.parked = false;
    if (lane !== undefined) this.#free(lane);
    this.settle();
  }

  /** Hands a slot to the next request of its lane. */
  #free(lane: Lane): void {
    lane.inFlight--;
    for (const next of lane.line) {
      if (lane.inFlight >= this.engine.limits.inFlight || this.endIfSilent()) break;
      this.#admit(next, lane);
    }
  }

  /** Frees the slot of a write that waits for another writer, which may need that slot to finish. */
  #parked(label: number): void {
    const call = this.#pending.get(label);
    call?.request.parked?.();
    if (call?.lane === undefined || call.late || !call.request.op.waitsForWriter) return;
    const { lane } = call;
    call.lane = undefined;
    call.parked = true;
    call.extend((call.request.waitMs || waitOf(this.engine)) + this.engine.limits.requestTimeoutMs);
    this.#confirm(call);
    this.#free(lane);
  }

  /** Makes room in the byte window for all that was written up to a request that the broker has answered (N-12). */
  #confirm({ request, bytesSent }: Call): void {
    if (!request.op.mayOvertake && !request.barrier) this.engine.window?.received(this, bytesSent);
  }

  #replied(label: number, type: number, value: Uint8Array): void {
    const call = this.#pending.get(label);
    if (call === undefined) {
      this.#counts.lateReplies++; // W-58
      return;
    }
    const { request } = call;
    if (request.op.type !== type) throw violation('a reply to another request');
    this.#answered = Math.max(this.#answered, call.sent);
    this.#confirm(call);
    this.#vacate(call);
    if (request.queued?.(value)) {
      if (call.waiting) throw violation('a third reply');
      call.waiting = true;
      return;
    }
    this.#pending.delete(label);
    if (call.late) {
      this.#givenUp--;
      this.#counts.lateReplies++;
    }
    request.arrived?.(value, call.late);
    if (!call.late) call.settle(undefined, value);
  }

  /**
   * Fulfilled as soon as no domain is busy and no request waits for its reply. Requests that do not delay a drain, long
   * polls and requests that the broker has queued are left out.
   */
  quiet(): Promise<void> {
    this.#quiet ??= new Deferred();
    const { promise } = this.#quiet;
    this.settle();
    return promise;
  }

  /** Looks whether the session has become quiet. */
  settle(): void {
    if (this.#quiet === undefined || this.#held.size > 0) return;
    for (const service of this.engine.services.values()) if (service.busy?.(this)) return;
    for (const call of this.#pending.values())
      if (call.parked || (call.lane !== undefined && !call.late && call.request.op.delaysDrain !== false)) return;
    this.#quiet.resolve();
    this.#quiet = undefined;
  }

  /**
   * Carries out an operation in this session and no other. A reply that is neither a success nor a refusal ends the
   * session.
   */
  async exchange<Q, A>(op: Operation<Q, A>, request: Q, signal?: AbortSignal, more: Follow = {}): Promise<A> {
    try {
      if (op.needs !== undefined) this.require(op.needs(request));
      const encoded = encode(op, request);
      // Other calls do not refer to their request: keeping the entries of every batch alive is costly.
      const again = this.engine.isFull(encoded.length) ? () => encode(op, request) : undefined;
      const value = await this.call(
        { op, value: encoded, encode: again, waitMs: op.waitMs?.(request) ?? 0, ...more },
        signal,
      );
      const refusal = decodeRefusal(value);
      if (refusal !== undefined) throw refused(op, refusal);
      try {
        return op.reply.decode(value);
      } catch (error) {
        const mistake = violation('a reply', error);
        this.end(mistake);
        throw mistake;
      }
    } catch (error) {
      throw named(op.name as OperationName, op.subject(request), error);
    }
  }

  /** Reports whether the broker has all of these capabilities. */
  offers(capabilities: bigint): boolean {
    return (capabilities & this.capabilities) === capabilities;
  }

  /** Throws unless the broker has these capabilities. */
  require(capabilities: bigint): void {
    const name = this.#lowestMissing(capabilities);
    if (name !== undefined) throw failure('conn.unsupported', `the broker lacks the capability ${name}`);
  }

  /** Returns the name that the specification has for the lowest of these capabilities that the broker lacks. */
  #lowestMissing(capabilities: bigint): string | undefined {
    const missing = capabilities & ~this.capabilities;
    if (missing === 0n) return undefined;
    const [name] = Object.entries(Capability).find(([, bit]) => bit === (missing & -missing)) ?? [];
    return name?.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  }

  // Reading and writing.

  received(message: Uint8Array): void {
    try {
      let records = splitRecords(message, recordsPerFrameMax); // all boundaries before the first record (W-03)
      if (this.#greeted !== undefined) {
        this.#greet(records[0]?.type, records[0]?.value ?? message);
        records = records.slice(1);
        this.#greeted.resolve();
        this.#greeted = undefined;
      }
      let label = 0;
      for (const { type, value } of records) {
        if (label === 0 && type === correlated.type) {
          label = Number(decode(correlated, value, 'a label').id);
          continue;
        }
        this.#handle(label, type, value);
        label = 0;
      }
      if (label !== 0) throw violation('a correlation ID without a record');
    } catch (error) {
      this.end(error instanceof FitzError ? error : violation('a transport message', error));
    }
  }

  /** Reads the first record of the broker: a hello, or the reason why there is none (W-34). */
  #greet(type: number | undefined, value: Uint8Array): void {
    if (type === goaway.type) {
      const { code, reason } = decode(goaway, value, 'goaway');
      const cause = refused(undefined, { code, message: hide(reason, this.#token) });
      throw changed(failure('auth.rejected', cause.text, cause), { retry: cause.retry });
    }
    if (type !== serverHello.type) throw violation('the first record is neither a hello nor a rejection');
    this.hello = decode(serverHello, value, 'hello');
    const { capabilities, lifecycle } = this.hello;
    this.capabilities = BigInt(capabilities) | (BigInt(lifecycle?.moreCapabilities ?? 0) << 32n);
    const name = this.#lowestMissing(requiredCapabilities);
    if (name !== undefined) {
      const text = `the broker lacks the capability ${name}, which this SDK needs: upgrade the broker`;
      throw failure('conn.unsupported', text);
    }
    this.#heartbeat = lifecycle?.heartbeatMs ?? 0;
    this.#keep();
  }

  #handle(label: number, type: number, value: Uint8Array): void {
    const kind = recordClass(type);
    if (kind === undefined) {
      this.#counts.unknownRecords++; // W-05
      return;
    }
    if (label !== 0) return this.#replied(label, type, value);
    switch (type) {
      case ping.type: {
        const { nonce } = decode(ping, value, 'ping');
        this.checkBacklog('pings');
        return this.#write(record(pong, { nonce }));
      }
      case pong.type:
        if (decode(pong, value, 'pong').nonce === this.#nonce) {
          // others are ignored (W-65)
          this.#answered = Math.max(this.#answered, this.#pinged);
        }
        return;
      case parked.type:
        return this.#parked(Number(decode(parked, value, 'parked').correlationId));
      case cancelled.type: // what became of the request is in its reply
        return;
      case goaway.type: {
        const announced = decode(goaway, value, 'goaway');
        this.goaway = announced.code;
        return this.leaving.resolve(announced);
      }
      case tokenNeeded.type:
        return void this.#refresh(decode(tokenNeeded, value, 'the request for a token').reason);
      case subEnded.type:
        return this.registrations.ended(decode(subEnded, value, 'the end of a registration'));
    }
    if (this.engine.receivers.get(type)?.received?.(this, type, value)) return;
    if (kind === 'push') return this.registrations.pushed(type, value);
    throw violation('a record that only a client may send, or an uncorrelated reply');
  }

  /** Answers TOKEN_NEEDED. The broker repeats it, so a failure needs no retry here. */
  async #refresh(reason: string): Promise<void> {
    if (reason !== '') this.#refreshFailed(failure('auth.rejected', hide(reason, this.#token)));
    if (this.#refreshing) return;
    this.#refreshing = true;
    try {
      this.#token = await this.engine.newToken();
      this.#write(record(newToken, { token: this.#token }));
    } catch (error) {
      if (this.over === undefined) this.#refreshFailed(error as FitzError);
    }
    this.#refreshing = false;
  }

  #refreshFailed(error: FitzError): void {
    if (error.text === this.#refreshProblem) return;
    this.#refreshProblem = error.text;
    const warning = 'fitz: the token was not refreshed, so the broker will end the session';
    this.engine.event({ name: 'fitz.token.refresh_failed', error });
    if (!replacesLog(this.engine.hooks)) console.warn(`${warning}: ${printable(error.text)}`);
  }

  /** A peer that asks and never reads is left. A full window and the results of all handlers are no sign of that. */
  checkBacklog(what: string): void {
    let most = Math.max(this.engine.limits.queueBytes, 2 * sdkPublishWindowBytes);
    for (const service of this.engine.services.values()) most += service.unsentMax?.() ?? 0;
    if (this.#second) most += this.#pending.size * recordValueMax;
    if ((this.#transport?.unsent ?? 0) > most) throw violation(`${what} whose answers are not read`);
  }

  /** Hands a message to the transport, together with all others of this turn. */
  #write(message: Uint8Array): void {
    if (this.#out.push(message) > 1) return;
    queueMicrotask(() => {
      const messages = this.#out;
      this.#out = [];
      if (this.over === undefined) this.#transport?.send(messages);
    });
  }

  // The end.

  /** Ends a session in which nothing was answered for so long that the broker may have ended it (W-66). */
  look(): void {
    if (this.silent) this.#endSilent();
  }

  /** Is `look` for a sender that may run while a reply is handled: the session ends only afterwards. */
  endIfSilent(): boolean {
    const { silent } = this;
    if (silent) queueMicrotask(() => this.#endSilent());
    return silent;
  }

  #endSilent(): void {
    this.end(failure('conn.lost', 'the broker does not answer'));
  }

  /** Whether GOAWAY has arrived. */
  get warned(): boolean {
    return this.goaway !== 0;
  }

  /** Whether the session is past its peer timeout, so that no request may be written to it. */
  get silent(): boolean {
    return this.#heartbeat > 0 && this.engine.clock.now() >= this.#silentAt;
  }

  get #silentAt(): number {
    return this.#answered + silence * this.#heartbeat;
  }

  /** Sends PING when nothing of the last heartbeat was answered, and comes back when the next one is due. */
  #keep(): void {
    this.look();
    if (this.#heartbeat === 0 || this.over !== undefined) return;
    const now = this.engine.clock.now();
    let due = Math.max(this.#answered, this.#pinged) + this.#heartbeat;
    if (now >= due) {
      this.#pinged = now;
      due = now + this.#heartbeat;
      this.#write(record(ping, { nonce: ++this.#nonce }));
    }
    this.#stopKeeping = this.engine.clock.setTimer(Math.min(due, this.#silentAt) - now, () => this.#keep());
  }

  closed(cause?: unknown): void {
    if (cause instanceof FitzError) this.end(cause);
    else this.end(failure('conn.lost', hide(cause ?? 'the connection has ended', this.#token), cause));
    this.#disconnected.resolve();
  }

  /** Ends the session and everything that belongs to it at once. */
  end(reason: unknown): void {
    if (this.#finish(reason)) this.#transport?.close();
  }

  /** Ends the session in order, so that the broker knows at once. Fulfilled when the connection has ended. */
  async leave(reason: unknown): Promise<void> {
    const { clock, limits } = this.engine;
    if (this.#finish(reason)) this.#transport?.leave();
    const stop = clock.setTimer(limits.closeTimeoutMs / 4, () => this.#transport?.close());
    await this.#disconnected.promise;
    stop();
  }

  #finish(reason: unknown): boolean {
    if (this.over !== undefined) return false;
    this.over = reason;
    this.#stopKeeping();
    this.#greeted?.reject(reason);
    if (!this.#second) for (const service of this.engine.services.values()) service.ended?.(this, reason);
    this.registrations.end(codeOf(reason) === 'conn.closed' ? 'client_closed' : 'disconnected', reason);
    const pending = [...this.#pending.values()];
    const line = [...this.#held, ...this.#lane.line, ...this.#priority.line];
    this.#held.clear();
    this.#pending.clear();
    this.#lane.line.clear();
    this.#priority.line.clear();
    this.#givenUp = 0;
    const unknown = withUnknownOutcome(reason);
    this.settle();
    for (const call of pending) if (!call.late) call.settle(unknown);
    for (const call of line) {
      call.leave();
      call.settle(failure('handle.stale', 'the session has ended'));
    }
    this.ended.resolve(reason);
    return true;
  }

  /** How many requests wait for the byte window. */
  get held(): number {
    return this.#held.size;
  }

  /** What the session is at work on. */
  get work(): { pending: number; givenUp: number; registrations: number; buffered: number } {
    return { pending: this.#pending.size, givenUp: this.#givenUp, ...this.registrations.counts };
  }
}

/** Makes the value of a request, after a look at its route. */
export function encode<Q>(op: OneWay<Q>, request: Q): Uint8Array {
  try {
    op.check(op.subject(request));
    return op.request.encode(request);
  } catch (error) {
    throw invalid(error);
  }
}

export function decode<T>(message: Codec<T>, value: Uint8Array, what: string): T {
  try {
    return message.decode(value);
  } catch (error) {
    throw violation(what, error);
  }
}

export function record<T>(message: Message<T>, value: T): Uint8Array {
  return encodeRecord(message.type, message.encode(value));
}

/** Returns how long a request waits for its route, in milliseconds. */
export function waitOf({ limits }: Engine): number {
  return Math.min(Math.ceil(limits.requestTimeoutMs), writerWaitMsMax);
}

/** The most that a transport message takes besides its request. */
const envelopeBytes = 16;

/** Returns the size of the largest request, which the broker's frame_recv_max may lower. */
export function roomOf({ frameBytesMax }: Engine): number {
  return Math.min(recordValueMax, frameBytesMax - envelopeBytes);
}
