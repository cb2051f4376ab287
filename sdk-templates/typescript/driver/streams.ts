import type { Cursor, LeaseClient, SubscribeOptions } from '@fitzwire/client';
import type { NoticeEvent, NoticeGap } from '@fitzwire/client/notice';
import { namedSubscriptions } from '@fitzwire/client/testing';
import { parseSubscribeOptions } from '../src/gen/driver_options.js';
import { hex } from './arguments.js';
import type { Call, Commands, Result } from './call.js';
import { describe } from './failure.js';

/** A listing that is read page by page. */
export interface Listing {
  readonly leases: LeaseClient;
  readonly selector: string;
  readonly options: { readonly pageSize?: number; readonly cursor?: Cursor };
  next: Cursor | undefined;
  /** The last page was read. */
  over: boolean;
}

/** Waits for one of two things, and rejects when the command is cancelled. */
function unlessCancelled(promise: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancelled = (): void => reject(signal.reason);
    if (signal.aborted) return cancelled();
    signal.addEventListener('abort', cancelled, { once: true });
    void promise.then(resolve).finally(() => signal.removeEventListener('abort', cancelled));
  });
}

/** Something that happens again and again, and that others wait for. */
class Bell {
  #ring: () => void = () => {};
  #next: Promise<void> = Promise.resolve();

  constructor() {
    this.ring();
  }

  get next(): Promise<void> {
    return this.#next;
  }

  ring(): void {
    this.#ring();
    this.#next = new Promise((resolve) => {
      this.#ring = resolve;
    });
  }
}

/** A subscription, or a loop over the changes of an observer, which is read ahead of the runner. */
export class Ahead {
  readonly #bell: Bell = new Bell(); // rings with everything that happens here
  readonly #items: Result[] = [];
  readonly #close: () => void;
  #wanted = 0; // by a read
  #started = false;
  #end: { readonly error?: unknown } | undefined;

  /** Reads at most so many items ahead. ended is called with the error that they end with, unless it was closed. */
  constructor(
    room: number,
    source: () => AsyncIterator<unknown>,
    write: (item: never) => Result,
    ended?: (error: unknown) => void,
  ) {
    let items: AsyncIterator<unknown> | undefined;
    this.#close = () => {
      this.#end ??= {};
      this.#bell.ring();
      void items?.return?.();
    };
    const read = async (): Promise<void> => {
      while (!this.#started) await this.#bell.next;
      items = source();
      while (this.#end === undefined) {
        const { value, done } = await items.next();
        if (done) break;
        this.#items.push(write(value as never));
        this.#bell.ring();
        while (this.#items.length > Math.max(room, this.#wanted) && this.#end === undefined) await this.#bell.next;
      }
    };
    const over = (error?: unknown): void => {
      if (this.#end === undefined && error !== undefined) ended?.(error);
      this.#end ??= error === undefined ? {} : { error };
      this.#bell.ring();
    };
    read().then(() => over(), over);
  }

  /** Lets the driver read. */
  start(): void {
    this.#started = true;
    this.#bell.ring();
  }

  close(): void {
    this.#close();
  }

  /** Returns n items, or fewer when they end before; 0 takes those that are there. A read that is cancelled takes none. */
  async read({ args: { n = 1 }, signal }: Call, key: string): Promise<Result> {
    this.#wanted = n;
    this.start();
    while (this.#items.length < n && this.#end === undefined) await unlessCancelled(this.#bell.next, signal);
    const taken = this.#items.splice(0, n || this.#items.length);
    this.#wanted = 0;
    this.#bell.ring();
    if (taken.length > 0 || n === 0 || this.#end === undefined) return { [key]: taken };
    if ('error' in this.#end) throw this.#end.error;
    return { [key]: taken, ended: true };
  }
}

/** How many changes of a subscription are read ahead, so that a runner that reads none loses none to an overflow. */
export const subscriptionAhead: number = 1 << 12;

function ahead<T>(call: Call, items: AsyncIterable<T>, write: (item: T) => Result): Ahead {
  const ended = (error: unknown): void => call.emit('sub.ended', describe(error));
  return new Ahead(subscriptionAhead, () => items[Symbol.asyncIterator](), write, ended);
}

/** Begins a loop, which the runner reads like a subscription. */
export function readAtOnce<T>(call: Call, items: AsyncIterable<T>, write: (item: T) => Result): Ahead {
  const stream = ahead(call, items, write);
  stream.start();
  return stream;
}

type Open<T> = (selector: string, options: SubscribeOptions) => Promise<AsyncIterable<T>>;

export async function subscribe<T>(call: Call, open: Open<T>, write: (item: T) => Result): Promise<void> {
  const { selector = '', paused } = call.args;
  const stream = ahead(call, await open(selector, { ...parseSubscribeOptions(call.json), signal: call.signal }), write);
  call.keep({ stream });
  if (!paused) stream.start();
}

/** Opens a subscription to notices, hints or occurrences. */
export function subscribeToNotices(call: Call, open: Open<NoticeEvent>): Promise<void> {
  return subscribe(call, open, (item) => {
    if (item.kind === 'gap') return gap(item);
    return { route: item.route, bytes: hex(item.body), backlog: item.backlog, due_ms: item.due?.getTime() };
  });
}

/** The commands that open generated subscriptions. */
export const subscriptionCommands: Commands = Object.fromEntries(
  Object.entries(namedSubscriptions).map(([name, { open, show }]) => [
    name,
    (call: Call) =>
      subscribe(
        call,
        (...all) => open(call.handle('client'), ...all),
        (item) => (item.kind === 'gap' ? gap(item) : { values: show(item) }),
      ),
  ]),
);

function gap({ reason, lost }: NoticeGap): Result {
  return { gap: { reason, lost } };
}

/** Returns the items of a loop, and leaves it behind the nth. */
export async function gather<T>(all: AsyncIterable<T>, write: (item: T) => Result, n?: number): Promise<Result> {
  const items: Result[] = [];
  for await (const item of all) if (items.push(write(item)) === n) break;
  return { items };
}
