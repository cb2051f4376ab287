import { failure } from '../base/failures.js';
import { Places } from '../base/places.js';
import type { Engine } from '../core/engine.js';

/**
 * Limits how many transfers of one kind run at a time (T-54). A wait fails only if the holders stand still: they may be
 * waiting for it.
 */
export class Slots extends Places {
  readonly #engine: Engine;
  #movedAt = -Infinity;

  constructor(engine: Engine) {
    super(engine.limits.transfers);
    this.#engine = engine;
  }

  /** Restarts the timeout of every wait. */
  noteProgress(): void {
    this.#movedAt = this.#engine.clock.now();
  }

  protected override limitWait(fail: (error: unknown) => void): () => void {
    const { clock, limits } = this.#engine;
    const look = (): void => {
      const leftMs = this.#movedAt + limits.requestTimeoutMs - clock.now();
      const limit = `all ${limits.transfers} slots (sdk_attachments_max, the option transfers)`;
      if (leftMs > 0) stop = clock.setTimer(leftMs, look);
      else fail(failure('request.overload', `transfers that make no progress hold ${limit}`));
    };
    let stop = clock.setTimer(limits.requestTimeoutMs, look);
    return () => stop();
  }

  override leave(): void {
    this.noteProgress();
    super.leave();
  }
}
