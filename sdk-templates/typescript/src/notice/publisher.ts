import type { Client, Sender } from '../client.js';
import { atMost, Deferred, nextTurn, onAbort } from '../clock.js';
import { failure, refused, violation } from '../failures.js';
import { sdkPublishOverhead, sdkPublishWindowBytes, sdkRefusalsMax } from '../gen/bounds.js';
import type { ErrorCode } from '../gen/errors.js';
import { noticePublish, noticeUnsubscribe } from '../gen/notice.js';
import { noticeRoutes } from '../gen/routes.js';
import { decodeRefusal } from '../gen/session.js';
import type { Session } from '../session.js';

/** Publishes that the broker has refused. */
export interface NoticeRefusal {
  /** Empty when the broker has not named it, or when too many routes were refused (N-13). */
  readonly route: string;
  readonly code: ErrorCode;
  readonly count: number;
}

/** After so many publishes or so long in one turn of the event loop, a publisher lets timers and the network run. */
const turnPublishes = 256;
const turnMs = 5;

/** Counts the bytes that a session has published (N-12). */
interface Window {
  readonly session: Session;
  sent: number;
  confirmed: number;
  /** Fulfilled when the barrier under way is answered, or the session has ended. */
  barrier?: Deferred<void> | undefined;
}

/** A publish that waits for a session or for room in its window. */
interface Waiting {
  readonly message: Uint8Array;
  readonly sent: Deferred<void>;
}

/** The publishes of one client. */
export class Publisher implements Sender {
  readonly #client: Client;
  readonly #line: Set<Waiting> = new Set();
  readonly #refusals: { route: string; code: ErrorCode; count: number }[] = []; // since the last flush
  #window: Window | undefined;
  #losses = 0; // sessions that have ended with unconfirmed publishes
  #reported = 0; // of them, by a flush
  #turn:
    | { readonly began: number; readonly over: Deferred<void>; readonly stop: () => void; count: number }
    | undefined;

  constructor(client: Client) {
    this.#client = client;
    client.senders.set(noticePublish.type, this);
    onAbort(client.life, () => this.#endTurn());
  }

  /** Sends a PUBLISH behind all that wait. */
  async publish(message: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (this.#line.size === 0 && this.#send(message)) return this.#pace();
    const client = this.#client;
    const leave = client.enqueue(message.length);
    const waiting = { message, sent: new Deferred<void>() };
    const giveUp = (reason: unknown): void => {
      this.#line.delete(waiting);
      waiting.sent.reject(reason);
    };
    this.#line.add(waiting);
    const stopSignal = onAbort(signal, () => giveUp(signal?.reason));
    const stopTimer = client.clock.setTimer(client.limits.requestTimeoutMs, () => {
      const why = client.usable === undefined ? 'no session' : 'earlier notices are not confirmed';
      giveUp(failure('request.timeout', why, undefined, 'rejected'));
    });
    try {
      await waiting.sent.promise;
    } finally {
      stopTimer();
      stopSignal();
      leave();
    }
  }

  /** A loop that awaits only fulfilled promises would keep renewals and reading from running. */
  #pace(): Promise<void> | undefined {
    const now = this.#client.clock.now();
    this.#turn ??= { began: now, over: new Deferred(), stop: nextTurn(() => this.#endTurn()), count: 0 };
    const turn = this.#turn;
    return ++turn.count >= turnPublishes || now - turn.began >= turnMs ? turn.over.promise : undefined;
  }

  #endTurn(): void {
    this.#turn?.stop();
    this.#turn?.over.resolve();
    this.#turn = undefined;
  }

  wake(): void {
    for (const waiting of this.#line) {
      try {
        if (!this.#send(waiting.message)) return;
        waiting.sent.resolve();
      } catch (error) {
        waiting.sent.reject(error);
      }
      this.#line.delete(waiting);
    }
  }

  /** False: there is no session, or no room. */
  #send(message: Uint8Array): boolean {
    const { closed, usable: session } = this.#client;
    if (closed !== undefined) throw closed;
    if (session === undefined) return false;
    const window = this.#window?.session === session ? this.#window : this.#open(session);
    const room = window.sent - window.confirmed < sdkPublishWindowBytes;
    if (room) {
      session.tell(message);
      window.sent += message.length + sdkPublishOverhead;
    }
    if (window.sent - window.confirmed >= sdkPublishWindowBytes / 2) void this.#barrier(window);
    return room;
  }

  #open(session: Session): Window {
    const window: Window = { session, sent: 0, confirmed: 0 };
    void session.ended.promise.then(() => {
      if (window.confirmed < window.sent) this.#losses++;
      window.barrier?.resolve();
    });
    this.#window = window;
    return window;
  }

  /** Waits for the barrier that is under way, or sends one (N-10). Any reply will do. */
  #barrier(window: Window): Promise<void> {
    if (window.barrier !== undefined) return window.barrier.promise;
    const { session, sent } = window;
    const barrier = new Deferred<void>();
    window.barrier = barrier;
    const arrived = (): void => {
      window.confirmed = sent;
      window.barrier = undefined;
      barrier.resolve();
      this.wake();
    };
    const { type, request } = noticeUnsubscribe;
    session.post({ type, value: request.encode({ subscriptionId: 0n }), arrived });
    return barrier.promise;
  }

  async confirm(): Promise<void> {
    const window = this.#window;
    if (window === undefined) return;
    const { session, sent } = window;
    while (window.confirmed < sent && session.over === undefined) await this.#barrier(window);
  }

  /** Waits for the publishes that have begun, those in line included, and takes the refusals (N-13). */
  async flush(signal: AbortSignal | undefined): Promise<NoticeRefusal[]> {
    signal?.throwIfAborted();
    const { closed, clock, limits } = this.#client;
    if (closed !== undefined) throw closed;
    const reported = this.#reported;
    let done = false;
    const confirming = Promise.allSettled([...this.#line].map(({ sent }) => sent.promise)).then(async () => {
      await this.confirm();
      done = true;
    });
    await atMost(clock, limits.requestTimeoutMs, confirming, signal);
    if (!done) throw failure('request.timeout', 'no answer in time');
    if (this.#losses === reported) return this.#refusals.splice(0);
    this.#reported = this.#losses;
    throw failure('conn.lost', 'the session ended before the broker confirmed all notices');
  }

  /** Counts the error frame of a PUBLISH (N-11, N-13). */
  refused(value: Uint8Array): void {
    const refusal = decodeRefusal(value);
    if (refusal === undefined) throw violation('the refusal of a notice');
    const { code, text } = refused(noticePublish.type, noticePublish.domain, refusal);
    const at = text.indexOf(`: ${noticeRoutes.scheme}://`);
    const route = at < 0 ? '' : text.slice(at + ': '.length);
    const all = this.#refusals;
    const entry = all.find((other) => other.route === route && other.code === code) ?? all[sdkRefusalsMax];
    if (entry !== undefined) entry.count++;
    else all.push({ route: all.length < sdkRefusalsMax ? route : '', code, count: 1 });
  }
}
