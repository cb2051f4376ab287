// A worker process for flow_unawaited.test.ts. It runs one flow that leaves a call unawaited, and prints its reports.
import { once } from 'node:events';
import { connect, type FitzEvent } from '@fitzwire/client';
import { FinalError, type Flow, type QueueHandler, queue } from '@fitzwire/client/queue';
import { Deferred } from '../src/base/clock.js';

const [url = '', route = '', name = '', listener = ''] = process.argv.slice(2);
const left = new Deferred<void>(); // resolves when the handler has ended
const nothing = (): void => {};
const fail = (): never => {
  throw new FinalError('no such address');
};

let cancel = async (): Promise<void> => {}; // cancels the job gracefully

/** Returns a promise that the SDK has not made, as every async function does. */
async function helper(...calls: (() => Promise<unknown>)[]): Promise<void> {
  for (const call of calls) await call();
}

function notify(flow: Flow, mail: () => void = nothing): Promise<void> {
  return helper(
    () => flow.step('mail', mail),
    () => flow.step('text', nothing),
  );
}

const flows: Record<string, (flow: Flow, signal: AbortSignal) => Promise<unknown>> = {
  async 'a callback of a wait, beside a step'(flow) {
    void flow.wait('cancel').then(nothing);
    await flow.step('ship', nothing);
  },
  async 'a helper that waits, beside a step'(flow) {
    void helper(() => flow.wait('cancel'));
    await flow.step('ship', nothing);
  },
  async 'a helper that waits when the function returns'(flow) {
    void helper(() => flow.wait('cancel'));
  },
  async 'a wait that suspends the job before the function returns'(flow, signal) {
    void flow.wait('cancel').then(nothing);
    await once(signal, 'abort');
  },
  async 'a wait that suspends the job before the function throws'(flow, signal) {
    void helper(() => flow.wait('cancel'));
    await once(signal, 'abort');
    signal.throwIfAborted();
  },
  async 'a helper with steps, beside a wait'(flow) {
    void notify(flow);
    await flow.sleep('nap', 0);
  },
  async 'a helper with steps when the function returns'(flow) {
    void notify(flow);
  },
  async 'a helper with steps when the function throws'(flow) {
    void notify(flow);
    throw new Error('503');
  },
  async 'a helper whose step fails after the function has returned'(flow) {
    void notify(flow, fail);
  },
  async 'a helper whose step fails beside the last step'(flow) {
    void notify(flow, fail);
    await flow.step('ship', nothing);
  },
  async 'a helper that makes a call after the handler has ended'(flow) {
    void left.promise.then(() => notify(flow));
  },
  async 'two helpers with the same steps'(flow) {
    void notify(flow);
    void notify(flow);
    await flow.step('ship', nothing);
  },
  async 'a Promise.all of steps when the function returns'(flow) {
    void Promise.all([flow.step('mail', fail), flow.step('text', nothing)]);
  },
  async 'callbacks of a step that fails'(flow) {
    const mail = flow.step('mail', fail);
    void mail.then(nothing).finally(nothing);
    void mail.then(nothing);
    await flow.sleep('nap', 0);
  },
  async 'a callback of a step that fails before the function throws'(flow) {
    void flow.step('mail', fail).then(nothing);
    await flow.sleep('nap', 0);
    throw new Error('503');
  },
  async 'a callback of the step whose failure the function throws'(flow) {
    const mail = flow.step('mail', fail);
    void mail.then(nothing);
    await mail;
  },
  async 'a callback that passes on a failure after the handler has ended'(flow) {
    void flow.step('mail', fail).finally(() => left.promise);
    await flow.sleep('nap', 0);
  },
  async 'a callback that catches a failure'(flow) {
    void flow.step('mail', fail).then(nothing).catch(nothing);
    await flow.sleep('nap', 0);
  },
  async 'a helper whose step fails before a wait'(flow) {
    void notify(flow, fail);
    await flow.sleep('nap', 0);
  },
  async 'a helper that wraps a failure'(flow) {
    void notify(flow, fail).catch((cause: unknown) => Promise.reject(new Error('not notified', { cause })));
    await flow.sleep('nap', 0);
  },
  async 'a helper that fails after the handler has ended'(flow) {
    void notify(flow, fail).finally(() => left.promise);
    await flow.sleep('nap', 0);
  },
  async 'a helper that is cancelled beside the code'(flow) {
    const hang = (signal: AbortSignal) => once(signal, 'abort').then(() => signal.throwIfAborted());
    void helper(() => flow.step('mail', hang));
    try {
      await flow.step('ship', (signal) => Promise.all([hang(signal), cancel()]));
    } finally {
      await flow.step('close', nothing, { shield: true });
    }
  },
  async 'a helper that is cancelled alone'(flow) {
    const mailed = new Deferred<void>();
    void helper(() => flow.step('mail', (signal) => Promise.all([once(signal, 'abort'), cancel()]).then(fail))).finally(
      mailed.resolve,
    );
    await mailed.promise;
    await flow.step('close', nothing);
  },
  async 'another rejection between two failures'(flow) {
    await flow.step('ship', fail).catch(nothing);
    void Promise.reject(new SyntaxError('its own'));
    void notify(flow, fail);
    await flow.sleep('nap', 0);
  },
  async 'an exit in a step'(flow) {
    await flow.step('report', () => process.exit(3)).catch(() => console.log('caught'));
  },
  async 'a callback with an error of its own'(flow) {
    void flow.step('mail', nothing).then(() => JSON.parse('{'));
    await flow.sleep('nap', 0);
  },
};

const event = ({ name, error }: FitzEvent): void => {
  if (name.startsWith('fitz.queue')) console.log((error as Error).message);
};
if (listener === 'rejection') process.once('unhandledRejection', (reason) => console.log(`once: ${reason}`));
if (listener === 'exception') process.on('uncaughtException', (error, origin) => console.log(`${origin}: ${error}`));
const client = await connect(url, { hooks: { event } });
const ended = new Deferred<void>();
const handle: QueueHandler = (job, signal) => {
  if (name === 'an exit in a handler') process.exit(3);
  cancel = () => queue(client).cancel(route, job.id, { graceful: true });
  return job.flow((flow) => flows[name]?.(flow, signal)).finally(ended.resolve);
};
const consumer = await queue(client).consume(route, handle, name.startsWith('an exit') ? { reservationMs: 2000 } : {});
await ended.promise;
await consumer.drain();
left.resolve();
await client.close();
