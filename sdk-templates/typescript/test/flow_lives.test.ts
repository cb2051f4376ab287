// Cancels, restarts, stays and concurrent values, as far as the shared tests miss them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { type Flow, FlowCancelled, queue, StepFailed } from '@fitzwire/client/queue';
import { ManualClock, runFlow } from '@fitzwire/client/testing';
import { typedQueue } from '@fitzwire/client/typed';
import { z } from 'zod';
import { QueueOutcome, queueAwaitStep, queueSetStep, queueSteps } from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { jobs, newRoute, operator, shop, url } from './flow_shop.js';
import { Interceptor } from './intercepted.js';

const keep = { keepFinishedMs: 60_000 };

/** Returns a step's function that cancels its own job, and fails when it learns of that. */
function cancelling(route: string, id: bigint): (signal: AbortSignal) => Promise<never> {
  return async (signal) => {
    await Promise.all([once(signal, 'abort'), jobs.cancel(route, id, { graceful: true })]);
    throw signal.reason;
  };
}

test('FlowCancelled passes a catch of StepFailed, and completes the job without a report', async (t) => {
  const { run, route, id, reports } = await shop(t);
  let caught: unknown;
  const { outcome } = await run(async (flow) => {
    try {
      await flow.step('card', cancelling(route, id));
    } catch (error) {
      caught = error;
      if (!(error instanceof StepFailed)) throw error;
      await flow.step('invoice', () => assert.fail('the fallback has run'));
    }
  });
  assert(caught instanceof FlowCancelled);
  assert.deepEqual([caught.step, caught.stillRunning, outcome, reports], ['card', false, QueueOutcome.complete, []]);
  assert.equal((await jobs.get(route, id)).state, 'cancelled');
});

test('a shielded view outlasts a cancel, and shares the names and patches of its flow', async (t) => {
  const { run, route, id, steps } = await shop(t);
  const seen: unknown[] = [];
  await run(async (flow) => {
    const safe = flow.shielded();
    seen.push(await flow.patched('close'), await safe.patched('close'), await flow.step('close', () => 1));
    await jobs.cancel(route, id, { graceful: true });
    seen.push(await safe.step('close', () => 2, { shield: false }));
    await safe.sleep('pause', 0);
    seen.push(await steps(), await flow.step('bill', () => 3).catch((error) => error instanceof FlowCancelled));
  });
  assert.deepEqual(seen, [true, true, 1, 2, ['patch:close', 'close', 'close#2', 'pause'], true]);
});

test('a shielded view that is used after its scope has ended runs nothing', async (t) => {
  const { handle, reports } = await shop(t);
  const late = t.mock.fn();
  await handle(async (job) => {
    const safe = await job.flow((flow) => flow.shielded());
    void safe.step('late', late);
  });
  assert.match(String(reports[0]?.error), /step "late" has not run/);
  assert.equal(late.mock.callCount(), 0);
});

test("the read after a send's function has shield only if the send has", async (t) => {
  const { run, wire } = await shop(t);
  const reads: string[] = [];
  wire.on(queueSteps, ({ name, shield = false }) => {
    if (name !== undefined) reads.push(`${name} ${shield}`);
    return 'pass';
  });
  await run(async (flow) => {
    await flow.send('plain', (parent) => jobs.sendMany(newRoute(), [], { parent }));
    await flow.shielded().send('safe', (parent) => jobs.sendMany(newRoute(), [], { parent }));
  });
  assert.deepEqual(reads, ['plain false', 'plain false', 'safe true', 'safe true']);
});

test('a typed handler that catches FlowCancelled needs no result', async () => {
  const orders = typedQueue(operator, newRoute(), z.string(), z.number());
  const consumer = await orders.consume((_, job) =>
    job.flow((flow) => flow.step('card', cancelling(job.route, job.id))).catch(() => undefined),
  );
  assert.equal((await orders.wait(await orders.send(''), 30_000)).state, 'cancelled');
  await consumer.drain();
});

test("a restart's body has the codec of the typed handle, and otherwise is bytes, text or JSON", async () => {
  const [seen, text] = [[] as unknown[], new TextDecoder()];
  const tallies = { encode: (n: number) => new Uint8Array(n), decode: (body: Uint8Array) => body.length };
  const typed = typedQueue(operator, newRoute(), tallies);
  await typed.consume((n, job) => job.flow((flow) => (seen.push(n) < 3 ? flow.restart(n + 1) : undefined)));
  await runFlow(operator, typed.route, await typed.send(1));
  assert.deepEqual(seen.splice(0), [1, 2, 3]);

  const [route, bodies] = [newRoute(), ['plain', new Uint8Array([98]), { n: 1 }]];
  await jobs.consume(route, (job) => {
    seen.push(text.decode(job.body));
    return job.flow((flow) => (bodies.length > 0 ? flow.restart(bodies.shift()) : undefined));
  });
  await runFlow(operator, route, await jobs.send(route, ''));
  assert.deepEqual(seen, ['', 'plain', 'b', '{"n":1}']);
});

test('runFlow stops at a wait without a timeout, and moves the clock by what it has skipped', async () => {
  const [route, hourMs, times] = [newRoute(), 3_600_000, new Set<number>()];
  const code = async (flow: Flow): Promise<void> => {
    for (let i = 0; i < 3; i++) {
      const now = await flow.now();
      times.add(now.getTime());
      await flow.sleepUntil('pause', new Date(now.getTime() + hourMs));
    }
    await flow.wait('go');
  };
  await jobs.consume(route, (job) => job.flow(code));
  const id = await jobs.send(route, '');
  assert.equal((await runFlow(operator, route, id, { advanceMs: 2.5 * hourMs })).awaitedStep, 'pause#3');
  assert.deepEqual(
    [...times].map((ms) => Math.round((ms - Date.now()) / hourMs) || 0),
    [0, 1, 2],
  );
  assert.equal((await runFlow(operator, route, id, { advanceMs: 9 * hourMs })).awaitedStep, 'go');
});

test("a stay starts the worker's timeout again", async () => {
  await using broker = await startBroker('fitzd', '--limit', 'queue_stay_steps_min=1');
  const [wire, clock, route, stays] = [new Interceptor(), new ManualClock(), newRoute(), [] as unknown[]];
  wire.on(queueAwaitStep, ({ stay }) => {
    stays.push(stay);
    return 'pass';
  });
  await using client = await connect(`fitz://${broker.addresses.tcp}`, { dial: wire.dial, clock });
  let runs = 0;
  const code = async (flow: Flow): Promise<void> => {
    runs++;
    for (let i = 0; i < 4; i++) {
      await flow.step('work', () => clock.pass(1000));
      await flow.sleep('pause', 20);
    }
  };
  await queue(client).consume(route, (job) => job.flow(code), { timeoutMs: 2500 });
  const { state } = await queue(client).wait(route, await queue(client).send(route, '', keep), 30_000);
  assert.deepEqual([state, runs], ['completed', 2]);
  assert.deepEqual(stays.slice(-3), [750n, 750n, 750n]); // half of the time that each round has left
});

test('concurrent values are sent together, and keep their order after a lost connection', async () => {
  const [wire, route, names, sent] = [new Interceptor(), newRoute(), ['a', 'b', 'c', 'd'], [] as string[]];
  let cut = (): void => {};
  const dial: Dial = async (address, receiver, options) => {
    const transport = await wire.dial(address, receiver, options);
    cut = () => receiver.closed(new Error('the cable was cut'));
    return transport;
  };
  wire.on(queueSetStep, ({ name }) => {
    if (sent.push(name) === names.length) queueMicrotask(cut);
    return sent.length <= names.length && name !== 'a' ? 'drop' : 'pass';
  });
  await using client = await connect(url, { dial, hooks: { event: () => {} } });
  const returned: string[] = [];
  const code = async (flow: Flow): Promise<void> => {
    await Promise.all(names.map((name) => flow.step(name, () => name).then((value) => returned.push(value))));
    await flow.wait('go');
  };
  // A long reservation is kept before the handler starts, and so outlasts the session.
  await queue(client).consume(route, (job) => job.flow(code), { reservationMs: 3_600_000 });
  const id = await jobs.send(route, '');
  await runFlow(operator, route, id, { until: 'go' });
  const listed = await Array.fromAsync(jobs.steps(route, id), ({ name }) => name);
  assert.deepEqual([sent, returned, listed], [[...names, ...names], names, [...names, 'go']]);
});
