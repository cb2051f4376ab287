// The patterns of docs/guides/job-order.md and the other guides on jobs.
import { connect } from '@fitzwire/client';
import { type QueueMessage, queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

await using client = await connect();

const steps = 'queue://acme/shop/steps';
for (const step of ['create', 'pay', 'ship']) await queue(client).send(steps, step, { group: 'customer-7' });
const info = await queue(client).info(steps);
console.log(`${info.ready} ready, ${info.blocked} blocked`);

for (let i = 0; i < 2; i++) {
  const sent = await queue(client).submit('queue://acme/ops/reports', 'march', { unique: 'report-march' });
  console.log(`duplicate: ${sent.duplicate}`);
}

const hour = 3_600_000;
await queue(client).configure('queue://acme/jobs/mail', {
  concurrency: 20,
  rate: 50,
  maxAttempts: 10,
  keepFinishedMs: hour,
  keepDeadMs: 7 * 24 * hour,
});

const exportJobs = 'queue://acme/jobs/exports';
await queue(client).consume(exportJobs, async (message) => {
  await message.progress('50%');
  message.setResult('exports/42.csv');
});

const id = await queue(client).send(exportJobs, '42', { keepFinishedMs: 3_600_000 });
const job = await queue(client).wait(exportJobs, id, 60_000);
console.log(job.state, new TextDecoder().decode(job.result));

const reminders = 'queue://acme/shop/reminders';
await queue(client).send(reminders, '17', { unique: 'cart-17', delayMs: 3_600_000 });
const reminder = await queue(client).getUnique(reminders, 'cart-17');
const count = await queue(client).cancelUnique(reminders, 'cart-17');
console.log(`cancelled ${count} ${reminder.state}`);

const callApi = (customer: string) => (customer === 'customer-7' ? 429 : 200);
const syncs = 'queue://acme/crm/syncs';
await queue(client).configure(syncs, { groupRate: 2 });
const sync = async (message: QueueMessage) => {
  if (callApi(message.group) === 429) await message.pause(10_000);
};
const worker = await queue(client).consume(syncs, sync, { concurrency: 50 });
await queue(client).send(syncs, 'contacts', { group: 'customer-7' });
const other = await queue(client).send(syncs, 'contacts', { group: 'customer-8' });
console.log('the other customer:', (await queue(client).wait(syncs, other, 60_000)).state);
await worker.drain();

let report: (ending: QueueMessage) => void;
const reported = new Promise<QueueMessage>((resolve) => {
  report = resolve;
});
const alert = async (ending: QueueMessage) => report(ending);
const payments = 'queue://acme/shop/payments';
const endings = 'stream://acme/endings/payments';
await queue(client).configure(payments, { endings });
const options = { types: ['dead'], order: 'none' } as const;
const consumer = await stream(client).consume(endings, 'queue://acme/ops/alerts', alert, options);
await queue(client).deadLetter(payments, await queue(client).send(payments, '17'));
console.log('a payment is', (await reported).headers['fitz-type']);
await consumer.drain();
