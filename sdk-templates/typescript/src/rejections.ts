// Keeps a step's failure that nothing awaits from ending a Node process, and with it the other jobs. Node takes
// a rejection as handled if the process has any listener, so every other rejection is raised again without this one.

import { chainOf } from './queue/causes.js';

const event = 'unhandledRejection';

interface Watch {
  readonly callbacks: WeakMap<object, () => void>;
  readonly listener: (reason: unknown) => void;
}

/** All copies of the package share one listener, or each would take the other for the program's own. */
const shared = Symbol.for('fitzwire.unhandledRejections');

function watchOfProcess(): Watch {
  const owner = process as { [shared]?: Watch };
  owner[shared] ??= { callbacks: new WeakMap(), listener: onRejection };
  return owner[shared];
}

/** Calls a function in place of Node's own reaction, if an error or one that wraps it is an unhandled rejection. */
export function takeUnhandled(error: Error, callback: () => void): void {
  watchOfProcess().callbacks.set(error, callback);
  listen();
}

/** Goes first, so that it still counts a listener that the program has added with `once`. */
function listen(): void {
  const { listener } = watchOfProcess();
  if (!process.listeners(event).includes(listener)) process.prependListener(event, listener);
}

function onRejection(reason: unknown): void {
  const { callbacks } = watchOfProcess();
  const callback = chainOf(reason)
    .map((one) => callbacks.get(one as object))
    .find(Boolean);
  if (callback !== undefined) callback();
  else if (process.listenerCount(event) === 1 && listenerSuppressesFailure()) queueMicrotask(() => raise(reason));
}

/** Lets Node react to a rejection as it does without a listener. The process may survive that. */
function raise(reason: unknown): void {
  process.off(event, onRejection);
  void Promise.reject(reason);
  setImmediate(listen);
}

/** In the other modes of `--unhandled-rejections`, Node has reacted already or never does. */
function listenerSuppressesFailure(): boolean {
  const { NODE_OPTIONS = '' } = process.env;
  const options = [NODE_OPTIONS, ...process.execArgv].join(' ');
  const mode = [...options.matchAll(/--unhandled[-_]rejections[= "]+([\w-]+)/g)].at(-1)?.[1] ?? 'throw';
  return mode === 'throw' || mode === 'warn-with-error-code';
}
