// Tells whether a call comes from inside a function, such as a step's or a lease holder's. A browser cannot.

/** One call of a function, or one use of a handle. It is open until that has ended. */
export interface Scope {
  owner: object | undefined;
  open: boolean;
}

interface Storage {
  /** The property in which Node before version 24 keeps the store of an asynchronous resource. */
  readonly kResourceStore?: symbol;
  run<T>(scopes: readonly Scope[], fn: () => T): T;
  enterWith(scopes: readonly Scope[]): void;
  getStore(): readonly Scope[] | undefined;
  disable(): void;
}

interface AsyncHooks {
  AsyncLocalStorage: new () => Storage;
  executionAsyncResource(): Record<symbol, readonly Scope[] | undefined>;
}

interface Runtime {
  process?: { getBuiltinModule?(id: string): AsyncHooks | undefined };
}

let hooks: AsyncHooks | undefined;
let storage: Storage | undefined;
let running = 0;

/** Opens a scope, which its owner must close once. */
export function openScope(owner: object): Scope {
  hooks ??= (globalThis as Runtime).process?.getBuiltinModule?.('node:async_hooks');
  storage ??= hooks && new hooks.AsyncLocalStorage();
  running++;
  return { owner, open: true };
}

export function closeScope(scope: Scope): void {
  scope.open = false;
  running--;
  if (running === 0 && storage !== undefined) disable(storage);
}

/** Returns the caller's open scopes, and one more. */
function withScope(scope: Scope): Scope[] {
  return [...(storage?.getStore()?.filter(({ open }) => open) ?? []), scope];
}

/** Runs a function, and everything that it starts, in an owner's scope and in the caller's open scopes. */
export async function runInScope<T>(owner: object, fn: () => T | PromiseLike<T>): Promise<T> {
  const scope = openScope(owner);
  try {
    return await (storage === undefined ? fn() : storage.run(withScope(scope), fn));
  } finally {
    closeScope(scope);
  }
}

/** Puts the rest of the caller's flow, and everything that it starts, in a scope. */
export function enterScope(scope: Scope): void {
  if (hooks === undefined || storage === undefined || storage.getStore()?.includes(scope)) return;
  try {
    storage.enterWith(withScope(scope));
  } catch {
    return; // Some edge runtimes do not implement it.
  }
  // Before version 24, Node leaves the store on the current resource, which unrelated flows may share: all promises
  // from before the tracking began continue on the same one. The caller's own continuations have inherited it by then.
  const key = storage.kResourceStore;
  if (key === undefined) return;
  const resource = hooks.executionAsyncResource();
  queueMicrotask(() => {
    resource[key] = resource[key]?.filter((other) => other !== scope);
  });
}

/** Stops the tracking, which slows every promise of the process. */
function disable(unused: Storage): void {
  try {
    unused.disable();
  } catch {
    // Some edge runtimes do not implement it.
  }
}

/** Whether the caller is known to run in an owner's scope. */
export function isInScope(owner: object): boolean {
  return storage?.getStore()?.some((scope) => scope.owner === owner) ?? false;
}

/** Whether the caller is known to run outside an owner's scope. */
export function isOutsideScope(owner: object): boolean {
  return storage !== undefined && !isInScope(owner);
}
