import { Deferred } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { failure, refused, violation } from '../base/failures.js';
import { decode, record, type Session } from '../core/session.js';
import {
  RpcCallerReason,
  type RpcInvoke,
  type RpcResponse,
  rpcCall,
  rpcCancel,
  rpcInvoke,
  rpcLifecycle,
  rpcResponse,
  rpcUnsubscribeWorker,
} from '../gen/rpc.js';
import { Capability } from '../gen/session.js';
import type { Files } from '../transfer/bodies.js';
import { failureIn, Invocation } from './invocation.js';
import { RpcService } from './service.js';
import type { RpcWorker } from './worker.js';

/** A call of this client. */
export interface Outgoing {
  sequence: bigint;
  /** False: there is no room for the frame (P-42). */
  take(body: Uint8Array, files: Files): boolean;
  /** Sends the call again once a session has ended. False: it cannot be resent. */
  resendAfter(session: Session): boolean;
  /** Fulfilled with the error of the call, if it has one. */
  readonly ended: Deferred<unknown>;
}

/** The registration of a worker in one session. */
interface Enlistment {
  readonly worker: RpcWorker;
  /** Fulfilled with the reply of its 301. Undefined before that is sent. */
  withdrawn?: Deferred<void>;
}

const halfDigits = 16;

/** Returns a number as one half of a uuid. */
export function half(value: number | bigint): string {
  return value.toString(16).padStart(halfDigits, '0');
}

export function callsOf(session: Session): Calls {
  if (!session.offers(Capability.rpcCancellation)) {
    throw failure('conn.unsupported', 'the broker does not support RPC cancellation');
  }
  const service = session.engine.service(RpcService);
  let calls = service.calls.get(session);
  if (calls === undefined) {
    calls = new Calls(session);
    service.calls.set(session, calls);
  }
  return calls;
}

/** Returns the error of a call whose frames are not read (P-42). */
export function overloaded(): FitzError {
  return failure('request.overload', 'too much of the response is unread', undefined, 'unknown');
}

/** The calls, workers and handlers of one session. */
export class Calls {
  readonly session: Session;
  readonly outgoing: Map<string, Outgoing> = new Map();
  /** By the label of their 300, with which the ids of their calls begin (P-10). */
  readonly enlisted: Map<string, Enlistment> = new Map();
  readonly invocations: Map<string, Invocation> = new Map();
  #count = 0;

  constructor(session: Session) {
    this.session = session;
  }

  /** Whether a client that leaves the session has something to wait for (P-46). */
  get busy(): boolean {
    return this.outgoing.size > 0;
  }

  nextId(): string {
    return half(this.session.hello.lifecycle?.sessionIncarnation ?? 0) + half(++this.#count);
  }

  /** Ends a call and tells the broker, unless it is over. */
  cancel(callId: string, error: unknown, late = false): void {
    if (!this.outgoing.has(callId)) return;
    const reason = late ? RpcCallerReason.deadline : RpcCallerReason.requested;
    const { session } = this;
    if (session.over === undefined) session.tell(record(rpcCancel, { note: { kind: 'giveUp', callId, reason } }));
    this.#finish(callId, error);
  }

  #finish(id: string, error?: unknown): void {
    this.outgoing.get(id)?.ended.resolve(error);
    this.outgoing.delete(id);
    this.session.settle();
  }

  /** Sends 301, once, and waits for its reply. Calls may come until then. */
  unsubscribe(label: string): Promise<void> | undefined {
    const enlistment = this.enlisted.get(label);
    if (enlistment !== undefined && enlistment.withdrawn === undefined) {
      enlistment.withdrawn = new Deferred();
      const arrived = (): void => {
        this.enlisted.delete(label);
        enlistment.withdrawn?.resolve();
      };
      const op = rpcUnsubscribeWorker;
      this.session.post({ op, value: op.request.encode({ pattern: enlistment.worker.pattern }), arrived });
    }
    return enlistment?.withdrawn?.promise;
  }

  /** Takes a record of one of the service's types. */
  received(type: number, value: Uint8Array): void {
    if (type === rpcResponse.type) this.#responded(decode(rpcResponse, value, 'a frame of an answer'));
    else if (type === rpcInvoke.type) this.#invoked(decode(rpcInvoke, value, 'a call'));
    else {
      const { kind, callId } = decode(rpcLifecycle, value, 'a signal of a call').signal;
      if (kind === 'stop') this.invocations.get(callId)?.cancel();
    }
  }

  #responded({ callId, sequence, last, body, files }: RpcResponse): void {
    const call = this.outgoing.get(callId);
    if (call === undefined) return; // it was cancelled
    const refusal = last ? failureIn(body) : undefined;
    if (refusal !== undefined) return this.#failed(callId, call, refused(rpcCall, refusal));
    if (sequence !== call.sequence++) throw violation('a response frame is out of sequence');
    const empty = last && body.length === 0 && files === undefined;
    if (!empty && !call.take(body, files)) this.cancel(callId, overloaded());
    else if (last) this.#finish(callId);
  }

  /** Ends a call with its error, unless the broker has rejected it after GOAWAY and it is resent (P-43). */
  #failed(id: string, call: Outgoing, error: FitzError): void {
    const turnedAway = error.code === 'rpc.backpressure' && call.sequence === 0n && this.session.warned;
    if (turnedAway && call.resendAfter(this.session)) this.outgoing.delete(id);
    this.#finish(id, error);
  }

  #invoked(invoke: RpcInvoke): void {
    const { callId } = invoke;
    if (this.invocations.has(callId)) throw violation('a duplicate id of a running call');
    const invocation = new Invocation(this, invoke);
    this.invocations.set(callId, invocation);
    if (this.enlisted.get(callId.slice(0, halfDigits))?.worker.take(invocation)) return;
    this.session.checkBacklog('calls');
    invocation.fail('rpc.backpressure', 'the worker is not accepting calls');
  }

  /** Ends everything with the session (P-43). */
  end(error: unknown): void {
    for (const id of this.outgoing.keys()) this.#finish(id, error);
    for (const invocation of this.invocations.values()) invocation.cancel();
    for (const { withdrawn } of this.enlisted.values()) withdrawn?.resolve();
    this.invocations.clear();
    this.enlisted.clear();
  }
}
