// Loads ws, which is CommonJS and requires Node's modules. A bundle in the format ESM has no `require`, and esbuild's
// substitute throws unless there is a global one. So one exists while ws loads, which is synchronous.

// biome-ignore assist/source/organizeImports: modules are evaluated in this order
import { withdrawRequire } from './node_require.js';
import Socket from 'ws';

withdrawRequire();

// A constant of this module, because a bundler skips a module that only re-exports.
export const WebSocket: typeof Socket = Socket;
