import { Deferred, nextTurn, onAbort } from '../base/clock.js';
import { failure, invalid, overloaded } from '../base/failures.js';
import { sdkPublishOverhead, sdkPublishWindowBytes } from '../gen/bounds.js';
import type { Engine } from './engine.js';
import type { Session } from './session.js';

/** After so many messages or so long in one turn of the event loop, a sender lets timers and the network run. */
const turnMessages = 256;
const turnMs = 5;

/** The bytes that a session has sent without a label, or in large requests. */
interface Counts {
  readonly session: Session;
  sent: number;
  /** What was sent up to the last message without a label. */
  told: number;
  /** What was sent up to the last publish. */
  published: number;
  /** What was sent before the last answered barrier. */
  confirmed: number;
  /** What has surely arrived, by a barrier or by the reply to a later request. Only the rest takes room. */
  received: number;
  /** Fulfilled when the barrier under way is answered, or the session has ended. */
  barrier?: Deferred<void> | undefined;
}

/** Returns the one window of a client. */
export function windowOf(engine: Engine): Window {
  engine.window ??= new Window(engine);
  return engine.window;
}

/** Bounds the publishes, calls, frames and large requests of a client that the broker has not confirmed (N-12). */
export class Window {
  /** Sessions that have ended with unconfirmed publishes. */
  losses = 0;
  readonly #engine: Engine;
  readonly #line: Set<() => boolean> = new Set();
  #counts: Counts | undefined;
  #turn:
    | { readonly began: number; readonly over: Deferred<void>; readonly stop: () => void; count: number }
    | undefined;

  constructor(engine: Engine) {
    this.#engine = engine;
    onAbort(engine.life, () => this.#endTurn());
  }

  /** Returns the session for what is new, if there is one with room. Throws when the client is closed. */
  vacant(): Session | undefined {
    const { closed, usable } = this.#engine;
    if (closed !== undefined) throw closed;
    return usable !== undefined && this.hasRoom(usable) && !usable.endIfSilent() ? usable : undefined;
  }

  hasRoom(session: Session): boolean {
    const counts = this.#of(session);
    if (counts.sent - counts.received < sdkPublishWindowBytes) return true;
    void this.#barrier(counts);
    return false;
  }

  /** Sends a message and counts it, with or without room. */
  charge(session: Session, message: Uint8Array, publish = false): void {
    session.tell(message);
    const counts = this.#count(session, message.length);
    counts.told = counts.sent;
    if (publish) counts.published = counts.sent;
  }

  /** Counts a large request that was sent. */
  chargeRequest(session: Session, bytes: number): void {
    this.#count(session, bytes);
  }

  /** Returns how many bytes of a session were counted so far. */
  sentIn(session: Session): number {
    return this.#counts?.session === session ? this.#counts.sent : 0;
  }

  /** Notes that the broker has shown that it has so many of them. */
  received(session: Session, bytes: number): void {
    const counts = this.#counts;
    if (counts?.session !== session || bytes <= counts.received) return;
    counts.received = bytes;
    this.wake();
  }

  #count(session: Session, bytes: number): Counts {
    const counts = this.#of(session);
    counts.sent += bytes + sdkPublishOverhead;
    if (counts.sent - counts.received >= sdkPublishWindowBytes / 2) void this.#barrier(counts);
    return counts;
  }

  /** Repeats an attempt at every `wake` until it returns true. Returns what withdraws it. */
  join(attempt: () => boolean): () => void {
    this.#line.add(attempt);
    return () => void this.#line.delete(attempt);
  }

  /**
   * Repeats an attempt to send until it returns true or throws. Nothing new overtakes it, because it is made as soon as
   * there is a session or room.
   */
  async wait(bytes: number, attempt: () => boolean, signal?: AbortSignal, mostMs: number = Infinity): Promise<void> {
    const engine = this.#engine;
    const excess = engine.isFull(bytes);
    const leave = engine.enqueue(bytes);
    const sent = new Deferred<void>();
    const withdraw = this.join(() => {
      try {
        if (!attempt()) return false;
        sent.resolve();
      } catch (error) {
        sent.reject(error);
      }
      return true;
    });
    const giveUp = (reason: unknown): void => {
      withdraw();
      sent.reject(reason);
    };
    const stopSignal = onAbort(signal, () => giveUp(signal?.reason));
    const stopTimer = engine.clock.setTimer(Math.min(mostMs, engine.limits.requestTimeoutMs), () => {
      if (excess) giveUp(overloaded());
      else if (engine.usable === undefined) giveUp(engine.noSession());
      else giveUp(failure('request.timeout', 'earlier messages are not confirmed', undefined, 'rejected'));
    });
    const stopDemand = engine.demand(giveUp);
    try {
      await sent.promise;
    } finally {
      stopTimer();
      stopSignal();
      stopDemand?.();
      leave();
    }
  }

  /** Makes all attempts: a frame for a session that is being left must not stay behind what waits for the next. */
  wake(): void {
    for (const attempt of this.#line) if (attempt()) this.#line.delete(attempt);
  }

  /** A loop that awaits only fulfilled promises would keep renewals and reading from running. */
  pace(): Promise<void> | undefined {
    const now = this.#engine.clock.now();
    this.#turn ??= { began: now, over: new Deferred(), stop: nextTurn(() => this.#endTurn()), count: 0 };
    const turn = this.#turn;
    return ++turn.count >= turnMessages || now - turn.began >= turnMs ? turn.over.promise : undefined;
  }

  #endTurn(): void {
    this.#turn?.stop();
    this.#turn?.over.resolve();
    this.#turn = undefined;
  }

  #of(session: Session): Counts {
    if (this.#counts?.session === session) return this.#counts;
    const counts: Counts = { session, sent: 0, told: 0, published: 0, confirmed: 0, received: 0 };
    void session.ended.promise.then(() => {
      if (counts.confirmed < counts.published) this.losses++;
      counts.barrier?.resolve();
    });
    this.#counts = counts;
    return counts;
  }

  /** Waits for the barrier that is under way, or sends one (N-10). Any reply will do. */
  #barrier(counts: Counts): Promise<void> {
    if (counts.barrier !== undefined) return counts.barrier.promise;
    const { session, sent } = counts;
    const barrier = new Deferred<void>();
    counts.barrier = barrier;
    const arrived = (): void => {
      counts.confirmed = sent;
      counts.received = Math.max(counts.received, sent);
      counts.barrier = undefined;
      barrier.resolve();
      this.wake();
    };
    session.post({ ...this.#engine.wiring.barrier, barrier: true, arrived });
    return barrier.promise;
  }

  /** Waits until all is confirmed up to where a mark is now, or the session has ended. */
  async confirm(mark: 'told' | 'published'): Promise<void> {
    const counts = this.#counts;
    if (counts === undefined) return;
    const sent = counts[mark];
    while (counts.confirmed < sent && counts.session.over === undefined) await this.#barrier(counts);
  }
}

const encoder = new TextEncoder();

/** Returns the bytes of a body, which are no copy. */
export function bytesOf(body: Uint8Array | string, name = 'body'): Uint8Array {
  if (ArrayBuffer.isView(body) && body.length === body.byteLength) return body; // also one of another realm
  if (typeof body === 'string' && body.isWellFormed()) return encoder.encode(body);
  const hint = typeof body === 'object' ? ', not an object: encode it first, for example with JSON.stringify' : '';
  throw invalid(`${name} must be a Uint8Array, or a string${hint || ' without unpaired surrogates'}`);
}
