/**
 * Calls and workers. It is an import of its own, so that a program without calls has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { RpcClient } from './rpc/client.js';

export type { ServeOptions } from './gen/options.js';
export type * from './gen/rpc_methods.js';
export type { CallOptions } from './rpc/client.js';
export type { RpcHandler, RpcRequest } from './rpc/invocation.js';
export type { RpcWorker } from './rpc/worker.js';
export type { RpcClient };

/** Returns the operations on calls of a client, the same ones every time. */
export function rpc(client: Client): RpcClient {
  if (!client.domains.has('rpc')) client.domains.set('rpc', new RpcClient(client.engine));
  return client.domains.get('rpc') as RpcClient;
}
