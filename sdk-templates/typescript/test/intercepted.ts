// A connection to a real broker, in which a test sees every request and can take some away.
import type { Dial } from '@fitzwire/client';
import { concat, encodeRecord, splitRecords } from '../src/base/codec.js';
import { coded } from '../src/base/failures.js';
import type { Operation } from '../src/base/operation.js';
import { nodeDial } from '../src/core/node_transport.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import type { ErrorCode } from '../src/gen/errors.js';
import { correlate, correlated } from '../src/gen/session.js';

/** What becomes of a request: it reaches the broker, is lost, or gets an error response. */
export type Fate = 'pass' | 'drop' | ErrorCode;

export class Interceptor {
  readonly #fates: Map<number, (request: Uint8Array) => Fate> = new Map();

  /** Decides the fate of an operation's requests from now on. */
  on<Q, A>(op: Operation<Q, A>, decide: (request: Q) => Fate): void {
    this.#fates.set(op.type, (request) => decide(op.request.decode(request)));
  }

  readonly dial: Dial = async (address, receiver, options) => {
    const transport = await nodeDial(undefined)(address, receiver, options);
    const passes = (message: Uint8Array): boolean => {
      const [label, request] = splitRecords(message, recordsPerFrameMax);
      if (label?.type !== correlate.type || request === undefined) return true;
      const fate = this.#fates.get(request.type)?.(request.value) ?? 'pass';
      if (fate === 'pass' || fate === 'drop') return fate === 'pass';
      const reply = concat([encodeRecord(correlated.type, label.value), encodeRecord(request.type, coded(fate, ''))]);
      queueMicrotask(() => receiver.received(reply));
      return false;
    };
    return {
      get unsent() {
        return transport.unsent;
      },
      send: (messages) => transport.send(messages.filter(passes)),
      leave: () => transport.leave(),
      close: () => transport.close(),
    };
  };
}
