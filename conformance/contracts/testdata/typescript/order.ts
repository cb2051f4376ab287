// The flow's calls in docs/guides/contracts.md, with a contract's handles.

import assert from 'node:assert';
import { connect } from '@fitzwire/client';
import { approvalCodec, type Charge, chargeCodec, flow as contract, labelCodec } from './gen/flow.js';

const client = await connect(process.argv[2]);
const [orders, packing] = [contract(client).orders(), contract(client).packing()];
const timeoutMs = 60_000;
const pay = async (): Promise<Charge> => ({ chargeId: 'paid' });

await packing.consume(({ item }) => ({ text: item.toUpperCase() }));
await orders.consume((first, job) =>
  job.flow(async (flow) => {
    const parcels = [{ body: first }, { body: { item: 'cups' } }];
    const charge = await flow.step('charge', pay, { type: chargeCodec });
    await flow.send('pack', (parent) => packing.sendMany(parcels, { parent }));
    await flow.wait('pack');
    const labels = (await flow.results('pack', { type: labelCodec })).map(({ result }) => result?.text);
    const signal = await flow.wait('approval', { type: approvalCodec, timeoutMs });
    return { text: [charge.chargeId, ...labels, signal?.value.approvedBy].join(' ') };
  }),
);

const id = await orders.send({ item: 'tea' });
const approval = { approvedBy: 'Ada' };
await orders.signal(id, 'approval', approval, { type: approvalCodec });
assert.strictEqual((await orders.wait(id, timeoutMs)).result?.text, 'paid TEA CUPS Ada');
await client.close();
