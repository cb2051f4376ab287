// A client whose requests are answered by the test, with errors, delays and orders that a real broker does not offer.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type Client, type ConnectOptions, connect } from '@fitzwire/client';
import { ManualClock } from '@fitzwire/client/testing';
import type { Operation } from '../src/base/operation.js';
import type { Engine } from '../src/core/engine.js';
import { kvBegin, kvBeginWait, kvCommit, kvGet, kvPut, kvRollback } from '../src/gen/kv.js';
import { noticeUnsubscribe } from '../src/gen/notice.js';
import { queueClosing, queueSettle } from '../src/gen/queue.js';
import type { StreamFetchReply } from '../src/gen/stream.js';
import { FaultyNetwork } from './faults.js';
import { type Script, ScriptedPeer } from './peer.js';

const empty = new Uint8Array();

/** The package's declarations hide the engine. */
export function engineOf(client: Client): Engine {
  return (client as unknown as { engine: Engine }).engine;
}

/** A client of a scripted peer, behind a network with faults. */
export async function world(t: TestContext, options: ConnectOptions = {}, capabilities?: bigint) {
  const [clock, peer] = [new ManualClock(), new ScriptedPeer(capabilities)];
  const broker = new FaultyNetwork(peer.dial, clock);
  const sent: string[] = [];
  const on = <Q, A extends object>(op: Operation<Q, A>, script: Script<Q, A>): void =>
    peer.on(op, (request, later) => {
      sent.push(op.name);
      return script(request, later);
    });
  // A client sends these of its own accord.
  peer.on(queueClosing, () => ({}));
  peer.on(noticeUnsubscribe, () => ({}));
  on(kvBegin, () => ({ tx: 1n }));
  on(kvBeginWait, () => ({ tx: 1n }));
  for (const op of [kvCommit, kvRollback]) on(op, () => ({}));
  on(kvPut, () => ({}));
  on(kvGet, () => ({}));
  on(queueSettle, () => ({ stale: [] }));
  const client = await connect('fitz://peer', { dial: broker.dial, clock, ...options });
  t.after(async () => {
    await client.drain(); // which never ends while a transaction is counted
    assert.equal(clock.pending, 0);
  });
  return { broker, clock, client, on, push: peer.push.bind(peer), sent, types: peer.types };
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
