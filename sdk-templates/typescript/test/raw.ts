import type { Dial, Receiver, Transport } from '@fitzwire/client';
import { decodeRefusal, type Refusal, splitRecords } from '@fitzwire/client/testing';
import { concat, encodeRecord } from '../src/base/codec.js';
import type { Message, Operation } from '../src/base/operation.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import { type LeaseChanged, leaseChanged } from '../src/gen/lease.js';
import {
  Capability,
  clientHello,
  connect,
  correlate,
  correlated,
  type ServerHello,
  serverHello,
} from '../src/gen/session.js';

/** A session without the SDK: it sends what a test asks for, and reports what comes back. */
export class RawSession implements Receiver {
  hello!: ServerHello;
  /** Called for every change. */
  onChange: (change: LeaseChanged) => void = () => {};
  onClosed: () => void = () => {};
  #transport!: Transport;
  #labels = 0n;
  readonly #calls: Map<bigint, (value: Uint8Array) => void> = new Map();
  #greeted!: () => void;

  static async open(dial: Dial): Promise<RawSession> {
    const session = new RawSession();
    const address = { webSocket: false, tls: false, host: 'localhost', port: 1, url: '' };
    const greeted = new Promise<void>((resolve) => {
      session.#greeted = resolve;
    });
    session.#transport = await dial(address, session, { maxFrame: 1 << 20, signal: new AbortController().signal });
    const capabilities = Number(Capability.correlation | Capability.lifecycle | Capability.liveInventory);
    session.#transport.send([
      concat([
        record(connect, { token: '' }),
        record(clientHello, { capabilities, sdkName: 'test', sdkVersion: '', specFingerprint: 0n }),
      ]),
    ]);
    await greeted;
    return session;
  }

  request<Q, A>(op: Operation<Q, A>, request: Q): Promise<A | Refusal> {
    const id = ++this.#labels;
    return new Promise((resolve) => {
      this.#calls.set(id, (value) => resolve(decodeRefusal(value) ?? op.reply.decode(value)));
      this.#transport.send([concat([record(correlate, { id }), encodeRecord(op.type, op.request.encode(request))])]);
    });
  }

  received(message: Uint8Array): void {
    let label = 0n;
    for (const { type, value } of splitRecords(message, recordsPerFrameMax)) {
      if (type === serverHello.type) {
        this.hello = serverHello.decode(value);
        this.#greeted();
      } else if (type === correlated.type) {
        label = correlated.decode(value).id;
      } else if (label !== 0n) {
        this.#calls.get(label)?.(value);
        label = 0n;
      } else if (type === leaseChanged.type) {
        this.onChange(leaseChanged.decode(value));
      }
    }
  }

  closed(): void {
    this.onClosed();
  }
}

function record<T>(message: Message<T>, value: T): Uint8Array {
  return encodeRecord(message.type, message.encode(value));
}
