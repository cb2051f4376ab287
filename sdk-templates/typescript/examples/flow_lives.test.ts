// Tests the flows of flow_lives.ts against a real broker.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { BrokerProcess, runFlow } from '@fitzwire/client/testing';
import { typedQueue } from '@fitzwire/client/typed';
import {
  agent,
  approve,
  cancelAgent,
  firstOfNextMonth,
  type Plan,
  type Sandbox,
  subscription,
  type ToolCall,
} from './flow_lives.js';

const broker = await BrokerProcess.start();
const client = await connect(broker.url);
after(() => client.close().finally(() => broker.stop()));

const dayMs = 86_400_000;

/** Starts an agent with a sandbox that records its effects. */
async function startAgent(think: Sandbox['think']) {
  const effects: string[] = [];
  const sandbox: Sandbox = {
    open: async () => `box-${effects.push('open')}`,
    think,
    use: async (_, { command }) => void effects.push(command),
    close: async () => void effects.push('close'),
  };
  const agents = typedQueue<string>(client, `queue://acme/agents/${randomUUID()}`);
  await agents.consume((task, job) => job.flow((flow) => agent(flow, sandbox, task)));
  return { agents, effects, id: await agents.send('tidy up', { keepFinishedMs: dayMs }) };
}

test('an agent that is cancelled during a step closes its box once', async () => {
  const model = new EventTarget();
  const thinking = once(model, 'thinking');
  const { agents, effects, id } = await startAgent(async (_, signal) => {
    model.dispatchEvent(new Event('thinking'));
    await once(signal, 'abort');
    throw signal.reason;
  });
  await thinking;
  await cancelAgent(agents, id);
  assert.equal((await agents.wait(id, 30_000)).state, 'cancelled');
  assert.deepEqual(effects, ['open', 'close']);
});

test('a late approval is rejected, and approves no other tool', async () => {
  const calls: ToolCall[] = [
    { id: '1', command: 'rm' },
    { id: '2', command: 'ls' },
  ];
  const { agents, effects, id } = await startAgent(async () => calls.shift() ?? null);
  await runFlow(client, agents.route, id, { until: 'approval-2' });
  await assert.rejects(approve(agents, id, '1'), { code: 'queue.wait_ended' });
  await approve(agents, id, '2');
  assert.equal((await runFlow(client, agents.route, id)).state, 'completed');
  assert.deepEqual(effects, ['open', 'ls', 'close']);
});

test('a subscription bills 36 times in three years', async () => {
  const keys: string[] = [];
  const billing = { charge: async (_: string, key: string) => void keys.push(key) };
  const plans = typedQueue<Plan>(client, 'queue://acme/billing/plans');
  await plans.consume((plan, job) => job.flow((flow) => subscription(flow, billing, plan)));
  const due = firstOfNextMonth(new Date().toISOString());
  const id = await plans.send({ customer: 'ada', due });
  const inThreeYears = new Date().setUTCFullYear(new Date().getUTCFullYear() + 3);
  await runFlow(client, plans.route, id, { advanceMs: inThreeYears - Date.now() });
  assert.equal(keys.length, 36);
  assert.equal(new Set(keys).size, 36);
  const record = await runFlow(client, plans.route, id, { signals: { stop: [null] } });
  assert.deepEqual([record.state, keys.length], ['completed', 36]);
});
