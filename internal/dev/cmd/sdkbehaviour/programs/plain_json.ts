// Writes results with JSON.stringify and no replacer, which would throw for a bigint.
import { connect } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

const copy = (value: unknown) => JSON.parse(JSON.stringify(value));

await using client = await connect();

const log = 'stream://acme/orders/log';
for (let i = 0; i < 6; i++) await stream(client).append(log, [{ body: 'record' }]);
console.log('the last offset is', JSON.stringify(copy(await stream(client).last(log)).offset));

const settings = 'kv://acme/shop/settings';
await kv(client).set(settings, 'theme', 'dark');
console.log('a version is a', typeof copy(await kv(client).getEntry(settings, 'theme')).version);

const mail = 'queue://acme/shop/mail';
await queue(client).send(mail, 'welcome');
console.log('a count is a', typeof copy(await queue(client).info(mail)).ready);
for (const job of await queue(client).receive(mail)) {
  console.log('an ID is a', typeof copy(job).id);
  await job.complete();
}
