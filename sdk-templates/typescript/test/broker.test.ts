import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Dial } from '@fitzwire/client';
import { ManualClock, type Refusal, TestBroker } from '@fitzwire/client/testing';
import type { Operation } from '../src/base/operation.js';
import { nodeDial } from '../src/core/node_transport.js';
import { heartbeatMs, sessionIdleMs } from '../src/gen/bounds.js';
import {
  type LeaseAcquireReply,
  type LeaseCursor,
  type LeaseItem,
  type LeaseListReply,
  leaseAcquire,
  leaseList,
  leaseQuery,
  leaseRelease,
  leaseRenew,
  leaseSubscribe,
  leaseUnsubscribe,
} from '../src/gen/lease.js';
import { Control } from './control_port.js';
import { type RealBroker, startBroker } from './fitzd.js';
import { RawSession } from './raw.js';
import { Chance, schedules } from './schedule.js';

/** A broker and its time. */
interface Side {
  open(): Promise<RawSession>;
  /** Lets time pass, and what it causes happen. */
  pass(ms: number): Promise<void>;
  /** Wall clock at the start. */
  readonly began: number;
}

function inMemory(): Side {
  const clock = new ManualClock();
  const broker = new TestBroker({ clock });
  return { open: () => RawSession.open(broker.dial), pass: (ms) => clock.pass(ms), began: clock.wall().getTime() };
}

function portOf(address: string): number {
  return Number(address.split(':').at(-1));
}

function real({ addresses }: RealBroker, control: Control): Side {
  const dial: Dial = nodeDial(undefined);
  const began = Date.parse('2030-01-01T00:00:00Z');
  return { open: () => RawSession.open(dial, portOf(addresses.tcp)), pass: (ms) => control.advance(ms), began };
}

const routes = ['lease://a/b/1', 'lease://a/b/2', 'lease://a/c/1'];
const selectors = ['lease://a/b/*', 'lease://**', 'lease://a/c/1'];

/** What one session does and is sent. */
class Peer {
  readonly log: string[] = [];
  readonly #side: Side;
  readonly #incarnations: Map<bigint, string>; // names, for all peers
  readonly #name: string;
  readonly #firstToken: bigint; // of its broker
  readonly #tokens: Map<string, bigint> = new Map(); // by route and owner
  #session!: RawSession;
  #cursor: LeaseCursor | undefined;
  #waiting: bigint[] = [];
  #closed!: Promise<void>;

  constructor(side: Side, incarnations: Map<bigint, string>, name: string, firstToken: bigint) {
    this.#side = side;
    this.#firstToken = firstToken;
    this.#incarnations = incarnations;
    this.#name = name;
  }

  async open(): Promise<void> {
    const session = await this.#side.open();
    this.#session = session;
    this.#incarnations.set(session.hello.lifecycle?.sessionIncarnation ?? 0n, this.#name);
    session.onChange = (change) => this.#note('change', change);
    this.#closed = new Promise((resolve) => {
      session.onClosed = () => {
        this.log.push('closed');
        resolve();
      };
    });
  }

  /** Notes what has come, with everything that differs between two brokers replaced by what it means. */
  #note(what: string, value: unknown): void {
    const plain = (key: string, field: unknown): unknown => {
      if (key === 'holderIncarnation') return this.#incarnations.get(field as bigint);
      if (key === 'acquiredAt') return Date.parse(field as LeaseItem['acquiredAt']) - this.#side.began;
      if (key === 'fencingToken' && field) return `first + ${(field as bigint) - this.#firstToken}`;
      if (key === 'snapshotId') return undefined;
      return typeof field === 'bigint' ? String(field) : field;
    };
    this.log.push(`${what} ${JSON.stringify(value, plain)}`);
  }

  #send<Q, A>(op: Operation<Q, A>, request: Q, replied: (reply: A) => void = () => {}): bigint {
    this.#note(op.name, request);
    const label = this.#session.send(op, request, (reply) => {
      this.#note(`answer ${label}`, reply);
      if (!('message' in (reply as Refusal))) replied(reply as A);
    });
    return label;
  }

  /** Does one random thing. */
  async act(chance: Chance): Promise<void> {
    const route = routes[chance.below(routes.length)] ?? '';
    const selector = selectors[chance.below(selectors.length)] ?? '';
    const ownerId = `w${chance.below(2)}`;
    const key = `${route} ${ownerId}`;
    const ttl = BigInt(1 + chance.below(chance.one(2) ? 3 : 30));
    const fencingToken = chance.one(8) ? this.#firstToken + 1n : (this.#tokens.get(key) ?? this.#firstToken + 7n);
    switch (chance.below(12)) {
      case 0:
      case 1:
      case 2:
      case 3: {
        const wait = chance.below(2) * chance.below(30);
        const label = this.#send(leaseAcquire, { route, ownerId, ttl, wait }, (reply: LeaseAcquireReply) => {
          this.#tokens.set(key, reply.fencingToken);
        });
        this.#waiting.push(label);
        return;
      }
      case 4:
        return void this.#send(leaseRenew, { route, ownerId, fencingToken, ttl });
      case 5:
      case 6:
        return void this.#send(leaseRelease, { route, ownerId, fencingToken });
      case 7:
        return void this.#send(leaseSubscribe, { selector });
      case 8:
        return void this.#send(leaseUnsubscribe, { selector });
      case 9:
        if (this.#waiting.length > 0)
          this.#session.cancel(this.#waiting.splice(chance.below(this.#waiting.length), 1)[0] as bigint);
        return;
      case 10:
        return void this.#send(
          leaseList,
          { selector: 'lease://**', limit: 1, cursor: this.#cursor },
          ({ next }: LeaseListReply) => {
            this.#cursor = next;
          },
        );
      default:
        if (!chance.one(4)) return;
        this.#session.close();
        await this.reopen();
    }
  }

  /** Waits for the end of the session and opens another one. */
  async reopen(): Promise<void> {
    await this.#closed;
    this.#cursor = undefined;
    this.#waiting = [];
    await this.open();
  }

  /** Returns when everything has come that was sent before, and keeps the session alive. */
  async catchUp(): Promise<void> {
    for (const route of routes) this.#note(route, await this.#session.request(leaseQuery, { route }));
  }
}

/**
 * Each step is at another hundredth of a second, which is the resolution of the real broker: deadlines are whole seconds
 * later, so that no two are at one instant, where their order is not defined.
 */
const tickMs = 10;

/** Draws a broker's first fencing token. That of a real broker depends on the time. */
async function firstTokenOf(side: Pick<Side, 'open'>): Promise<bigint> {
  const session = await side.open();
  const lease = { route: 'lease://a/first/token', ownerId: 'w' };
  const { fencingToken } = (await session.request(leaseAcquire, { ...lease, ttl: 1n, wait: 0 })) as LeaseAcquireReply;
  await session.request(leaseRelease, { ...lease, fencingToken });
  session.close();
  return fencingToken;
}

/** Runs a history, and returns what each session has seen of it. */
async function play(side: Side, chance: Chance): Promise<string[][]> {
  const incarnations = new Map<bigint, string>();
  const firstToken = await firstTokenOf(side);
  const peers = ['x', 'y', 'z'].map((name) => new Peer(side, incarnations, name, firstToken));
  for (const peer of peers) await peer.open();
  for (let i = 0; i < 150; i++) {
    const actor = peers[chance.below(peers.length)] as Peer;
    await actor.act(chance);
    await actor.catchUp(); // the control port is another connection, which could overtake the request
    await side.pass(chance.below(3) * 1000 + tickMs);
    for (const peer of peers) await peer.catchUp();
    if (!chance.one(50)) continue;
    for (let ms = 0; ms <= sessionIdleMs; ms += heartbeatMs) {
      // the broker gives it up
      await side.pass(heartbeatMs);
      for (const peer of peers) if (peer !== actor) await peer.catchUp();
    }
    await actor.reopen();
  }
  return peers.map(({ log }) => log);
}

test('the broker in memory answers as the real one does', async () => {
  await schedules(2, async (chance) => {
    const seed = chance.below(2 ** 31);
    await using broker = await startBroker('fitzd-test');
    const control = new Control(portOf(broker.addresses.control));
    const [expected, actual] = [
      await play(real(broker, control), new Chance(seed)),
      await play(inMemory(), new Chance(seed)),
    ];
    control.close();
    assert.deepEqual(actual, expected);
  });
});

test('the fencing tokens of the broker in memory rise across a restart', async () => {
  const broker = new TestBroker({ clock: new ManualClock() });
  const side = { open: () => RawSession.open(broker.dial) };
  const before = await firstTokenOf(side);
  broker.restart();
  assert((await firstTokenOf(side)) > before);
});
