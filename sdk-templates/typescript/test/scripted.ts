// A client whose requests to the durable domains are answered by the test.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type Client, type ConnectOptions, connect, type Dial } from '@fitzwire/client';
import { ManualClock, TestBroker } from '@fitzwire/client/testing';
import { concat, encodeRecord, splitRecords } from '../src/base/codec.js';
import { coded } from '../src/base/failures.js';
import type { Message, Operation } from '../src/base/operation.js';
import type { Engine } from '../src/core/engine.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import type { ErrorCode } from '../src/gen/errors.js';
import { kvBegin, kvBeginWait, kvCommit, kvGet, kvPut, kvRollback, kvSubscribe, kvUnsubscribe } from '../src/gen/kv.js';
import { queueSettle } from '../src/gen/queue.js';
import { Capability, correlate, correlated, parked, serverHello } from '../src/gen/session.js';
import type { StreamFetchReply } from '../src/gen/stream.js';

const empty = new Uint8Array();

/** The package's declarations hide the engine. */
export function engineOf(client: Client): Engine {
  return (client as unknown as { engine: Engine }).engine;
}

/** What a test can do later with a request that it has not answered. */
export interface Unanswered<A> {
  reply(answer: A | ErrorCode): void;
  park(): void;
}

/** A client of the broker in memory, in front of which the test answers the requests of the durable domains. */
export async function world(t: TestContext, options: ConnectOptions = {}, moreCapabilities = 0n) {
  const clock = new ManualClock();
  const broker = new TestBroker({ clock });
  const sent: string[] = [];
  const types: number[] = []; // of all records that the client has sent
  const answers = new Map<number, (request: Uint8Array, label: Uint8Array, send: (m: Uint8Array) => void) => void>();
  /** Answers with a success, a refusal, or not at once. */
  const on = <Q, A extends object>(
    op: Operation<Q, A>,
    answer: (request: Q, later: Unanswered<A>) => A | ErrorCode | undefined,
  ): void => {
    answers.set(op.type, (request, label, send) => {
      sent.push(op.name);
      const reply = (result: A | ErrorCode): void => {
        const value = typeof result === 'string' ? coded(result, '') : op.reply.encode(result);
        send(concat([encodeRecord(correlated.type, label), encodeRecord(op.type, value)]));
      };
      const result = answer(op.request.decode(request), { reply, park: () => send(encodeRecord(parked.type, label)) });
      if (result !== undefined) reply(result);
    });
  };
  let deliver: (message: Uint8Array) => void; // in the latest session
  /** Sends a record that answers no request. */
  const push = <T>(message: Message<T>, value: T): void => deliver(encodeRecord(message.type, message.encode(value)));
  const dial: Dial = async (address, receiver, dialling) => {
    deliver = (message) => receiver.received(message);
    const received = (message: Uint8Array): void => {
      const [first] = splitRecords(message, recordsPerFrameMax);
      if (first?.type !== serverHello.type) return receiver.received(message);
      const hello = serverHello.decode(first.value);
      const capabilities = Number(
        BigInt(hello.capabilities) | Capability.kvScanExclusive | (moreCapabilities & 0xffffffffn),
      );
      const lifecycle = hello.lifecycle && { ...hello.lifecycle, moreCapabilities: Number(moreCapabilities >> 32n) };
      receiver.received(encodeRecord(first.type, serverHello.encode({ ...hello, capabilities, lifecycle })));
    };
    const transport = await broker.dial(address, { received, closed: (cause) => receiver.closed(cause) }, dialling);
    const send = (message: Uint8Array): void => {
      const [label, request] = splitRecords(message, recordsPerFrameMax);
      for (const record of [label, request]) if (record) types.push(record.type);
      if (label?.type !== correlate.type || !request || !answers.has(request.type)) return transport.send([message]);
      answers.get(request.type)?.(request.value, label.value, (reply) =>
        queueMicrotask(() => receiver.received(reply)),
      );
    };
    return { ...transport, send: (messages) => messages.forEach(send) };
  };
  on(kvBegin, () => ({ tx: 1n }));
  on(kvBeginWait, () => ({ tx: 1n }));
  for (const op of [kvCommit, kvRollback]) on(op, () => ({}));
  on(kvPut, () => ({}));
  on(kvGet, () => ({}));
  on(kvSubscribe, () => ({ subscriptionId: 1n }));
  on(kvUnsubscribe, () => ({}));
  on(queueSettle, () => ({ stale: [] }));
  const client = await connect(broker.url, { dial, clock, ...options });
  t.after(async () => {
    await client.drain(); // which never ends while a transaction is counted
    assert.equal(clock.pending, 0);
  });
  /** Replaces the further capabilities, for the sessions to come. */
  const offer = (capabilities: bigint): void => {
    moreCapabilities = capabilities;
  };
  return { broker, clock, client, offer, on, push, sent, types };
}

/** The reply to a TAKE with so many messages. */
export function reserved(count: number) {
  const delivery = { token: 1n, attempt: 1, sentAt: 0n, body: empty };
  return {
    waited: 0n,
    deliveries: Array.from({ length: count }, (_, i) => ({ ...delivery, messageId: BigInt(i + 1) })),
  };
}

/** The reply to a FETCH with the last record of a log, after so many removed ones. */
export function page(concreteRoute: string, offset: bigint, removed = 0n): StreamFetchReply {
  const offsets = { resourceOffset: offset, areaOffset: offset, realmOffset: offset };
  const records = [{ concreteRoute, ...offsets, createdAt: 0n, body: empty, metadata: empty }];
  return { dataId: 7n, next: offset + 1n, end: offset + 1n, removed, records };
}
