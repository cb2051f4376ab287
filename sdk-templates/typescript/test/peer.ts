// A peer that holds a session, and otherwise sends only what a script tells it to.
import type { Dial } from '@fitzwire/client';
import { concat, encodeRecord, splitRecords } from '../src/base/codec.js';
import { coded } from '../src/base/failures.js';
import type { Message, Operation } from '../src/base/operation.js';
import { record } from '../src/core/session.js';
import { frameRecvMax, heartbeatMs, recordsPerFrameMax } from '../src/gen/bounds.js';
import { specFingerprint } from '../src/gen/defaults.js';
import type { ErrorCode } from '../src/gen/errors.js';
import { Capability, clientHello, correlate, correlated, parked, ping, pong, serverHello } from '../src/gen/session.js';

/** What a test can do later with a request that it has not answered. */
export interface Unanswered<A> {
  reply(answer: A | ErrorCode): void;
  park(): void;
}

/** Answers a request with a success, an error, or not at once. */
export type Script<Q, A> = (request: Q, later: Unanswered<A>) => A | ErrorCode | undefined;

type Send = (message: Uint8Array) => void;

export const allCapabilities: bigint = Object.values(Capability).reduce((all, one) => all | one);

export class ScriptedPeer {
  /** The types of all records that clients have sent. */
  readonly types: number[] = [];
  readonly #capabilities: bigint;
  readonly #scripts: Map<number, (request: Uint8Array, label: Uint8Array, send: Send) => void> = new Map();
  #send: Send | undefined; // in the latest session

  constructor(capabilities: bigint = allCapabilities) {
    this.#capabilities = capabilities;
  }

  /** Answers an operation from now on. A request without a script throws. */
  on<Q, A extends object>(op: Operation<Q, A>, script: Script<Q, A>): void {
    this.#scripts.set(op.type, (request, label, send) => {
      const reply = (result: A | ErrorCode): void => {
        const value = typeof result === 'string' ? coded(result, '') : op.reply.encode(result);
        send(concat([encodeRecord(correlated.type, label), encodeRecord(op.type, value)]));
      };
      const result = script(op.request.decode(request), { reply, park: () => send(encodeRecord(parked.type, label)) });
      if (result !== undefined) reply(result);
    });
  }

  /** Sends a record that answers no request. */
  push<T>(message: Message<T>, value: T): void {
    if (this.#send === undefined) throw new Error('no client has connected');
    this.#send(record(message, value));
  }

  readonly dial: Dial = async (_address, receiver) => {
    let open = true;
    const send: Send = (message) => void (open && receiver.received(message));
    const close = (): void => {
      if (open) queueMicrotask(() => receiver.closed());
      open = false;
    };
    const receive = (message: Uint8Array): void => this.#receive(message, (reply) => queueMicrotask(() => send(reply)));
    this.#send = send;
    return { unsent: 0, send: (messages) => messages.forEach(receive), leave: close, close };
  };

  #receive(message: Uint8Array, send: Send): void {
    let label: Uint8Array | undefined;
    for (const { type, value } of splitRecords(message, recordsPerFrameMax)) {
      this.types.push(type);
      if (type === clientHello.type) send(this.#hello());
      else if (type === ping.type) send(encodeRecord(pong.type, value));
      else if (label !== undefined) {
        const script = this.#scripts.get(type);
        if (script === undefined) throw new Error(`no script answers a request of type ${type}`);
        script(value, label, send);
      }
      label = type === correlate.type ? value : undefined;
    }
  }

  #hello(): Uint8Array {
    const lifecycle = {
      brokerLifetimeId: '1'.repeat(32),
      sessionIncarnation: 1n,
      maxFrameBytes: frameRecvMax,
      heartbeatMs,
      specFingerprint,
      moreCapabilities: Number(this.#capabilities >> 32n),
    };
    return record(serverHello, { version: 1, capabilities: Number(this.#capabilities & 0xffffffffn), lifecycle });
  }
}
