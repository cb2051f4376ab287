// The probe of generated TypeScript.

import assert from 'node:assert';
import { createInterface } from 'node:readline';
import { connect, FitzError } from '@fitzwire/client';
import type { TypedSubscription } from '@fitzwire/client/typed';
import { type All, probe } from './gen/probe.js';
import { type Mail, type OrderEvent, type Receipt, type Region, type Stock, shop } from './gen/shop.js';

const [url, token = ''] = process.argv.slice(2);
const client = await connect(url, { token });
const app = shop(client);
let kept: All | undefined;
let notices: TypedSubscription<Stock> | undefined;

function invalidValues(): All[] {
  const changes: object[] = [
    { from: undefined },
    { from: '\ud800' },
    { tags: [null] },
    { tags: new Array(1) },
    { small: 2 ** 31 },
    { small: 1.5 },
    { bigId: 2n ** 63n },
    { bigId: 2 ** 53 },
    { real: Number.NaN },
    { at: new Date(Number.NaN) },
    { at: new Date('+010000-01-01T00:00:00Z') },
    { at: new Date('0000-12-31T23:59:59Z') },
    { data: 'AA==' },
    { color: 'green' },
    { pay: { kind: 'constructor' } },
    { move: { type: undefined, unknownType: 'down' } },
    { counts: new Map([['a', 1n]]) },
    { counts: { a: undefined } },
    { free: [Number.NaN] },
    { free: [undefined] },
    { free: 10n ** 400n },
    { free: { a: new Date() } },
    { free: new Map() },
    { free: { '\ud800': 1 } },
    { remark: { kind: 'note', body: null } },
  ];
  const cycle: All = { from: 'a', tags: [] };
  cycle.children = [cycle];
  return [...changes.map((change) => ({ from: 'a', tags: [], ...change })), cycle];
}

function deliver({ from, to, attachment = new Uint8Array() }: Mail): Receipt {
  const sum = attachment.reduce((total, byte) => total + byte, from.length + to.length);
  return { messageId: 9007199254740993n + BigInt(sum), sentAt: new Date('2030-01-02T03:04:05.678Z') };
}

async function bill(event: OrderEvent): Promise<void> {
  if (event.kind !== 'placed') return;
  for (const [item, count] of Object.entries(event.items)) {
    await app.stock().set(item, { item, count });
    await app.lowStock().publish({ item, count });
  }
}

function shown(stock: Stock | undefined): unknown[] {
  assert(stock);
  return ['ok', stock.item, stock.count];
}

async function answer([command, a = '', b = '', c = '']: string[]): Promise<unknown[]> {
  switch (command) {
    case 'read':
      kept = await probe(client).all(a).get(b);
      break;
    case 'write':
      assert(kept);
      await probe(client).all('a').set(a, kept);
      break;
    case 'invalid': {
      const value = invalidValues()[Number(a)];
      if (value === undefined) return ['none'];
      await probe(client).all('a').set(b, value);
      break;
    }
    case 'send':
      return ['ok', await app.mail(a as Region).send({ from: b, to: [c], attachment: Uint8Array.of(0, 0xff) })];
    case 'await': {
      const { result } = await app.mail(a as Region).wait(b, 60_000);
      assert(result);
      return ['ok', result.messageId, result.sentAt.getTime()];
    }
    case 'order':
      await app.orders(a).append([{ body: { kind: 'placed', items: { [b]: Number(c) } } }]);
      break;
    case 'reserve':
      return shown(await app.reserve().call({ item: a, count: Number(b) }));
    case 'stock':
      return shown(await app.stock().get(a));
    case 'subscribe':
      notices = await app.lowStock().subscribe();
      break;
    case 'notice': {
      const event = (await notices?.next())?.value;
      assert(event?.kind === 'notice');
      return shown(event.value);
    }
    case 'mailer':
      await app.anyMail().consume(deliver);
      break;
    case 'billing':
      await app.reserve().serve((stock) => ({ ...stock, count: stock.count + 1 }));
      await app.invoices().consume(bill);
      break;
    default:
      throw new Error(`unknown command ${command}`);
  }
  return ['ok'];
}

console.log('ready');
for await (const line of createInterface({ input: process.stdin })) {
  const fields = await answer(line.split('\t')).catch((error: unknown) => {
    if (!(error instanceof FitzError)) throw error;
    return ['error', error.code, error.message.replaceAll('\n', ' ')];
  });
  console.log(fields.join('\t'));
}
await client.close();
