import { Channel } from './channel.js';
import { Deferred, orAbort, underBoth } from './clock.js';

/** Hands an item to the reader, and waits until that asks for the next one. False: it has left. */
export type Emit<T> = (item: T) => Promise<boolean>;

/**
 * What a function emits, which begins with the first read and is never ahead of the reader. Unlike a generator it ends
 * at once, and frees what it holds, when it is left during a read or when the signal aborts between two reads.
 */
export class Sequence<T> extends Channel<T> {
  readonly #left: AbortController = new AbortController();
  #asked = 0; // reads without an item
  #resume: Deferred<boolean> | undefined; // while the function waits for a read
  #ended: Promise<void> | undefined;

  constructor(signal: AbortSignal | undefined, produce: (emit: Emit<T>, signal: AbortSignal) => Promise<void>) {
    const run = (either: AbortSignal) => produce((item) => this.#emit(item, either), either);
    const end = (error: unknown): void => this.end(error);
    const start = (): void => {
      this.#ended = underBoth(this.#left.signal, signal, run).then(end, end);
    };
    super(
      Infinity,
      () => [],
      () => this.#leave(),
      start,
    );
  }

  async #emit(item: T, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted();
    this.put([item]);
    if (--this.#asked > 0) return true;
    this.#resume = new Deferred();
    return await orAbort(this.#resume.promise, signal);
  }

  /** A function that waits for a read ends in order, so that a loop which is left is no failure in telemetry. */
  #leave(): void {
    if (this.#resume === undefined) this.#left.abort();
    else this.#resume.resolve(false);
  }

  override next(): Promise<IteratorResult<T, undefined>> {
    this.#asked++;
    this.#resume?.resolve(true);
    this.#resume = undefined;
    return super.next();
  }

  override async return(): Promise<IteratorResult<T, undefined>> {
    const result = await super.return();
    await this.#ended;
    return result;
  }
}
