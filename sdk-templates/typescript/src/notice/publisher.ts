import { atMost, onAbort } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { failure, refused, violation } from '../base/failures.js';
import { replacesLog } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { LimitedLog } from '../core/log.js';
import type { Service } from '../core/service.js';
import type { Session } from '../core/session.js';
import { type Window, windowOf } from '../core/window.js';
import { sdkRefusalsMax } from '../gen/bounds.js';
import type { ErrorCode } from '../gen/errors.js';
import { noticePublish } from '../gen/notice.js';
import { noticeRoutes } from '../gen/routes.js';
import { decodeRefusal } from '../gen/session.js';

/** Publishes that the broker has rejected. */
export interface NoticeRefusal {
  /** The route. It is empty if the broker has not named it, or if too many routes were rejected. */
  readonly route: string;
  readonly code: ErrorCode;
  readonly count: number;
}

/** The publishes of one client. */
export class Publisher implements Service {
  static readonly id = 'notice';

  readonly types: readonly number[] = [noticePublish.type];
  readonly #engine: Engine;
  readonly #window: Window;
  readonly #line: Set<Promise<void>> = new Set();
  readonly #refusals: { route: string; code: ErrorCode; count: number }[] = []; // since the last flush
  readonly #denied: Map<string, FitzError> = new Map(); // by route, for its next publish (N-19)
  readonly #log: LimitedLog;
  #reported = 0; // losses of the window, by a flush

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#window = windowOf(engine);
    this.#log = new LimitedLog(engine.clock);
    onAbort(engine.life, () => this.#log.flush());
  }

  /** Sends a PUBLISH behind all that wait, unless the broker has denied an earlier one to its route. */
  async publish(route: string, message: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    const window = this.#window;
    const attempt = (): boolean => {
      const session = window.vacant();
      const denial = this.#denied.get(route);
      if (denial !== undefined) {
        this.#denied.delete(route);
        throw denial;
      }
      if (session !== undefined) window.charge(session, message, true);
      return session !== undefined;
    };
    if (attempt()) return window.pace();
    const sent = window.wait(message.length, attempt, signal);
    this.#line.add(sent);
    await sent.finally(() => this.#line.delete(sent));
  }

  /** Waits for the publishes that have begun, those in line included, and takes the refusals (N-13). */
  async flush(signal: AbortSignal | undefined): Promise<NoticeRefusal[]> {
    signal?.throwIfAborted();
    const { closed, clock, limits } = this.#engine;
    if (closed !== undefined) throw closed;
    const reported = this.#reported;
    let done = false;
    const confirming = Promise.allSettled(this.#line).then(async () => {
      await this.#window.confirm('published');
      done = true;
    });
    await atMost(clock, limits.requestTimeoutMs, confirming, signal);
    if (!done) throw failure('request.timeout', 'no reply in time');
    if (this.#window.losses === reported) {
      this.#denied.clear();
      return this.#refusals.splice(0);
    }
    this.#reported = this.#window.losses;
    throw failure('conn.lost', 'the session ended before the broker confirmed all notices');
  }

  /** Forgets the denied routes, because the next session may have other permissions. */
  ended(): void {
    this.#denied.clear();
  }

  /** Counts and reports the error frame of a PUBLISH (N-11, N-13, N-19). */
  received(_session: Session, _type: number, value: Uint8Array): boolean {
    const refusal = decodeRefusal(value);
    if (refusal === undefined) throw violation('the refusal of a notice');
    const error = refused(noticePublish, refusal);
    const { code, text } = error;
    const at = text.indexOf(`: ${noticeRoutes.scheme}://`);
    const route = at < 0 ? '' : text.slice(at + ': '.length);
    const all = this.#refusals;
    const entry = all.find((other) => other.route === route && other.code === code) ?? all[sdkRefusalsMax];
    if (entry !== undefined) entry.count++;
    else all.push({ route: all.length < sdkRefusalsMax ? route : '', code, count: 1 });
    const denied = code === 'notice.unauthorized' && route !== '';
    if (denied && this.#denied.size < sdkRefusalsMax) this.#denied.set(route, error);
    const engine = this.#engine;
    engine.event({ name: 'fitz.notice.rejected', route, error });
    if (!replacesLog(engine.hooks)) this.#log.warn('the broker rejected a notice', { route, error });
    return true;
  }
}
