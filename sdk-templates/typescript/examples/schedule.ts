// The schedule of docs/guides/schedules.md. It runs until the next minute begins.
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { schedule } from '@fitzwire/client/schedule';

const report = 'schedule://acme/ops/report/run';
const reports = 'queue://acme/ops/reports';
await using client = await connect();

await schedule(client).define(report, '* * * * *', 'sales', { queue: reports, timeZone: 'Europe/Berlin' });
// A service would call consume.
for (const job of await queue(client).receive(reports, { waitMs: 120_000 })) {
  console.log(job.headers['fitz-schedule'], 'is due');
  console.log('making the report on', new TextDecoder().decode(job.body));
  await job.complete();
}
await schedule(client).cancel(report);
