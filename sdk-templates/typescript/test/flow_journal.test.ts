// What conformance/flows cannot see of the journal: its times, the requests that carry entries, and a session that
// changes. The broker is real, and the worker's clock manual.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Commit } from '@fitzwire/client/commit';
import { type Flow, FlowCancelled, type QueueMessage, queue } from '@fitzwire/client/queue';
import { runFlow } from '@fitzwire/client/testing';
import { Deferred, sleep } from '../src/base/clock.js';
import type { Engine } from '../src/core/engine.js';
import type { Session } from '../src/core/session.js';
import { flowDivergedMessage, flowPatienceMs, flowWaitAfterRemovedMessage } from '../src/gen/defaults.js';
import { QueueOutcome, queueAwaitStep, queueFailStep, queueSetStep, queueSteps } from '../src/gen/queue.js';
import { Capability } from '../src/gen/session.js';
import { afterCall, failForGood, jobs, newRoute, operator, type Site, shop } from './flow_shop.js';

const nothing = (): void => {};
const never = assert.fail as never;
const sessionOf = ({ client }: Site): Session => (client as unknown as { engine: Engine }).engine.latest as Session;

/** Runs code as an earlier run, after which the job is ready again. */
async function earlier({ run, route, id }: Site, code: (flow: Flow) => Promise<unknown>): Promise<void> {
  const { reason } = await run((flow) => code(flow).then(() => Promise.reject(new Error('503'))));
  assert.equal(reason, '503');
  await jobs.reschedule(route, id);
}

test('a renamed step diverges after the patience, and a rollback continues its job', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('charge', () => 'paid'));
  site.reports.length = 0;
  const [note, called] = afterCall(site);
  const diverged = site.run((flow) => note(flow.step('pay', never)));
  await called;
  await site.pass(flowPatienceMs - 1);
  assert.deepEqual(site.reports, []);
  await site.pass(1);
  const { outcome, divergence } = await diverged;
  assert.deepEqual([outcome, divergence], [QueueOutcome.snooze, { missing: 'charge', called: 'pay' }]);
  assert.deepEqual(
    site.reports.map(({ name, error }) => [name, (error as Error).message]),
    [['fitz.queue.handler_failed', `config.invalid: step "charge" ${flowDivergedMessage}`]],
  );
  await jobs.reschedule(site.route, site.id);
  assert.equal(await site.resultOf((flow) => flow.step('charge', never)), 'paid');
});

for (const [ending, code, reason] of [
  ['returns', nothing, undefined],
  ['throws', () => Promise.reject(new Error('no such plan')), 'no such plan'],
  ['completes its job', (job) => job.complete().catch(nothing), undefined],
  ['commits', (job) => job.commit(new Commit()).catch(nothing), undefined],
] satisfies [string, (job: QueueMessage) => unknown, string | undefined][]) {
  test(`code that ${ending} before an earlier call diverges at once`, async (t) => {
    const site = await shop(t);
    await earlier(site, (flow) => flow.step('charge', nothing));
    const settled = await site.handle((job) => job.flow(() => code(job)).catch(nothing));
    assert.deepEqual([settled.divergence, settled.reason], [{ missing: 'charge', called: '' }, reason]);
  });
}

for (const [change, old, deployed] of [
  ['a step into a send', (flow) => flow.step('x', nothing), (flow) => flow.send('x', never)],
  ['a failed step into a send', (flow) => flow.step('x', failForGood).catch(nothing), (flow) => flow.send('x', never)],
  ['a failed step into a wait', (flow) => flow.step('x', failForGood).catch(nothing), (flow) => flow.wait('x')],
  ['a sleep into a step', (flow) => flow.sleep('x', 0), (flow) => flow.step('x', never)],
] satisfies [string, (flow: Flow) => Promise<unknown>, (flow: Flow) => unknown][]) {
  test(`a deploy that turns ${change} diverges at once`, async (t) => {
    const site = await shop(t);
    await earlier(site, (flow) => old(flow).then(() => flow.step('next', nothing)));
    const { outcome, divergence } = await site.run(deployed);
    assert.deepEqual([outcome, divergence], [QueueOutcome.snooze, { missing: 'x', called: 'x' }]);
  });
}

test('a pending cancel spares an added step only during the replay', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('charge', () => 'paid'));
  const seen: unknown[] = [];
  await site.run(async (flow) => {
    await jobs.cancel(site.route, site.id, { graceful: true });
    seen.push(await flow.step('meter', () => 'read', { added: true }), await flow.step('charge', never));
    seen.push(await flow.step('mail', never, { added: true }).catch((error) => error instanceof FlowCancelled));
  });
  assert.deepEqual(seen, ['read', 'paid', true]);
});

test('code may snooze its job before an earlier call', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('charge', nothing));
  site.reports.length = 0;
  const { delay, divergence } = await site.run((_, job) => job.snooze(60_000));
  assert.deepEqual([delay, divergence, site.reports], [60_000n, undefined, []]);
});

test("the worker's timeout uses no attempt while a call waits for the journal", async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('charge', nothing));
  const [note, called] = afterCall(site);
  const handle = (job: QueueMessage) => job.flow((flow) => note(flow.step('pay', never)));
  await queue(site.client).consume(site.route, handle, { timeoutMs: 1000 });
  await called;
  await site.pass(1000);
  assert.deepEqual((await site.outcomes.next()).value?.[0].divergence, { missing: 'charge', called: 'pay' });
});

test('a timer that has beaten a step wins again, however long it is', async (t) => {
  const site = await shop(t);
  const [timerMs, packed, winners] = [3 * flowPatienceMs, new Deferred<void>(), [] as unknown[]];
  for (const run of [earlier, (_: Site, code: (flow: Flow) => Promise<unknown>) => site.resultOf(code)]) {
    const [note, called] = afterCall(site);
    const ended = run(site, async (flow) => {
      const pack = note(flow.step('pack', () => packed.promise.then(() => 'packed')));
      winners.push(await Promise.race([pack, sleep(site.clock, timerMs).then(() => 'late')]));
      await Promise.all([pack, flow.step('refund', () => packed.resolve())]);
    });
    await called;
    await site.pass(timerMs);
    await ended;
  }
  assert.deepEqual(winners, ['late', 'late']);
});

test('reordered steps continue after half the patience', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('a', () => 'a').then(() => flow.step('b', () => 'b')));
  const [note, called] = afterCall(site);
  const result = site.resultOf(async (flow) => [await note(flow.step('b', never)), await flow.step('a', never)]);
  await called;
  await site.pass(flowPatienceMs / 2);
  assert.deepEqual(await result, ['b', 'a']);
});

test('a replayed wait does not hold back for a step that waits for the call after it', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.sleep('nap', 0).then(() => flow.step('ship', nothing)));
  const result = await site.resultOf((flow) =>
    Promise.all([flow.step('mail', () => 'mailed'), flow.sleep('nap', 0).then(() => flow.step('ship', never))]),
  );
  assert.deepEqual(result, ['mailed', null]);
});

test('an added step is progress for as long as it runs', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('ship', nothing));
  const [[note, called], scanned] = [afterCall(site), new Deferred<void>()];
  const result = site.resultOf(async (flow) => {
    const scan = note(flow.step('scan', () => scanned.promise, { added: true }));
    return await Promise.all([flow.step('mail', () => 'mailed'), scan.then(() => flow.step('ship', never))]);
  });
  await called;
  await site.pass(2 * flowPatienceMs);
  scanned.resolve();
  assert.deepEqual(await result, ['mailed', null]);
});

test('concurrent calls of patched share one answer and one step', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('ship', nothing));
  const answers = await site.resultOf(async (flow) => {
    const before = await Promise.all([flow.patched('scan'), flow.patched('scan')]);
    await flow.step('ship', never);
    return [...before, await flow.patched('scan'), await flow.patched('mail'), ...(await site.steps())];
  });
  assert.deepEqual(answers, [false, false, false, true, 'ship', 'patch:scan', 'patch:mail']);
});

test('removed throws nothing, and an invalid use makes a dead letter', async (t) => {
  for (const [name, text] of [
    ['', `step "" is invalid: a step's name must be a string that is not empty`],
    ['go', `step "go" ${flowWaitAfterRemovedMessage}`],
  ] as const) {
    let returned = false;
    const { outcome, reason } = await (await shop(t)).run((flow) => {
      flow.removed(name);
      returned = true;
      return flow.wait('go');
    });
    assert.deepEqual([returned, outcome, reason], [true, QueueOutcome.reject, `config.invalid: ${text}`]);
  }
});

test('an entry is sent after the failures that precede its call, and again with its result', async (t) => {
  const { wire, resultOf } = await shop(t);
  const sent: string[] = [];
  const note = (op: string) => (request: { name?: string | undefined; call?: { follows: string } | undefined }) => {
    if (request.call !== undefined) sent.push(`${op} ${request.name}<${request.call.follows}`);
    return 'pass' as const;
  };
  wire.on(queueSteps, note('read'));
  wire.on(queueSetStep, note('set'));
  wire.on(queueFailStep, note('fail'));
  wire.on(queueAwaitStep, note('await'));
  await resultOf(async (flow) => {
    await flow.step('ship', failForGood).catch(() => flow.step('undo', nothing));
    await flow.step('log', nothing, { added: true });
    await flow.sleep('nap', 0);
  });
  assert.deepEqual(sent, ['read ship<', 'fail ship<', 'read undo<ship', 'set undo<ship', 'await nap<log']);
});

test('no function begins once the reservation has ended', async (t) => {
  const { wire, consume, outcomes, reports } = await shop(t);
  const fates = ['pass', 'queue.inflight_expired'] as const;
  let [reads, cancelled] = [0, Promise.resolve<unknown>(undefined)];
  wire.on(queueSteps, () => fates[reads++] ?? 'drop');
  await consume((job, signal) => {
    if (reads > 0) return undefined;
    cancelled = once(signal, 'abort').then(() => signal.reason.code);
    return job.flow((flow) => flow.step('ship', never));
  });
  assert.equal((await outcomes.next()).value?.[0].outcome, QueueOutcome.release);
  assert.deepEqual([await cancelled, reports], ['job.suspended', []]);
});

test('a new session resends the entry of a running function', async (t) => {
  const site = await shop(t);
  const [began, resent] = [new Deferred<void>(), new Deferred<void>()];
  let reads = 0;
  site.wire.on(queueSteps, ({ call }) => {
    if (call !== undefined) reads++;
    if (reads === 2) resent.resolve();
    return 'pass';
  });
  const ship = (): Promise<void> => {
    began.resolve();
    return resent.promise;
  };
  const result = site.resultOf((flow) =>
    flow.step('pack', nothing, { added: true }).then(() => flow.step('ship', ship)),
  );
  await began.promise;
  await site.pass(2000); // the reservation is kept, so it outlasts its session
  await site.catchUp();
  const lost = sessionOf(site);
  lost.end(new Error('lost'));
  while (sessionOf(site) === lost) await site.clock.pass(10).then(() => jobs.get(site.route, site.id));
  await result;
  assert.equal(reads, 2);
});

test('a session that has lost the capability sends no entry, and a divergence is a plain snooze', async (t) => {
  const site = await shop(t);
  await earlier(site, (flow) => flow.step('charge', nothing));
  const calls: unknown[] = [];
  site.wire.on(queueSetStep, ({ call }) => {
    calls.push(call);
    return 'pass';
  });
  const { capabilities } = sessionOf(site);
  const downgrade = (): void => {
    sessionOf(site).capabilities &= ~Capability.flowJournal;
  };
  await earlier(site, (flow) => flow.step('charge', never).then(() => flow.step('ship', downgrade)));
  sessionOf(site).capabilities = capabilities;
  const { outcome, divergence } = await site.run(downgrade);
  assert.deepEqual([calls, outcome, divergence], [[undefined], QueueOutcome.snooze, undefined]);
});

test('runFlow fails for a renamed step, and continues the job after a rollback', async (t) => {
  const { client, clock } = await shop(t);
  const route = newRoute();
  const renamed = new Deferred<void>();
  let name = 'charge';
  const code = async (flow: Flow): Promise<void> => {
    if (name === 'pay') setImmediate(renamed.resolve);
    await flow.step(name, nothing);
    await flow.wait('packed');
  };
  await queue(client).consume(route, (job) => job.flow(code), { reservationMs: 3_600_000 });
  const id = await jobs.send(route, '');
  await runFlow(operator, route, id, { until: 'packed' });
  name = 'pay';
  const failed = assert.rejects(
    runFlow(operator, route, id, { signals: { packed: [null] } }),
    /has diverged: .*"charge"/,
  );
  await renamed.promise;
  await queue(client).get(route, id);
  await clock.pass(flowPatienceMs);
  await failed;
  name = 'charge';
  assert.equal((await runFlow(operator, route, id)).state, 'completed');
});
