// The setting of the tests of a flow's scope: a real broker, and a worker with a manual clock.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { after, type TestContext } from 'node:test';
import { connect, type FitzEvent } from '@fitzwire/client';
import { FinalError, type Flow, type QueueHandler, type QueueMessage, queue } from '@fitzwire/client/queue';
import { ManualClock } from '@fitzwire/client/testing';
import { Deferred } from '../src/base/clock.js';
import type { Engine } from '../src/core/engine.js';
import { QueueOutcome, type QueueSettlement, queueFailStep, queueSettle } from '../src/gen/queue.js';
import { startBroker } from './fitzd.js';
import { Interceptor } from './intercepted.js';

const broker = await startBroker('fitzd');
export const url = `fitz://${broker.addresses.tcp}`;
export const operator = await connect(url, { hooks: { event: () => {} } });
after(() => operator.close().finally(broker.stop));

export const jobs = queue(operator);
export const newRoute = (): string => `queue://scope/shop/${randomUUID()}`;
export const failForGood = (): never => {
  throw new FinalError('no such address');
};

/** A worker's client, and a queue of one job. */
export async function shop(t: TestContext) {
  const [wire, clock, route] = [new Interceptor(), new ManualClock(), newRoute()];
  const [reports, settles] = [[] as FitzEvent[], new EventEmitter()];
  const outcomes = on(settles, 'outcome');
  wire.on(queueSettle, ({ settlements }) => {
    // A drained consumer's last receive can still get the job, which it releases without running a handler.
    for (const settlement of settlements) if (!settlement.unstarted) settles.emit('outcome', settlement);
    return 'pass';
  });
  const event = (one: FitzEvent): void => void (one.name.startsWith('fitz.queue') && reports.push(one));
  const client = await connect(url, { dial: wire.dial, clock, hooks: { event } });
  t.after(() => client.close());
  await jobs.configure(route, { firstBackoffMs: 60_000 });
  const id = await jobs.send(route, '', { keepFinishedMs: 60_000 });
  const consume = (handler: QueueHandler) => queue(client).consume(route, handler, { reservationMs: 3_600_000 });
  /** Runs a handler, and returns its first outcome once the broker has it. */
  const handle = async (handler: QueueHandler): Promise<QueueSettlement> => {
    const consumer = await consume(handler);
    const settlement = (await outcomes.next()).value?.[0];
    await consumer.drain();
    return settlement;
  };
  const run = (code: (flow: Flow, job: QueueMessage) => unknown) =>
    handle((job) => job.flow((flow) => code(flow, job)));
  /** Runs a flow that must complete, and returns its result. */
  const resultOf = async <T>(code: (flow: Flow) => Promise<T>): Promise<T | undefined> => {
    let result: T | undefined;
    const { outcome, reason } = await run(async (flow) => {
      result = await code(flow);
    });
    assert.equal(outcome, QueueOutcome.complete, reason);
    return result;
  };
  /** Lets time pass in small parts, so that the broker can answer heartbeats and renewals in between. */
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 1000) {
      await clock.pass(Math.min(left, 1000));
      await queue(client).get(route, id);
    }
  };
  const steps = async (): Promise<string[]> => {
    const names: string[] = [];
    for await (const { name } of jobs.steps(route, id)) names.push(name);
    return names;
  };
  /** Resolves when the worker has had the time to act on what has happened so far. */
  const catchUp = async (): Promise<void> => {
    for (let i = 0; i < 3; i++) await queue(client).get(route, id);
  };
  /** Stores a step's failure, as an earlier run would. */
  const storeFailure = async (name: string, abandoned = false): Promise<void> => {
    const [job = assert.fail('no job')] = await jobs.receive(route);
    const { engine } = operator as unknown as { engine: Engine };
    const token = job.reservationToken;
    const failure = { errorType: '', reason: '', timedOut: false, stillRunning: false, abandoned, ranFor: 2000n };
    await engine.exchange(queueFailStep, { route, messageId: id, token, name, failure });
    await job.snooze(0);
  };
  return {
    client,
    clock,
    wire,
    route,
    id,
    reports,
    outcomes,
    consume,
    handle,
    run,
    resultOf,
    pass,
    steps,
    catchUp,
    storeFailure,
  };
}

export type Site = Awaited<ReturnType<typeof shop>>;

/** Returns a function that passes on a call's promise, and a promise that resolves once that call had time to run. */
export function afterCall({ catchUp }: Site): [note: <T>(call: T) => T, later: Promise<void>] {
  const called = new Deferred<void>();
  const note = <T>(call: T): T => {
    called.resolve();
    return call;
  };
  return [note, called.promise.then(catchUp)];
}
