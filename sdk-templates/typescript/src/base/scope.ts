// Tells whether a call comes from inside a function, such as a step's or a lease holder's. A browser cannot.

/** One call of a function. It is open until that has ended. */
interface Scope {
  readonly owner: object;
  open: boolean;
}

interface Storage {
  run<T>(scopes: readonly Scope[], fn: () => T): T;
  getStore(): readonly Scope[] | undefined;
  disable(): void;
}

interface AsyncHooks {
  AsyncLocalStorage: new () => Storage;
  executionAsyncResource?(): object;
}

interface Runtime {
  process?: { getBuiltinModule?(id: string): AsyncHooks | undefined };
}

let hooks: AsyncHooks | undefined;
let storage: Storage | undefined;
let running = 0;

/** Runs a function, and everything that it starts, in an owner's scope and in the caller's open scopes. */
export async function runInScope<T>(owner: object, fn: () => T | PromiseLike<T>): Promise<T> {
  hooks ??= (globalThis as Runtime).process?.getBuiltinModule?.('node:async_hooks');
  storage ??= hooks && new hooks.AsyncLocalStorage();
  if (storage === undefined) return fn();
  const scope = { owner, open: true };
  running++;
  try {
    return await storage.run([...(storage.getStore()?.filter(({ open }) => open) ?? []), scope], fn);
  } finally {
    scope.open = false;
    running--;
    if (running === 0) disable(storage);
  }
}

/** Stops the tracking, which slows every promise of the process. */
function disable(unused: Storage): void {
  try {
    unused.disable();
  } catch {
    // Some edge runtimes do not implement it.
  }
}

/** Returns the owners of the scopes in which the caller is known to run. */
export function scopeOwners(): object[] {
  return storage?.getStore()?.map(({ owner }) => owner) ?? [];
}

/** Whether the caller is known to run in an owner's scope. */
export function isInScope(owner: object): boolean {
  return storage?.getStore()?.some((scope) => scope.owner === owner) ?? false;
}

/** Whether the caller is known to run outside an owner's scope. */
export function isOutsideScope(owner: object): boolean {
  return storage !== undefined && !isInScope(owner);
}

/** Whether the caller is a listener of a process signal. Node gives it the scopes in which the first one was added. */
export function isInSignalListener(): boolean {
  try {
    return hooks?.executionAsyncResource?.().constructor?.name === 'Signal';
  } catch {
    return false; // Some edge runtimes do not implement it.
  }
}
