import { type Clock, sleep } from '../base/clock.js';

interface Timer {
  readonly due: number;
  readonly fn: () => void;
}

/** A clock that moves only when a test moves it. Everything that a client measures follows it. */
export class ManualClock implements Clock {
  #now = 0;
  #wallMs: number = Date.now();
  readonly #timers: Timer[] = []; // in the order in which they are due

  now(): number {
    return this.#now;
  }

  /** The time of day, which moves with `advance`. */
  wall(): Date {
    return new Date(this.#wallMs + this.#now);
  }

  /** Moves the time of day, as when the clock of a machine is corrected. No deadline notices. */
  shiftWall(ms: number): void {
    this.#wallMs += ms;
  }

  setTimer(ms: number, fn: () => void): () => void {
    const timer = { due: this.#now + Math.max(ms, 0), fn };
    let low = 0;
    for (let high = this.#timers.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if ((this.#timers[middle] as Timer).due <= timer.due) low = middle + 1;
      else high = middle;
    }
    this.#timers.splice(low, 0, timer);
    return () => {
      const place = this.#timers.indexOf(timer);
      if (place >= 0) this.#timers.splice(place, 1);
    };
  }

  /** How many timers are pending. */
  get pending(): number {
    return this.#timers.length;
  }

  /** Time until the earliest timer is due, undefined when none is pending. */
  get next(): number | undefined {
    const timer = this.#timers[0];
    return timer && Math.max(timer.due - this.#now, 0);
  }

  /**
   * Moves the clock forward. Timers that become due are called before it returns, in the order of their instants, each
   * while the clock is at its instant. Promises that they settle continue after it has returned.
   */
  advance(ms: number): void {
    const end = this.#now + ms;
    for (let timer = this.#timers[0]; timer !== undefined && timer.due <= end; timer = this.#timers[0]) {
      this.#timers.shift();
      this.#now = Math.max(this.#now, timer.due);
      timer.fn();
    }
    this.#now = end;
  }

  /** Moves the clock and calls no timer, as when the event loop is blocked. The next `advance` calls them late. */
  block(ms: number): void {
    this.#now += ms;
  }

  /** Lets time pass, from timer to timer: what one causes has happened before the next one is due. */
  pass(ms: number): Promise<void> {
    return this.until(sleep(this, ms));
  }

  /** Lets time pass until a promise has settled, and returns what it is fulfilled with. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let waiting = true;
    const settled = (): void => {
      waiting = false;
    };
    promise.then(settled, settled);
    for (;;) {
      await turn();
      if (!waiting) return promise;
      if (this.next === undefined) throw new Error('no timer is pending, and the promise has not settled');
      this.advance(this.next);
    }
  }
}

/** Waits until everything has happened that waits for no timer and no network. */
function turn(): Promise<void> {
  return new Promise((resolve) => (globalThis.setImmediate ?? setTimeout)(resolve));
}
