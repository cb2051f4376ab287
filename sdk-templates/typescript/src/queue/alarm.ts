import type { Clock } from '../base/clock.js';

/**
 * One timer for many instants. It rings at the earliest one that was set since it last rang, and the callback sets
 * those that still matter. Work that ends early therefore has no timer to make or cancel.
 */
export class Alarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  #at: number = Number.POSITIVE_INFINITY;
  #stopTimer: () => void = () => {};

  constructor(clock: Clock, ring: () => void) {
    this.#clock = clock;
    this.#ring = ring;
  }

  /** Makes it ring no later than at an instant of the clock. */
  set(at: number): void {
    if (at >= this.#at) return;
    this.#stopTimer();
    this.#at = at;
    this.#stopTimer = this.#clock.setTimer(Math.max(at - this.#clock.now(), 0), () => {
      this.#at = Number.POSITIVE_INFINITY;
      this.#ring();
    });
  }

  /** Stops it for good. */
  close(): void {
    this.#stopTimer();
    this.#at = Number.NEGATIVE_INFINITY;
  }
}
