// What the scenarios cannot see of commits: invalid arguments, a hostile verdict, and races with a handler.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvVersionConflictError } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { queue } from '@fitzwire/client/queue';
import { numberOf } from '../src/base/failures.js';
import { commitPartsMax } from '../src/gen/bounds.js';
import { type CommitApplyReply, commitApply } from '../src/gen/commit.js';
import { queueKeepAfterMs } from '../src/gen/defaults.js';
import type { ErrorCode } from '../src/gen/errors.js';
import { queueKeep, queueTake } from '../src/gen/queue.js';
import type { Unanswered } from './peer.js';
import { reserved, world } from './scripted.js';

const [keyspace, jobs, log] = ['kv://a/b/c', 'queue://a/b/c', 'stream://a/b/c'];

function committed(...results: bigint[]): CommitApplyReply {
  return { verdict: { kind: 'committed', results } };
}

function rejected(part: number, code: ErrorCode): CommitApplyReply {
  return { verdict: { kind: 'rejected', part, code: numberOf(code), message: 'no' } };
}

function one(): Commit {
  return new Commit().put(keyspace, 'a', '');
}

test('an invalid commit is not sent, and its error names the part', async (t) => {
  const { client, on, sent } = await world(t);
  on(commitApply, () => committed());
  const many = new Commit();
  for (let i = 0; i <= commitPartsMax; i++) many.delete(keyspace, String(i));
  const rows: [Commit, number | undefined, RegExp][] = [
    [new Commit(), undefined, /at least one part/],
    [many, undefined, /commit_parts_max/],
    [one().put(keyspace, '\ud800', ''), 1, /part 1: key/],
    [one().insert(keyspace, 'b', '', { ttlMs: -1 }), 1, /ttlMs/],
    [one().check(keyspace, 'b', 1 as never), 1, /version/],
    [one().append(jobs, { body: '' }), 1, /queue:\/\/a\/b\/c/],
    [one().append(log, { body: '', type: 'x'.repeat(5000) }), 1, /discriminator/],
    [one().send(jobs, { body: '', delayMs: -1 }), 1, /delayMs/],
    [one().fenceToken('lease://a/b/*', 1n, '0'.repeat(32)), undefined, /fence/],
    [one().fenceToken('lease://a/b/c', 1n, 'z'), undefined, /fence: brokerLifetime/],
    [[] as never, undefined, /must be a Commit/],
  ];
  for (const [commit, part, message] of rows) {
    await assert.rejects(client.commit(commit), { code: 'config.invalid', operation: 'commit', part, message });
  }
  assert.deepEqual(sent, []);
});

test('a rejected part has the error of its own request, and a verdict must fit the commit', async (t) => {
  const { client, on } = await world(t);
  on(commitApply, () => rejected(0, 'kv.version_conflict'));
  await assert.rejects(client.commit(one()), KvVersionConflictError);
  await assert.rejects(client.commit(one()), { part: 0, route: keyspace, outcome: 'rejected', text: 'part 0: no' });
  for (const verdict of [committed(), committed(1n, 2n), rejected(1, 'kv.version_conflict')]) {
    on(commitApply, () => verdict);
    await assert.rejects(client.commit(one()), { code: 'protocol.violation' });
  }
});

test('a received message can be committed again after a conflict, but has one outcome', async (t) => {
  const { client, on } = await world(t);
  const verdicts = [rejected(0, 'kv.version_conflict'), committed(9n, 0n), rejected(0, 'queue.message_not_found')];
  const kinds: string[] = [];
  on(queueTake, () => reserved(2));
  on(commitApply, ({ parts }) => verdicts[kinds.push(parts.map(({ kind }) => kind).join()) - 1]);
  const [first, second] = await queue(client).receive(jobs, { count: 2 });
  assert(first && second);
  const commit = one();
  await assert.rejects(first.commit(commit), { code: 'kv.version_conflict' });
  assert.deepEqual(await first.commit(commit), [9n]);
  await assert.rejects(second.commit(new Commit()), { code: 'queue.message_not_found' });
  for (const message of [first, second]) await assert.rejects(message.commit(commit), { code: 'handle.stale' });
  assert.deepEqual(kinds, ['put,complete', 'put,complete', 'complete']);
});

test('a KEEP that is rejected during a commit neither cancels the handler nor is reported', async (t) => {
  const events: string[] = [];
  const { clock, client, on, sent } = await world(t, { hooks: { event: ({ name }) => events.push(name) } });
  let pending: Unanswered<CommitApplyReply> | undefined;
  on(queueTake, () => reserved(1));
  on(queueKeep, () => 'queue.message_not_found');
  on(commitApply, (_, later) => {
    pending = later;
    return undefined;
  });
  const consumer = await queue(client).consume(jobs, async (message, signal) => {
    void consumer.drain();
    sent.push(`version ${await message.commit(one(), { signal })}`);
  });
  await clock.pass(0);
  await clock.pass(queueKeepAfterMs);
  pending?.reply(committed(9n, 0n));
  await consumer.wait();
  assert.deepEqual(sent, ['queue.take', 'commit.apply', 'queue.keep', 'version 9']);
  assert.deepEqual(events, ['fitz.connected']);
});

test('the completion of a handler that does not await its commit does not overtake it', async (t) => {
  const { clock, client, on, sent } = await world(t);
  let pending: Unanswered<CommitApplyReply> | undefined;
  on(queueTake, () => reserved(1));
  on(commitApply, (_, later) => {
    pending = later;
    return undefined;
  });
  const consumer = await queue(client).consume(jobs, (message) => {
    void consumer.drain();
    void message.commit(one());
  });
  await clock.pass(0);
  await clock.pass(10);
  pending?.reply(committed(9n, 0n));
  await consumer.wait();
  assert.deepEqual(sent, ['queue.take', 'commit.apply']);
});
