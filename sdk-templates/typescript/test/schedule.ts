import type { Clock } from '@fitzwire/client';

/** Numbers that are drawn from a seed, so that a schedule can be repeated. */
export class Chance {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** Returns a number from 0 to 1, without 1. */
  readonly next = (): number => {
    // mulberry32
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };

  /** Returns a whole number from 0 to n, without n. */
  below(n: number): number {
    return Math.floor(this.next() * n);
  }

  /** Returns true in one of n cases. */
  one(n: number): boolean {
    return this.below(n) === 0;
  }

  /** Returns a time of 1 to n whole seconds. */
  seconds(n: number): number {
    return (1 + this.below(n)) * 1000;
  }
}

/**
 * Runs as many schedules as FITZ_SCHEDULES says, or the given number, each with its own seed. A failure names the seed,
 * which FITZ_SEED runs alone.
 */
export function schedules(normal: number, run: (chance: Chance) => Promise<void>): Promise<void> {
  return runSeeds(Number(process.env.FITZ_SCHEDULES ?? normal), run);
}

/** Runs so many schedules, whatever FITZ_SCHEDULES is. */
export async function runSeeds(count: number, run: (chance: Chance) => Promise<void>): Promise<void> {
  const only = process.env.FITZ_SEED;
  const first = Number(only ?? 0);
  const end = only === undefined ? count : first + 1;
  for (let seed = first; seed < end; seed++) {
    try {
      await run(new Chance(seed));
    } catch (error) {
      if (error instanceof Error) error.message = `FITZ_SEED=${seed}: ${error.message}`;
      throw error;
    }
  }
}

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(ms, resolve));
}
