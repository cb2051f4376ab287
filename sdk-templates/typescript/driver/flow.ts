import { FitzError } from '@fitzwire/client';
import type { CommitSendOptions } from '@fitzwire/client/commit';
import { queue } from '@fitzwire/client/queue';
import { type Arguments, argumentsOf, bodyOf, hex } from './arguments.js';
import type { Commands, Result } from './call.js';
import { messageOf } from './queue.js';

export const flowCommands: Commands = {
  'queue.step': async (call) => {
    const failure = new Error('the step has failed');
    let ran = false;
    const run = async (): Promise<Uint8Array> => {
      ran = true;
      const { delayMs } = call.args;
      if (delayMs) await new Promise<void>((resolve) => call.driver.time.clock.setTimer(delayMs, resolve));
      if (call.args.fail !== undefined) throw failure;
      return bodyOf(call.args);
    };
    try {
      const value = await messageOf(call).step(call.args.name ?? '', run, call);
      return { bytes: hex(value), ran };
    } catch (error) {
      if (error !== failure) throw error;
      return { ran, failed: true };
    }
  },
  'queue.wait_step': (call) => {
    const waiting = messageOf(call).wait(call.args.name ?? '', { timeoutMs: call.args.timeoutMs, signal: call.signal });
    return waiting.then((value) => (value ? { state: 'done', bytes: hex(value) } : { state: 'timed_out' }), suspended);
  },
  'queue.sleep': (call) => {
    const sleeping = messageOf(call).sleep(call.args.name ?? '', call.args.delayMs ?? 0, call);
    return sleeping.then(() => ({ state: 'done' }), suspended);
  },
  'queue.results': async (call) => {
    const items: Result[] = [];
    for await (const { route, id, state, result, lastError } of messageOf(call).results(call.args.name ?? '', call)) {
      items.push({ route, message: id, state, bytes: hex(result), last_error: lastError });
    }
    return { items };
  },
  'queue.send_child': async (call) => {
    const { route = '', name = '', allowFailure } = call.args;
    const options = { parent: messageOf(call).asParent(name), allowFailure, signal: call.signal };
    return { message: await queue(call.handle('client')).send(route, bodyOf(call.args), options) };
  },
};

function suspended(error: unknown): Result {
  if (error instanceof FitzError && error.code === 'job.suspended') return { state: 'suspended' };
  throw error;
}

/** Returns the options of a commit's send. */
export function flowOptionsOf({ after, parent, allowFailure }: Arguments): CommitSendOptions {
  const { route = '', message = 0, step = '' } = argumentsOf(parent ?? {});
  return { after: after?.map(Number), parent: parent && { route, id: BigInt(message), step }, allowFailure };
}
