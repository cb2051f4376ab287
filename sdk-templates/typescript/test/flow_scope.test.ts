// What conformance/flows cannot see of a flow's scope: the language's own rules, typed values, failing requests and the
// test kit. The broker is real, and the worker's clock manual.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { FitzError } from '@fitzwire/client';
import { FinalError, type Flow, queue, StepFailed } from '@fitzwire/client/queue';
import { runFlow } from '@fitzwire/client/testing';
import { bytes, json, typedQueue } from '@fitzwire/client/typed';
import { z } from 'zod';
import { Deferred } from '../src/base/clock.js';
import { queueValueBytesMax } from '../src/gen/bounds.js';
import {
  flowAfterSuspensionMessage,
  flowDuringWaitMessage,
  flowPatienceMs,
  flowStoredFailureMessage,
  flowStrayBranchMessage,
  flowSwallowedErrorsMax,
  queueFailureJoinMaxMs,
  queueStepPauseMs,
  queueTimeoutGraceMs,
  queueWaitJoinMaxMs,
} from '../src/gen/defaults.js';
import { QueueOutcome, queueAwaitStep, queueSetStep, queueSteps } from '../src/gen/queue.js';
import { afterCall, failForGood, jobs, newRoute, operator, shop } from './flow_shop.js';

const dayMs = 86_400_000;

test('a suspension runs no catch or finally inside the scope, and the scope is collected', async (t) => {
  const { consume, reports } = await shop(t);
  const [seen, left] = [[] as string[], new Deferred<unknown>()];
  let held: WeakRef<object> | undefined;
  const consumer = await consume((job) =>
    job
      .flow(async (flow) => {
        const local = { name: 'finally' };
        held = new WeakRef(local);
        try {
          await flow.sleep('nap', dayMs);
        } catch {
          seen.push('catch');
        } finally {
          seen.push(local.name);
        }
      })
      .catch(left.resolve),
  );
  assert.equal(((await left.promise) as FitzError).code, 'job.suspended');
  await consumer.drain();
  setFlagsFromString('--expose-gc');
  await turn();
  runInNewContext('gc')();
  assert.deepEqual([seen, reports, held?.deref()], [[], [], undefined]);
});

test('an outage during a step starts no compensation, whatever the handler swallows', async (t) => {
  const { wire, handle, steps } = await shop(t);
  wire.on(queueSetStep, () => 'queue.full');
  const seen: unknown[] = [];
  const note = (error: FitzError): number => seen.push(error.code);
  const { outcome, delay } = await handle((job) =>
    job
      .flow(async (flow) => {
        await flow.step('ship', () => {}).catch(note);
        await flow.step('refund', () => seen.push('refund')).catch(note);
      })
      .catch(note),
  );
  assert.deepEqual([outcome, delay], [QueueOutcome.snooze, BigInt(queueStepPauseMs)]);
  assert.deepEqual([seen, await steps()], [['queue.full', 'queue.full', 'queue.full'], []]);
});

test('a loop that swallows errors stops', async (t) => {
  const { wire, run } = await shop(t);
  wire.on(queueSetStep, () => 'queue.full');
  let caught = 0;
  const { outcome } = await run(async (flow) => {
    while (caught < 2 * flowSwallowedErrorsMax) await flow.step('ship', () => {}).catch(() => caught++);
  });
  assert.deepEqual([outcome, caught], [QueueOutcome.snooze, flowSwallowedErrorsMax]);
});

test('a rejected call makes a dead letter, whatever the handler does', async (t) => {
  const { handle } = await shop(t);
  const { outcome, reason } = await handle(async (job) => {
    await job.flow((flow) => flow.wait('approval', 5000 as never)).catch(() => {});
    await assert.rejects(job.complete(), { code: 'handle.stale' });
  });
  assert.equal(outcome, QueueOutcome.reject);
  assert.match(reason ?? '', /step "approval" .*\{ timeoutMs \}/);
});

for (const [call, advice, code] of [
  [
    'step',
    'Valid options: type, attempts, timeoutMs, added, shield',
    (flow, options) => flow.step('x', () => {}, options),
  ],
  ['wait', 'Valid options: timeoutMs, until, type', (flow, options) => flow.wait('x', options)],
  ['first', 'Valid options: timeoutMs, until, type', (flow, options) => flow.first(['x'], options)],
  ['results', 'Valid options: type', (flow, options) => flow.results('x', options)],
  ['sleep', 'This call takes no options', (flow, options) => Reflect.apply(flow.sleep, flow, ['x', 0, options])],
  ['send', 'This call takes no options', (flow, options) => Reflect.apply(flow.send, flow, ['x', () => {}, options])],
] satisfies [string, string, (flow: Flow, options: object) => unknown][]) {
  test(`an unknown option of ${call} is rejected`, async (t) => {
    const { run } = await shop(t);
    const { outcome, reason } = await run((flow) => code(flow, { timeout: 5 }));
    assert.equal(outcome, QueueOutcome.reject);
    assert(reason?.endsWith(`x" is invalid: unknown option "timeout". ${advice}`), reason);
  });
}

test('callbacks of a wait that is not awaited are no unhandled rejection when the job is rejected', async (t) => {
  const { run } = await shop(t);
  const { outcome, reason } = await run(async (flow) => {
    void flow
      .wait('cancel')
      .then(assert.fail as never)
      .finally(() => {});
    await flow.step('ship', () => {});
  });
  assert.deepEqual([outcome, reason], [QueueOutcome.reject, `config.invalid: step "ship" ${flowDuringWaitMessage}`]);
});

test('calls after a suspension are reported once', async (t) => {
  const { consume, reports } = await shop(t);
  const called = new Deferred<void>();
  await consume((job, signal) =>
    job.flow(async (flow) => {
      void flow.wait('cancel');
      await once(signal, 'abort');
      for (const name of ['pack', 'ship']) void flow.step(name, assert.fail as never);
      called.resolve();
    }),
  );
  await called.promise;
  assert.deepEqual(
    reports.map(({ name, error }) => [name, (error as Error).message]),
    [['fitz.queue.handler_failed', `step "pack" ${flowAfterSuspensionMessage}`]],
  );
});

for (const undo of ['step', 'send']) {
  test(`a ${undo} that follows a stored failure waits for the other steps, and stores their failures`, async (t) => {
    const site = await shop(t);
    await site.storeFailure('reserve');
    const [seen, [note, slow]] = [[] as string[], afterCall(site)];
    await site.resultOf(async (flow) => {
      const charge = flow.step('charge', () => slow).then(() => seen.push('charged'));
      const mail = flow.step('mail', () => slow.then(failForGood));
      const refund = async (): Promise<unknown> => seen.push('refund', ...(await site.steps()).sort());
      try {
        await Promise.all([charge, mail, flow.step('reserve', failForGood)]);
      } catch {
        if (undo === 'step') await note(flow.step('refund', refund));
        else await note(flow.send('refund', (parent) => refund().then(() => jobs.send(newRoute(), '', { parent }))));
      }
    });
    assert.deepEqual(seen, ['charged', 'refund', 'charge', 'mail', 'reserve']);
    const reports = site.reports.map(({ error }) => (error as Error).message);
    assert.deepEqual(reports, [`step "charge" ${flowStrayBranchMessage}`]);
  });
}

test('a step that follows a stored failure waits for a step that runs again', async (t) => {
  const site = await shop(t);
  await site.run(async (flow) => {
    await flow.step('reserve', failForGood).catch(() => flow.step('log', () => {}));
    throw new Error('503');
  });
  await jobs.reschedule(site.route, site.id);
  const [seen, [note, slow]] = [[] as string[], afterCall(site)];
  await site.resultOf(async (flow) => {
    const charge = flow.step('charge', () => slow).then(() => seen.push('charged'));
    const all = [charge, flow.step('reserve', assert.fail as never), flow.step('log', assert.fail as never)];
    await Promise.all(all).catch(() => note(flow.step('refund', () => seen.push('refund'))));
  });
  assert.deepEqual(seen, ['charged', 'refund']);
});

test('an undo waits even if the code has returned without awaiting it', async (t) => {
  const site = await shop(t);
  await site.storeFailure('reserve');
  const [seen, [note, slow]] = [[] as string[], afterCall(site)];
  await site.resultOf(async (flow) => {
    const charge = flow.step('charge', () => slow.then(() => seen.push('charged')));
    await Promise.all([charge, flow.step('reserve', failForGood)]).catch(() => {
      void note(flow.step('refund', () => seen.push('refund')));
    });
  });
  assert.deepEqual(seen, ['charged', 'refund']);
});

test('the steps after a stored failure wait only once for a step that hangs', async (t) => {
  const site = await shop(t);
  await site.storeFailure('reserve');
  const [[note, held], charged] = [afterCall(site), new Deferred<void>()];
  let refunded = false;
  const result = site.resultOf(async (flow) => {
    await Promise.all([flow.step('charge', () => charged.promise), flow.step('reserve', failForGood)]).catch(() => {});
    const refund = (): void => {
      refunded = true;
    };
    await note(flow.step('refund', refund));
    await flow.step('mail', () => charged.resolve());
  });
  await held;
  await site.pass(queueWaitJoinMaxMs - 1);
  assert(!refunded);
  await site.pass(1);
  await result;
  assert.deepEqual(
    site.reports.map(({ name }) => name),
    ['fitz.queue.step_overdue', 'fitz.queue.handler_failed'], // the charge has succeeded after its refund
  );
});

test('a failure that meets a value interrupts the delivery', async (t) => {
  const { route, id, run, steps } = await shop(t);
  const { outcome } = await run(async (flow) => {
    await flow.step('ship', failForGood).catch(() => jobs.setStep(route, id, 'ship', 'by hand'));
    await flow.step('refund', () => {});
  });
  assert.deepEqual([outcome, await steps()], [QueueOutcome.snooze, ['ship']]);
});

test('a cancelled handler aborts its step, stores no failure, and does not complete the job', async (t) => {
  const { consume, outcomes, steps } = await shop(t);
  const began = new Deferred<void>();
  const ship = async (signal: AbortSignal): Promise<void> => {
    began.resolve();
    await once(signal, 'abort');
    failForGood();
  };
  const consumer = await consume((job) => job.flow((flow) => flow.step('ship', ship).catch(() => {})).catch(() => {}));
  await began.promise;
  await consumer.close();
  assert.deepEqual([(await outcomes.next()).value?.[0].outcome, await steps()], [QueueOutcome.release, []]);
});

for (const ending of ['returns', 'throws']) {
  test(`a function that pauses its job and ${ending} stores nothing, but the step beside it does`, async (t) => {
    const { run, steps, reports } = await shop(t);
    const [began, paused] = [new Deferred<void>(), new Deferred<void>()];
    let tries = 0;
    const { pause } = await run((flow, job) =>
      Promise.all([
        flow.step('mail', () => {
          began.resolve();
          return paused.promise;
        }),
        flow.step('ship', async () => {
          tries++;
          await began.promise;
          await job.pause(60_000);
          paused.resolve();
          if (ending === 'throws') throw new Error('429');
        }),
      ]),
    );
    assert.deepEqual([pause, tries, await steps(), reports], [60_000n, 1, ['mail'], []]);
  });
}

test('a value within the grace of a timeout counts', async (t) => {
  const { resultOf, pass } = await shop(t);
  const [began, late] = [new Deferred<AbortSignal>(), new Deferred<string>()];
  const ship = (signal: AbortSignal): Promise<string> => {
    began.resolve(signal);
    return late.promise;
  };
  const result = resultOf((flow) => flow.step('ship', ship, { timeoutMs: 100 }));
  const signal = await began.promise;
  await pass(100 + queueTimeoutGraceMs - 1);
  assert.equal(signal.reason.name, 'TimeoutError');
  late.resolve('shipped');
  assert.equal(await result, 'shipped');
});

test('the loser of a race is cancelled when it outlasts the scope', async (t) => {
  const { resultOf, pass, reports } = await shop(t);
  const [began, won] = [new Deferred<AbortSignal>(), new Deferred<void>()];
  const hang = (signal: AbortSignal): Promise<never> => {
    began.resolve(signal);
    return new Promise(() => {});
  };
  const result = resultOf((flow) =>
    Promise.race([flow.step('a', hang), flow.step('b', () => 'b')]).finally(won.resolve),
  );
  const [signal] = await Promise.all([began.promise, won.promise]);
  await turn();
  await pass(queueFailureJoinMaxMs - 1);
  assert(!signal.aborted);
  await pass(1);
  assert.deepEqual([await result, signal.aborted, reports[0]?.name], ['b', true, 'fitz.queue.step_overdue']);
});

test('a step that fails after the code has returned is reported, unlike a failure that the code has got', async (t) => {
  const { resultOf, reports } = await shop(t);
  const [original, returned] = [new Error('no rooms'), new Deferred<void>()];
  const failLate = async (): Promise<never> => {
    await returned.promise;
    await turn();
    throw original;
  };
  await resultOf(async (flow) => {
    await flow.step('caught', failForGood).catch(() => {});
    await Promise.race([flow.step('a', failLate), flow.step('b', () => 'b')]);
    returned.resolve();
  });
  assert.deepEqual(
    reports.map(({ name, error }) => [name, (error as Error).message, (error as Error).cause]),
    [['fitz.queue.handler_failed', 'step "a" failed: Error: no rooms', original]],
  );
});

test('the failure of a step that is never awaited is reported, also if it precedes the return', async (t) => {
  const { resultOf, reports } = await shop(t);
  await resultOf(async (flow) => {
    void flow.step('mail', failForGood);
    const ship = flow.step('ship', failForGood);
    await flow.sleep('nap', 0);
    await assert.rejects(async () => await ship, StepFailed);
  });
  assert.deepEqual(
    reports.map(({ name, error }) => [name, (error as StepFailed).step]),
    [['fitz.queue.handler_failed', 'mail']],
  );
});

test('a step that is not awaited runs, and its failure is no unhandled rejection', async (t) => {
  const { handle, steps } = await shop(t);
  let stored: string[] = [];
  const { outcome } = await handle(async (job) => {
    await job.flow((flow) => {
      void flow.step('audit', () => {});
      void flow.step('mail', failForGood);
    });
    stored = await steps();
  });
  assert.deepEqual([outcome, stored], [QueueOutcome.complete, ['audit']]);
});

test('a call that begins after the code has returned is reported', async (t) => {
  const { resultOf, reports } = await shop(t);
  await resultOf(async (flow) => {
    const charge = flow.step('charge', () => {});
    charge.then(() => flow.step('ship', () => {})).catch(() => {});
  });
  assert.deepEqual(
    reports.map(({ name, error }) => [name, (error as Error).message]),
    [['fitz.queue.handler_failed', `step "ship" has not run, because the flow's code returned without awaiting it`]],
  );
});

test("a call inside a step's function rejects after the code has returned, so the scope does not wait", async (t) => {
  const { resultOf, reports } = await shop(t);
  await resultOf(async (flow) => void flow.step('outer', () => flow.step('inner', assert.fail as never)));
  assert.deepEqual(
    reports.map(({ error }) => /"(\w+)"/.exec((error as Error).message)?.[1]),
    ['inner', 'outer'],
  );
});

test('a handler that does not await its flow makes a dead letter', async (t) => {
  const { handle } = await shop(t);
  const { outcome, reason } = await handle((job) => {
    void job.flow((flow) => flow.step('ship', () => {}));
  });
  assert.equal(outcome, QueueOutcome.reject);
  assert.match(reason ?? '', /the handler has returned before its flow/);
});

test('a step that another SDK has abandoned never returns, and the run diverges after its time', async (t) => {
  const { route, id, run, pass, storeFailure } = await shop(t);
  await storeFailure('ship', true);
  await jobs.signal(route, id, 'go', '');
  const waited = new Deferred<void>();
  let returned = false;
  const outcome = run(async (flow) => {
    const ship = flow.step('ship', assert.fail as never).finally(() => {
      returned = true;
    });
    await flow.wait('go');
    waited.resolve();
    await ship;
  });
  await waited.promise;
  await pass(2000 + flowPatienceMs - 1);
  assert(!returned);
  await pass(1);
  assert.deepEqual((await outcome).divergence, { missing: 'ship', called: 'ship' });
});

test('StepFailed has the original error only after it has left the scope', async (t) => {
  const { run, reports } = await shop(t);
  class Declined extends FinalError {}
  const original = new Error('charging', { cause: new Declined('é'.repeat(600)) });
  let inside: unknown[] = [];
  const { outcome } = await run((flow) =>
    flow
      .step('charge', () => Promise.reject(original))
      .catch((error: StepFailed) => {
        inside = [error instanceof StepFailed, error.step, error.errorType, error.reason, error.cause];
        throw new Error('the order has failed', { cause: error });
      }),
  );
  assert.deepEqual(inside, [true, 'charge', 'Declined', 'é'.repeat(512), undefined]);
  assert.equal(outcome, QueueOutcome.reject);
  assert.equal(((reports[0]?.error as Error | undefined)?.cause as Error | undefined)?.cause, original);
});

test("a stored failure's advice survives a long reason", async (t) => {
  const { run } = await shop(t);
  const { reason } = await run((flow) =>
    flow.step('ship', () => Promise.reject(new FinalError('x'.repeat(2000)))).finally(() => flow.step('log', () => {})),
  );
  assert(reason?.endsWith(`x. ${flowStoredFailureMessage}`), reason);
});

test('the first run gets values as they are stored, and as they are declared', async (t) => {
  const { resultOf } = await shop(t);
  const [at, raw] = [new Date(0), Uint8Array.of(0, 255)];
  type Values = [{ at: string; raw: string; id: number | bigint }, { at: Date }, Uint8Array, string | null, void];
  const values = await resultOf(
    async (flow): Promise<Values> => [
      await flow.step('untyped', () => ({ at, raw, id: 1n })),
      await flow.step('typed', async () => ({ at }), { type: z.object({ at: z.date() }) }),
      await flow.step('bytes', () => raw, { type: bytes }),
      await flow.step('absent', (): string | undefined => undefined),
      await flow.step('nothing', async () => {}),
    ],
  );
  assert.deepEqual(values, [{ at: at.toISOString(), raw: 'AP8=', id: 1 }, { at }, raw, null, null]);
});

test('a signal is read as its type, as JSON or as text', async (t) => {
  const { route, id, resultOf } = await shop(t);
  const type = json(z.object({ at: z.date() }));
  const typed = typedQueue(operator, route);
  await typed.signal(id, 'x', { at: new Date(0) }, { type, key: 'once' });
  assert((await typed.signal(id, 'x', { at: new Date(1) }, { type, key: 'once' })).duplicate);
  for (const value of ['yes', '', 'yes', '']) await jobs.signal(route, id, 'x', value);
  const values = await resultOf(async (flow) => [
    (await flow.wait('x', { type }))?.value.at,
    (await flow.wait('x'))?.value,
    (await flow.wait('x'))?.value,
    (await flow.first(['x', 'y'], { type: z.string() }))?.value,
    (await flow.wait('x', { type: z.string() }))?.value,
  ]);
  assert.deepEqual(values, [new Date(0), 'yes', null, 'yes', '']);
});

test('a value that does not decode ends the scope and fails the attempt', async (t) => {
  const { route, id, run, steps } = await shop(t);
  await jobs.signal(route, id, 'amount', 'many');
  const { outcome, reason } = await run((flow) =>
    flow.wait('amount', { type: z.number() }).catch(() => flow.step('refund', () => {})),
  );
  assert.deepEqual([outcome, await steps()], [QueueOutcome.retry, ['amount']]);
  assert.match(reason ?? '', /payload\.invalid: step "amount"/);
});

for (const [what, type] of [
  ['no type', undefined],
  ['a schema of strings', z.string()],
] as const) {
  test(`a value that is not UTF-8 ends the scope of a call with ${what}`, async (t) => {
    const { route, id, run } = await shop(t);
    await jobs.signal(route, id, 'name', Uint8Array.of(0x61, 0xff));
    const { outcome, reason } = await run((flow) => flow.wait('name', { type }).catch(() => {}));
    assert.equal(outcome, QueueOutcome.retry);
    assert.match(reason ?? '', /payload\.invalid: step "name"/);
  });
}

for (const [what, value, expected] of [
  ['is too large', 'x'.repeat(queueValueBytesMax), /queue_value_bytes_max/],
  ['has no JSON form', new Map(), /cannot be stored: .*Map/],
  ['is bytes without their type', Uint8Array.of(1), /\{ type: bytes \}/],
] as const) {
  test(`a value that ${what} is rejected`, async (t) => {
    const { run } = await shop(t);
    const { outcome, reason } = await run((flow) => flow.step('render', () => value).catch(() => {}));
    assert.equal(outcome, QueueOutcome.reject);
    assert.match(reason ?? '', expected);
  });
}

test('first is named after the smallest name by code points', async (t) => {
  const { wire, resultOf } = await shop(t);
  const names: string[] = [];
  wire.on(queueAwaitStep, ({ name }) => {
    names.push(name);
    return 'pass';
  });
  assert.equal(await resultOf((flow) => flow.first(['\u{1f600}', '\uff21'], { timeoutMs: 0 })), undefined);
  assert.deepEqual(names, ['first:\uff21']);
});

test('no code runs if the steps cannot be listed, or without a handler', async (t) => {
  const { client, wire, run } = await shop(t);
  const other = newRoute();
  await jobs.send(other, '');
  const [received = assert.fail('no job')] = await queue(client).receive(other);
  await assert.rejects(received.flow(assert.fail as never), { code: 'config.invalid', message: /consume/ });
  wire.on(queueSteps, () => 'queue.unauthorized');
  const { outcome, reason } = await run(() => assert.fail('it has run'));
  assert.equal(outcome, QueueOutcome.retry);
  assert.match(reason ?? '', /queue\.unauthorized/);
});

test("runFlow skips a child's delay, backoff and sleep, signals it, and returns a result that is not kept", async () => {
  const [parents, children] = [newRoute(), newRoute()];
  await jobs.configure(children, { firstBackoffMs: 60_000 });
  await jobs.consume(children, async (job) => {
    if (job.lastError === '') throw new Error('503');
    const signal = await job.flow((flow) => flow.sleep('nap', dayMs).then(() => flow.wait('label')));
    job.setResult(JSON.stringify(signal?.value));
  });
  await jobs.consume(parents, (job) =>
    job.flow(async (flow) => {
      await flow.send('pack', (parent) => jobs.send(children, '', { parent, delayMs: dayMs }));
      const winner = await flow.first(['pack', 'cancel'], { timeoutMs: dayMs });
      const [child] = await flow.results('pack', { type: z.object({ at: z.date() }) });
      job.setResult(`${winner?.name} ${child?.result?.at.getTime()}`);
    }),
  );
  const id = await jobs.send(parents, '');
  const { result } = await runFlow(operator, parents, id, { signals: { label: [{ at: new Date(7) }] } });
  assert.equal(new TextDecoder().decode(result), 'pack 7');
});

test('runFlow says what a flow waits for when its time is over, and returns a dead letter', async () => {
  const route = newRoute();
  await jobs.consume(route, (job) => job.flow((flow) => flow.wait('go').then(() => flow.step('ship', failForGood))));
  const id = await jobs.send(route, '');
  assert.equal((await runFlow(operator, route, id, { until: 'go' })).awaitedStep, 'go');
  await assert.rejects(runFlow(operator, route, id, { timeoutMs: 1 }), /is blocked, awaited step "go"/);
  const { state, lastError } = await runFlow(operator, route, id, { signals: { go: [true] } });
  assert.deepEqual([state, lastError], ['dead', 'StepFailed: step "ship" failed: FinalError: no such address']);
});

test('runFlow reports a misspelled signal, but not one for a branch that is not taken', async () => {
  const route = newRoute();
  await jobs.consume(route, async (job) => {
    await job.flow((flow) => flow.first(['approved', 'rejected'], job.body.length > 0 ? { timeoutMs: dayMs } : {}));
  });
  const report = /the signals \["aproved"\] were not used: the flow waited for \["approved","rejected"\]/;
  const signals = { aproved: [1] };
  await assert.rejects(runFlow(operator, route, await jobs.send(route, 'times out'), { signals }), report);
  const id = await jobs.send(route, '');
  await runFlow(operator, route, id, { signals, until: 'approved' });
  await assert.rejects(runFlow(operator, route, id, { signals, timeoutMs: 1 }), report);
  assert.equal((await runFlow(operator, route, id, { signals: { rejected: [1], address: [1] } })).state, 'completed');
});
