// Common flows, one function each. A handler runs one with `job.flow((flow) => loop(flow, shop))`.
// flow_samples.test.ts runs them all, and the saga of saga.ts.
import { FinalError, type Flow, type QueueClient, StepFailed } from '@fitzwire/client/queue';
import type { TypedQueue } from '@fitzwire/client/typed';

const minuteMs = 60_000;
const dayMs = 86_400_000;

/** The application's own code. A call may be repeated after a crash, so each must be idempotent. */
export interface Shop {
  charge(provider?: string): Promise<string>;
  refund(charge: string): Promise<void>;
  ship(signal?: AbortSignal): Promise<void>;
  mail(to: string): Promise<void>;
  isDelivered(): Promise<boolean>;
}

/** Charges a second provider if the first fails. */
export async function fallback(flow: Flow, shop: Shop): Promise<string> {
  try {
    return await flow.step('card', () => shop.charge('card'), { attempts: 1 });
  } catch {
    return await flow.step('invoice', () => shop.charge('invoice'));
  }
}

/** Mails one person a day. The steps are mail, mail#2 and mail#3. */
export async function loop(flow: Flow, shop: Shop): Promise<void> {
  for (const person of ['ada', 'bob', 'cy']) {
    await flow.step('mail', () => shop.mail(person));
    await flow.sleep('pause', dayMs);
  }
}

/** Waits a week for an approval. */
export async function approval(flow: Flow): Promise<string> {
  const signal = await flow.wait<{ by: string }>('approval', { timeoutMs: 7 * dayMs });
  return signal === undefined ? 'expired' : `approved by ${signal.value.by}`;
}

/** Acts on the first of two signals. */
export async function decision(flow: Flow, shop: Shop): Promise<string> {
  const answer = await flow.first(['approved', 'rejected'], { timeoutMs: 7 * dayMs });
  if (answer === undefined) return 'expired';
  if (answer.name === 'approved') await flow.step('ship', () => shop.ship());
  return answer.name;
}

/** Asks every ten minutes. Each round takes two of the job's 1,024 steps. */
export async function polling(flow: Flow, shop: Shop): Promise<void> {
  while (!(await flow.step('look', () => shop.isDelivered()))) await flow.sleep('pause', 10 * minuteMs);
}

/** Sends a child for each page, and adds up their results. The children's workers decide how many run at once. */
export async function fanOut(flow: Flow, counting: TypedQueue<number, number>, pages: number): Promise<number> {
  const children = Array.from({ length: pages }, (_, page) => ({ body: page }));
  await flow.send('count', (parent) => counting.sendMany(children, { parent }));
  await flow.wait('count');
  const counts = await flow.results<number>('count');
  return counts.reduce((sum, { result = 0 }) => sum + result, 0);
}

/** Collects payments until a price is paid. Each wait gets the next signal. */
export async function instalments(flow: Flow, price: number): Promise<string> {
  for (let paid = 0; paid < price; ) {
    const payment = await flow.wait<number>('paid', { timeoutMs: 30 * dayMs });
    if (payment === undefined) return `${price - paid} overdue`;
    paid += payment.value;
  }
  return 'paid';
}

/** Cleans up when the order is cancelled. Cancelling a job runs no code, so the customer sends a signal instead. */
export async function cancellable(flow: Flow, shop: Shop): Promise<void> {
  const charge = await flow.step('charge', () => shop.charge());
  const next = await flow.first(['packed', 'cancel']);
  if (next?.name === 'cancel') await flow.step('refund', () => shop.refund(charge));
  else await flow.step('ship', () => shop.ship());
}

export class NoSuchAddress extends FinalError {}

/** Tries a carrier five times, for 30 s each. `NoSuchAddress` ends the tries at once. */
export async function retries(flow: Flow, shop: Shop): Promise<string> {
  try {
    await flow.step('ship', (signal) => shop.ship(signal), { attempts: 5, timeoutMs: 30_000 });
    return 'shipped';
  } catch (error) {
    if (error instanceof StepFailed && error.errorType === 'NoSuchAddress') return 'undeliverable';
    throw error;
  }
}

/** The first version of a flow, which `upgraded` replaces. */
export async function original(flow: Flow, shop: Shop): Promise<void> {
  await flow.step('charge', () => shop.charge());
  await flow.wait('packed');
  await flow.step('ship', () => shop.ship());
}

/** Replaces `original` while its jobs wait. Those jobs have passed the new step, so they skip it. */
export async function upgraded(flow: Flow, shop: Shop): Promise<void> {
  await flow.step('charge', () => shop.charge());
  if (await flow.patched('receipt')) await flow.step('receipt', () => shop.mail('customer'));
  await flow.wait('packed');
  await flow.step('ship', () => shop.ship());
}

/** Tells how far a flow has come, from any client. No worker runs for it. */
export async function query(jobs: QueueClient, route: string, id: bigint): Promise<string[]> {
  const lines: string[] = [];
  for await (const { name, state } of jobs.steps(route, id)) lines.push(`${name} is ${state}`);
  return lines;
}

export interface Agent {
  think(transcript: readonly string[]): Promise<{ tool: string } | { answer: string }>;
  use(tool: string): Promise<string>;
}

/** Lets a model use tools, with a person's consent for each, until it has an answer. */
export async function agentLoop(flow: Flow, agent: Agent, question: string): Promise<string> {
  const transcript = [question];
  for (;;) {
    const turn = await flow.step('think', () => agent.think(transcript));
    if ('answer' in turn) return turn.answer;
    const consent = await flow.wait<boolean>('consent', { timeoutMs: dayMs });
    transcript.push(consent?.value ? await flow.step('tool', () => agent.use(turn.tool)) : 'denied');
  }
}
