// Flows as naive programs write them, with the real broker. The races with a wait's reply use a scripted one.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { connect, type FitzError, type FitzEvent } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type ConsumeOptions, type QueueHandler, type QueueMessage, queue } from '@fitzwire/client/queue';
import { json, step, typedQueue, wait } from '@fitzwire/client/typed';
import * as z from 'zod';
import { Deferred, sleep } from '../src/base/clock.js';
import { queueValueBytesMax } from '../src/gen/bounds.js';
import { requestTimeoutMs } from '../src/gen/defaults.js';
import { QueueAwaitState, QueueOutcome, queueAwaitStep, queueKeep, queueSettle, queueTake } from '../src/gen/queue.js';
import { Capability } from '../src/gen/session.js';
import { startBroker } from './fitzd.js';
import { reserved, world } from './scripted.js';

const broker = await startBroker('fitzd');
after(() => broker.stop());

const waitMs = 30_000;
const newRoute = (): string => `queue://flows/shop/${randomUUID()}`;
const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);

/** Returns hooks that collect the names of the consumers' reports. */
function reporting() {
  const reports: string[] = [];
  const event = ({ name }: FitzEvent): void => {
    if (name.startsWith('fitz.queue')) reports.push(name);
  };
  return { reports, hooks: { event } };
}

/** A client with one job. */
async function shop(t: TestContext) {
  const { reports, hooks } = reporting();
  const client = await connect(`fitz://${broker.addresses.tcp}`, { hooks });
  t.after(() => client.close());
  const [jobs, route, runs] = [queue(client), newRoute(), new EventEmitter()];
  const ends = on(runs, 'end');
  await jobs.configure(route, { firstBackoffMs: 1 });
  const id = await jobs.send(route, '17', { keepFinishedMs: waitMs, maxAttempts: 2 });
  return {
    client,
    jobs,
    reports,
    ends,
    consume(handler: QueueHandler, options: ConsumeOptions = {}) {
      const handle: QueueHandler = (...all) => Promise.resolve(handler(...all)).finally(() => runs.emit('end'));
      return jobs.consume(route, handle, { concurrency: 1, ...options });
    },
    async suspendedAt(): Promise<string> {
      await ends.next();
      const { state, attempts, awaitedStep } = await jobs.get(route, id);
      assert.deepEqual([state, attempts], ['blocked', 0]);
      return awaitedStep;
    },
    receive: async () => (await jobs.receive(route))[0] as QueueMessage,
    signal: (name: string) => jobs.setStep(route, id, name, name),
    finished: () => jobs.wait(route, id, waitMs),
  };
}

async function all<T, V>(items: AsyncIterable<T>, pick: (item: T) => V): Promise<V[]> {
  const list: V[] = [];
  for await (const item of items) list.push(pick(item));
  return list;
}

test('a parent leaves the only slot to its children, and each kind of step function runs once', async (t) => {
  const { jobs, consume, finished, reports } = await shop(t);
  let runs = 0;
  await consume(async (job) => {
    if (text(job.body) !== '17') return job.setResult(job.body);
    const values = [
      await job.step('sync', () => `${++runs}`),
      await job.step('async', async () => `${++runs}`),
      await job.step('nothing', () => void ++runs),
    ];
    await jobs.sendMany(job.route, [{ body: 'tea' }, { body: 'cups' }], { parent: job.asParent('pack') });
    await job.wait('pack');
    await job.sleep('cool-off', 0.5);
    job.setResult([...values, ...(await all(job.results('pack'), ({ result }) => result))].map(text).join());
  });
  assert.deepEqual([text((await finished()).result), runs, reports], ['1,2,,tea,cups', 3, []]);
});

test('a handler that swallows its suspension can do nothing more', async (t) => {
  const { consume, suspendedAt, reports } = await shop(t);
  let codes: unknown[] = [];
  await consume(async (job, signal) => {
    await job.wait('go').catch(() => {});
    const calls = [job.complete(), job.commit(new Commit()), job.step('late', assert.fail), job.sleep('nap', 1)];
    codes = await Promise.all([signal.reason.code, ...calls.map((call) => call.catch(({ code }: FitzError) => code))]);
    throw new Error('wrapped');
  });
  assert.equal(await suspendedAt(), 'go');
  assert.deepEqual([codes, reports], [['job.suspended', ...Array(4).fill('handle.stale')], []]);
});

test('the next delivery runs while the old handler unwinds', async (t) => {
  const { consume, signal, finished, ends, reports } = await shop(t);
  const resumed = new Deferred<void>();
  const handle: QueueHandler = async (job) => {
    try {
      await job.wait('go');
    } catch {
      await signal('go');
      return await resumed.promise;
    }
    resumed.resolve();
    await ends.next();
    job.setResult(await job.step('then', () => `attempt ${job.attempt}`));
  };
  await consume(handle, { concurrency: 2, completeOnReturn: true });
  assert.deepEqual([text((await finished()).result), reports], ['attempt 1', []]);
});

test('concurrent waits take turns after a concurrent step, and none is an unhandled rejection', async (t) => {
  const { consume, signal, suspendedAt, finished, reports } = await shop(t);
  let asked = 0;
  await consume(async (job) => {
    const ask = () => job.step('draft', () => {}).then(() => job.step('ask', () => `${++asked}`));
    const both = Promise.all([job.wait('a'), ask(), job.wait('b')]);
    const last = job.wait('c');
    job.setResult([...(await both), await last, await job.step('nested', () => job.wait('a'))].map(text).join());
  });
  for (const name of 'abc') {
    assert.deepEqual([await suspendedAt(), asked], [name, 1]);
    await signal(name);
  }
  assert.deepEqual([text((await finished()).result), reports], ['a,1,b,c,a', ['fitz.queue.step_repeated']]);
});

test('a concurrent wait does not hide the error of a step', async (t) => {
  const { consume, finished } = await shop(t);
  await consume((job) => Promise.all([job.step('ask', () => assert.fail('no approver')), job.wait('approval')]));
  const { state, lastError } = await finished();
  assert.equal(state, 'dead');
  assert.match(lastError, /no approver/);
});

for (const how of ['suspends', 'fails']) {
  test(`a running step finishes before another branch ${how} the job`, async (t) => {
    const { jobs, consume, finished } = await shop(t);
    const started = new Deferred<void>();
    const states: string[] = [];
    await consume(async (job) => {
      const pay = async (): Promise<void> => {
        started.resolve();
        // Each round trip gives the other branch time to end the delivery.
        for (let i = 0; i < 5; i++) await jobs.get(job.route, job.id);
        if (how === 'suspends') await job.sleep('nested', 0);
        states.push(`paid after ${(await jobs.get(job.route, job.id)).attempts} failures`);
      };
      const other = async (): Promise<void> => {
        await started.promise;
        if (how === 'suspends') await job.wait('go').catch(() => jobs.setStep(job.route, job.id, 'go', ''));
        else assert.equal(job.attempt, 2);
      };
      const paying = job.step('pay', () => pay().finally(() => states.push('ended')));
      await Promise.all([paying, other()]);
    });
    assert.deepEqual([(await finished()).state, states], ['completed', ['paid after 0 failures', 'ended']]);
  });
}

test('a deadline in the past has passed', async (t) => {
  const job = await (await shop(t)).receive();
  await job.sleep('until', -5);
  assert.equal(await job.wait('late', { timeoutMs: -5 }), undefined);
});

test('a catch block cannot send children after a suspension', async (t) => {
  const job = await (await shop(t)).receive();
  await assert.rejects(job.wait('go'), { code: 'job.suspended' });
  assert.throws(() => job.asParent('refund'), { code: 'handle.stale' });
});

test('a misplaced after or parent sends nothing', async (t) => {
  const { client, jobs, receive } = await shop(t);
  const [job, route] = [await receive(), newRoute()];
  const last = { body: '', after: [0] };
  const child = { body: '', parent: job.asParent('pack') };
  for (const call of [
    async () => client.commit(new Commit().send(route, { body: '' }).send(route, last)),
    async () => client.commit(new Commit().send(route, child)),
    async () => jobs.sendMany(route, [child]),
    async () => typedQueue(client, route, z.string()).sendMany([child]),
    async () => jobs.send(route, '', { after: [job.id] } as never),
  ]) {
    await assert.rejects(call, { code: 'config.invalid', message: /belongs in the options/ });
  }
  assert.deepEqual(await jobs.receive(route), []);
});

test('a value that cannot be stored is not made again', async (t) => {
  const handlers: QueueHandler[] = [
    (job) => job.step('pay', () => 'x'.repeat(queueValueBytesMax + 1)),
    (job) => job.step('pay', () => ({}) as string),
    (job) => step(job, 'pay', () => Number.NaN),
  ];
  for (const handler of handlers) {
    const { consume, finished } = await shop(t);
    await consume(handler);
    const { state, attempts, lastError } = await finished();
    assert.deepEqual([state, attempts], ['dead', 1]);
    assert.match(lastError, /step "pay"/);
  }
});

for (const { count, size } of [
  { count: 0, size: 0 },
  { count: 2, size: 100_000 },
  { count: 200, size: 1000 },
]) {
  test(`${count} children of ${size} bytes are one step, and are sent once`, async (t) => {
    const { client, jobs, receive } = await shop(t);
    const [job, children, body, chain] = [await receive(), newRoute(), new Uint8Array(size), new Commit()];
    for (let i = 0; i <= count; i++) {
      chain.send(children, { body }, { parent: job.asParent('chain'), after: i > 0 ? [i - 1] : [] });
    }
    for (let run = 0; run < 2; run++) {
      await jobs.sendMany(children, Array(count).fill({ body }), { parent: job.asParent('many') });
      await jobs.send(children, body, { parent: job.asParent('one') });
      await client.commit(chain);
    }
    const steps = await all(jobs.steps(job.route, job.id), (one) => [one.name, one.jobs]);
    assert.deepEqual(Object.fromEntries(steps), { many: count, one: 1, chain: count + 1 });
    assert.deepEqual(await all(job.results('chain'), ({ state }) => state), ['ready', ...Array(count).fill('blocked')]);
    assert.equal(Number((await jobs.info(children)).ready), count + 2);
    if (count === 0) assert.equal((await job.wait('many'))?.length, 0);
  });
}

test('invalid arguments leave a received message open, and a suspension ends it', async (t) => {
  const job = await (await shop(t)).receive();
  assert.equal(await job.wait('late', { timeoutMs: 0 }), undefined);
  for (const call of [
    () => job.step('', assert.fail),
    () => job.step('late', assert.fail),
    () => job.step('a', Promise.resolve() as never),
    () => job.wait('x'.repeat(129)),
    () => job.wait('a', 1000 as never),
    () => wait(job, 'a', 1000 as never),
    () => job.sleep('a', undefined as never),
  ]) {
    await assert.rejects(call, { code: 'config.invalid' });
  }
  await assert.rejects(job.wait('go'), { code: 'job.suspended' });
  await assert.rejects(job.complete(), { code: 'handle.stale' });
});

test('typed steps, signals and results', async (t) => {
  const { client, reports } = await shop(t);
  const orders = typedQueue(client, newRoute(), z.string(), json<unknown[]>());
  const packing = typedQueue(client, newRoute(), z.string(), z.int());
  await packing.consume((item) => item.length);
  await orders.consume(async (item, job) => {
    const paidAt = await step(job, 'charge', async () => new Date(5), { type: z.date() });
    await step(job, 'nothing', () => {});
    await packing.sendMany([{ body: item }, { body: 'cups' }], { parent: job.asParent('pack') });
    await wait(job, 'pack');
    await assert.rejects(wait(job, 'charge', { type: z.int() }), /payload.invalid: step "charge"/);
    const signals = [await wait(job, 'tip'), (await wait(job, 'late', { timeoutMs: 1 })) ?? 'timed out'];
    return [paidAt.getTime(), await all(packing.results(job, 'pack'), ({ result }) => result), ...signals];
  });
  const id = await orders.send('tea');
  await orders.setStep(id, 'tip', null);
  assert.deepEqual((await orders.wait(id, waitMs)).result, [5, [3, 4], { value: null }, 'timed out']);
  assert.deepEqual(reports, ['fitz.queue.step_repeated']); // the wait for "charge"
});

/** A scripted broker with one job, which notes the outcomes that it gets. */
async function scripted(t: TestContext) {
  const { reports, hooks } = reporting();
  const made = await world(t, { hooks }, Capability.flows);
  const outcomes: QueueOutcome[] = [];
  let takes = 0;
  made.on(queueTake, (_, later) => {
    takes++;
    if (takes === 1) return reserved(1);
    made.clock.setTimer(1000, () => later.reply(reserved(0)));
    return undefined;
  });
  made.on(queueSettle, ({ settlements }) => {
    outcomes.push(...settlements.map(({ outcome }) => outcome));
    return { stale: [] };
  });
  const run = async (handler: QueueHandler): Promise<void> => {
    await queue(made.client).consume(newRoute(), handler, { concurrency: 1 });
    await made.clock.pass(2 * requestTimeoutMs);
    await made.clock.until(made.client.close());
    await made.clock.pass(1000);
  };
  return { ...made, reports, outcomes, run };
}

for (const awaited of [true, false]) {
  test(`a slow suspension ends the renewals and settles nothing, ${awaited ? 'awaited' : 'not awaited'}`, async (t) => {
    const { on, clock, run, reports, outcomes, sent } = await scripted(t);
    on(queueKeep, () => 'queue.inflight_expired');
    on(queueAwaitStep, (_, later) => {
      clock.setTimer(1500, () => {
        sent.push('suspended');
        later.reply({ state: QueueAwaitState.suspended, value: new Uint8Array() });
      });
      return undefined;
    });
    await run(async (job) => {
      const waiting = job.wait('go');
      if (awaited) await waiting.catch(() => sleep(clock, requestTimeoutMs));
    });
    assert(sent.includes(queueKeep.name) && sent.lastIndexOf(queueKeep.name) < sent.indexOf('suspended'));
    assert.deepEqual([reports, outcomes], [[], []]);
  });
}

test('a wait without an answer releases its job, although the handler returns', async (t) => {
  const { on, run, outcomes } = await scripted(t);
  on(queueKeep, ({ reservation }) => ({ granted: reservation * 1000n }));
  on(queueAwaitStep, () => undefined);
  await run((job) => job.wait('go').catch(() => {}));
  assert.deepEqual(outcomes, [QueueOutcome.release]);
});
