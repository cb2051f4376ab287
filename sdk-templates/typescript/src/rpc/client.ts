import { underBoth } from '../base/clock.js';
import { concat } from '../base/codec.js';
import { checkSubject, invalid } from '../base/failures.js';
import type { OperationInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import type { CallOptions as Abortable } from '../core/options.js';
import { checkOptions } from '../core/unknown.js';
import { checkServeOptions, type ServeOptions, serveOptionNames } from '../gen/options.js';
import { rpcCall } from '../gen/rpc.js';
import { RpcMethods } from '../gen/rpc_methods.js';
import type { AttachmentSource } from '../transfer/attachment.js';
import { Joined, Streamed } from './answer.js';
import { Call } from './caller.js';
import type { RpcHandler } from './invocation.js';
import { RpcWorker, rpcServe } from './worker.js';

/** Options of a call of a worker. */
export interface CallOptions extends Abortable {
  /**
   * Limits the whole call, and is the budget of its handler. Without it `call` has the request timeout, and a `stream`
   * lasts while frames keep coming. So does a call with `upload` or `download`, while frames or blocks do. The broker
   * allows at most its rpc_deadline_ms.
   */
  readonly timeoutMs?: number | undefined;
  /** Strings that the handler reads from its request: at most 32 (rpc_headers_max), and 8 KiB together. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * A payload of any size that the handler reads as its request's `attachment`, while it is being sent. Only a worker
   * with the option `attachments` gets such a call.
   */
  readonly upload?: AttachmentSource | undefined;
  /**
   * Receives what the handler passes to its request's `upload`, and is not closed. After an error it may hold only a
   * part. Without this option, a call whose handler sends an attachment fails.
   */
  readonly download?: WritableStream<Uint8Array> | undefined;
}

/** Calls workers and serves calls. A call goes to one worker, at most once. */
export class RpcClient extends RpcMethods {
  readonly #engine: Engine;
  readonly #served: Set<string> = new Set();

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /**
   * Returns the answer of one worker of the route, all its frames joined. The body is copied at once, a string as
   * UTF-8. The signal cancels the call.
   *
   * It rejects with `rpc.route_not_registered` when there is no worker, and with `rpc.backend_error` when the handler
   * has failed. The `outcome` of its error says whether a worker may have run it. The client resends a call only if a
   * draining broker has rejected it.
   */
  async call(route: string, body: Uint8Array | string, options: CallOptions = {}): Promise<Uint8Array> {
    checkOptions(options, ['timeoutMs', 'headers', 'upload', 'download', 'signal']);
    const engine = this.#engine;
    const { signal, upload, download, headers } = options;
    const unlimited = upload !== undefined || download !== undefined;
    const { timeoutMs = unlimited ? Infinity : engine.limits.requestTimeoutMs } = options;
    const answer = new Joined();
    const call = new Call(engine, route, { timeoutMs, signal, upload, download, headers }, answer);
    await engine.operation(rpcCall, route, (info) => call.run(body, info));
    return concat(answer.frames);
  }

  /**
   * Works like `call` with the frames as they come; an error comes once and last. The call is made, and its body
   * copied, with the first read. Leaving the loop cancels it.
   *
   * Nothing slows the worker down. A loop that is far too slow fails with `request.overload`, and the broker fails a
   * call whose connection is too slow for the frames.
   */
  stream(route: string, body: Uint8Array | string, options: CallOptions = {}): AsyncIterableIterator<Uint8Array> {
    checkOptions(options, ['timeoutMs', 'headers', 'upload', 'download', 'signal']);
    const engine = this.#engine;
    const { timeoutMs = Infinity, signal, upload, download, headers } = options;
    const left = new AbortController();
    const run = (either: AbortSignal, info: OperationInfo) =>
      new Call(engine, route, { timeoutMs, signal: either, upload, download, headers }, answer).run(body, info);
    const start = (): void => {
      const end = (error: unknown): void => answer.end(error);
      engine
        .operation(rpcCall, route, (info) => underBoth(left.signal, signal, (either) => run(either, info)))
        .then(end, end);
    };
    const answer: Streamed = new Streamed(
      Infinity,
      () => [],
      () => left.abort(),
      start,
    );
    answer.signal = signal;
    return answer;
  }

  /**
   * Registers a handler for the routes that match a pattern such as `rpc://acme/images/**`, and returns when the broker
   * has confirmed that. Calls are spread evenly over all workers that match, whatever their patterns. The signal
   * cancels the registration, and has no effect once that has succeeded.
   */
  async serve(pattern: string, handler: RpcHandler, options: ServeOptions = {}): Promise<RpcWorker> {
    checkOptions(options, serveOptionNames);
    return await this.#engine.operation(rpcServe, pattern, () => {
      checkSubject(rpcServe, pattern);
      const settings = checkServeOptions(options);
      if (typeof handler !== 'function') throw invalid('handler must be a function');
      if (this.#served.has(pattern)) throw invalid('the client already serves this pattern');
      this.#served.add(pattern);
      const worker = new RpcWorker(this.#engine, pattern, handler, settings);
      return worker.start(options.signal, () => this.#served.delete(pattern));
    });
  }
}
