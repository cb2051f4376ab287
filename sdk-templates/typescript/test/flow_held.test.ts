// A step's new failure is held until no other call is busy.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Flow, StepFailed } from '@fitzwire/client/queue';
import { Deferred } from '../src/base/clock.js';
import {
  flowFailureHeldMessage,
  flowStillRunningMessage,
  queueFailureJoinMaxMs,
  queueTimeoutGraceMs,
  queueWaitJoinMaxMs,
} from '../src/gen/defaults.js';
import { QueueOutcome, queueSetStep } from '../src/gen/queue.js';
import { afterCall, failForGood, jobs, newRoute, type Site, shop } from './flow_shop.js';

/** Returns a function that fails, and a promise that resolves when the worker has had the time to return its failure. */
function failing(site: Site): [fail: () => never, failed: Promise<void>] {
  const called = new Deferred<void>();
  const fail = (): never => {
    called.resolve();
    return failForGood();
  };
  return [fail, called.promise.then(site.catchUp)];
}

const hang = (): Promise<never> => new Promise(() => {});
const reportsOf = (site: Site): string[] =>
  site.reports.map(({ name, error }) => `${name} ${(error as Error).message.replace(/^job \d+: /, '')}`);
const heldWarning = `fitz.queue.step_overdue step "charge" ${flowFailureHeldMessage}`;
const limitWarning = 'fitz.queue.step_overdue a step has outlasted queue_wait_join_max';

test('a catch has the complete list of what it must undo', async (t) => {
  const site = await shop(t);
  const [fail, failed] = failing(site);
  const undone = await site.resultOf(async (flow) => {
    const booked: string[] = [];
    const book = (name: string, fn: () => unknown) => flow.step(name, fn).then(() => booked.push(name));
    const trip = [book('car', () => {}), book('hotel', () => failed), book('flight', fail)];
    return await Promise.all(trip).catch(() => [...booked].sort());
  });
  assert.deepEqual([undone, site.reports], [['car', 'hotel'], []]);
});

test("a failure waits for a branch's further steps and sends", async (t) => {
  const site = await shop(t);
  const [seen, [fail, failed]] = [[] as string[], failing(site)];
  await site.resultOf(async (flow) => {
    const pay = async (): Promise<void> => {
      await flow.step('authorize', () => failed);
      await flow.step('charge', () => seen.push('charge'));
      await flow.send('receipt', (parent) => jobs.send(newRoute(), '', { parent }));
      seen.push('sent');
    };
    await Promise.all([pay(), flow.step('ship', fail)]).catch(() => flow.step('refund', () => seen.push('refund')));
  });
  assert.deepEqual(seen, ['charge', 'sent', 'refund']);
});

test('a failure waits for the steps that queue at a semaphore', async (t) => {
  const site = await shop(t);
  const [fail, failed] = failing(site);
  const charged = await site.resultOf(async (flow) => {
    const [done, queued] = [[] as string[], [] as (() => void)[]];
    let free = 2;
    const charge = async (name: string): Promise<void> => {
      if (free-- <= 0) await new Promise<void>((resolve) => queued.push(resolve));
      try {
        await flow.step(name, name === 'a' ? fail : () => failed);
        done.push(name);
      } finally {
        free++;
        queued.shift()?.();
      }
    };
    return await Promise.all(['a', 'b', 'c', 'd'].map(charge)).catch(() => [...done]);
  });
  assert.deepEqual(charged, ['b', 'c', 'd']);
});

test('held failures are returned in the order of failing, and each gets its fallback', async (t) => {
  const site = await shop(t);
  const [seen, [failB, failedB], [failA, failedA]] = [[] as string[], failing(site), failing(site)];
  await site.resultOf(async (flow) => {
    const branch = (name: string, fn: () => unknown) =>
      flow.step(name, fn).catch(() => {
        seen.push(`caught ${name}`);
        return flow.step(`${name}2`, () => seen.push(`${name}2`));
      });
    const slow = flow.step('slow', () => failedA).then(() => seen.push('slow'));
    await Promise.all([branch('a', () => failedB.then(failA)), branch('b', failB), slow]);
  });
  assert.deepEqual([seen, site.reports], [['slow', 'caught b', 'caught a', 'b2', 'a2'], []]);
});

test("a step that waits because of a stored failure does not delay another's failure", async (t) => {
  const site = await shop(t);
  await site.storeFailure('reserve');
  const [seen, [note, slow]] = [[] as string[], afterCall(site)];
  await site.resultOf((flow) =>
    Promise.all([
      flow.step('charge', () => slow.then(failForGood)).catch(() => seen.push('caught')),
      flow.step('reserve', assert.fail as never).catch(() => note(flow.step('refund', () => seen.push('refund')))),
    ]),
  );
  assert.deepEqual([seen, site.reports], [['caught', 'refund'], []]);
});

test('a step that an earlier run has abandoned delays no failure', async (t) => {
  const site = await shop(t);
  await site.storeFailure('ship', true);
  const result = await site.resultOf((flow) =>
    Promise.race([flow.step('ship', assert.fail as never), flow.step('mail', failForGood)]).catch(() =>
      flow.step('call', () => 'called'),
    ),
  );
  assert.equal(result, 'called');
});

test('a wait holds back for a held failure, and does not delay it', async (t) => {
  const site = await shop(t);
  const [seen, [fail, failed]] = [[] as string[], failing(site)];
  await site.resultOf((flow) =>
    Promise.all([
      flow.step('mail', fail).catch(() => seen.push('caught')),
      flow.step('charge', () => failed).then(() => seen.push('charged')),
      flow.sleep('nap', 0).then(() => seen.push('slept')),
    ]),
  );
  assert.deepEqual(seen, ['charged', 'caught', 'slept']);
});

test('a step that hangs is named in a warning, and delays failures and undos only once', async (t) => {
  const site = await shop(t);
  const [[failShip, shipFailed], [failMail, mailFailed]] = [failing(site), failing(site)];
  const [caught, charged, mail] = [[] as string[], new Deferred<void>(), new Deferred<void>()];
  const result = site.resultOf(async (flow) => {
    const note = (error: StepFailed): number => caught.push(error.step);
    void flow.step('charge', () => charged.promise);
    const ship = flow.step('ship', failShip).catch(note);
    await Promise.all([ship, flow.step('mail', () => mail.promise.then(failMail)).catch(note)]);
    await flow.sleep('nap', 0);
    await flow.step('refund', () => charged.resolve());
  });
  await shipFailed;
  await site.pass(queueFailureJoinMaxMs - 1);
  assert.deepEqual(site.reports, []);
  mail.resolve();
  await mailFailed;
  await site.pass(1);
  assert.deepEqual(reportsOf(site), [heldWarning]);
  await site.pass(queueWaitJoinMaxMs - queueFailureJoinMaxMs - 1);
  assert.deepEqual(caught, []);
  await site.pass(1);
  await result;
  assert.deepEqual(caught, ['ship', 'mail']);
  assert.deepEqual(reportsOf(site), [heldWarning, limitWarning]);
});

test('a wait that stops waiting for a step first lets the failure behind it return', async (t) => {
  const site = await shop(t);
  const [seen, [fail, failed]] = [[] as string[], failing(site)];
  const [began, mail, charged] = [new Deferred<void>(), new Deferred<void>(), new Deferred<void>()];
  const failLater = (): Promise<never> => {
    began.resolve();
    return mail.promise.then(fail);
  };
  const result = site.resultOf(async (flow) => {
    void flow.step('charge', () => charged.promise);
    void flow.step('mail', failLater).catch(() => seen.push('caught'));
    await flow.sleep('nap', 0);
    seen.push(...(await site.steps()).filter((name) => name === 'mail'));
    charged.resolve();
  });
  await began.promise;
  await site.pass(1000);
  mail.resolve();
  await failed;
  await site.pass(queueWaitJoinMaxMs - 1001);
  assert.deepEqual(seen, []);
  await site.pass(1);
  await result;
  assert.deepEqual(seen, ['caught', 'mail']);
});

test('a failure that is held when the code returns is reported, and not stored', async (t) => {
  const site = await shop(t);
  const [fail, failed] = failing(site);
  let seen: string[] = [];
  const { outcome } = await site.handle(async (job) => {
    const winner = await job.flow((flow) =>
      Promise.race([flow.step('a', fail), flow.step('b', () => failed.then(() => 'won'))]),
    );
    seen = [winner, ...(await site.steps())];
  });
  assert.deepEqual([outcome, seen], [QueueOutcome.complete, ['won', 'b']]);
  assert.deepEqual(reportsOf(site), ['fitz.queue.handler_failed step "a" failed: FinalError: no such address']);
});

test('a failure that is held when the scope ends is released at once, and starts no undo', async (t) => {
  const site = await shop(t);
  site.wire.on(queueSetStep, () => 'queue.full');
  const [[fail, failed], released] = [failing(site), new Deferred<unknown>()];
  const { outcome } = await site.run((flow) =>
    Promise.allSettled([
      flow.step('ship', fail).catch(released.resolve),
      flow.step('charge', () => failed),
      flow.step('mail', () => released.promise),
    ]),
  );
  assert.deepEqual([outcome, (await released.promise) instanceof StepFailed], [QueueOutcome.snooze, false]);
});

test('the warning about a held failure does not suppress the one about a step that outlasts its scope', async (t) => {
  const site = await shop(t);
  const [[fail, failed], leave] = [failing(site), new Deferred<void>()];
  const result = site.resultOf((flow) =>
    Promise.race([flow.step('charge', hang), flow.step('ship', fail), leave.promise]),
  );
  await failed;
  await site.pass(queueFailureJoinMaxMs);
  leave.resolve();
  await site.catchUp();
  await site.pass(queueFailureJoinMaxMs);
  await result;
  const overdue = 'fitz.queue.step_overdue a step has outlasted queue_failure_join_max';
  assert.deepEqual(reportsOf(site).slice(0, 2), [heldWarning, overdue]);
});

test('a thousand steps, of which half fail, return their values before their failures', async (t) => {
  const site = await shop(t);
  const seen: boolean[] = [];
  const branch = (flow: Flow, i: number) =>
    flow.step(`item-${i}`, i % 2 === 0 ? failForGood : () => {}).then(
      () => seen.push(true),
      () => seen.push(false),
    );
  await site.resultOf((flow) => Promise.all(Array.from({ length: 1000 }, (_, i) => branch(flow, i))));
  assert.deepEqual([seen.lastIndexOf(true), seen.length], [499, 1000]);
});

test('each function that outlasts its cancellation is reported, unlike one that returns in time', async (t) => {
  const site = await shop(t);
  const [began, late] = [new Deferred<void>(), new Deferred<void>()];
  const mail = (): Promise<void> => {
    began.resolve();
    return late.promise;
  };
  const result = site.resultOf((flow) =>
    Promise.allSettled([
      flow.step('charge', hang, { timeoutMs: 100 }),
      flow.step('ship', hang, { timeoutMs: 100 }),
      flow.step('mail', mail, { timeoutMs: 100 }),
    ]),
  );
  await began.promise;
  await site.catchUp();
  await site.pass(100);
  await site.pass(queueTimeoutGraceMs - 1);
  late.resolve();
  await site.catchUp();
  assert.deepEqual(site.reports, []);
  await site.pass(1);
  await result;
  const warning = (step: string) => `fitz.queue.step_overdue step "${step}" was cancelled. ${flowStillRunningMessage}`;
  assert.deepEqual(reportsOf(site).sort(), [warning('charge'), warning('ship')]);
});
