// Code that races a wait with a timer, or leaves a branch running, is rejected or reported.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Flow } from '@fitzwire/client/queue';
import { Deferred } from '../src/base/clock.js';
import { flowStrayBranchMessage, flowTimerAroundWaitMessage } from '../src/gen/defaults.js';
import { QueueOutcome } from '../src/gen/queue.js';
import { failForGood, shop } from './flow_shop.js';

const timer = new Promise(() => {});

for (const [name, code] of Object.entries({
  go: (flow) => Promise.race([flow.wait('go'), timer]),
  chained: (flow) => Promise.any([timer, flow.wait('chained').then((signal) => signal?.value)]),
  'first:a,b': (flow) => Promise.race([flow.first(['a', 'b']), timer]),
} satisfies Record<string, (flow: Flow) => unknown>)) {
  test(`a race with the wait ${name} is rejected`, async (t) => {
    const { outcome, reason } = await (await shop(t)).run(code);
    const expected = `config.invalid: step "${name}" ${flowTimerAroundWaitMessage}`;
    assert.deepEqual([outcome, reason], [QueueOutcome.reject, expected]);
  });
}

test("a wait is not taken for raced in a program's own function of that name, or with a timeout", async (t) => {
  const { consume, reports } = await shop(t);
  const left = new Deferred<{ code: string }>();
  const hooks = [Error.stackTraceLimit, Error.prepareStackTrace];
  async function race(flow: Flow): Promise<void> {
    await Promise.race([flow.wait('soon', { timeoutMs: 0 }), timer]);
    await flow.wait('go');
  }
  await consume((job) => job.flow(race).catch(left.resolve));
  assert.deepEqual([(await left.promise).code, reports], ['job.suspended', []]);
  assert.deepEqual([Error.stackTraceLimit, Error.prepareStackTrace], hooks);
});

type Limit = (branch: () => Promise<unknown>) => Promise<unknown>;

/** Each returns a function that runs one branch at a time, unless it has no limit. */
const limiters: Record<string, () => Limit> = {
  'no limit': () => (branch) => branch(),
  'no limit, but two reactions': () => (branch) => {
    const result = Promise.resolve().then(branch);
    result.catch(() => {});
    return result;
  },
  'a semaphore': () => {
    let last = Promise.resolve();
    return async (branch) => {
      const [earlier, done] = [last, new Deferred<void>()];
      last = done.promise;
      await earlier;
      try {
        return await branch();
      } finally {
        done.resolve();
      }
    };
  },
  'a limiter that awaits each branch twice': () => {
    let last: Promise<unknown> = Promise.resolve();
    return (branch) => {
      const result = last.then(branch);
      last = result.catch(() => {});
      return result;
    };
  },
};

for (const [limiter, create] of Object.entries(limiters)) {
  for (const cause of ['a failed step', 'an error after a step', 'an error before any step']) {
    // That looks like a step which the catch has begun, and may await later.
    if (limiter.endsWith('twice') && cause === 'an error before any step') continue;
    for (const joins of [false, true]) {
      test(`a branch that continues after ${cause} with ${limiter} is ${joins ? 'joined' : 'reported'}`, async (t) => {
        const { resultOf, reports, catchUp } = await shop(t);
        const [caught, shipped, limit] = [new Deferred<void>(), new Deferred<void>(), create()];
        // Without a limit, a step's failure waits for the other branch.
        const isHeld = cause === 'a failed step' && limiter.startsWith('no limit');
        await resultOf(async (flow) => {
          const pay = async (): Promise<void> => {
            if (cause !== 'an error before any step')
              await flow.step('pay', cause === 'a failed step' ? failForGood : () => {});
            throw new Error('declined');
          };
          const ship = async (): Promise<void> => {
            await flow.step('ship', () => (isHeld ? undefined : caught.promise.then(catchUp)));
            shipped.resolve();
          };
          const branches = [limit(pay), limit(ship)];
          try {
            await Promise.all(branches);
          } catch {
            caught.resolve();
            if (joins) await Promise.allSettled(branches);
            await flow.step('undo', () => shipped.promise);
          }
        });
        const messages = reports.map(({ error }) => (error as Error).message);
        assert.deepEqual(messages, joins || isHeld ? [] : [`step "ship" ${flowStrayBranchMessage}`]);
      });
    }
  }
}

test('a branch is reported if the code returns at once, but a step that it leaves on purpose is not', async (t) => {
  const { resultOf, reports } = await shop(t);
  await resultOf(async (flow) => {
    const ship = async (): Promise<void> => void (await flow.step('ship', () => {}));
    await Promise.all([ship(), Promise.reject(new Error('declined'))]).catch(() => {});
    void flow.step('audit', () => {});
  });
  const messages = reports.map(({ error }) => (error as Error).message);
  assert.deepEqual(messages, [`step "ship" ${flowStrayBranchMessage}`]);
});

test('steps that are awaited later, and concurrent undos, are not reported', async (t) => {
  const { resultOf, reports, catchUp } = await shop(t);
  await resultOf(async (flow) => {
    const step = (name: string): Promise<unknown> => flow.step(name, () => {});
    const later = Promise.all([step('a'), step('b')]);
    await flow.step('slow', () => later.then(catchUp));
    const early = Promise.all([step('c'), step('d')]);
    await flow.step('slower', () => catchUp().then(catchUp));
    await Promise.all([later, early]);
    await flow.step('ship', failForGood).catch(() => Promise.all([step('undo-a'), step('undo-b')]));
    await flow.step('pack', failForGood).catch(async () => {
      const mailed = step('mail');
      await flow.step('unpack', () => catchUp().then(catchUp));
      await mailed;
    });
  });
  assert.deepEqual(reports, []);
});

test('a step that ran alone takes no more traces, but is still reported in a branch', async (t) => {
  const { resultOf, reports, catchUp } = await shop(t);
  const [shipping, caught] = [new Deferred<void>(), new Deferred<void>()];
  const limit = Object.getOwnPropertyDescriptor(Error, 'stackTraceLimit') as PropertyDescriptor;
  await resultOf(async (flow) => {
    await flow.step('ship', () => {});
    // Each trace replaces the limit, and then restores it.
    const set = t.mock.fn();
    Object.defineProperty(Error, 'stackTraceLimit', { get: () => limit.value, set, configurable: true });
    await flow.step('ship', () => {});
    Object.defineProperty(Error, 'stackTraceLimit', limit);
    assert.equal(set.mock.callCount(), 0);
    const ship = async (): Promise<void> => {
      await flow.step('ship', async () => {
        shipping.resolve();
        await caught.promise.then(catchUp);
      });
    };
    const shipped = ship();
    await Promise.all([shipped, shipping.promise.then(failForGood)]).catch(() => caught.resolve());
    await flow.step('undo', () => catchUp().then(catchUp));
  });
  const messages = reports.map(({ error }) => (error as Error).message);
  assert.deepEqual(messages, [`step "ship#3" ${flowStrayBranchMessage}`]);
});
