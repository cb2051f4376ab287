import type { FitzError } from '../base/error.js';
import { codeOf } from '../base/failures.js';
import { type FitzEvent, replacesLog } from '../base/telemetry.js';
import { outageLogAfterMs, outageLogIntervalMs } from '../gen/defaults.js';
import type { Engine } from './engine.js';
import { log } from './log.js';

/** One period in which a client has no session. It reports why the client keeps retrying. */
export class Outage {
  readonly #engine: Engine;
  #dueAt: number; // of the next warning
  #failures = 0;
  #rejection: string | undefined; // the text of the latest one
  #reported = false;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#dueAt = engine.clock.now() + outageLogAfterMs;
  }

  /** Notes a failed attempt that will be repeated, and reports a new rejection or a long outage. */
  failed(error: unknown): void {
    this.#failures++;
    const now = this.#engine.clock.now();
    const rejection = codeOf(error) === 'auth.rejected' ? (error as FitzError).text : this.#rejection;
    if (rejection !== this.#rejection) {
      this.#rejection = rejection;
      this.#report('error', 'the broker rejected the JWT; retrying', { name: 'fitz.auth.rejected', error });
    } else if (now >= this.#dueAt) {
      const event = { name: 'fitz.connection_outage', error, count: this.#failures } as const;
      this.#report('warn', 'no connection to the broker; retrying', event);
    } else {
      return;
    }
    this.#reported = true;
    this.#dueAt = now + outageLogIntervalMs;
  }

  /** Reports the rejection after which the client closes. */
  expired(error: FitzError): void {
    const text = 'the JWT has expired and cannot be renewed; the client is closed';
    this.#report('error', text, { name: 'fitz.auth.rejected', error });
  }

  /** Reports the next session, if the outage was reported. */
  ended(): void {
    if (this.#reported) this.#report('warn', 'connected to the broker again', { name: 'fitz.connection_restored' });
  }

  #report(level: 'warn' | 'error', text: string, event: FitzEvent): void {
    const engine = this.#engine;
    engine.event(event);
    if (!replacesLog(engine.hooks)) log(level, text, { ...event, server: engine.server });
  }
}
