import { coded } from '../base/failures.js';
import { parseRoute, parseSelector } from '../base/pattern.js';
import type { ErrorCode } from '../gen/errors.js';
import { rpcRoutes } from '../gen/routes.js';
import {
  type RpcCallRequest,
  RpcStopReason,
  rpcCall,
  rpcCancel,
  rpcInvoke,
  rpcLifecycle,
  rpcResponse,
  rpcSubscribeWorker,
  rpcUnsubscribeWorker,
} from '../gen/rpc.js';
import { half } from '../rpc/calls.js';
import { Call, type Registration, record, type Session } from './leases.js';

interface Worker extends Registration {
  credit: number;
}

interface Job {
  readonly request: RpcCallRequest;
  /** Undefined when it has given up. */
  caller: Session | undefined;
  /** Undefined while the call is in line. */
  worker?: Worker;
  /** As the worker knows it. */
  id: string;
}

/** The calls of a broker, by the rules of docs/protocol/rpc.md. Deadlines are left to the callers. */
export class Calls {
  #workers: Worker[] = []; // in the order of their turns
  readonly #jobs: Set<Job> = new Set();
  #count = 0;

  /** Executes a record. False: it is none that an SDK sends for calls. */
  execute(session: Session, label: bigint, type: number, value: Uint8Array): boolean {
    if (type === rpcSubscribeWorker.type) {
      const { pattern: selector, maxConcurrent: credit } = rpcSubscribeWorker.request.decode(value);
      this.#workers.push({ session, selector, pattern: parseSelector(rpcRoutes, selector), id: label, credit });
      new Call(session, label, rpcSubscribeWorker).reply({});
    } else if (type === rpcUnsubscribeWorker.type) {
      const { pattern } = rpcUnsubscribeWorker.request.decode(value);
      this.#workers = this.#workers.filter((other) => other.session !== session || other.selector !== pattern);
      new Call(session, label, rpcUnsubscribeWorker).reply({});
    } else if (type === rpcCall.type) {
      const job = { request: rpcCall.request.decode(value), caller: session, id: '' };
      if (this.#matching(job).length > 0) this.#jobs.add(job);
      else this.#fail(job, 'rpc.route_not_registered', 'no worker serves the route');
    } else if (type === rpcResponse.type) {
      const frame = rpcResponse.decode(value);
      const job = [...this.#jobs].find(({ id }) => id === frame.callId);
      job?.caller?.send(record(rpcResponse, { ...frame, callId: job.request.callId }));
      if (job?.caller !== undefined && frame.last) this.#end(job);
    } else if (type === rpcCancel.type) {
      const { note } = rpcCancel.decode(value);
      for (const job of this.#jobs) {
        if (note.kind === 'done' && job.id === note.callId) this.#end(job);
        if (note.kind === 'giveUp' && job.request.callId === note.callId) this.#cancel(job, note.reason);
      }
    } else {
      return false;
    }
    this.#dispatch();
    return true;
  }

  /** Ends the workers and the calls of a session (P-13, P-14). */
  leave(session: Session): void {
    this.#workers = this.#workers.filter((other) => other.session !== session);
    for (const job of this.#jobs) {
      if (job.worker?.session === session) this.#fail(job, 'rpc.worker_not_found', 'the worker disconnected');
      else if (job.caller === session) this.#cancel(job, RpcStopReason.callerGone);
    }
  }

  #matching({ request }: Job): Worker[] {
    const route = parseRoute(rpcRoutes, request.route);
    return this.#workers.filter(({ pattern }) => pattern.matches(route));
  }

  #dispatch(): void {
    for (const job of this.#jobs) {
      const worker = job.worker === undefined && this.#matching(job).find(({ credit }) => credit > 0);
      if (!worker) continue;
      this.#workers = [...this.#workers.filter((other) => other !== worker), worker];
      worker.credit--;
      job.worker = worker;
      job.id = half(worker.id) + half(++this.#count);
      worker.session.send(record(rpcInvoke, { ...job.request, callId: job.id }));
    }
  }

  /** The credit stays taken until the worker is done (P-32). */
  #cancel(job: Job, reason: RpcStopReason): void {
    job.caller = undefined;
    if (job.worker === undefined) this.#end(job);
    else job.worker.session.send(record(rpcLifecycle, { signal: { kind: 'stop', callId: job.id, reason } }));
  }

  #fail(job: Job, code: ErrorCode, text: string): void {
    const { callId } = job.request;
    job.caller?.send(record(rpcResponse, { callId, sequence: 0n, last: true, body: coded(code, text) }));
    this.#end(job);
  }

  #end(job: Job): void {
    this.#jobs.delete(job);
    if (job.worker !== undefined) job.worker.credit++;
  }
}
