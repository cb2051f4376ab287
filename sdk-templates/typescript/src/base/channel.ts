import { Deferred, nextTurn, onAbort } from './clock.js';

/** Returns what a Channel has for its reader when there is no room for further items. */
export type Overflow<T> = (unread: readonly T[], items: readonly T[]) => T[];

/** Items for one reader, which gets them in order and waits for those to come. It ends behind its last item. */
export class Channel<T> implements AsyncIterableIterator<T, undefined> {
  /** When it has aborted, the reader gets its reason in place of the items that are left. */
  signal: AbortSignal | undefined;
  readonly #max: number;
  readonly #overflow: Overflow<T>;
  readonly #closed: () => void;
  #start: ((channel: Channel<T>) => void) | undefined;
  #items: T[] = [];
  #first = 0; // index of the next item
  #readers: Deferred<IteratorResult<T, undefined>>[] = [];
  #end: { readonly error?: unknown } | undefined;
  #stopGrace: (() => void) | undefined; // while there may be more items than room

  /** start is called before the first item is read, closed when nothing more comes. */
  constructor(max: number, overflow: Overflow<T>, closed: () => void, start?: (channel: Channel<T>) => void) {
    this.#max = max;
    this.#overflow = overflow;
    this.#closed = closed;
    this.#start = start;
  }

  /** How many items were not read. */
  get unread(): number {
    return this.#items.length - this.#first;
  }

  /** Takes items that were made together. They may be more than a call can have arguments. */
  put(items: readonly T[]): void {
    if (this.#end !== undefined) return;
    while (items.length > 0 && this.#readers.length > 0) {
      this.#readers.shift()?.resolve({ value: items[0] as T, done: false });
      items = items.slice(1);
    }
    if (this.unread + items.length <= this.#max) for (const item of items) this.#items.push(item);
    else this.#replace(this.#overflow(this.#items.slice(this.#first), items));
  }

  /**
   * Takes an item from the network. One read can bring thousands, and no reader runs in between: what has no room
   * overflows only when it is still unread in the next turn of the event loop. With fold, the oldest then give way to
   * one item that is made of them.
   */
  offer(item: T, fold?: (oldest: readonly T[]) => T): void {
    if (this.#end !== undefined || this.unread < this.#max) return this.put([item]);
    this.#items.push(item);
    this.#stopGrace ??= nextTurn(() => {
      this.#stopGrace = undefined;
      if (fold === undefined) return this.put(this.#items.splice(this.#first + this.#max));
      if (this.unread <= this.#max) return;
      const last = this.#items.length - this.#max - 1;
      this.#items.fill(fold(this.#items.slice(this.#first, last + 1)), this.#first, last + 1);
      this.#advance(last);
    });
  }

  #advance(first: number): void {
    this.#first = first;
    if (first * 2 > this.#items.length) this.#replace(this.#items.slice(first));
  }

  #replace(items: T[]): void {
    this.#items = items;
    this.#first = 0;
  }

  /** Ends the channel behind the last item, with an error unless it was closed. */
  end(error?: unknown): void {
    if (this.#end !== undefined) return;
    this.#end = error === undefined ? {} : { error };
    this.#stopGrace?.();
    this.#closed();
    for (const reader of this.#readers.splice(0)) this.#finish(reader);
  }

  #finish(reader: Deferred<IteratorResult<T, undefined>>): void {
    if (this.#end !== undefined && 'error' in this.#end) {
      reader.reject(this.#end.error);
      this.#end = {}; // it comes once
    } else {
      reader.resolve({ value: undefined, done: true });
    }
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const start = this.#start;
    this.#start = undefined;
    start?.(this);
    if (this.unread > 0 && this.signal?.aborted) {
      void this.return();
      this.#end = { error: this.signal.reason };
    }
    if (this.unread > 0) {
      const value = this.#items[this.#first] as T;
      this.#advance(this.#first + 1);
      return Promise.resolve({ value, done: false });
    }
    const reader = new Deferred<IteratorResult<T, undefined>>();
    if (this.#end !== undefined) this.#finish(reader);
    else this.#readers.push(reader);
    return reader.promise;
  }

  /** Ends the channel at once. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.#start = undefined;
    this.#replace([]);
    this.end();
    return Promise.resolve({ value: undefined, done: true });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Makes a channel that is one of the listeners from its first read until it is closed or the signal aborts. */
export function listen<T>(
  listeners: Set<Channel<T>>,
  max: number,
  overflow: Overflow<T>,
  begin: (channel: Channel<T>) => void,
  signal: AbortSignal | undefined,
): Channel<T> {
  let stop = (): void => {};
  const closed = (): void => {
    listeners.delete(channel);
    stop();
  };
  const channel = new Channel(max, overflow, closed, () => {
    listeners.add(channel);
    stop = onAbort(signal, () => channel.end(signal?.reason));
    begin(channel);
  });
  channel.signal = signal;
  return channel;
}

/** What a reader of a status needs to know of it. */
interface Missable {
  readonly missed?: number;
}

/**
 * Yields the current status and then every change. A reader that falls behind misses the oldest changes and sees how
 * many.
 */
export function follow<T extends Missable>(
  readers: Set<Channel<T>>,
  max: number,
  current: () => T,
  over: () => boolean,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<T> {
  return listen(
    readers,
    max,
    (unread, items) => {
      const [oldest, next, ...rest] = [...unread, ...items] as [T, T, ...T[]];
      return [{ ...next, missed: (oldest.missed ?? 0) + 1 }, ...rest];
    },
    (channel) => {
      channel.put([current()]);
      if (over()) channel.end();
    },
    signal,
  );
}
