import { FitzError } from '@fitzwire/client';
import type { CommitSendOptions } from '@fitzwire/client/commit';
import { type QueueAwaitedStep, queue } from '@fitzwire/client/queue';
import { type Arguments, argumentsOf, bodyOf, hex } from './arguments.js';
import type { Call, Commands, Result } from './call.js';
import { deliveryOf, messageOf } from './queue.js';

/** The commands of a flow, from the plain requests that a program which uses `receive` makes. */
export const flowCommands: Commands = {
  'queue.step': async (call) => {
    const { message, jobs } = deliveryOf(call);
    const [{ route, id }, name, { signal }] = [message, call.args.name ?? '', call];
    for await (const step of jobs.steps(route, id, { name, signal })) {
      if (step.state === 'done') return { bytes: hex(step.value), ran: false };
    }
    if (call.args.fail !== undefined) return { ran: true, failed: true };
    const { value } = await jobs.setStep(route, id, name, bodyOf(call.args), { signal });
    return { bytes: hex(value), ran: true };
  },
  'queue.wait_step': async (call) => {
    const step = await awaitStep(call, call.args.timeoutMs);
    return step?.state === 'done' ? { state: 'done', bytes: hex(step.value) } : { state: step?.state ?? 'suspended' };
  },
  'queue.sleep': async (call) => ({ state: (await awaitStep(call, call.args.delayMs ?? 0)) ? 'done' : 'suspended' }),
  'queue.results': async (call) => {
    const items: Result[] = [];
    for await (const { route, id, state, result, lastError } of messageOf(call).results(call.args.name ?? '', call)) {
      items.push({ route, message: id, state, bytes: hex(result), last_error: lastError });
    }
    return { items };
  },
  'queue.send_child': async (call) => {
    const { route = '', name = '', allowFailure } = call.args;
    const parent = messageOf(call);
    const options = { parent: { route: parent.route, id: parent.id, step: name }, allowFailure, signal: call.signal };
    return { message: await queue(call.handle('client')).send(route, bodyOf(call.args), options) };
  },
};

/** Returns the step, or nothing if the job is suspended. */
async function awaitStep(call: Call, timeoutMs: number | undefined): Promise<QueueAwaitedStep | undefined> {
  const { message, jobs } = deliveryOf(call);
  const options = { timeoutMs, signal: call.signal };
  try {
    return await jobs.awaitStep(message.route, message.id, message.reservationToken, call.args.name ?? '', options);
  } catch (error) {
    if (error instanceof FitzError && error.code === 'job.suspended') return undefined;
    throw error;
  }
}

/** Returns the options of a commit's send. */
export function flowOptionsOf({ after, parent, allowFailure }: Arguments): CommitSendOptions {
  const { route = '', message = 0, step = '' } = argumentsOf(parent ?? {});
  return { after: after?.map(Number), parent: parent && { route, id: BigInt(message), step }, allowFailure };
}
