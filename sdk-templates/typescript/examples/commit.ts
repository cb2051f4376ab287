// The patterns of docs/guides/commits.md.
import { connect, FitzError } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';

const text = new TextDecoder();
await using client = await connect();

async function place(): Promise<void> {
  const commit = new Commit()
    .insert('kv://acme/shop/orders', '17', 'open')
    .append('stream://acme/shop/events', { type: 'ordered', body: '17' })
    .send('queue://acme/shop/packing', { body: '17' });
  try {
    const results = await client.commit(commit);
    console.log(`the job is message ${results[2]}`);
  } catch (error) {
    if (!(error instanceof FitzError) || error.code !== 'kv.key_exists') throw error;
    console.log('placed before, so no event and no job were added');
  }
}

async function startWorker(): Promise<void> {
  const stock = 'kv://acme/shop/stock';
  await queue(client).consume('queue://acme/shop/restock', async (message) => {
    for (;;) {
      const entry = await kv(client).getEntry(stock, message.body);
      const count = entry ? Number(text.decode(entry.value)) : 0;
      const ifVersion = entry?.version ?? 0n;
      try {
        await message.commit(new Commit().put(stock, message.body, `${count + 1}`, { ifVersion }));
        return;
      } catch (error) {
        const code = error instanceof FitzError && error.code;
        if (code === 'queue.message_not_found') return; // another delivery has committed
        if (code !== 'kv.version_conflict') throw error;
      }
    }
  });
}

async function restockTwice(): Promise<void> {
  for (const item of ['tea', 'tea']) await queue(client).send('queue://acme/shop/restock', item);
  for await (const changes of kv(client).watchPrefix('kv://acme/shop/stock', 'tea')) {
    if (changes.some(({ value }) => text.decode(value) === '2')) break;
  }
  console.log('2 in stock');
}

async function invoice(): Promise<void> {
  const state = 'kv://acme/shop/invoicing';
  const stored = await kv(client).getEntry(state, 'position');
  let version = stored?.version;
  const reader = stream(client).read('stream://acme/shop/*', { cursor: text.decode(stored?.value) }); // a service would follow
  for await (const { body, cursor } of reader) {
    const commit = new Commit()
      .put(state, 'position', cursor, { ifVersion: version ?? 0n })
      .send('queue://acme/shop/invoices', { body });
    [version] = await client.commit(commit); // after an error, start again from the stored position
  }
}

async function report(): Promise<void> {
  await client.lease.run('lease://acme/reports/daily', { ttlMs: 30_000 }, async (lease) => {
    await client.commit(new Commit().put('kv://acme/reports/daily', 'total', '42').fence(lease));
  });
}

// The second run adds nothing.
for (let run = 0; run < 2; run++) {
  await place();
  await invoice();
}
for (const { body } of await queue(client).receive('queue://acme/shop/invoices', { count: 10 })) {
  console.log('invoice for', text.decode(body));
}
await startWorker();
await restockTwice();
await report();
console.log('the total is', text.decode(await kv(client).get('kv://acme/reports/daily', 'total')));
