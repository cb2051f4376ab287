// Flows as naive programs write them, with the real broker. The races with a wait's reply use a scripted one.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { connect, type FitzError, type FitzEvent } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type ConsumeOptions, type Flow, type QueueHandler, type QueueMessage, queue } from '@fitzwire/client/queue';
import { json, typedQueue } from '@fitzwire/client/typed';
import * as z from 'zod';
import { Deferred, sleep } from '../src/base/clock.js';
import { requestTimeoutMs } from '../src/gen/defaults.js';
import {
  QueueAwaitState,
  QueueOutcome,
  queueAwaitStep,
  queueKeep,
  queueSettle,
  queueSteps,
  queueTake,
} from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { reserved, world } from './scripted.js';

const broker = await startBroker('fitzd');
after(() => broker.stop());

const waitMs = 30_000;
const newRoute = (): string => `queue://flows/shop/${randomUUID()}`;
const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);
const stepOf = ({ route, id }: QueueMessage, step: string) => ({ route, id, step });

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
    await job.flow(async (flow) => {
      const values = [
        await flow.step('sync', () => `${++runs}`),
        await flow.step('async', async () => `${++runs}`),
        await flow.step('nothing', () => void ++runs),
      ];
      await flow.send('pack', (parent) => jobs.sendMany(job.route, [{ body: 'tea' }, { body: 'cups' }], { parent }));
      await flow.wait('pack');
      await flow.sleep('cool-off', 0.5);
      job.setResult([...values, ...(await all(job.results('pack'), ({ result }) => text(result)))].join());
    });
  });
  assert.deepEqual([text((await finished()).result), runs, reports], ['1,2,,tea,cups', 3, []]);
});

test('a handler that swallows its suspension can do nothing more', async (t) => {
  const { consume, suspendedAt, reports } = await shop(t);
  let codes: unknown[] = [];
  await consume(async (job, signal) => {
    await job.flow((flow) => flow.wait('go')).catch(() => {});
    const calls = [job.complete(), job.commit(new Commit())];
    codes = await Promise.all([signal.reason.code, ...calls.map((call) => call.catch(({ code }: FitzError) => code))]);
    throw new Error('wrapped');
  });
  assert.equal(await suspendedAt(), 'go');
  assert.deepEqual([codes, reports], [['job.suspended', ...Array(2).fill('handle.stale')], []]);
});

test('the next delivery runs while the old handler unwinds', async (t) => {
  const { consume, signal, finished, ends, reports } = await shop(t);
  const resumed = new Deferred<void>();
  const handle: QueueHandler = async (job) => {
    try {
      await job.flow(async (flow) => {
        await flow.wait('go');
        resumed.resolve();
        await ends.next();
        job.setResult(await flow.step('then', () => `attempt ${job.attempt}`));
      });
    } catch {
      await signal('go');
      await resumed.promise;
    }
  };
  await consume(handle, { concurrency: 2, completeOnReturn: true });
  assert.deepEqual([text((await finished()).result), reports], ['attempt 1', []]);
});

test('a concurrent wait does not hide the error of a step', async (t) => {
  const { consume, finished } = await shop(t);
  await consume((job) =>
    job.flow((flow) =>
      Promise.all([flow.step('ask', () => assert.fail('no approver'), { attempts: 1 }), flow.wait('approval')]),
    ),
  );
  const { state, lastError } = await finished();
  assert.equal(state, 'dead');
  assert.match(lastError, /no approver/);
});

for (const how of ['suspends', 'fails']) {
  test(`a running step finishes before another branch ${how} the job`, async (t) => {
    const { jobs, consume, finished } = await shop(t);
    const started = new Deferred<void>();
    const states: string[] = [];
    const code = async (flow: Flow, job: QueueMessage): Promise<void> => {
      const pay = async (): Promise<void> => {
        started.resolve();
        // Each round trip gives the other branch time to end the delivery.
        for (let i = 0; i < 5; i++) await jobs.get(job.route, job.id);
        states.push(`paid after ${(await jobs.get(job.route, job.id)).attempts} failures`);
      };
      const other = async (): Promise<void> => {
        await started.promise;
        if (how === 'suspends') await flow.sleep('nap', 1);
        else assert.equal(job.attempt, 2);
      };
      const paying = flow.step('pay', () => pay().finally(() => states.push('ended')));
      await Promise.all([paying, other()]);
    };
    await consume((job) => job.flow((flow) => code(flow, job)));
    assert.deepEqual([(await finished()).state, states], ['completed', ['paid after 0 failures', 'ended']]);
  });
}

test('a deadline in the past has passed', async (t) => {
  const { consume, finished } = await shop(t);
  await consume((job) =>
    job.flow(async (flow) => {
      await flow.sleep('until', -5);
      job.setResult(String(await flow.wait('late', { timeoutMs: -5 })));
    }),
  );
  assert.equal(text((await finished()).result), 'undefined');
});

test('a misplaced after or parent sends nothing', async (t) => {
  const { client, jobs, receive } = await shop(t);
  const [job, route] = [await receive(), newRoute()];
  const last = { body: '', after: [0] };
  const child = { body: '', parent: stepOf(job, 'pack') };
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

for (const { count, size } of [
  { count: 0, size: 0 },
  { count: 2, size: 100_000 },
  { count: 200, size: 1000 },
]) {
  test(`${count} children of ${size} bytes are one step, and are sent once`, async (t) => {
    const { client, jobs, receive } = await shop(t);
    const [job, children, body, chain] = [await receive(), newRoute(), new Uint8Array(size), new Commit()];
    for (let i = 0; i <= count; i++) {
      chain.send(children, { body }, { parent: stepOf(job, 'chain'), after: i > 0 ? [i - 1] : [] });
    }
    for (let run = 0; run < 2; run++) {
      await jobs.sendMany(children, Array(count).fill({ body }), { parent: stepOf(job, 'many') });
      await jobs.send(children, body, { parent: stepOf(job, 'one') });
      await client.commit(chain);
    }
    const steps = await all(jobs.steps(job.route, job.id), (one) => [one.name, one.jobs]);
    assert.deepEqual(Object.fromEntries(steps), { many: count, one: 1, chain: count + 1 });
    assert.deepEqual(await all(job.results('chain'), ({ state }) => state), ['ready', ...Array(count).fill('blocked')]);
    assert.equal(Number((await jobs.info(children)).ready), count + 2);
    const waiting = jobs.awaitStep(job.route, job.id, job.reservationToken, 'many');
    if (count === 0) assert.equal((await waiting).state, 'done');
    else await assert.rejects(waiting, { code: 'job.suspended' });
  });
}

test('a program that uses receive waits with the token of its reservation', async (t) => {
  const { jobs, receive, signal } = await shop(t);
  const waitFor = (job: QueueMessage, name: string, options = {}) =>
    jobs.awaitStep(job.route, job.id, job.reservationToken, name, options);
  const job = await receive();
  assert.equal((await waitFor(job, 'late', { timeoutMs: 0 })).state, 'timed_out');
  await assert.rejects(waitFor(job, 'go'), { code: 'job.suspended', route: job.route });
  await signal('go');
  const { state, value } = await waitFor(await receive(), 'go');
  assert.deepEqual([state, text(value)], ['done', 'go']);
});

test('a message that is printed or serialised does not show its token', async (t) => {
  const job = await (await shop(t)).receive();
  for (const shown of [inspect(job, { depth: null }), JSON.stringify(job), inspect({ ...job })]) {
    assert.match(shown, /sentAt/);
    assert(!shown.includes(String(job.reservationToken)), shown);
  }
});

test('typed steps, signals and results', async (t) => {
  const { client, reports } = await shop(t);
  const orders = typedQueue(client, newRoute(), z.string(), json<unknown[]>());
  const packing = typedQueue(client, newRoute(), z.string(), z.int());
  await packing.consume((item) => item.length);
  await orders.consume((item, job) =>
    job.flow(async (flow) => {
      const paidAt = await flow.step('charge', async () => new Date(5), { type: z.date() });
      await flow.send('pack', (parent) => packing.sendMany([{ body: item }, { body: 'cups' }], { parent }));
      await flow.wait('pack');
      const signals = [(await flow.wait('tip'))?.value, (await flow.wait('late', { timeoutMs: 1 })) ?? 'timed out'];
      return [paidAt.getTime(), await all(packing.results(job, 'pack'), ({ result }) => result), ...signals];
    }),
  );
  const id = await orders.send('tea');
  await orders.setStep(id, 'tip', null);
  assert.deepEqual((await orders.wait(id, waitMs)).result, [5, [3, 4], null, 'timed out']);
  assert.deepEqual(reports, []);
});

/** A scripted broker with one job, which notes the outcomes that it gets. */
async function scripted(t: TestContext) {
  const { reports, hooks } = reporting();
  const made = await world(t, { hooks });
  const outcomes: QueueOutcome[] = [];
  made.on(queueSteps, () => ({ steps: [] }));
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
    while (!made.sent.includes(queueAwaitStep.name)) await made.clock.pass(0);
    await made.clock.pass(2 * requestTimeoutMs);
    await made.clock.until(made.client.close());
    await made.clock.pass(1000);
  };
  return { ...made, reports, outcomes, run };
}

test('a slow suspension ends the renewals and settles nothing', async (t) => {
  const { on, clock, run, reports, outcomes, sent } = await scripted(t);
  on(queueKeep, () => 'queue.inflight_expired');
  on(queueAwaitStep, (_, later) => {
    clock.setTimer(1500, () => {
      sent.push('suspended');
      later.reply({ state: QueueAwaitState.suspended, value: new Uint8Array() });
    });
    return undefined;
  });
  await run((job) => job.flow((flow) => flow.wait('go')).catch(() => sleep(clock, requestTimeoutMs)));
  assert(sent.includes(queueKeep.name) && sent.lastIndexOf(queueKeep.name) < sent.indexOf('suspended'));
  assert.deepEqual([reports, outcomes], [[], []]);
});

test('a wait without an answer releases its job, although the handler returns', async (t) => {
  const { on, run, outcomes } = await scripted(t);
  on(queueKeep, ({ reservation }) => ({ granted: reservation * 1000n }));
  on(queueAwaitStep, () => undefined);
  await run((job) => job.flow((flow) => flow.wait('go')).catch(() => {}));
  assert.deepEqual(outcomes, [QueueOutcome.release]);
});
