/** The source of every time that a client measures. Only differences mean something. */
export interface Clock {
  /** Milliseconds since some fixed instant. It never goes back, whatever happens to the time of day. */
  now(): number;
  /** Calls `fn` once after `ms` milliseconds, maybe late but never early. Returns a function that cancels the call. */
  setTimer(ms: number, fn: () => void): () => void;
  /** The time of day, for people and for an outbox's check of `runAt`. Default: that of the machine. */
  wall?(): Date;
}

/** How long a timer of the platform is relied on: it may stand still while the machine sleeps (L-104). */
const awakeMs = 5000;

/** Makes a clock of the timers of the platform and of a time that runs on while the machine sleeps, where it can. */
export function platformClock(now: () => number): Clock {
  return {
    now,
    setTimer(ms: number, fn: () => void): () => void {
      const due = now() + ms;
      let timer = setTimeout(look, Math.min(ms, awakeMs));
      function look(): void {
        const left = due - now();
        if (left <= 0) fn();
        else timer = setTimeout(look, Math.min(Math.ceil(left), awakeMs));
      }
      return () => clearTimeout(timer);
    },
  };
}

/**
 * Calls fn in a later turn of the event loop, when all promises have run that wait for no timer and no network. Returns
 * what prevents the call.
 */
export function nextTurn(fn: () => void): () => void {
  if (typeof globalThis.setImmediate === 'function') {
    const immediate = globalThis.setImmediate(fn);
    return () => globalThis.clearImmediate(immediate);
  }
  const { port1, port2 } = new MessageChannel(); // a page in the background gets its timers late
  const stop = (): void => {
    port1.onmessage = null;
    port1.close();
  };
  port1.onmessage = () => {
    stop();
    fn();
  };
  port2.postMessage(undefined);
  return stop;
}

let listening: (signal: AbortSignal) => void = () => {};

/** Lets a platform prepare every signal that the SDK listens to. */
export function onListening(prepare: (signal: AbortSignal) => void): void {
  listening = prepare;
}

/** Calls fn when the signal aborts, at once when it has. Returns what prevents the call. */
export function onAbort(signal: AbortSignal | undefined, fn: () => void): () => void {
  if (signal?.aborted) {
    fn();
  } else if (signal !== undefined) {
    listening(signal);
    signal.addEventListener('abort', fn, { once: true });
  }
  return () => signal?.removeEventListener('abort', fn);
}

const isAborted = Object.getOwnPropertyDescriptor(AbortSignal.prototype, 'aborted')?.get as () => boolean;

/** Lets a signal look before it says whether it has aborted: a timer that comes late must not decide it (L-104). */
export function lookFirst(signal: AbortSignal, look: () => void): void {
  const aborted = (): boolean => {
    look();
    return isAborted.call(signal);
  };
  const throwIfAborted = (): void => {
    if (aborted()) throw signal.reason;
  };
  Object.defineProperties(signal, { aborted: { get: aborted }, throwIfAborted: { value: throwIfAborted } });
}

/**
 * Calls fn with a signal that aborts when one of these does, until fn has ended. AbortSignal.any is not used: its signal
 * cannot be detached when fn has ended, and so stays with a source that lives as long as the client.
 */
export async function underBoth<T>(
  a: AbortSignal,
  b: AbortSignal | undefined,
  fn: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (b === undefined) return fn(a);
  const both = new AbortController();
  lookFirst(both.signal, () => void a.aborted);
  const leave = [a, b].map((signal) => onAbort(signal, () => both.abort(signal.reason)));
  try {
    return await fn(both.signal);
  } finally {
    for (const stop of leave) stop();
  }
}

/** Waits until so many milliseconds have passed, or rejects with the reason of the signal. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    let leave = (): void => {};
    const stop = clock.setTimer(ms, () => {
      leave();
      resolve();
    });
    leave = onAbort(signal, () => {
      stop();
      reject(signal?.reason);
    });
  });
}

/** Settles as a promise does, or rejects with the reason of the signal when that comes first. */
export function orAbort<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const leave = onAbort(signal, () => reject(signal.reason));
    promise.then(resolve, reject).finally(leave);
  });
}

/** Waits until something has happened, at most for so long, or rejects with the reason of the signal. */
export async function atMost(
  clock: Clock,
  ms: number,
  happened: Promise<unknown>,
  signal?: AbortSignal,
): Promise<void> {
  const late = new Deferred<void>();
  const stop = clock.setTimer(ms, () => late.resolve());
  try {
    await orAbort(Promise.race([late.promise, happened]), signal);
  } finally {
    stop();
  }
}

/** A promise with the functions that settle it. */
export class Deferred<T> {
  resolve!: (value: T) => void;
  reject!: (reason: unknown) => void;
  readonly promise: Promise<T> = new Promise((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}
