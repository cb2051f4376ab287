import { type RpcClient, type RpcHandler, type RpcRequest, rpc } from '@fitzwire/client/rpc';
import { type Arguments, bodyOf, hex } from './arguments.js';
import { type Call, Failure } from './driver.js';

/** A handler that does what the runner asks for. */
export interface Handler {
  readonly request: RpcRequest;
  readonly finish: (args: Arguments) => void;
}

export function callOf({ args, signal }: Call): Parameters<RpcClient['call']> {
  return [args.route ?? '', bodyOf(args), { timeoutMs: args.timeoutMs, signal }];
}

export function handlerOf(call: Call): Handler {
  const handler = call.handle('handlers').get(call.args.request ?? 0);
  if (handler === undefined) throw new Failure(`no such handler runs: ${call.args.request}`);
  return handler;
}

export async function serve(call: Call): Promise<void> {
  const handlers = new Map<number, Handler>();
  let count = 0;
  const handle: RpcHandler = async (request, signal) => {
    const id = ++count;
    const { route, body, budgetMs } = request;
    call.emit('rpc.request', { request: id, route, bytes: hex(body), budget_ms: budgetMs });
    const args = await new Promise<Arguments>((finish) => {
      handlers.set(id, { request, finish });
      signal.addEventListener('abort', () => finish({}));
    });
    handlers.delete(id);
    if (signal.aborted) call.emit('rpc.cancelled', { request: id });
    if (args.crash) throw Object.create(null); // which cannot even be made a text
    if (args.fail !== undefined) throw new Error(args.fail);
    return bodyOf(args);
  };
  const { selector = '', concurrency } = call.args;
  const worker = await rpc(call.handle('client')).serve(selector, handle, { concurrency, signal: call.signal });
  call.keep({ worker, handlers });
}
