import assert from 'node:assert/strict';
import { connect as open, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

/** The control port of fitzd-test (broker/internal/control). */
export class Control {
  readonly #socket: Socket;
  readonly #answers: AsyncIterator<string>;

  constructor(port: number) {
    this.#socket = open(port, '127.0.0.1').setNoDelay(true);
    this.#answers = createInterface({ input: this.#socket })[Symbol.asyncIterator]();
  }

  async advance(ms: number): Promise<void> {
    await this.#ask({ do: 'advance', ms });
  }

  /** Waits until the broker has nothing to do, and returns the milliseconds until its next timer. */
  async settle(): Promise<number> {
    const [, next] = await Promise.all([this.#ask({ do: 'settle' }), this.#ask({ do: 'next' })]);
    return Math.ceil((next.next_ns ?? Number.POSITIVE_INFINITY) / 1e6);
  }

  async #ask(command: object): Promise<{ readonly next_ns?: number }> {
    this.#socket.write(`${JSON.stringify(command)}\n`);
    const { ok, error } = JSON.parse((await this.#answers.next()).value);
    assert.equal(error, undefined);
    return ok;
  }

  close(): void {
    this.#socket.destroy();
  }
}
