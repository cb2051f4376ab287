import { atMost, onAbort, orAbort, sleep, underBoth } from '../base/clock.js';
import { failure, isUnsent } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { CallOptions } from '../core/options.js';
import type { Session } from '../core/session.js';
import { checkNoOptions, signalOf } from '../core/unknown.js';
import { rpcCancelGraceMs } from '../gen/bounds.js';
import { gapBackoff } from '../gen/defaults.js';
import type { OperationName } from '../gen/names.js';
import type { ServeSettings } from '../gen/options.js';
import { rpcSubscribeWorker } from '../gen/rpc.js';
import { callsOf, half } from './calls.js';
import type { Invocation, RpcHandler } from './invocation.js';
import { RpcService } from './service.js';

export const rpcServe: typeof rpcSubscribeWorker = { ...rpcSubscribeWorker, name: 'rpc.serve' satisfies OperationName };

/** Serves the calls of a pattern, in every session of its client, until it is drained or closed. */
export class RpcWorker implements AsyncDisposable {
  /** The pattern of the routes that it serves. */
  readonly pattern: string;
  /** @internal */ readonly settings: ServeSettings;
  readonly #engine: Engine;
  readonly #handler: RpcHandler;
  readonly #serving: AbortController = new AbortController();
  readonly #running: Map<Invocation, Promise<void>> = new Map();
  #withdraw: (() => Promise<void> | undefined) | undefined; // the latest registration
  #returned = false; // by `start`, whose caller gets any earlier error
  #closed = false;

  /** @internal */
  constructor(engine: Engine, pattern: string, handler: RpcHandler, settings: ServeSettings) {
    this.pattern = pattern;
    this.settings = settings;
    this.#engine = engine;
    this.#handler = handler;
  }

  /** Registers for the first time (P-44). left is called when the pattern can be served again. @internal */
  async start(signal: AbortSignal | undefined, left: () => void): Promise<this> {
    onAbort(this.#serving.signal, left);
    this.#engine.service(RpcService).workers.add(this);
    for (;;) {
      try {
        await underBoth(this.#serving.signal, signal, async (either) => {
          const session = await this.#engine.ready(either);
          await this.#register(session, either);
          void this.#keep(session);
        });
        this.#returned = true;
        return this;
      } catch (error) {
        if (isUnsent(error) && !signal?.aborted) continue;
        void this.close();
        throw error;
      }
    }
  }

  async #register(session: Session, signal: AbortSignal): Promise<void> {
    const calls = callsOf(session);
    const attachments = this.settings.attachments || undefined;
    const labelled = (label: number): void => {
      calls.enlisted.set(half(label), { worker: this });
      this.#withdraw = () => calls.unsubscribe(half(label));
    };
    const request = {
      pattern: this.pattern,
      maxConcurrent: this.settings.concurrency,
      ext: { cancellation: true },
      attachments,
    };
    await session.exchange(rpcServe, request, signal, { labelled });
  }

  /** Registers in every new session (P-46). */
  async #keep(first: Session): Promise<void> {
    const engine = this.#engine;
    const { signal } = this.#serving;
    for (let session = first, failures = 0; ; ) {
      try {
        if (failures > 0) await sleep(engine.clock, engine.delay(gapBackoff, failures - 1), signal);
        while (engine.usable === undefined || engine.usable === session) {
          await engine.changed(signal);
          signal.throwIfAborted();
        }
        if (this.#running.size > 0) {
          await atMost(engine.clock, rpcCancelGraceMs, Promise.all(this.#running.values()), signal);
          this.#running.clear(); // a handler that is stuck must not end the worker
          continue;
        }
        const next = engine.usable;
        await this.#register(next, signal);
        session = next;
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        void this.#withdraw?.(); // a 300 without an answer may have succeeded
        failures++;
        engine.event({ name: 'fitz.rpc.restore_failed', route: this.pattern, error });
      }
    }
  }

  /** Starts the handler for a call. False: there is no place. @internal */
  take(invocation: Invocation): boolean {
    if (this.#closed || this.#running.size >= this.settings.concurrency) return false;
    const ended = invocation.run(this.#handler, () => this.#running.delete(invocation));
    this.#running.set(invocation, ended);
    return true;
  }

  /**
   * Ends the worker in order: it gets no new calls, and those that it has are finished. When the signal aborts first,
   * the handlers continue until `close`.
   */
  async drain(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    const confirmed = this.#drain().then(() => this.#engine.window?.confirm('told')); // the process may end now
    return await orAbort(confirmed, signal);
  }

  /** Takes no more calls in this session, and waits for the handlers. @internal */
  async retire(): Promise<void> {
    await this.#withdraw?.();
    await Promise.all(this.#running.values());
  }

  async #drain(): Promise<void> {
    const { expired, platform } = this.#engine;
    if (expired !== undefined && this.#returned && !this.#serving.signal.aborted) platform.unobserved?.add(expired);
    // Nothing else ends a serve that is in flight.
    this.#serving.abort(expired ?? failure('conn.closed', 'the client was closed'));
    await this.retire();
    this.#engine.service(RpcService).workers.delete(this);
  }

  /**
   * Ends the worker at once: its handlers are cancelled, and their calls fail with `rpc.worker_not_found`. It does not
   * wait for the handlers.
   */
  close(): Promise<void>;
  async close(options?: object): Promise<void> {
    checkNoOptions(options);
    this.#closed = true;
    void this.#drain();
    for (const invocation of this.#running.keys()) invocation.cancel();
  }

  /** Drains the worker. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.drain();
  }
}
