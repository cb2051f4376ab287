import { coded, failure, named, textOf } from '../base/failures.js';
import { record } from '../core/session.js';
import { bytesOf, type Window, windowOf } from '../core/window.js';
import { decodeHeaders, handleTraced } from '../durable/propagation.js';
import { rpcBudgetMsMax, rpcResponseBodyMax } from '../gen/bounds.js';
import { type ErrorCode, refusals } from '../gen/errors.js';
import { type RpcInvoke, rpcCall, rpcCancel, rpcResponse } from '../gen/rpc.js';
import { codedStatus, decodeRefusal, type Refusal } from '../gen/session.js';
import type { Attachment, AttachmentSource } from '../transfer/attachment.js';
import { attachmentOf, bodyFileOf, type Files, fetchBody, noBytes } from '../transfer/bodies.js';
import { Content } from '../transfer/content.js';
import type { Calls } from './calls.js';
import { attachmentPayload, bodyPayload, type Payload, sendPipes } from './pipes.js';

/** A call as its handler sees it. */
export interface RpcRequest {
  readonly route: string;
  readonly body: Uint8Array;
  /** The headers that the call was made with. The SDK always sets them, but a request that a test builds may omit them. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Time that was left when the broker passed the call on. Undefined: the caller has set no limit. */
  readonly budgetMs: number | undefined;
  /** The caller's `upload`, if any. Read it once with `client.download`, and pass that the handler's signal. */
  readonly attachment?: Attachment | undefined;
  /**
   * Sends a frame of the answer ahead of the result. It waits while too much is still unsent to the broker, but never
   * for the caller. The body is copied at once, a string as UTF-8. Await it: a frame that still waits when its handler
   * ends is not sent. In a cancelled handler it rejects with the reason of the signal. A body above 64 KiB does wait
   * until the caller has read it.
   */
  send(body: Uint8Array | string): Promise<void>;
  /** Sends a payload of any size to the caller's `download`, and returns when the caller has read all of it. */
  upload(source: AttachmentSource): Promise<void>;
}

/**
 * Serves one call. What it returns is the last frame of the answer, a string as UTF-8. The message of what it throws
 * reaches the caller as `rpc.backend_error`.
 *
 * The signal aborts when the call is cancelled or past its deadline, or the session or the worker ends. The handler
 * should then end. Until it does, it occupies one slot of the worker's concurrency.
 */
export type RpcHandler = (
  request: RpcRequest,
  signal: AbortSignal,
) => Promise<Uint8Array | string | void> | Uint8Array | string | void;

/** Returns the failure that the body of a last frame means, if any (P-11). */
export function failureIn(body: Uint8Array): Refusal | undefined {
  const refusal = body[0] === codedStatus ? decodeRefusal(body) : undefined;
  return refusals[refusal?.code ?? 0]?.code.startsWith(`${rpcCall.domain}.`) ? refusal : undefined;
}

/** A call that this client answers. */
export class Invocation {
  readonly #calls: Calls;
  readonly #invoke: RpcInvoke;
  readonly #window: Window;
  readonly #life: AbortController = new AbortController();
  #sequence = 0n;
  #waiting = 0; // frames
  #over = false;

  constructor(calls: Calls, invoke: RpcInvoke) {
    this.#calls = calls;
    this.#invoke = invoke;
    this.#window = windowOf(calls.session.engine);
  }

  cancel(): void {
    this.#life.abort();
  }

  /** Runs a handler, frees its place and ends the call, however the handler ends (P-45). */
  async run(handler: RpcHandler, free: () => void): Promise<void> {
    const { route, ext, files, headers } = this.#invoke;
    const { engine } = this.#calls.session;
    const { signal } = this.#life;
    try {
      await undefined; // no handler runs in the middle of a transport message
      signal.throwIfAborted();
      const file = bodyFileOf(files);
      const unlimited = headers !== undefined && ext?.budget === rpcBudgetMsMax; // headers need a budget in front (P-28)
      const request = {
        route,
        body: file === undefined ? this.#invoke.body : await fetchBody(engine, route, file, signal, { pipe: true }),
        headers: decodeHeaders(headers),
        budgetMs: ext === undefined || unlimited ? undefined : Math.max(ext.budget, 1),
        ...attachmentOf(engine, files),
        send: this.#send.bind(this),
        upload: this.#upload.bind(this),
      } satisfies RpcRequest;
      const returned = await handleTraced(engine, 'rpc.process', request, () => handler(request, signal));
      let result = bytesOf(returned ?? '');
      if (result.length > rpcResponseBodyMax) {
        // Not as the last frame, so that the handler's slot and a drain last until the caller has read it.
        await this.#sendPipe(bodyPayload(engine, result));
        result = noBytes;
      }
      signal.throwIfAborted();
      const ambiguous = failureIn(result) !== undefined;
      this.#frame(result, !ambiguous);
      this.#finish(ambiguous ? new Uint8Array() : undefined);
    } catch (error) {
      if (signal.aborted) return this.fail('rpc.worker_not_found', 'the handler was cancelled');
      engine.event({ name: 'fitz.rpc.handler_failed', route, error });
      this.fail('rpc.backend_error', describe(error));
    } finally {
      free(); // before the session writes, which it does in a later microtask
    }
  }

  async #send(content: Uint8Array | string): Promise<void> {
    try {
      const body = bytesOf(content);
      if (body.length <= rpcResponseBodyMax) await this.#sendFrame(body, undefined);
      else await this.#sendPipe(bodyPayload(this.#calls.session.engine, body));
    } catch (error) {
      throw named('rpc.send', this.#invoke.route, error);
    }
  }

  async #upload(source: AttachmentSource): Promise<void> {
    try {
      await this.#sendPipe(attachmentPayload(new Content(source)));
    } catch (error) {
      throw named('attachment.upload', this.#invoke.route, error);
    }
  }

  #sendPipe(payload: Payload): Promise<void> {
    return sendPipes(this.#calls.session.engine, {
      route: this.#invoke.route,
      payloads: [payload],
      signal: this.#life.signal,
      announce: (files) => this.#sendFrame(noBytes, files),
    });
  }

  async #sendFrame(inline: Uint8Array, files: Files): Promise<void> {
    const { signal } = this.#life;
    this.#waiting++;
    try {
      let body = inline;
      const attempt = (): boolean => {
        signal.throwIfAborted();
        if (this.#over) throw failure('handle.stale', 'the handler has ended');
        const room = this.#window.hasRoom(this.#calls.session);
        if (room) this.#frame(body, false, files);
        return room;
      };
      if (attempt()) return this.#window.pace();
      body = new Uint8Array(body);
      await this.#window.wait(body.length, attempt, signal);
    } finally {
      this.#waiting--;
    }
  }

  /** A frame gets its number when it is sent, so that one that is given up leaves no gap. */
  #frame(body: Uint8Array, last: boolean, files?: Files): void {
    const frame = { callId: this.#invoke.callId, sequence: this.#sequence, last, body, files };
    this.#window.charge(this.#calls.session, record(rpcResponse, frame));
    this.#sequence++;
  }

  fail(code: ErrorCode, text: string): void {
    this.#finish(coded(code, text));
  }

  /** Sends the last frame, unless that was done, and 304 (P-38). */
  #finish(last: Uint8Array | undefined): void {
    const { session, invocations } = this.#calls;
    const { callId } = this.#invoke;
    this.#over = true;
    invocations.delete(callId);
    try {
      if (last !== undefined) this.#frame(last, true);
      session.tell(record(rpcCancel, { note: { kind: 'done', callId } }));
    } catch (error) {
      session.end(error); // it has ended, or would keep the credit for ever
    }
    if (this.#waiting > 0) this.#window.wake();
  }
}

/** Anything can be thrown, also what has no text. */
function describe(error: unknown): string {
  try {
    return String(textOf(error));
  } catch {
    return 'the handler crashed';
  }
}
