import { type Client, connect, type Receiver } from '@fitzwire/client';
import { ManualClock } from '@fitzwire/client/testing';
import { encodeRecord } from '../src/base/codec.js';
import { type LeaseItem, leaseChanged, leaseList, leaseSubscribe, leaseUnsubscribe } from '../src/gen/lease.js';
import { ScriptedPeer } from '../test/peer.js';
import { readByHand } from './codec.js';
import { compare, rounds } from './compare.js';

const items = 100_000;
const pageSize = 100;
const selector = 'lease://a/b/*';

function itemOf(i: number, ownerId: string): LeaseItem {
  return {
    route: `lease://a/b/${i % items}`,
    ownerId,
    holderIncarnation: BigInt(i + 1),
    acquiredAt: '2030-01-02T03:04:05.678Z',
    expiresIn: 30n,
    renewals: 0,
  };
}

/** A client whose peer lists all the leases, and what hands the client a message. */
async function world(): Promise<{ client: Client; receiver: Receiver }> {
  const clock = new ManualClock(); // nothing is due meanwhile
  const peer = new ScriptedPeer();
  peer.on(leaseSubscribe, () => ({ subscriptionId: 1n }));
  peer.on(leaseUnsubscribe, () => ({}));
  peer.on(leaseList, ({ cursor }) => {
    const first = cursor?.offset ?? 0;
    const offset = first + pageSize;
    return {
      items: Array.from({ length: pageSize }, (_, i) => itemOf(first + i, 'worker-6')),
      next: offset < items ? { snapshotId: 1n, offset } : undefined,
      live: { revision: BigInt(items) },
    };
  });
  const receivers: Receiver[] = [];
  const client = await connect('fitz://peer', {
    clock,
    dial: (address, receiver, options) => {
      receivers.push(receiver);
      return peer.dial(address, receiver, options);
    },
  });
  return { client, receiver: receivers[0] as Receiver };
}

let revision = BigInt(items);

/** Makes a message that gives a route to another holder. */
function change(i: number): Uint8Array {
  const item = itemOf(i, 'worker-7');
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
  const { client, receiver } = await world();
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
