import { type Client, connect, type Receiver } from '@fitzwire/client';
import { ManualClock, TestBroker } from '@fitzwire/client/testing';
import { encodeRecord } from '../src/base/codec.js';
import { leaseAcquire, leaseChanged } from '../src/gen/lease.js';
import { RawSession } from '../test/raw.js';
import { readByHand } from './codec.js';
import { compare, rounds } from './compare.js';

const items = 100_000;
const selector = 'lease://a/b/*';

/** A client of a broker in memory, and what hands it a message. */
async function world(): Promise<{ broker: TestBroker; client: Client; receiver: Receiver }> {
  const clock = new ManualClock(); // nothing is due meanwhile
  const broker = new TestBroker({ clock });
  const receivers: Receiver[] = [];
  const client = await connect(broker.url, {
    clock,
    dial: (address, receiver, options) => {
      receivers.push(receiver);
      return broker.dial(address, receiver, options);
    },
  });
  return { broker, client, receiver: receivers[0] as Receiver };
}

let revision = BigInt(items);

/** Makes a message that gives a route to another holder. The registration is the first one of its broker. */
function change(i: number): Uint8Array {
  const item = {
    route: `lease://a/b/${i % items}`,
    ownerId: 'worker-7',
    holderIncarnation: BigInt(i + 1),
    acquiredAt: '2030-01-02T03:04:05.678Z',
    expiresIn: 30n,
    renewals: 0,
  };
  const value = leaseChanged.encode({ subscriptionId: 1n, revision: ++revision, change: { kind: 'held', item } });
  return encodeRecord(leaseChanged.type, value);
}

function changes(count: number): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => change(i * 7919));
}

/** Reads messages by hand, which is the least that anybody must do with them. */
function read(messages: readonly Uint8Array[]): void {
  for (const message of messages) readByHand(message.subarray(5));
}

export async function subscription(): Promise<void> {
  const { client, receiver } = await world();
  const subscribed = await client.lease.subscribe(selector, { buffer: 1 << 16 });
  const messages = changes(20_000);
  const receive = async (): Promise<void> => {
    for (const message of messages) receiver.received(message);
    for (let i = 0; i < messages.length; i++) await subscribed.next();
  };
  await compare('receive a change', messages.length, receive, 'codec by hand', () => read(messages));
  await client.close();
}

export async function view(): Promise<void> {
  const { broker, client, receiver } = await world();
  const holder = await RawSession.open(broker.dialDirect);
  for (let i = 0; i < items; i++) {
    await holder.request(leaseAcquire, { route: `lease://a/b/${i}`, ownerId: 'worker-6', ttl: 3600n });
  }
  const observer = client.lease.observe(selector);
  await observer.ready();

  const count = 1000;
  const batches = Array.from({ length: rounds }, () => changes(count)); // an observer applies each revision once
  const apply = (): void => {
    for (const message of batches.shift() ?? []) receiver.received(message);
  };
  const sample = changes(count);
  await compare(`apply a change to ${items} leases`, count, apply, 'codec by hand', () => read(sample));

  const references = Array.from({ length: items }, (_, i) => ({ i }));
  let copy: unknown[] = [];
  const copied = (times: number): void => {
    for (let i = 0; i < times; i++) copy = [...references];
  };
  const snapshots = (times: number): void => {
    for (let i = 0; i < times; i++) {
      observer.snapshot();
      receiver.received(change(i));
    }
  };
  await compare(`snapshot of ${items} leases, then a change`, 20, snapshots, 'copy of an array', copied);
  if (copy.length !== observer.snapshot()?.size) throw new Error('the view has lost leases');
  await client.close();
}
