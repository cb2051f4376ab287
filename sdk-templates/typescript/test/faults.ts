// The faults of a network, between a client and whatever a `Dial` reaches.
import type { Clock, Dial } from '@fitzwire/client';
import { Deferred, orAbort, sleep } from '../src/base/clock.js';

/** A proxy for whole messages. Its delays follow a test's clock, and the client sees a cut at once. */
export class FaultyNetwork {
  /** How many of the clock's timers are the network's own, each for a message that it delays. */
  timers = 0;
  readonly #target: Dial;
  readonly #clock: Clock;
  readonly #latencyMs: () => number;
  readonly #cuts: Set<() => void> = new Set(); // one for each connection
  #refusing = false;
  #hole: Deferred<void> | undefined; // resolved when it is over

  /** `latencyMs` returns the delay of each message. Messages arrive in order all the same. */
  constructor(target: Dial, clock: Clock, latencyMs: () => number = () => 0) {
    this.#target = target;
    this.#clock = clock;
    this.#latencyMs = latencyMs;
  }

  /** Closes all connections, and loses the messages in flight. */
  cut(): void {
    for (const cut of [...this.#cuts]) cut();
  }

  /** Refuses new connections, until it is called with false. */
  refuse(on: boolean): void {
    this.#refusing = on;
  }

  /** Holds all messages in both directions, until it is called with false. */
  blackHole(on: boolean): void {
    if (on) {
      this.#hole ??= new Deferred();
      return;
    }
    this.#hole?.resolve();
    this.#hole = undefined;
  }

  readonly dial: Dial = async (address, receiver, options) => {
    const [up, down] = [this.#direction(), this.#direction()];
    await orAbort(new Promise<void>(up), options.signal);
    if (this.#refusing) throw new Error('the connection was refused');
    let open = true; // at the client
    const closed = (cause?: unknown): void => {
      if (!open) return;
      open = false;
      receiver.closed(cause);
    };
    const cut = (): void => {
      this.#cuts.delete(cut);
      transport.close();
      closed(new Error('the connection was cut'));
    };
    const transport = await this.#target(
      address,
      {
        received: (message) => down(() => open && receiver.received(message)),
        closed: (cause) =>
          down(() => {
            this.#cuts.delete(cut);
            closed(cause);
          }),
      },
      options,
    );
    this.#cuts.add(cut);
    return {
      unsent: 0,
      send: (messages) => up(() => this.#cuts.has(cut) && transport.send(messages)),
      leave: () => up(() => transport.leave()),
      close: () => {
        if (open) queueMicrotask(() => receiver.closed());
        open = false;
        up(() => transport.close());
      },
    };
  };

  /** Returns one direction of a connection, which delivers in order. */
  #direction(): (arrive: () => void) => void {
    const clock = this.#clock;
    let last = Promise.resolve();
    return (arrive) => {
      const due = clock.now() + this.#latencyMs();
      last = last.then(async () => {
        if (due > clock.now()) {
          this.timers++;
          await sleep(clock, due - clock.now());
          this.timers--;
        }
        while (this.#hole !== undefined) await this.#hole.promise;
        arrive();
      });
    };
  }
}
