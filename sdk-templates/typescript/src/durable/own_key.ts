// Rejects a handler's send with the unique key of its own job, which the broker would take for a duplicate.

import { failure } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { runInScope, scopeOwners } from '../base/scope.js';
import type { Engine } from '../core/engine.js';

/** The job of a handler. */
interface OwnJob {
  readonly id: bigint;
  readonly route: string;
  readonly unique: string;
}

/** The owner of a handler's scope. */
interface Claim {
  readonly engine: Engine;
  readonly ownJob: OwnJob;
  readonly isUnsettled: () => boolean;
}

/** A job that is about to be sent. */
interface Sent {
  readonly unique?: string | undefined;
  readonly replace?: boolean | undefined;
}

/** Runs the handler of a job that has a unique key, so that `checkOwnKey` recognises its sends. */
export function runWithOwnKey(
  engine: Engine,
  ownJob: OwnJob,
  isUnsettled: () => boolean,
  handler: () => unknown,
): Promise<unknown> {
  return runInScope({ engine, ownJob, isUnsettled } satisfies Claim, handler);
}

/** Throws `job.own_key` if the caller's job has the key. `completed` is the job that the same commit completes. */
export function checkOwnKey(engine: Engine, route: string, { unique, replace }: Sent, completed?: bigint): void {
  if (!unique || replace) return;
  const claim = scopeOwners().findLast((owner): owner is Claim => 'ownJob' in owner);
  if (claim === undefined || !claim.isUnsettled() || !sharesQueues(engine, claim.engine)) return;
  const { ownJob } = claim;
  if (ownJob.route !== route || ownJob.unique !== unique || ownJob.id === completed) return;
  const advice = 'leave it out, or send the successor in the commit that completes the job';
  throw failure('job.own_key', `the handler's own job has the unique key ${quote(unique)}: ${advice}`);
}

/** Reports whether two clients surely have the same queues. Another address or JWT may lead to other ones. */
function sharesQueues(a: Engine, b: Engine): boolean {
  return a.server === b.server && a.options.token === b.options.token;
}
