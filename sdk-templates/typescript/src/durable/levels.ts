// Acknowledgement levels, and the SYNC request that waits for one.

import { failure } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { encodeWord } from '../core/method.js';
import type { Service } from '../core/service.js';
import type { Session } from '../core/session.js';
import { CommitLevel, commitSync } from '../gen/commit.js';
import type { OperationName } from '../gen/names.js';

/**
 * How far a change has come.
 *
 * - `accepted`: the broker has applied it, and can still lose it in a crash.
 * - `stored`: the broker has synced it to disk.
 * - `replicated`: a majority of a cluster has synced it.
 */
export type Level = 'accepted' | 'stored' | 'replicated';

/** SYNC under the name that errors and spans have for it. It changes nothing, so it may be retried. */
const syncRequest: typeof commitSync = { ...commitSync, name: 'sync' satisfies OperationName, readOnly: true };

/** Returns the number of a level. A higher level has a higher number. */
export function levelOf(level: Level): CommitLevel {
  return encodeWord('level', level, CommitLevel);
}

/** Counts a client's durable writes. A broker knows nothing of those that it answered in an earlier lifetime. */
export class Writes implements Service {
  static readonly id = 'writes';

  /** How many have succeeded. */
  count = 0;
  #covered = 0; // by a sync
  #doubtful = false;

  opened(_session: Session, restarted: boolean): void {
    if (!restarted) return;
    this.#doubtful ||= this.count > this.#covered;
    this.#covered = this.count;
  }

  sync(engine: Engine, level: Level, signal: AbortSignal | undefined): Promise<void> {
    return engine.operation(syncRequest, '', async () => {
      const { count } = this;
      await engine.exchange(syncRequest, { level: levelOf(level) }, signal);
      if (level === 'accepted') return;
      this.#covered = Math.max(this.#covered, count);
      if (!this.#doubtful) return;
      this.#doubtful = false;
      throw failure('conn.lost', 'the broker has restarted since writes that no sync has covered');
    });
  }
}

/** Counts a write that has succeeded, and returns its reply. */
export function stored<A>(engine: Engine, reply: A): A {
  engine.service(Writes).count++;
  return reply;
}
