// Where the frames of an answer go: into one result, or to a loop.

import { Channel } from '../base/channel.js';
import { Deferred } from '../base/clock.js';
import { sdkAnswerBytesMax, sdkFrameOverhead } from '../gen/bounds.js';

/** Takes the frames of a call in order. */
export interface Answer {
  /** False: there is no room for the frame (P-42). */
  take(frame: Uint8Array): boolean;
  /** Waits until a large body may be fetched, and returns the bytes of those that are still held. */
  makeRoom(): Promise<number>;
  takeLarge(body: Uint8Array): void;
}

/** Keeps all frames. */
export class Joined implements Answer {
  readonly frames: Uint8Array[] = [];
  #bytes = 0;
  #largeBytes = 0;

  take(frame: Uint8Array): boolean {
    this.frames.push(frame);
    this.#bytes += frame.length + sdkFrameOverhead;
    return this.#bytes <= sdkAnswerBytesMax;
  }

  async makeRoom(): Promise<number> {
    return this.#largeBytes;
  }

  takeLarge(body: Uint8Array): void {
    this.frames.push(body);
    this.#largeBytes += body.length;
  }
}

/** Frames that are bounded by their bytes, not by their number (P-42). At most one large body is unread. */
export class Streamed extends Channel<Uint8Array> implements Answer {
  #bytes = 0;
  #large: Uint8Array | undefined;
  #caughtUp: Deferred<void> | undefined;

  take(frame: Uint8Array): boolean {
    this.#bytes += frame.length + sdkFrameOverhead;
    if (this.#bytes > sdkAnswerBytesMax) return false;
    this.put([frame]);
    return true;
  }

  async makeRoom(): Promise<number> {
    if (this.#large !== undefined) {
      this.#caughtUp = new Deferred();
      await this.#caughtUp.promise;
    }
    return 0;
  }

  takeLarge(body: Uint8Array): void {
    this.#large = body;
    this.put([body]);
  }

  override async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const result = await super.next();
    if (result.done) return result;
    if (result.value === this.#large) {
      this.#large = undefined;
      this.#caughtUp?.resolve();
    } else this.#bytes -= result.value.length + sdkFrameOverhead;
    return result;
  }
}
