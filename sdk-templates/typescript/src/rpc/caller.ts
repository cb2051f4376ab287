import { Deferred, onAbort, orAbort, underBoth } from '../base/clock.js';
import { encodeRecord, textBytes } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import { changed, failure, invalid, violation } from '../base/failures.js';
import type { OperationInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { encode, type Session } from '../core/session.js';
import { bytesOf, windowOf } from '../core/window.js';
import { bytesOfHeaders, encodeHeaders, type Header, injectedHeaders, withHeaders } from '../durable/propagation.js';
import {
  attachmentListBytes,
  rpcBudgetMsMax,
  rpcRequestBodyMax,
  sdkAnswerBytesMax,
  sdkFrameOverhead,
} from '../gen/bounds.js';
import { rpcCall } from '../gen/rpc.js';
import type { AttachmentSource } from '../transfer/attachment.js';
import { attachmentOf, bodyFileOf, type Files, fetchBody, noBytes, noId, smallBodyBytes } from '../transfer/bodies.js';
import { aborted, Content } from '../transfer/content.js';
import { read } from '../transfer/download.js';
import type { Answer } from './answer.js';
import { type Calls, callsOf, type Outgoing, overloaded } from './calls.js';
import { attachmentPayload, bodyPayload, callEnded, type Payload, sendPipes } from './pipes.js';

/** The options of a call, with its timeout decided. */
export interface Terms {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly upload: AttachmentSource | undefined;
  readonly download: WritableStream<Uint8Array> | undefined;
  readonly headers: Readonly<Record<string, string>> | undefined;
}

/** The most that a call takes to carry headers, besides the headers. */
const carrierBytes = 8;

/** Reports whether a write has failed only because the worker does not read the pipe, which the call's end explains. */
function isUnread(error: unknown): boolean {
  if (!(error instanceof FitzError) || !error.fromBroker) return false;
  return error.code === 'attachment.aborted' || error.code === 'attachment.not_found';
}

/** A call of this client, which hands over its frames as they come (P-40, P-41). */
export class Call implements Outgoing {
  sequence = 0n;
  readonly ended: Deferred<unknown> = new Deferred();
  readonly #engine: Engine;
  readonly #route: string;
  readonly #terms: Terms;
  readonly #answer: Answer;
  readonly #dueAt: number;
  #id: string = noId;
  #calls: Calls | undefined; // once it is sent
  #body: Uint8Array | undefined; // for a resend; a call with pipes has none
  #headers: readonly Header[] | undefined; // the caller's own
  #injected: readonly Header[] = [];
  #failure: unknown; // why this client has given it up
  #life: AbortController | undefined; // of its transfers, if it has any
  #backlog: Promise<void> | undefined; // frames that wait for a transfer; it never rejects
  #backlogBytes = 0;

  constructor(engine: Engine, route: string, terms: Terms, answer: Answer) {
    this.#engine = engine;
    this.#route = route;
    this.#terms = terms;
    this.#answer = answer;
    this.#dueAt = engine.clock.now() + terms.timeoutMs;
  }

  async run(content: Uint8Array | string, info: OperationInfo): Promise<void> {
    const { timeoutMs, signal, upload, download } = this.#terms;
    signal?.throwIfAborted();
    if (!(timeoutMs > 0)) throw invalid(`timeoutMs must be above 0, not ${timeoutMs}`);
    if (download !== undefined && download?.locked !== false)
      throw invalid('download must be an unlocked WritableStream');
    this.#headers = encodeHeaders(this.#terms.headers);
    this.#injected = injectedHeaders(this.#engine, info);
    const body = bytesOf(content);
    const large = this.#isLarge(body);
    if (large || upload !== undefined) this.#sendWithPipes(body, large);
    else {
      this.#body = body === content ? new Uint8Array(body) : body; // the caller may reuse its buffer
      await this.#send(this.#body, undefined, signal);
    }
    const overdue = (): void => {
      const outcome = this.#calls === undefined ? 'rejected' : 'unknown';
      this.#fail(failure('request.timeout', 'no reply in time', undefined, outcome), true);
    };
    const stopTimer = timeoutMs === Infinity ? undefined : this.#engine.clock.setTimer(this.#leftMs, overdue);
    const stopSignal = onAbort(signal, () => this.#fail(signal?.reason, signal?.reason?.name === 'TimeoutError'));
    const error = await this.ended.promise;
    // Frames that precede a worker's failure are still delivered.
    if (error instanceof FitzError && !error.fromBroker) this.#life?.abort(error);
    if (this.#backlog !== undefined) await this.#backlog;
    stopTimer?.();
    stopSignal();
    if (error !== undefined) throw error;
    if (this.#failure !== undefined) throw this.#failure;
  }

  get #leftMs(): number {
    return Math.max(this.#dueAt - this.#engine.clock.now(), 0);
  }

  get #signal(): AbortSignal {
    this.#life ??= new AbortController();
    return this.#life.signal;
  }

  /** Gives the call up, and with it its transfers. */
  #fail(error: unknown, late = false): void {
    this.#failure ??= error;
    this.#life?.abort(error);
    if (this.#calls === undefined) this.ended.resolve(error);
    else this.#calls.cancel(this.#id, error, late);
  }

  /** Gives the call up because a transfer has failed. Once the call is sent, its worker may have run. */
  #transferFailed(error: unknown): void {
    const sent = error instanceof FitzError && this.#calls !== undefined;
    if (this.#failure === undefined) this.#fail(sent ? changed(error, { outcome: 'unknown' }) : error);
  }

  // Sending.

  #isLarge({ length }: Uint8Array): boolean {
    if (length <= smallBodyBytes) return false;
    const { upload, download } = this.#terms;
    const tail = upload === undefined && download === undefined ? 0 : attachmentListBytes;
    const headers = this.#headers === undefined ? 0 : carrierBytes + bytesOfHeaders(this.#headers);
    return length > rpcRequestBodyMax - textBytes(this.#route) - tail - headers;
  }

  #message(body: Uint8Array, files: Files, headers = this.#headers): Uint8Array {
    const attachments = this.#terms.download !== undefined || undefined;
    const budgeted = this.#dueAt < Infinity || attachments || files !== undefined || headers !== undefined;
    const ext = budgeted ? { budget: Math.min(Math.ceil(this.#leftMs), rpcBudgetMsMax) } : undefined;
    const request = { callId: this.#id, route: this.#route, body, ext, attachments, files, headers };
    return encodeRecord(rpcCall.type, encode(rpcCall, request));
  }

  /** Returns the message with the headers of the hook `inject`, or without them if they do not fit. */
  #tracedMessage(body: Uint8Array, files: Files): Uint8Array {
    if (this.#injected.length > 0) {
      try {
        const traced = this.#message(body, files, withHeaders({ headers: this.#headers }, this.#injected).headers);
        if (traced.length <= this.#engine.frameBytesMax) return traced;
      } catch {
        // They exceed a limit. Tracing must not make a call fail.
      }
    }
    return this.#message(body, files);
  }

  async #send(body: Uint8Array, files: Files, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    const window = windowOf(this.#engine);
    const attempt = (): boolean => {
      const session = window.vacant();
      if (session === undefined) return false;
      const calls = callsOf(session);
      this.#id = calls.nextId();
      window.charge(session, this.#tracedMessage(body, files));
      calls.outgoing.set(this.#id, this);
      this.#calls = calls;
      return true;
    };
    if (attempt()) return;
    const { length } = this.#message(body, files); // an invalid call fails before it waits
    await window.wait(length, attempt, signal, this.#leftMs);
  }

  resendAfter(session: Session): boolean {
    const body = this.#body;
    if (body === undefined) return false;
    const signal = this.#signal;
    this.#calls = undefined;
    session.ended.promise.then(() => this.#send(body, undefined, signal)).catch((error: unknown) => this.#fail(error));
    return true;
  }

  /** Sends the call and writes its pipes in the background, until the call ends. */
  #sendWithPipes(body: Uint8Array, large: boolean): void {
    const [engine, route, { upload }] = [this.#engine, this.#route, this.#terms];
    const inline = large ? noBytes : new Uint8Array(body);
    this.#message(inline, undefined); // an invalid call creates no pipe
    if (engine.closed !== undefined) throw engine.closed;
    const payloads: Payload[] = large ? [bodyPayload(engine, body)] : [];
    if (upload !== undefined) payloads.push(attachmentPayload(new Content(upload)));
    const ended = new AbortController();
    void this.ended.promise.then(() => ended.abort(callEnded));
    const announce = (files: Files, signal: AbortSignal): Promise<void> => this.#send(inline, files, signal);
    const write = (signal: AbortSignal) => sendPipes(engine, { route, payloads, signal, calling: true, announce });
    underBoth(ended.signal, this.#signal, write).catch((error: unknown) => {
      if (!ended.signal.aborted && !isUnread(error)) this.#transferFailed(error);
    });
  }

  // Receiving.

  take(body: Uint8Array, files: Files): boolean {
    if (files === undefined && this.#backlogBytes === 0) return this.#answer.take(body);
    const bytes = body.length + sdkFrameOverhead;
    const signal = this.#signal;
    const deliver = async (): Promise<void> => {
      try {
        signal.throwIfAborted();
        await this.#deliver(body, files, signal);
      } catch (error) {
        this.#transferFailed(error);
      }
      this.#backlogBytes -= bytes;
    };
    this.#backlogBytes += bytes;
    this.#backlog = this.#backlog?.then(deliver) ?? deliver();
    return this.#backlogBytes <= sdkAnswerBytesMax;
  }

  /** Fetches the large body of a frame and copies its attachment, then hands the body over. */
  async #deliver(inline: Uint8Array, files: Files, signal: AbortSignal): Promise<void> {
    const [engine, route, answer] = [this.#engine, this.#route, this.#answer];
    const file = bodyFileOf(files);
    const attached = attachmentOf(engine, files);
    if (attached !== undefined && this.#terms.download === undefined) {
      throw violation('an attachment that the call did not ask for');
    }
    const heldBytes = file === undefined ? 0 : await orAbort(answer.makeRoom(), signal);
    const large = file && (await fetchBody(engine, route, file, signal, { pipe: true, heldBytes }));
    if (attached !== undefined) await read(engine, route, attached.attachment, signal, (block) => this.#write(block));
    if (large !== undefined) answer.takeLarge(large);
    else if ((attached === undefined || inline.length > 0) && !answer.take(inline)) throw overloaded();
  }

  async #write(block: Uint8Array): Promise<boolean> {
    try {
      const writer = (this.#terms.download as WritableStream<Uint8Array>).getWriter();
      const written = writer.write(block);
      writer.releaseLock(); // at once, so that a cancelled call leaves the stream to its owner
      await written;
      return true;
    } catch (error) {
      throw aborted('sink', error);
    }
  }
}
