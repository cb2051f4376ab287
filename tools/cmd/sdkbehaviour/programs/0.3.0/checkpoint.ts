// Saves results as JSON with the usual replacer for bigint, and continues from the saved offset.
import { connect } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

const save = (value: unknown): string =>
  JSON.stringify(value, (_, v) => (typeof v === 'bigint' ? { $bigint: String(v) } : v));
const load = (text: string) => JSON.parse(text, (_, v) => (v?.$bigint === undefined ? v : BigInt(v.$bigint)));

await using client = await connect(undefined, {
  // upgrade: keepBigInts: true,
});

const log = 'stream://acme/orders/log';
for (let i = 0; i < 6; i++) await stream(client).append(log, [{ body: 'record' }]);
console.log('the next offset is', load(save(await stream(client).last(log))).offset + 1n);

const settings = 'kv://acme/shop/settings';
await kv(client).set(settings, 'theme', 'dark');
console.log('a version is a', typeof load(save(await kv(client).getEntry(settings, 'theme'))).version);

const mail = 'queue://acme/shop/mail';
await queue(client).send(mail, 'welcome');
console.log('a count is a', typeof load(save(await queue(client).info(mail))).ready);
for (const job of await queue(client).receive(mail)) {
  console.log('an ID is a', typeof load(save(job)).id);
  await job.complete();
}
