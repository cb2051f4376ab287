// The schedule of docs/guides/schedules.md. It runs until the next minute begins.
import { connect } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { schedule } from '@fitzwire/client/schedule';

const report = 'schedule://acme/ops/report/run';
const reports = 'queue://acme/ops/reports';
await using client = await connect();

await using occurrences = await schedule(client).subscribe(report);
await schedule(client).create({ route: report, cron: '* * * * *', payload: 'sales', single: true });
for await (const occurrence of occurrences) {
  if (occurrence.kind === 'gap') continue; // an occurrence may have been missed
  console.log(occurrence.route, 'is due');
  await queue(client).send(reports, occurrence.body);
  break; // a service would go on
}

for (const message of await queue(client).receive(reports)) {
  console.log('making the report on', new TextDecoder().decode(message.body));
  await message.complete();
}
await schedule(client).cancel(report);
