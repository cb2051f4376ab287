// The records of the default log, which a hook for events replaces.

import type { Clock } from '../base/clock.js';
import { quote } from '../base/logging.js';
import { reasonOf } from '../base/thrown.js';
import { queueLogIntervalMs } from '../gen/defaults.js';

/** What a record says after its message. */
export interface Details {
  readonly server?: string | undefined;
  readonly route?: string | undefined;
  readonly job?: { readonly id: bigint; readonly attempt: number } | undefined;
  readonly count?: number | undefined;
  readonly error?: unknown;
  /** How many records of its kind were left out since the previous one. */
  readonly omitted?: number | undefined;
}

/** Writes a record on one line. */
export function log(level: 'warn' | 'error', text: string, details: Details): void {
  const { server, route, job, count, error, omitted } = details;
  const fields: string[] = [];
  if (server !== undefined) fields.push(`server=${quote(server)}`);
  if (route !== undefined) fields.push(`route=${quote(route)}`);
  if (job !== undefined) fields.push(`id=${job.id} attempt=${job.attempt}`);
  if (count !== undefined) fields.push(`count=${count}`);
  if (error !== undefined) fields.push(`error=${quote(reasonOf(error))}`);
  if (omitted) fields.push(`omitted=${omitted}`);
  console[level](`fitz: ${text}: ${fields.join(' ')}`);
}

/** Logs at most one warning with the same message per `queue_log_interval`, and counts the others. */
export class LimitedLog {
  readonly #clock: Clock;
  readonly #kinds: Map<string, { readonly route: string | undefined; readonly nextAt: number; omitted: number }> =
    new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  warn(text: string, details: Details): void {
    const [now, kind] = [this.#clock.now(), this.#kinds.get(text)];
    if (kind !== undefined && now < kind.nextAt) {
      kind.omitted++;
      return;
    }
    this.#kinds.set(text, { route: details.route, nextAt: now + queueLogIntervalMs, omitted: 0 });
    log('warn', text, { ...details, omitted: kind?.omitted });
  }

  /** Logs how many records were omitted since the last one of each kind. */
  flush(): void {
    for (const [text, { route, omitted }] of this.#kinds) if (omitted > 0) log('warn', text, { route, omitted });
    this.#kinds.clear();
  }
}
