// Lends the process a global `require` from the evaluation of this module until `withdrawRequire`. See node_ws.ts.

// Renamed, because the banner of many ESM bundles imports `createRequire`, and esbuild does not avoid a banner's names.
import { createRequire as createLentRequire } from 'node:module';

const lent =
  !('require' in globalThis) &&
  // Only Node's own modules are required, so any absolute path will do.
  Reflect.defineProperty(globalThis, 'require', { value: createLentRequire(process.execPath), configurable: true });

export function withdrawRequire(): void {
  if (lent) Reflect.deleteProperty(globalThis, 'require');
}
