import assert from 'node:assert/strict';
import { connect as open, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

/** The control port of fitzd-test (broker/internal/control). */
export class Control {
  readonly #socket: Socket;
  readonly #answers: AsyncIterator<string>;

  constructor(port: number) {
    this.#socket = open(port, '127.0.0.1');
    this.#answers = createInterface({ input: this.#socket })[Symbol.asyncIterator]();
  }

  async advance(ms: number): Promise<void> {
    this.#socket.write(`${JSON.stringify({ do: 'advance', ms })}\n`);
    const { value } = await this.#answers.next();
    assert.equal(JSON.parse(value).error, undefined);
  }

  close(): void {
    this.#socket.destroy();
  }
}
