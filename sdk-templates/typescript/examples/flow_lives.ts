// Two flows that live long: an agent that can be cancelled, and a subscription that bills every month.
// flow_lives.test.ts runs them.
import type { Flow } from '@fitzwire/client/queue';
import type { TypedQueue } from '@fitzwire/client/typed';

const dayMs = 86_400_000;

export interface ToolCall {
  readonly id: string;
  readonly command: string;
}

/** The application's own code. A call may be repeated after a crash, so each must be idempotent. */
export interface Sandbox {
  open(task: string): Promise<string>;
  /** Returns the model's next tool call, or null when the task is done. */
  think(box: string, signal: AbortSignal): Promise<ToolCall | null>;
  use(box: string, call: ToolCall, signal: AbortSignal): Promise<void>;
  close(task: string): Promise<void>;
}

/** Runs the tools that a person approves, and closes its box whether it ends, fails or is cancelled. */
export async function agent(flow: Flow, sandbox: Sandbox, task: string): Promise<void> {
  try {
    const box = await flow.step('open', () => sandbox.open(task));
    for (;;) {
      const call = await flow.step('think', (signal) => sandbox.think(box, signal));
      if (call === null) return;
      const approval = await flow.wait<boolean>(`approval-${call.id}`, { timeoutMs: dayMs });
      if (approval?.value) await flow.step('tool', (signal) => sandbox.use(box, call, signal));
    }
  } finally {
    await flow.step('close', () => sandbox.close(task), { shield: true });
  }
}

/** Is the cancel button. It returns once the request is stored, and the agent then closes its box. */
export async function cancelAgent(agents: TypedQueue<string>, id: bigint): Promise<void> {
  await agents.cancel(id, { graceful: true });
}

/** Approves one tool call. It rejects with `queue.wait_ended` if the agent no longer waits for that approval. */
export async function approve(agents: TypedQueue<string>, id: bigint, callId: string): Promise<void> {
  await agents.signal(id, `approval-${callId}`, true, { exact: true });
}

export interface Plan {
  readonly customer: string;
  /** The day of the next charge, such as 2027-03-01. */
  readonly due: string;
}

export interface Billing {
  charge(customer: string, idempotencyKey: string): Promise<void>;
}

/** Charges every month until it gets the signal "stop", even one that arrives during a charge. */
export async function subscription(flow: Flow, billing: Billing, plan: Plan): Promise<void> {
  if (await flow.wait('stop', { until: new Date(plan.due) })) return;
  await flow.step('charge', () => billing.charge(plan.customer, `${plan.customer}/${plan.due}`));
  await flow.restart({ ...plan, due: firstOfNextMonth(plan.due) });
}

export function firstOfNextMonth(day: string): string {
  const date = new Date(day);
  date.setUTCMonth(date.getUTCMonth() + 1, 1);
  return date.toISOString().slice(0, 10);
}
