// Values of steps, signals and results that travel as files, and a step's trace. The broker is
// real, and the worker's clock manual.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { connect, type FitzError, type FitzEvent } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type ConsumeOptions, FinalError, type QueueHandler, queue } from '@fitzwire/client/queue';
import { ManualClock, runFlow } from '@fitzwire/client/testing';
import { bytes, json, typedQueue } from '@fitzwire/client/typed';
import { z } from 'zod';
import { Deferred } from '../src/base/clock.js';
import type { Engine } from '../src/core/engine.js';
import { attachmentCreate, attachmentRead } from '../src/gen/attachment.js';
import { queueResultBytesMax, queueValueBytesMax } from '../src/gen/bounds.js';
import { flowPatienceMs, queueFetchPauseMs, retryAttempts } from '../src/gen/defaults.js';
import {
  QueueOutcome,
  type QueueSettlement,
  queueFailStep,
  queueSetStep,
  queueSettle,
  queueSignal,
} from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { type Fate, Interceptor } from './intercepted.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const operator = await connect(url, { hooks: { event: () => {} } });
after(() => operator.close().finally(broker.stop));

const jobs = queue(operator);
const minuteMs = 60_000;
const newRoute = (): string => `queue://values/shop/${randomUUID()}`;
const textOf = (length: number): string => randomBytes(length / 2).toString('hex');
const decode = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);
const [large, huge] = [textOf(20_000), textOf(3_000_000)];

/** Returns these fates, and then lets every request pass. */
function first(...fates: Fate[]): () => Fate {
  return () => fates.shift() ?? 'pass';
}

/** A worker's client whose body_max is below `huge`, and a queue of one job. */
async function shop(t: TestContext) {
  const [wire, clock, route, seen] = [new Interceptor(), new ManualClock(), newRoute(), new EventEmitter()];
  const [outcomes, reports] = [on(seen, 'outcome'), on(seen, 'fitz.queue.request_failed')];
  wire.on(queueSettle, ({ settlements }) => {
    for (const settlement of settlements) seen.emit('outcome', settlement);
    return 'pass';
  });
  const event = (one: FitzEvent): void => void seen.emit(one.name, one.error);
  const client = await connect(url, { dial: wire.dial, clock, hooks: { event }, bodyMax: 100_000 });
  t.after(() => client.close());
  await jobs.configure(route, { firstBackoffMs: minuteMs });
  const id = await jobs.send(route, '', { keepFinishedMs: minuteMs });
  const consume = (handler: QueueHandler, options: ConsumeOptions = {}) =>
    queue(client).consume(route, handler, { reservationMs: 3_600_000, ...options });
  const outcome = async (): Promise<QueueSettlement> => (await outcomes.next()).value?.[0];
  const failure = async (): Promise<string> => ((await reports.next()).value as [FitzError])[0].code;
  const record = () => jobs.wait(route, id, minuteMs);
  return { client, wire, clock, route, id, consume, outcome, failure, record };
}

test('large steps run once, are not downloaded by their first run, and replay after a suspension', async (t) => {
  const { wire, route, id, consume, record } = await shop(t);
  let [calls, reads] = [0, 0];
  wire.on(attachmentRead, () => {
    reads++;
    return 'pass';
  });
  const runs: boolean[] = [];
  await consume((job) =>
    job.flow(async (flow) => {
      const values = [];
      for (const value of [large, huge]) values.push(await flow.step('draft', () => ++calls && value));
      runs.push(values[0] === large && values[1] === huge);
      job.setResult((await flow.wait<string>('review'))?.value ?? '');
    }),
  );
  await runFlow(operator, route, id, { until: 'review' });
  assert.equal(reads, 0);
  await typedQueue(operator, route).signal(id, 'review', huge);
  assert.ok(decode((await record()).result) === huge);
  assert.deepEqual([calls, runs], [2, [true, true]]);
});

for (const winner of ['large', 'small']) {
  test(`a race that the ${winner} step has won has the same winner in a replay`, async (t) => {
    const { route, id, consume } = await shop(t);
    const winners: string[] = [];
    await consume((job) =>
      job.flow(async (flow) => {
        const decided = new Deferred<void>();
        const racers = Object.entries({ small: 'x', large: huge }).map(([name, value]) =>
          flow.step(name, () => (name === winner ? value : decided.promise.then(() => value))).then(() => name),
        );
        winners.push(await Promise.race(racers));
        decided.resolve();
        await Promise.all(racers);
        await flow.sleep('nap', minuteMs);
      }),
    );
    assert.equal((await runFlow(operator, route, id)).state, 'completed');
    assert.deepEqual(winners, [winner, winner]);
  });
}

for (const races of [true, false]) {
  test(`a slow fetch restarts the time of an abandoned step that ${races ? 'loses' : 'is awaited'}`, async (t) => {
    const { client, wire, clock, route, id, consume, outcome } = await shop(t);
    const [job = assert.fail('no job')] = await jobs.receive(route);
    const { engine } = operator as unknown as { engine: Engine };
    const token = job.reservationToken;
    const failure = { errorType: '', reason: '', timedOut: false, stillRunning: false, abandoned: true, ranFor: 0n };
    await engine.exchange(queueFailStep, { route, messageId: id, token, name: 'loser', failure });
    await jobs.setStep(route, id, 'winner', JSON.stringify(large));
    await job.snooze(0);
    /** Lets the broker answer heartbeats in between. */
    const pass = async (ms: number): Promise<void> => {
      for (let left = ms; left > 0; left -= 1000) {
        await clock.pass(Math.min(left, 1000));
        await queue(client).get(route, id);
      }
    };
    wire.on(attachmentRead, () => {
      queueMicrotask(() => clock.advance(1)); // the loser's time runs out
      return 'pass';
    });
    const [begun, late, raced] = [new Deferred<void>(), new Deferred<void>(), new Deferred<unknown>()];
    await consume((job) =>
      job.flow(async (flow) => {
        const loser = flow.step('loser', () => '');
        begun.resolve();
        await late.promise;
        raced.resolve(await Promise.race([loser, flow.step('winner', () => '')]).catch(String));
        if (!races) await loser;
      }),
    );
    await begun.promise;
    await pass(flowPatienceMs - 1);
    late.resolve();
    assert.ok((await raced.promise) === large);
    if (races) return assert.equal((await outcome()).outcome, QueueOutcome.complete);
    await pass(2 * flowPatienceMs);
    assert.deepEqual((await outcome()).divergence, { missing: 'loser', called: 'loser' });
  });
}

test('first returns a large value', async (t) => {
  const { route, id, consume, record } = await shop(t);
  await jobs.signal(route, id, 'yes', large);
  await consume((job) => job.flow(async (flow) => job.setResult(`${(await flow.first(['yes', 'no']))?.value}`)));
  assert.equal(decode((await record()).result), large);
});

test('setStep and awaitStep return a large value to a program that uses receive', async (t) => {
  const { client, route, id } = await shop(t);
  const [job = assert.fail('no job')] = await queue(client).receive(route);
  await jobs.setStep(route, id, 'review', huge);
  assert.ok(decode((await queue(client).setStep(route, id, 'review', '')).value) === huge);
  const { state, value } = await queue(client).awaitStep(route, id, job.reservationToken, 'review');
  assert.ok(state === 'done' && decode(value) === huge);
});

test("a child's large result is read by results, and by a listing when the loop reaches it", async (t) => {
  const { client, wire, route, id, consume, record } = await shop(t);
  const children = typedQueue(operator, newRoute(), json<number>(), z.string());
  await using _ = await children.consume((length) => huge.slice(0, length));
  await jobs.configure(route, { keepHistory: true });
  await consume((job) =>
    job.flow(async (flow) => {
      await flow.send('parts', (parent) => children.sendMany([{ body: 2 }, { body: 20_000 }], { parent }));
      await flow.wait('parts');
      job.setResult((await flow.results<string>('parts')).map(({ result }) => result).join());
    }),
  );
  assert.equal(decode((await record()).result), `${huge.slice(0, 2)},${huge.slice(0, 20_000)}`);
  wire.on(attachmentRead, first('attachment.not_found'));
  const listing = queue(client).stepJobs(route, id, 'parts', { finished: true });
  assert.equal((await listing.next()).value.result.length, 4);
  await assert.rejects(listing.next(), { code: 'attachment.not_found' });
});

test('a large result is returned by wait, get, getUnique and a typed handle', async () => {
  const route = newRoute();
  const typed = typedQueue(operator, route, json<string>(), z.string());
  await jobs.configure(route, { keepHistory: true });
  await using _ = await typed.consume(() => large);
  const id = await typed.send('', { unique: 'report' });
  assert.equal((await typed.wait(id, minuteMs)).result, large);
  assert.equal((await typed.getUnique('report', { finished: true })).result, large);
  assert.equal(decode((await jobs.get(route, id)).result), JSON.stringify(large));
});

for (const how of ['complete', 'commit'] as const) {
  test(`a large result travels with ${how}, in a handler and after receive`, async (t) => {
    const finish: QueueHandler = (job) => {
      job.setResult(huge);
      return how === 'complete' ? job.complete() : job.commit(new Commit().put('kv://values/shop/done', 'a', large));
    };
    const [handled, received] = [await shop(t), await shop(t)];
    await handled.consume(finish);
    for (const job of await jobs.receive(received.route)) await finish(job, t.signal);
    for (const { record } of [handled, received]) assert.ok(decode((await record()).result) === huge);
  });
}

test('a rejected upload and a lost file are repeated without running the step again', async (t) => {
  const { wire, clock, consume, failure, record } = await shop(t);
  wire.on(attachmentCreate, first('attachment.full'));
  wire.on(queueSetStep, first('attachment.not_found'));
  let calls = 0;
  await consume((job) =>
    job.flow(async (flow) => job.setResult(await flow.step('draft', () => (++calls > 1 ? '' : large)))),
  );
  for (const code of ['attachment.full', 'attachment.not_found']) {
    assert.equal(await failure(), code);
    await clock.pass(queueFetchPauseMs);
  }
  assert.deepEqual([decode((await record()).result), calls], [large, 1]);
});

test('outside a handler, a lost file is uploaded again only a few times', async (t) => {
  const { client, wire, route, id } = await shop(t);
  wire.on(queueSignal, first(...Array<Fate>(retryAttempts).fill('attachment.not_found'), 'attachment.full'));
  await assert.rejects(queue(client).signal(route, id, 'review', large), { code: 'attachment.not_found' });
  assert.equal((await queue(client).signal(route, id, 'review', large)).step, 'review');
});

test('a result without room is dropped, and reading it fails', async (t) => {
  const { wire, consume, record } = await shop(t);
  wire.on(attachmentCreate, () => 'attachment.full');
  await consume((job) => job.setResult(large));
  await assert.rejects(record(), { code: 'queue.result_dropped', retry: 'never' });
});

test("a handler's commit waits for room for its result, and one after receive fails", async (t) => {
  const commit: QueueHandler = (job) => {
    job.setResult(large);
    return job.commit(new Commit());
  };
  const [handled, received] = [await shop(t), await shop(t)];
  for (const { wire } of [handled, received]) wire.on(attachmentCreate, first('attachment.full'));
  await handled.consume(commit);
  assert.equal(await Promise.race([handled.failure(), handled.outcome()]), 'attachment.full');
  await handled.clock.pass(queueFetchPauseMs);
  assert.ok(decode((await handled.record()).result) === large);
  const [job] = await queue(received.client).receive(received.route);
  await assert.rejects(async () => job && commit(job, t.signal), { code: 'attachment.full' });
});

test("a result's upload is repeated, and a cancellation then retries the job with the last error", async (t) => {
  const { wire, clock, consume, failure, outcome } = await shop(t);
  wire.on(attachmentCreate, () => 'attachment.backend_error');
  const consumer = await consume((job) => job.setResult(large));
  await failure();
  await clock.pass(queueFetchPauseMs);
  await failure();
  await consumer.close();
  const settlement = await outcome();
  assert.equal(settlement.outcome, QueueOutcome.retry);
  assert.match(settlement.reason ?? '', /attachment\.backend_error/);
});

for (const [code, expected] of [
  ['attachment.not_found', QueueOutcome.snooze],
  ['attachment.corrupt', QueueOutcome.reject],
] as const) {
  test(`a fetch that fails with ${code} uses no attempt, and no catch can act on it`, async (t) => {
    const { wire, route, id, consume, outcome } = await shop(t);
    await jobs.setStep(route, id, 'draft', large);
    wire.on(attachmentRead, () => code);
    const ran: string[] = [];
    await consume((job) =>
      job.flow((flow) => {
        const step = (name: string) => flow.step(name, () => void ran.push(name));
        return step('draft').catch(() => step('refund'));
      }),
    );
    assert.deepEqual([(await outcome()).outcome, ran], [expected, []]);
  });
}

test('a value above queue_value_bytes_max makes a dead letter, and is no signal', async (t) => {
  const excess = 'x'.repeat(queueValueBytesMax + 1);
  const handlers: QueueHandler[] = [
    (job) => job.flow((flow) => flow.step('draft', () => excess)),
    (job) => job.setResult(excess),
  ];
  for (const handler of handlers) {
    const { route, id, consume, record } = await shop(t);
    await assert.rejects(jobs.signal(route, id, 'a', excess), { code: 'config.invalid', message: /queue_value_bytes/ });
    await consume(handler);
    const { state, lastError } = await record();
    assert.match(`${state} ${lastError}`, /^dead .*queue_value_bytes_max/);
  }
});

test('an upload that is not permitted makes a dead letter, and a value at the limit needs none', async (t) => {
  const { wire, consume, record } = await shop(t);
  wire.on(attachmentCreate, () => 'attachment.unauthorized');
  await consume(async (job) => {
    await job.flow((flow) => flow.step('fits', () => new Uint8Array(queueResultBytesMax), { type: bytes }));
    job.setResult(large);
  });
  const { state, lastError } = await record();
  assert.match(`${state} ${lastError}`, /^dead .*the result cannot be uploaded: .*attachment\.unauthorized/);
});

for (const traces of [true, false]) {
  test(`a caught failure of a step ${traces ? 'has its causes and trace' : 'honours the option traces'}`, async (t) => {
    const { route, id, consume } = await shop(t);
    const chargeCard = (): never => {
      throw new FinalError('declined', { cause: new RangeError('no funds') });
    };
    const handler: QueueHandler = (job) =>
      job.flow((flow) => flow.step('charge', chargeCard).catch(() => flow.wait('card')));
    await consume(handler, { traces });
    await runFlow(operator, route, id, { until: 'card' });
    const [failure] = await jobs.failures(route, id);
    assert.equal(failure?.causes, traces ? 'RangeError: no funds' : '');
    assert.match(failure?.trace ?? '', traces ? /at chargeCard / : /^$/);
  });
}

test('the error for a signal that does not decode names the step, and no body', async (t) => {
  const { route, id, consume, outcome } = await shop(t);
  await jobs.signal(route, id, 'amount', 'many');
  await consume((job) => job.flow((flow) => flow.wait('amount', { type: z.number() })));
  assert.match((await outcome()).reason ?? '', /step "amount": the value is not valid JSON/);
});
