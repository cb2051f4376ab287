// Ends a flow's run, and lets its job begin again with a new body.

import { textOf } from '../base/failures.js';
import { copyOf } from '../core/method.js';
import { Capability } from '../gen/session.js';
import type { Call } from './flow_calls.js';
import { Unreplayable } from './flow_errors.js';
import type { FlowRun } from './flow_run.js';
import { uncheckedJson } from './flow_values.js';
import type { QueueMessage } from './message.js';

/** Runs the call `restart`, which always rejects: with `job.suspended` if the job has restarted. */
export async function restart(run: FlowRun, call: Call, value: unknown): Promise<never> {
  const { engine, message, store } = run;
  run.checkNoWait(call.name);
  engine.require(Capability.flowJournal);
  const encoded = encodeBody(message, call.name, value);
  encoded.catch(() => {}); // it is awaited when the running calls have finished
  return await run.wait(call, call.name, undefined, true, async () => {
    const body = await encoded;
    run.checkCompletion();
    await run.failures.store(() => run.check());
    run.check();
    const { route, id: messageId, delivery } = message;
    return await run.waits.restart({ route, messageId, token: delivery.token, body, generation: store.generation });
  });
}

async function encodeBody({ encodeBody: typed }: QueueMessage, name: string, value: unknown): Promise<Uint8Array> {
  try {
    if (typed !== undefined) return await typed(value);
    if (typeof value === 'string' || ArrayBuffer.isView(value)) return copyOf(value as string | Uint8Array, 'body');
    return await uncheckedJson().encode(value);
  } catch (error) {
    throw new Unreplayable(name, `has a body that cannot be stored: ${textOf(error)}`);
  }
}
