import { type RpcClient, type RpcHandler, type RpcRequest, rpc } from '@fitzwire/client/rpc';
import { parseServeOptions } from '../src/gen/driver_options.js';
import { type Arguments, bodyOf, hex } from './arguments.js';
import { attached, type Sink, sourceOf } from './attachment.js';
import type { Call } from './call.js';
import { Failure } from './failure.js';

/** A handler that does what the runner asks for. */
export interface Handler {
  readonly request: RpcRequest;
  readonly finish: (args: Arguments) => void;
}

export function callOf(call: Call, sink?: Sink): Parameters<RpcClient['call']> {
  const { args, signal } = call;
  const { timeoutMs, headers } = args;
  const upload = args.source === undefined ? undefined : sourceOf(call);
  return [args.route ?? '', bodyOf(args), { timeoutMs, headers, signal, upload, download: sink?.stream }];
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
    const { route, body, headers, budgetMs, attachment } = request;
    call.emit('rpc.request', {
      request: id,
      route,
      bytes: hex(body),
      headers,
      budget_ms: budgetMs,
      ...attached(attachment),
    });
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
  const { selector = '' } = call.args;
  const options = { ...parseServeOptions(call.json), signal: call.signal };
  const worker = await rpc(call.handle('client')).serve(selector, handle, options);
  call.keep({ worker, handlers });
}
