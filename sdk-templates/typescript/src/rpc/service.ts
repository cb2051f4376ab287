import { withUnknownOutcome } from '../base/failures.js';
import type { Service } from '../core/service.js';
import type { Session } from '../core/session.js';
import { rpcResponseBodyMax } from '../gen/bounds.js';
import { rpcInvoke, rpcLifecycle, rpcResponse } from '../gen/rpc.js';
import type { Calls } from './calls.js';
import type { RpcWorker } from './worker.js';

/** The calls and workers of one client. */
export class RpcService implements Service {
  static readonly id = 'rpc';

  readonly types: readonly number[] = [rpcResponse.type, rpcInvoke.type, rpcLifecycle.type];
  /** A worker stays until its last handler has ended. */
  readonly workers: Set<RpcWorker> = new Set();
  /** A session has an entry from its first call or worker on. */
  readonly calls: WeakMap<Session, Calls> = new WeakMap();

  received(session: Session, type: number, value: Uint8Array): boolean {
    const calls = this.calls.get(session);
    calls?.received(type, value);
    return calls !== undefined;
  }

  busy(session: Session): boolean {
    return this.calls.get(session)?.busy ?? false;
  }

  /** Every handler may have a result that waits to be sent. */
  unsentMax(): number {
    let handlers = 0;
    for (const { settings } of this.workers) handlers += settings.concurrency;
    return handlers * rpcResponseBodyMax;
  }

  ended(session: Session, reason: unknown): void {
    this.calls.get(session)?.end(withUnknownOutcome(reason));
  }
}
