import { onAbort } from '../base/clock.js';
import { codeOf } from '../base/failures.js';
import { Places } from '../base/places.js';
import { randomHex } from '../base/random.js';
import type { Engine } from '../core/engine.js';
import { checkOwner } from '../core/options.js';
import type { Service } from '../core/service.js';
import type { Session } from '../core/session.js';
import { sdkListParallelMax } from '../gen/bounds.js';
import { refusals } from '../gen/errors.js';
import type { LeaseLostReason } from '../gen/names.js';
import type { Held } from './handle.js';
import { Keys } from './keys.js';

/** Returns why the leases of a session are lost when it ends with an error. */
export function lossReason(session: Session, error: unknown): LeaseLostReason {
  if (codeOf(error) === 'conn.closed') return 'client_closed';
  return refusals[session.goaway]?.code === 'goaway.shutdown' ? 'broker_restarted' : 'disconnected';
}

/** The leases and observers of one client. */
export class LeaseService implements Service {
  static readonly id = 'lease';

  /** The owner of a lease whose acquire names none (L-10). */
  readonly owner: string;
  readonly keys: Keys;
  readonly held: Set<Held> = new Set();
  readonly observers: Set<{ close(): void }> = new Set();
  /** Limits how many observers list at a time (OB-29). */
  readonly listings: Places = new Places(sdkListParallelMax);
  /** How many acquires are in flight or queued. */
  acquiring = 0;

  constructor(engine: Engine) {
    const { options, platform } = engine;
    this.owner = checkOwner(options.ownerId ?? `${platform.host}-${randomHex(8)}`);
    this.keys = new Keys(engine);
    const stopLooking = platform.page?.onAwake(() => {
      for (const lease of this.held) lease.look();
    });
    if (stopLooking !== undefined) onAbort(engine.life, stopLooking);
  }

  /** Loses the leases of a session (W-35). */
  ended(session: Session, reason: unknown): void {
    const why = lossReason(session, reason);
    for (const lease of [...this.held]) if (lease.session === session) lease.lose(why, reason);
  }
}
