import { orAbort } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { codeOf, failure, ownRefusal, textOf } from '../base/failures.js';
import { quote, quoteKey } from '../base/logging.js';
import { jsonOf } from '../base/stringify.js';
import { replacesLog } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { Holders } from '../core/holders.js';
import { copyOf } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import { waitOf } from '../core/session.js';
import { Tenure } from '../core/tenure.js';
import { signalOf } from '../core/unknown.js';
import { writeOnce } from '../durable/writing.js';
import { KvVerb, kvExtend, kvHold, kvRelease, kvWrite } from '../gen/kv.js';
import type { LeaseState, OperationName } from '../gen/names.js';
import { whenUploaded } from '../transfer/bodies.js';
import { aboutKey, type Claim, Claims } from './claims.js';
import { uploadLargeValue } from './entry.js';

/** The WRITE of a holder, under the name that errors and spans have for it. */
const putHeld: typeof kvWrite = { ...kvWrite, name: 'kv.put' satisfies OperationName };

/** The reason of every signal whose key was released. */
const released: DOMException = /* @__PURE__ */ new DOMException('the key was released', 'AbortError');

/** Makes the error of a key that is lost. */
export function holdLost(claim: Claim, why: string, cause?: unknown): FitzError {
  const text = cause === undefined ? why : `${why}: ${textOf(cause)}`;
  return aboutKey(claim, kvHold, ownRefusal('kv.hold_lost', text, cause));
}

/** A held key without its handle. Unlike a lease it outlasts its session (K-39). */
export class Holding extends Tenure<FitzError, unknown> {
  readonly claim: Claim;
  readonly #claims: Claims;
  #lastFailure: unknown; // of an extension, since the last success
  #released: Promise<boolean> | undefined;

  constructor(engine: Engine, claim: Claim, ttlMs: number, sent: number) {
    super(engine, true);
    this.claim = claim;
    this.#claims = engine.service(Claims);
    this.#claims.asked.delete(claim);
    this.#claims.held.add(this);
    this.renewed(sent, ttlMs);
  }

  override get logFields(): string {
    return `route=${quote(this.claim.route)} key=${quoteKey(this.claim.key)}`;
  }

  protected override async send(_ttlMs: number, signal: AbortSignal): Promise<unknown> {
    const session = this.engine.live;
    if (session === undefined) throw failure('conn.lost', 'no session', undefined, 'rejected');
    return await session.exchange(kvExtend, this.claim, signal);
  }

  protected override granted(): void {
    this.#lastFailure = undefined;
    this.engine.event({ name: 'fitz.lease.renewed', route: this.claim.route });
  }

  protected override failed(error: unknown): void {
    this.#lastFailure = error;
    if (codeOf(error) === 'kv.hold_lost' || codeOf(error) === 'kv.unauthorized') {
      this.#end(holdLost(this.claim, 'the broker has rejected an extension', error));
    }
    if (this.isOver) return;
    const { claim } = this;
    this.engine.event({ name: 'fitz.lease.renew_failed', route: claim.route, error: aboutKey(claim, kvExtend, error) });
  }

  protected override expired(): void {
    this.#end(holdLost(this.claim, 'no extension was confirmed before the deadline', this.#lastFailure));
    this.afterMargin(() => this.#claims.release(this.claim));
  }

  /** Returns false if the hold had ended. A loss is logged unless the program caused it by closing the client. */
  #end(lost?: FitzError, closing = false): boolean {
    if (!this.stop(lost)) return false;
    this.#claims.held.delete(this);
    this.life.abort(lost ?? released);
    if (lost === undefined) return true;
    this.engine.event({ name: 'fitz.lease.lost', route: this.claim.route, error: lost });
    if (!closing && !replacesLog(this.engine.hooks)) {
      console.warn(`fitz: held key was lost: ${this.logFields} error=${quote(lost.message)}`);
    }
    return true;
  }

  /** Writes the key as its holder, which keeps the hold (K-64). */
  async setValue(value: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    const { engine, claim } = this;
    this.look();
    if (this.isOver) throw this.lost ?? this.cancelled ?? failure('handle.stale', 'the held key was released');
    const request = { ...claim, verb: KvVerb.put, value, sync: true, wait: waitOf(engine) };
    try {
      await whenUploaded(uploadLargeValue(engine, putHeld, request, undefined, signal), (uploaded) =>
        writeOnce(engine, putHeld, uploaded, signal, () => {}),
      );
    } catch (error) {
      if (codeOf(error) === 'kv.hold_lost') this.#end(holdLost(claim, 'the broker has rejected a new value', error));
      throw error;
    }
  }

  override cancelHolder(): void {
    this.cancel(this.claim.route, holdLost(this.claim, 'the client was closed'));
  }

  override close(): void {
    const untold = this.cancelled === undefined ? holdLost(this.claim, 'the client was closed') : undefined;
    if (this.#end(untold, true)) void this.#claims.release(this.claim);
  }

  /** Ends the hold at once, and waits for the broker. Every call has the result of the one RELEASE. */
  async release(): Promise<void> {
    this.look();
    if (this.#end()) this.#released = this.#claims.release(this.claim);
    if (this.lost !== undefined) throw this.lost;
    if ((await this.#released) === false) throw holdLost(this.claim, 'the key had expired or was written by another');
    if (this.#released === undefined && this.cancelled !== undefined) throw this.cancelled; // the shutdown released it
  }
}

/**
 * A key that this client holds. It comes only from `hold`, and extends itself until it is released or lost, also over
 * reconnects and restarts of the broker. Its members look at the clock before they answer. Disposing releases it, and
 * ignores a failure: the key then expires after its ttl. It has the events of a lease, with the keyspace as their route.
 */
export class HeldKey implements AsyncDisposable {
  /**
   * The version with which the key was inserted, which is the fencing token: every later holder has a higher one, also
   * after a restart. A commit with a `check` of this version succeeds only while the key is held. `setValue` does not
   * change it.
   */
  readonly version: bigint;
  readonly #holding: Holding;

  /** @internal */
  constructor(holding: Holding, version: bigint) {
    this.#holding = holding;
    this.version = version;
  }

  /** @internal */
  toJSON(): unknown {
    if (this.#holding.engine.keepBigInts) return this;
    return jsonOf({ route: this.route, version: this.version, state: this.state });
  }

  /** The keyspace. */
  get route(): string {
    return this.#holding.claim.route;
  }

  /** A copy of the key. */
  get key(): Uint8Array {
    return this.#holding.claim.key.slice();
  }

  /** Whether the key is held, released or lost. */
  get state(): LeaseState {
    return this.lost === undefined ? this.#holding.state : 'lost';
  }

  /** Time until the key is lost unless it is extended. */
  get remainingMs(): number {
    return this.#holding.cancelled === undefined ? this.#holding.remainingMs : 0;
  }

  /**
   * Aborts when the hold ends: with an AbortError when the key was released, and otherwise with the error
   * `kv.hold_lost`, also when the client closes. That is before the key can expire, and never waits for the network.
   *
   * Reading it tells the client that work runs under the key. A close or drain then aborts the signal, and extends the
   * key until you release it or the shutdown's time is up. So release the key even if it is lost, and before a
   * shutdown that its own work awaits.
   */
  get signal(): AbortSignal {
    return this.#holding.engine.service(Holders).watch(this.#holding);
  }

  /** The error `kv.hold_lost`, which says how the key was lost. It is undefined when the key was not lost. */
  get lost(): FitzError | undefined {
    this.#holding.look();
    return this.#holding.lost ?? this.#holding.cancelled;
  }

  /**
   * Changes the key's value and keeps the hold. It returns once that is durable, and has the outcomes of `put`. It
   * rejects with `kv.hold_lost` if the key was lost, and with `handle.stale` if it was released. It still works while
   * a drain waits for the key.
   */
  async setValue(value: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    const { engine } = this.#holding;
    const signal = signalOf(options);
    return await engine.operation(putHeld, this.route, () => this.#holding.setValue(copyOf(value, 'value'), signal));
  }

  /**
   * Deletes the key. The hold has ended here at once, and the promise waits for the broker, at most for the request
   * timeout; when the signal aborts first, the release continues. It can be called again, and rejects with
   * `kv.hold_lost` if the key was lost. A key whose signal a shutdown has aborted is lost only once the
   * shutdown's time is up: until then this call succeeds.
   */
  async release(options: CallOptions = {}): Promise<void> {
    const { engine } = this.#holding;
    const signal = signalOf(options);
    return await engine.operation(kvRelease, this.route, () => orAbort(this.#holding.release(), signal));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => {});
  }
}
