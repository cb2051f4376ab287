// A real broker whose virtual time follows a test's manual clock. The tests of one file share it, one after another.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Dial, Receiver, Transport } from '@fitzwire/client';
import { ManualClock } from '@fitzwire/client/testing';
import { nodeDial } from '../src/core/node_transport.js';
import { Control } from './control_port.js';
import { FaultyNetwork } from './faults.js';
import { startBroker } from './fitzd.js';

const folder = mkdtempSync(join(tmpdir(), 'fitz-'));

/** What the broker has written to a Unix socket can be read at once, which loopback TCP does not promise. */
const socket = join(folder, 'socket');

/** Lets the broker hold all answers of a test, so that it fails no call if the worker outruns the caller's socket. */
const roomForAnswers = '--limit=session_rpc_bytes_max=67108864';

async function launch(): Promise<{ control: Control; stop(): Promise<void> }> {
  const broker = await startBroker('fitzd-test', `--unix=${socket}`, roomForAnswers);
  const control = new Control(Number(broker.addresses.control.split(':').at(-1)));
  const stop = (): Promise<void> => {
    control.close();
    return broker.stop();
  };
  return { control, stop };
}

let running = await launch();
let current: LockstepClock | undefined;

after(async () => {
  await current?.disconnect();
  await running.stop();
  rmSync(folder, { recursive: true });
});

/** A manual clock whose `pass` and `until` move on only when the broker and its clients have nothing left to do. */
export class LockstepClock extends ManualClock {
  readonly #transports: Set<Transport> = new Set();
  #tasks: Promise<unknown> = Promise.resolve(); // all that reaches the broker, in order
  #brokerNow = 0;
  #brokerDue = Number.POSITIVE_INFINITY; // its next timer
  #active = false; // something has happened since the broker was last known to be idle
  #disconnected = false;

  /** Opens a connection to the broker. */
  readonly dial: Dial = (address, receiver, options) =>
    this.#inOrder(async () => {
      if (this.#disconnected) throw new Error('the test has ended');
      const watcher: Receiver = {
        received: (message) => {
          this.#active = true;
          receiver.received(message);
        },
        closed: (cause) => {
          this.#active = true;
          this.#transports.delete(transport);
          receiver.closed(cause);
        },
      };
      const target = { ...address, webSocket: false, tls: false, socket };
      const transport = await nodeDial(undefined)(target, watcher, options);
      this.#transports.add(transport);
      return {
        unsent: 0,
        send: (messages) => void this.#inOrder(() => transport.send(messages)),
        leave: () => void this.#inOrder(() => transport.leave()),
        close: () => void this.#inOrder(() => transport.close()),
      };
    });

  /** Kills the broker and starts another. */
  restartBroker(): void {
    void this.#inOrder(async () => {
      await running.stop();
      running = await launch();
    });
  }

  /** Closes all connections for good, so that the next test finds no session. */
  async disconnect(): Promise<void> {
    await this.#inOrder(() => {
      for (const transport of this.#transports) transport.close();
    });
    await this.#settle();
    this.#disconnected = true;
  }

  override async until<T>(promise: Promise<T>): Promise<T> {
    let waiting = true;
    const settled = (): void => {
      waiting = false;
    };
    promise.then(settled, settled);
    for (;;) {
      await this.#settle();
      if (!waiting) return promise;
      if (this.next === undefined) throw new Error('no timer is pending, and the promise has not settled');
      const brokerMs = Math.max(this.#brokerDue - this.now(), 0);
      const wakesBroker = brokerMs <= this.next;
      this.advance(Math.min(this.next, brokerMs));
      if (wakesBroker) void this.#inOrder(() => {});
    }
  }

  /** Runs a task after the earlier ones, when the broker's clock has caught up. */
  #inOrder<T>(task: () => T | Promise<T>): Promise<T> {
    this.#active = true;
    const now = Math.floor(this.now() + 1e-6); // the sum of two fractions may fall short of a whole millisecond
    const result = this.#tasks.then(async () => {
      const lagMs = now - this.#brokerNow;
      this.#brokerNow = now;
      if (lagMs > 0 && !this.#disconnected) await running.control.advance(lagMs);
      return await task();
    });
    this.#tasks = result.catch(() => {});
    return result;
  }

  /** Waits until the broker and the clients have answered each other. */
  async #settle(): Promise<void> {
    await turn();
    while (this.#active || [...this.#transports].some(({ unsent }) => unsent > 0)) {
      const asked = this.#inOrder(async () => {
        this.#brokerDue = this.#brokerNow + (await running.control.settle());
      });
      this.#active = false;
      await asked;
      // The first turn ends this round of I/O, and the second follows a whole one.
      await turn();
      await turn();
    }
  }
}

/** The broker behind a network with faults. */
export class FaultyBroker extends FaultyNetwork {
  readonly url = 'fitz://broker';
  /** Opens a connection that no fault and no latency reaches, except a restart. */
  readonly dialDirect: Dial;
  readonly #clock: LockstepClock;

  constructor(clock: LockstepClock, latencyMs?: () => number) {
    super(clock.dial, clock, latencyMs);
    this.dialDirect = clock.dial;
    this.#clock = clock;
  }

  restart(): void {
    this.#clock.restartBroker();
    this.cut();
  }
}

/** Closes the connections of the previous test, and gives this one the broker and a new clock. */
export async function lockstep(latencyMs?: () => number): Promise<{ clock: LockstepClock; broker: FaultyBroker }> {
  await current?.disconnect();
  current = new LockstepClock();
  return { clock: current, broker: new FaultyBroker(current, latencyMs) };
}
