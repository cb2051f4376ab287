// Waits until a key is held (K-39).

import { underBoth } from '../base/clock.js';
import { expiry } from '../base/expiry.js';
import { codeOf, invalid, isUnsent } from '../base/failures.js';
import { randomHex } from '../base/random.js';
import type { Engine } from '../core/engine.js';
import { copyOf } from '../core/method.js';
import { encode, type Session } from '../core/session.js';
import { checkThrottling } from '../core/tenure.js';
import { kvHoldMsMax, kvWaitMsMax } from '../gen/bounds.js';
import { renewFraction, retryBackoff } from '../gen/defaults.js';
import { kvExtend, kvHold } from '../gen/kv.js';
import { checkHoldOptions, type HoldOptions } from '../gen/options.js';
import { aboutKey, type Claim, Claims, isResendable } from './claims.js';
import { HeldKey, Holding, holdLost } from './held.js';

const ttlMinMs = 1000;
const holderBytes = 16;

/** Checks the arguments of `hold`, and holds the key. */
export function hold(
  engine: Engine,
  route: string,
  key: Uint8Array | string,
  value: Uint8Array | string,
  ttlMs: number,
  options: HoldOptions,
): Promise<HeldKey> {
  return engine.operation(kvHold, route, () => {
    if (typeof ttlMs !== 'number' || !(ttlMs >= ttlMinMs && ttlMs <= kvHoldMsMax)) {
      throw invalid(`ttlMs must be from ${ttlMinMs} to ${kvHoldMsMax} (kv_hold_ms_max), not ${ttlMs}`);
    }
    const { waitMs = Infinity, allowThrottledRenewal } = checkHoldOptions(options);
    if (!allowThrottledRenewal) checkThrottling(engine, 'held key', ttlMs);
    const claim = { route, key: copyOf(key, 'key'), holder: randomHex(holderBytes) };
    const candidate = new Candidate(engine, claim, copyOf(value, 'value'), Math.ceil(ttlMs), waitMs);
    return underBoth(engine.service(Claims).closing.signal, options.signal, (either) => candidate.run(either));
  });
}

/** One call of `hold`. */
class Candidate {
  readonly #engine: Engine;
  readonly #claims: Claims;
  readonly #value: Uint8Array;
  readonly #ttlMs: number;
  readonly #until: number;
  readonly #connectBy: number; // the end of any wait for a session
  #claim: Claim;
  #wait = 0; // of the latest HOLD
  #busyIn: Session | undefined; // whose latest answer was kv.busy
  #busySince = 0; // when it began to answer so

  constructor(engine: Engine, claim: Claim, value: Uint8Array, ttlMs: number, waitMs: number) {
    this.#engine = engine;
    this.#claims = engine.service(Claims);
    this.#claim = claim;
    this.#value = value;
    this.#ttlMs = ttlMs;
    this.#until = engine.clock.now() + waitMs;
    this.#connectBy = waitMs > 0 ? this.#until : Infinity; // a single try waits for a session like any request
  }

  /** How long a request may wait that is sent now. */
  get #leftMs(): number {
    return Math.min(Math.max(Math.ceil(this.#until - this.#engine.clock.now()), 0), kvWaitMsMax);
  }

  get #request() {
    return { ...this.#claim, value: this.#value, ttl: BigInt(this.#ttlMs), wait: this.#wait };
  }

  /** Asks until the key is held or the wait is over. A failure leaves no key behind. */
  async run(signal: AbortSignal): Promise<HeldKey> {
    const engine = this.#engine;
    const { length } = encode(kvHold, this.#request);
    try {
      for (let failures = 0; ; ) {
        try {
          return await this.#ask(length, signal);
        } catch (error) {
          signal.throwIfAborted();
          if (this.#staysBusy(error)) throw aboutKey(this.#claim, kvHold, error);
          if (isUnsent(error)) continue;
          const code = codeOf(error);
          if (code === 'kv.key_exists' && this.#wait === kvWaitMsMax && this.#leftMs > 0) {
            failures = 0;
            continue;
          }
          if (code === 'kv.hold_lost' && (failures === 0 || this.#leftMs > 0)) this.#startAgain();
          else if (!isResendable(error) || this.#leftMs === 0) throw aboutKey(this.#claim, kvHold, error);
        }
        const { usable } = engine;
        const delayMs = Math.min(engine.delay(retryBackoff, failures++), this.#leftMs);
        if (usable !== undefined) await engine.pause(delayMs, signal);
      }
    } finally {
      this.#claims.abandon(this.#claim);
    }
  }

  /** Notes an error, and reports whether its session has answered only `kv.busy` for the request timeout. */
  #staysBusy(error: unknown): boolean {
    const { clock, latest, limits } = this.#engine;
    if (codeOf(error) !== 'kv.busy') {
      this.#busyIn = undefined;
      return false;
    }
    if (this.#busyIn !== latest) [this.#busyIn, this.#busySince] = [latest, clock.now()];
    return clock.now() - this.#busySince >= limits.requestTimeoutMs;
  }

  /** Replaces a claim whose grant has ended before it was confirmed. */
  #startAgain(): void {
    this.#claims.abandon(this.#claim);
    this.#claim = { ...this.#claim, holder: randomHex(holderBytes) };
  }

  /** Sends one HOLD. If the time of its grant is unknown, an EXTEND starts the duration again (L-95). */
  async #ask(bytes: number, signal: AbortSignal): Promise<HeldKey> {
    const [engine, claim, ttlMs, { asked }] = [this.#engine, this.#claim, this.#ttlMs, this.#claims];
    const { clock } = engine;
    const { requestTimeoutMs } = engine.limits;
    const limitMs = Math.min(Math.max(Math.ceil(this.#connectBy - clock.now()), 0), requestTimeoutMs);
    const session = await engine.ready(signal, () => bytes, limitMs - requestTimeoutMs);
    let since = clock.now();
    let waited = asked.has(claim);
    this.#wait = this.#leftMs;
    const { version } = await session.exchange(kvHold, this.#request, signal, {
      waitMs: this.#wait,
      sent: () => asked.add(claim),
      parked: () => {
        waited = true;
      },
    });
    if (waited || clock.now() - since >= ttlMs / renewFraction) {
      since = clock.now();
      await session.exchange(kvExtend, claim, signal);
    }
    signal.throwIfAborted();
    if (clock.now() >= expiry(since, ttlMs)) throw holdLost(claim, 'the broker has confirmed the key too late');
    return new HeldKey(new Holding(engine, claim, ttlMs, since), version);
  }
}
