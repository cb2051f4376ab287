import { type Clock, Deferred, orAbort, platformClock, sleep } from '../base/clock.js';
import { encodeRecord, splitRecords } from '../base/codec.js';
import { randomHex } from '../base/random.js';
import type { Dial, Receiver, Transport } from '../core/transport.js';
import { frameRecvMax, heartbeatMs, recordsPerFrameMax, sessionIdleMs } from '../gen/bounds.js';
import { scheme, specFingerprint } from '../gen/defaults.js';
import { Capability, cancel, clientHello, connect, correlate, ping, pong, serverHello } from '../gen/session.js';
import { Calls } from './calls.js';
import { Leases, record, type Session } from './leases.js';
import { Notices } from './notices.js';

/**
 * How a TestBroker is made.
 *
 * @deprecated Use `BrokerProcess`, which runs the real broker.
 */
export interface TestBrokerOptions {
  /** Clock of leases and messages: that of the clients. */
  readonly clock?: Clock;
  /**
   * Returns for how many milliseconds a message is on its way. It is called for each, and messages arrive in order all the
   * same. Without it they need no time.
   */
  readonly latencyMs?: () => number;
}

/** A connection, seen from the broker. */
interface Link extends Session {
  /** Ends it on both sides at once. */
  cut(cause: Error): void;
  /** No fault reaches it. */
  readonly direct: boolean;
}

/** Frozen: an SDK must never need a later capability to connect, or for an ordinary call. */
const capabilities =
  Capability.correlation |
  Capability.sessionMetadata |
  Capability.lifecycle |
  Capability.liveInventory |
  Capability.rpcCancellation |
  // Not served: they let all operations of the durable domains get the same error.
  Capability.jobs |
  Capability.oneRequest |
  Capability.commits;

/**
 * A broker in memory for tests of programs. It serves leases, notices and calls as the real one does, but
 * knows no tokens, no bounds and no deadlines of calls, and has the faults of a network at call. It does not serve KV,
 * queues, streams and schedules: their operations, and any added later, fail with an error that says so. Test those
 * with `BrokerProcess`.
 *
 *     const clock = new ManualClock();
 *     const broker = new TestBroker({ clock });
 *     const client = await connect(broker.url, { dial: broker.dial, clock });
 *     const lease = await client.lease.acquire('lease://acme/jobs/nightly', { ttlMs: 10_000 });
 *     broker.blackHole(true);
 *     await clock.pass(10_000);
 *     lease.state; // lost
 *
 * @deprecated Use `BrokerProcess`, which runs the real broker.
 */
export class TestBroker {
  /** What `connect` is given. */
  readonly url: string = `${scheme}://test`;
  /** Opens connections to this broker: an option of `connect`. */
  readonly dial: Dial = (_address, receiver, { signal }) => this.#open(receiver, signal, false);
  /** The same for a client that no fault and no latency reaches, for example one that competes or looks on. */
  readonly dialDirect: Dial = (_address, receiver, { signal }) => this.#open(receiver, signal, true);

  readonly #clock: Clock;
  readonly #latencyMs: () => number;
  readonly #links: Set<Link> = new Set();
  readonly #notices: Notices = new Notices();
  readonly #calls: Calls = new Calls();
  #leases: Leases;
  #lifetime = randomHex(16);
  #refusing = false;
  #hole: Deferred<void> | undefined; // resolved when it is over

  constructor({ clock = platformClock(() => performance.now()), latencyMs = () => 0 }: TestBrokerOptions = {}) {
    this.#clock = clock;
    this.#latencyMs = latencyMs;
    this.#leases = new Leases(clock);
  }

  /** Ends all connections. Client and broker see it at once. */
  cut(): void {
    for (const link of [...this.#links]) if (!link.direct) link.cut(new Error('the connection was cut'));
  }

  /** Refuses new connections, until it is called with false. */
  refuse(on: boolean): void {
    this.#refusing = on;
  }

  /**
   * Lets nothing arrive any more, in neither direction and without an error, until it is called with false. What was sent
   * meanwhile arrives then, unless its connection has ended.
   */
  blackHole(on: boolean): void {
    if (on) this.#hole ??= new Deferred();
    else this.#hole?.resolve();
    if (!on) this.#hole = undefined;
  }

  /** Ends the broker and starts another one, which knows no earlier lease or client. Fencing tokens keep rising. */
  restart(): void {
    this.#lifetime = randomHex(16);
    this.#leases = new Leases(this.#clock, this.#leases);
    for (const link of [...this.#links]) link.cut(new Error('the broker was restarted'));
  }

  /** Ends all registrations with SUB_ENDED. Observers and subscriptions of notices recover, those of leases do not. */
  endSubscriptions(): void {
    for (const link of this.#links) {
      if (link.direct) continue;
      this.#leases.endRegistrations(link);
      this.#notices.endRegistrations(link);
    }
  }

  /** Returns one direction of a connection: what is sent arrives in order. */
  #way(direct: boolean): (arrive: () => void) => void {
    let last = Promise.resolve();
    return (arrive) => {
      const due = direct ? 0 : this.#clock.now() + this.#latencyMs();
      last = last.then(async () => {
        if (due > this.#clock.now()) await sleep(this.#clock, due - this.#clock.now());
        while (!direct && this.#hole !== undefined) await this.#hole.promise;
        arrive();
      });
    };
  }

  async #open(receiver: Receiver, signal: AbortSignal, direct: boolean): Promise<Transport> {
    const up = this.#way(direct);
    const down = this.#way(direct);
    await orAbort(new Promise<void>(up), signal);
    if (this.#refusing && !direct) throw new Error('the connection was refused');
    const leases = this.#leases;
    let open = true; // at the client
    let heard = this.#clock.now();
    let stopWatch = (): void => {};

    const close = (cause?: unknown): void => {
      // the client sees the end
      if (!open) return;
      open = false;
      receiver.closed(cause);
    };
    const forget = (): void => {
      // the broker sees the end
      stopWatch();
      this.#notices.leave(link);
      this.#calls.leave(link);
      if (this.#links.delete(link)) leases.leave(link);
    };
    const link: Link = {
      direct,
      incarnation: BigInt(`0x${randomHex(8)}`) | 1n,
      send: (message) =>
        down(() => {
          if (open) receiver.received(message);
        }),
      cut: (cause) => {
        close(cause);
        forget();
      },
    };
    /** Ends the session of a client that has been silent for too long (W-66). Its leases are free then (L-80). */
    const watch = (): void => {
      const leftMs = heard + sessionIdleMs - this.#clock.now();
      if (leftMs > 0) {
        stopWatch = this.#clock.setTimer(leftMs, watch);
        return;
      }
      forget();
      down(() => close());
    };
    const receive = (message: Uint8Array): void => {
      if (!this.#links.has(link)) return;
      heard = this.#clock.now();
      try {
        this.#execute(link, leases, message);
      } catch (error) {
        link.cut(new Error('the broker does not accept a message', { cause: error }));
      }
    };
    this.#links.add(link);
    watch();
    return {
      unsent: 0,
      send: (messages) => up(() => messages.forEach(receive)),
      leave: () =>
        up(() => {
          forget();
          down(() => close());
        }),
      close: () => {
        if (open) queueMicrotask(() => receiver.closed());
        open = false;
        up(forget);
      },
    };
  }

  #execute(link: Link, leases: Leases, message: Uint8Array): void {
    let label = 0n;
    for (const { type, value } of splitRecords(message, recordsPerFrameMax)) {
      switch (type) {
        case connect.type:
          break;
        case clientHello.type: {
          const lifecycle = {
            brokerLifetimeId: this.#lifetime,
            sessionIncarnation: link.incarnation,
            maxFrameBytes: frameRecvMax,
            heartbeatMs,
            specFingerprint,
          };
          link.send(record(serverHello, { version: 1, capabilities: Number(capabilities), lifecycle }));
          break;
        }
        case correlate.type:
          label = correlate.decode(value).id;
          continue;
        case ping.type:
          link.send(encodeRecord(pong.type, value));
          break;
        case cancel.type:
          leases.cancel(link, cancel.decode(value).correlationId);
          break;
        default:
          if (this.#calls.execute(link, label, type, value)) break;
          if (!this.#notices.execute(link, label, type, value)) leases.execute(link, label, type, value);
      }
      label = 0n;
    }
  }
}
